#include "net/discovery/address_book.hpp"

#include "core/host_port.hpp"

#include <variant>

namespace graftd::discovery {

namespace {

constexpr std::size_t encoded_bytes_max = 8192;

std::size_t encoded_size(const NodeId& id, const PeerAddress& address) {
  // Upper bounds for two varints and three length prefixes.
  constexpr std::size_t overhead = 2 * 10 + 3 * 2;
  return id.text.size() + address.raft_address.size() + address.http_address.size() + overhead;
}

bool is_valid_address(const std::string& text) {
  return std::holds_alternative<HostPort>(parse_host_port(text));
}

}  // namespace

bool AddressBook::update(const NodeId& id, const PeerAddress& address) {
  const auto existing = entries_.find(id);
  if (!is_valid_address(address.raft_address) || address.incarnation > incarnation_max ||
      (existing != entries_.end() ? address.incarnation <= existing->second.incarnation
                                  : entries_.size() >= servers_max)) {
    return false;
  }
  const bool changed = existing == entries_.end() || existing->second != address;
  entries_.insert_or_assign(id, address);
  return changed;
}

const PeerAddress* AddressBook::find(const NodeId& id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

void write_address_book(ByteWriter& out, const AddressBook& book) {
  std::size_t bytes = 0;
  std::size_t count = 0;
  for (const auto& [id, address] : book.entries()) {
    bytes += encoded_size(id, address);
    count += bytes <= encoded_bytes_max ? 1 : 0;
  }
  out.varint(count);
  for (auto entry = book.entries().begin(); count > 0; ++entry, --count) {
    out.text(entry->first.text);
    out.varint(entry->second.storage_id.value);
    out.varint(entry->second.incarnation.value);
    out.text(entry->second.raft_address);
    out.text(entry->second.http_address);
  }
}

AddressBook read_address_book(ByteReader& in) {
  AddressBook book;
  for (std::uint64_t remaining = in.list_size(5); remaining > 0 && in.ok(); --remaining) {
    const NodeId id{std::string(in.text())};
    PeerAddress address;
    address.storage_id = {in.varint()};
    address.incarnation = {in.varint()};
    address.raft_address = in.text();
    address.http_address = in.text();
    book.update(id, address);
  }
  return book;
}

}  // namespace graftd::discovery
