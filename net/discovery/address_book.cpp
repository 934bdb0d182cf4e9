#include "net/discovery/address_book.hpp"

#include "core/host_port.hpp"

#include <variant>

namespace graftd {

namespace {

constexpr std::size_t bytes_told_max = 8192;

std::size_t bytes_of(const NodeId& id, const Whereabouts& it) {
  constexpr std::size_t numbers = 2 * 10 + 3 * 2;
  return id.text.size() + it.raft_address.size() + it.http_address.size() + numbers;
}

bool is_address(const std::string& text) {
  return std::holds_alternative<HostPort>(read_host_port(text));
}

}  // namespace

bool AddressBook::learn(const NodeId& id, const Whereabouts& seen) {
  const auto known = entries_.find(id);
  if (!is_address(seen.raft_address) || seen.start > start_max ||
      (known != entries_.end() ? seen.start <= known->second.start
                               : entries_.size() >= servers_max)) {
    return false;
  }
  const bool is_news = known == entries_.end() || known->second != seen;
  entries_.insert_or_assign(id, seen);
  return is_news;
}

const Whereabouts* AddressBook::find(const NodeId& id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

void write_address_book(ByteWriter& out, const AddressBook& book) {
  std::size_t bytes = 0;
  std::size_t count = 0;
  for (const auto& [id, it] : book.entries()) {
    bytes += bytes_of(id, it);
    count += bytes <= bytes_told_max ? 1 : 0;
  }
  out.number(count);
  for (auto entry = book.entries().begin(); count > 0; ++entry, --count) {
    out.text(entry->first.text);
    out.number(entry->second.directory.value);
    out.number(entry->second.start.value);
    out.text(entry->second.raft_address);
    out.text(entry->second.http_address);
  }
}

AddressBook read_address_book(ByteReader& in) {
  AddressBook book;
  for (std::uint64_t left = in.count(5); left > 0 && in.ok(); --left) {
    const NodeId id{std::string(in.text())};
    Whereabouts it;
    it.directory = {in.number()};
    it.start = {in.number()};
    it.raft_address = in.text();
    it.http_address = in.text();
    book.learn(id, it);
  }
  return book;
}

}  // namespace graftd
