#include "core/kv/backup.hpp"

#include "core/bytes.hpp"
#include "core/entry.hpp"
#include "core/kv/leases.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/transaction.hpp"

#include <utility>

namespace graftd {

namespace {

constexpr std::string_view first_line = "graftd backup, format 1\n";
constexpr std::size_t part_bytes_max = std::size_t{64} << 20;

enum class PieceKind : std::uint8_t { head = 1, keys = 2, end = 3 };

std::string payload_of(PieceKind kind) { return {static_cast<char>(kind)}; }

// What belongs to the state besides keys.
std::uint64_t share_of(const BackupHead& head) {
  Leases leases;
  for (const auto& [id, time] : head.leases) {
    leases.grant(id, time);
  }
  return leases.digest().value +
         StateMachine::digest_of(Revisions{head.revision, head.revision}).value;
}

std::uint64_t share_of(const std::vector<Cell>& cells) {
  std::uint64_t sum = 0;
  for (const Cell& cell : cells) {
    sum += StateMachine::digest_of_key(cell.key, cell.versioned).value;
  }
  return sum;
}

BackupHead read_head(ByteReader& in) {
  BackupHead head{.cluster = {std::string(in.text())}, .revision = {in.number()}, .leases = {}};
  head.time_us = in.signed_number();
  head.leases.resize(in.count(2));
  LeaseId last;  // they come in their order, each once
  for (auto& [id, time] : head.leases) {
    id = {in.number()};
    time = read_lease_time(in);
    if (id <= last || time <= Duration::zero()) {
      in.fail();
    }
    last = id;
  }
  return head;
}

}  // namespace

std::string BackupWriter::close(std::string payload) {
  sum_ = digest_of(payload, sum_);
  std::string part;
  ByteWriter out(part);
  out.text(payload);
  out.fixed64(sum_.value);
  return part;
}

std::string BackupWriter::begin(const BackupHead& head) {
  state_ = share_of(head);
  std::string payload = payload_of(PieceKind::head);
  ByteWriter out(payload);
  out.text(head.cluster.text);
  out.number(head.revision.value);
  out.signed_number(head.time_us);
  out.number(head.leases.size());
  for (const auto& [id, time] : head.leases) {
    out.number(id.value);
    out.signed_number(time.count());
  }
  return std::string(first_line) + close(std::move(payload));
}

std::string BackupWriter::add(const std::vector<Cell>& cells) {
  keys_ += cells.size();
  state_ += share_of(cells);
  std::string payload = payload_of(PieceKind::keys);
  ByteWriter out(payload);
  out.number(cells.size());
  for (const Cell& cell : cells) {
    write_cell(out, cell);
  }
  return close(std::move(payload));
}

std::string BackupWriter::end() {
  std::string payload = payload_of(PieceKind::end);
  ByteWriter out(payload);
  out.number(keys_);
  out.fixed64(state_);
  return close(std::move(payload));
}

BackupFlaw BackupReader::read(std::string_view bytes, const Take& take) {
  rest_ += bytes;
  if (!began_) {
    if (!rest_.starts_with(first_line.substr(0, rest_.size()))) {
      return "not a graftd backup";
    }
    if (rest_.size() < first_line.size()) {
      return std::nullopt;
    }
    began_ = true;
    rest_.erase(0, first_line.size());
  }
  for (;;) {
    auto next = next_part();
    if (auto* flaw = std::get_if<std::string>(&next)) {
      return std::move(*flaw);
    }
    if (std::holds_alternative<Waits>(next)) {
      return std::nullopt;
    }
    take(std::move(std::get<BackupPart>(next)));
  }
}

std::variant<BackupPart, BackupReader::Waits, std::string> BackupReader::next_part() {
  if (rest_.empty()) {
    return Waits{};
  }
  if (ended_) {
    if (rest_.find_first_not_of('\0') != std::string::npos) {
      return "unexpected data after the end of the backup";
    }
    rest_.clear();  // what is filled up with zeros: etcd's clients want certain sizes
    return Waits{};
  }
  ByteReader size(rest_);
  const std::uint64_t bytes = size.number();
  if (!size.ok() && rest_.size() < number_bytes_max) {
    return Waits{};
  }
  if (!size.ok() || bytes > part_bytes_max) {
    return "a chunk has an invalid length";
  }
  const std::size_t before = rest_.size() - size.left();
  if (size.left() < bytes + sizeof(std::uint64_t)) {
    return Waits{};
  }
  const std::string payload = rest_.substr(before, bytes);
  ByteReader sum(std::string_view(rest_).substr(before + bytes));
  sum_ = digest_of(payload, sum_);
  if (sum.fixed64() != sum_.value) {
    return "a chunk does not match its checksum";
  }
  rest_.erase(0, before + bytes + sizeof(std::uint64_t));
  return decode(payload);
}

std::variant<BackupPart, BackupReader::Waits, std::string> BackupReader::decode(
    std::string_view payload) {
  ByteReader in(payload, payload.size());  // the head has all leases, however many
  const auto kind = static_cast<PieceKind>(in.byte());
  BackupPart part;
  if (kind == PieceKind::head && !has_head_) {
    BackupHead head = read_head(in);
    has_head_ = true;
    revision_ = head.revision;
    if (revision_ == Revision{} || revision_.value >= json_safe_limit) {
      return "the backup's revision is out of range";
    }
    state_ = in.ok() ? share_of(head) : 0;
    part = std::move(head);
  } else if (kind == PieceKind::keys && has_head_) {
    std::vector<Cell> cells(in.count(6));
    for (Cell& cell : cells) {
      cell = read_cell(in);
      if (cell.versioned.revision > revision_) {
        return "a key has a later revision than the backup";
      }
    }
    keys_ += cells.size();
    state_ += share_of(cells);
    part = std::move(cells);
  } else if (kind == PieceKind::end && has_head_) {
    const BackupEnd end{.keys = in.number(), .digest = {in.fixed64()}};
    if (end.keys != keys_ || end.digest.value != state_) {
      return "the keys do not match the backup's recorded totals";
    }
    ended_ = true;
    part = end;
  } else {
    in.fail();
  }
  if (!in.finished()) {
    return "a chunk cannot be decoded; a newer graftd may have written it";
  }
  return part;
}

BackupFlaw BackupReader::finish() const {
  return ended_ ? BackupFlaw() : began_ ? "the backup is truncated" : "not a graftd backup";
}

}  // namespace graftd
