#include "core/kv/command.hpp"

#include "core/bytes.hpp"
#include "core/entry.hpp"
#include "core/kv/leases.hpp"
#include "core/overloaded.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace graftd {

namespace {

using Kind = CommandKind;

void write_kind(ByteWriter& out, Kind kind) { out.byte(static_cast<std::uint8_t>(kind)); }

Put read_put(ByteReader& in) {
  Put put;
  put.pairs.resize(in.count(2));
  for (KeyValue& pair : put.pairs) {
    pair.key = in.text();
    pair.value = in.text();
  }
  return put;
}

void write_write(ByteWriter& out, const Put& put) {
  write_kind(out, Kind::put);
  out.number(put.pairs.size());
  for (const KeyValue& pair : put.pairs) {
    out.text(pair.key);
    out.text(pair.value);
  }
}

void write_write(ByteWriter& out, const Delete& del) {
  write_kind(out, Kind::del);
  out.text(del.key);
}

void write_write(ByteWriter& out, const KeyTransaction& transaction) {
  write_kind(out, Kind::transaction);
  write_transaction(out, transaction);
}

void write_session(ByteWriter& out, const InSession& it) {
  // A transaction has a kind of its own, so that needs_decoding() can go by the first byte.
  write_kind(out,
             std::holds_alternative<KeyTransaction>(it.write) ? Kind::transaction_in_session
                                                              : Kind::in_session);
  out.text(it.key.client);
  out.number(it.key.sequence);
  out.signed_number(it.stamp.time_us);
  out.signed_number(it.stamp.life_us);
  out.number(it.stamp.sessions_max);
  std::visit([&](const auto& write) { write_write(out, write); }, it.write);
}

std::optional<Command> read_in_session(ByteReader& in, bool is_transaction) {
  InSession it;
  it.key.client = in.text();
  it.key.sequence = in.number();
  it.stamp.time_us = in.signed_number();
  it.stamp.life_us = in.signed_number();
  it.stamp.sessions_max = in.number();
  const auto kind = static_cast<Kind>(in.byte());
  if (kind == Kind::put && !is_transaction) {
    it.write = read_put(in);
  } else if (kind == Kind::del && !is_transaction) {
    it.write = Delete{std::string(in.text())};
  } else if (kind == Kind::transaction && is_transaction) {
    it.write = read_transaction(in);
  } else {
    return std::nullopt;
  }
  return it;
}

void write_checkpoint(ByteWriter& out, const LeaseCheckpoint& checkpoint) {
  write_kind(out, Kind::lease_checkpoint);
  out.signed_number(checkpoint.clock.count());
  out.number(checkpoint.as_of.value);
  out.number(checkpoint.deadlines.size());
  for (const auto& [id, deadline] : checkpoint.deadlines) {
    out.number(id.value);
    out.signed_number(deadline.count());
  }
}

LeaseCheckpoint read_checkpoint(ByteReader& in) {
  LeaseCheckpoint checkpoint{.clock = read_lease_time(in), .as_of = {in.number()}};
  checkpoint.deadlines.resize(in.count(2));
  for (auto& [id, deadline] : checkpoint.deadlines) {
    id = {in.number()};
    deadline = read_lease_time(in);
  }
  return checkpoint;
}

bool has_kind(std::string_view payload, Kind kind) {
  return payload.starts_with(static_cast<char>(kind));
}

bool has_readable_guard(std::string_view payload) {
  if (!has_kind(payload, Kind::guarded)) {
    return true;
  }
  ByteReader in(ByteReader(payload.substr(1)).text());
  read_guard(in);
  // Raft recognizes a configuration by its first byte.
  return in.finished() && !holds_configuration(without_guard(payload));
}

std::optional<Command> read_command(ByteReader& in) {
  const auto kind = static_cast<Kind>(in.byte());
  switch (kind) {
    case Kind::noop:
      return Noop{};
    case Kind::put:
      return read_put(in);
    case Kind::del:
      return Delete{std::string(in.text())};
    case Kind::configuration:
      return ChangeConfiguration{read_configuration(in)};
    case Kind::in_session:
    case Kind::transaction_in_session:
      return read_in_session(in, kind == Kind::transaction_in_session);
    case Kind::compact_history:
      return CompactHistory{in.boolean() ? std::optional(Revision{in.number()}) : std::nullopt};
    case Kind::lease_checkpoint:
      return read_checkpoint(in);
    case Kind::bump_revision:
      return BumpRevision{.wall_us = in.signed_number(), .by = in.number()};
    case Kind::guarded:
      break;
    case Kind::transaction:
      return read_transaction(in);
  }
  return std::nullopt;
}

}  // namespace

Revision bumped_revision(Revision revision, const BumpRevision& bump) {
  constexpr std::uint64_t ceiling = json_safe_limit - (std::uint64_t{1} << 40);
  const auto clock = static_cast<std::uint64_t>(std::max<std::int64_t>(bump.wall_us, 0));
  std::uint64_t distance = bump.by;
  if (distance == 0 && clock > revision.value) {
    distance = clock - revision.value;
  } else if (distance == 0) {
    // The clock is wrong, or an earlier jump went beyond it. This still grows with the clock.
    constexpr std::uint64_t start_of_2026_us = 1'767'225'600'000'000;
    distance = 1'000'000'000 + clock - std::min(clock, start_of_2026_us);
  }
  const std::uint64_t available = revision.value < ceiling ? ceiling - revision.value : 1;
  return {revision.value + std::min(distance, available)};
}

std::optional<AuthGuard> guard_of(std::string_view payload) {
  if (!has_kind(payload, Kind::guarded)) {
    return std::nullopt;
  }
  ByteReader in(ByteReader(payload.substr(1)).text());
  return read_guard(in);
}

std::string_view without_guard(std::string_view payload) {
  if (!has_kind(payload, Kind::guarded)) {
    return payload;
  }
  ByteReader in(payload.substr(1));
  in.text();
  return payload.substr(payload.size() - in.left());
}

std::string encode_command(const Command& command, const std::optional<AuthGuard>& guard) {
  std::string payload;
  ByteWriter out(payload);
  if (guard) {
    std::string bytes;
    ByteWriter guard_out(bytes);
    write_guard(guard_out, *guard);
    write_kind(out, Kind::guarded);
    out.text(bytes);
  }
  std::visit(overloaded{
                 [&](const Noop&) { write_kind(out, Kind::noop); },
                 [&](const Put& put) { write_write(out, put); },
                 [&](const Delete& del) { write_write(out, del); },
                 [&](const ChangeConfiguration& change) {
                   write_kind(out, Kind::configuration);
                   write_configuration(out, change.configuration);
                 },
                 [&](const InSession& it) { write_session(out, it); },
                 [&](const CompactHistory& it) {
                   write_kind(out, Kind::compact_history);
                   out.boolean(it.to.has_value());
                   if (it.to) {
                     out.number(it.to->value);
                   }
                 },
                 [&](const LeaseCheckpoint& it) { write_checkpoint(out, it); },
                 [&](const BumpRevision& it) {
                   write_kind(out, Kind::bump_revision);
                   out.signed_number(it.wall_us);
                   out.number(it.by);
                 },
                 [&](const KeyTransaction& it) { write_write(out, it); },
             },
             command);
  return payload;
}

Digest digest_of_write(const InSession& command) {
  std::string payload;
  ByteWriter out(payload);
  std::visit(overloaded{[&](const KeyTransaction& it) {
                          write_kind(out, Kind::transaction);
                          write_transaction_body(out, it);
                        },
                        [&](const auto& write) { write_write(out, write); }},
             command.write);
  return digest_of(payload);
}

const KeyTransaction* transaction_in(const Command& command) {
  const auto* in_session = std::get_if<InSession>(&command);
  return in_session != nullptr ? std::get_if<KeyTransaction>(&in_session->write)
                               : std::get_if<KeyTransaction>(&command);
}

std::optional<Command> decode_command(std::string_view payload) {
  ByteReader in(without_guard(payload));
  std::optional<Command> command = read_command(in);
  if (!in.finished() || !has_readable_guard(payload)) {
    command.reset();
  }
  return command;
}

bool is_readable(std::string_view payload) {
  if (holds_configuration(payload) || needs_decoding(payload)) {
    return decode_command(payload).has_value();
  }
  return has_readable_guard(payload) &&
         read_writes(
             payload, [](std::string_view, std::string_view) {}, [](std::string_view) {});
}

void read_key_writes(std::string_view payload, Revision revision, std::vector<KeyWrite>& writes) {
  read_writes(
      payload,
      [&](std::string_view key, std::string_view value) {
        writes.push_back({.key = key, .value = value, .revision = revision});
      },
      [&](std::string_view key) {
        writes.push_back({.key = key, .value = {}, .revision = revision});
      });
}

bool holds_session(std::string_view payload) {
  const std::string_view command = without_guard(payload);
  return has_kind(command, Kind::in_session) || has_kind(command, Kind::transaction_in_session);
}

bool needs_decoding(std::string_view payload) {
  const std::string_view command = without_guard(payload);
  return !command.empty() && command.front() >= static_cast<char>(Kind::compact_history);
}

namespace {

// A write's place in the order of the keys. Most keys differ in their first bytes, which are here:
// to look at the keys themselves is to wait for memory.
struct Place {
  std::uint64_t begins = 0;
  std::uint64_t goes_on = 0;
  std::size_t at = 0;  // in the order of the log
};

// Eight bytes of a key, so that numbers compare as the bytes do; zeros behind its end.
std::uint64_t eight_bytes(std::string_view key, std::size_t from) {
  std::uint64_t bytes = 0;
  for (std::size_t i = from; i < from + 8; ++i) {
    bytes = bytes << 8 | (i < key.size() ? static_cast<unsigned char>(key[i]) : 0);
  }
  return bytes;
}

void keep_last(std::vector<KeyWrite>& writes) {
  std::vector<Place> places;
  places.reserve(writes.size());
  for (const KeyWrite& write : writes) {
    places.push_back({eight_bytes(write.key, 0), eight_bytes(write.key, 8), places.size()});
  }
  std::ranges::sort(places, [&](const Place& a, const Place& b) {
    if (a.begins != b.begins) {
      return a.begins < b.begins;
    }
    if (a.goes_on != b.goes_on) {
      return a.goes_on < b.goes_on;
    }
    const int order = writes[a.at].key.compare(writes[b.at].key);
    return order != 0 ? order < 0 : a.at < b.at;
  });
  std::vector<KeyWrite> kept;
  kept.reserve(writes.size());
  for (const Place& place : places) {
    if (!kept.empty() && kept.back().key == writes[place.at].key) {
      kept.back() = writes[place.at];
    } else {
      kept.push_back(writes[place.at]);
    }
  }
  writes = std::move(kept);
}

}  // namespace

// Now and then on the way, too, so that few keys that are written often take little memory.
std::vector<KeyWrite> last_writes(const CarriedOutCommands& commands,
                                  const std::deque<Counts>& counts) {
  constexpr std::size_t kept_at_least = 16'384;
  std::vector<KeyWrite> writes;
  std::size_t enough = kept_at_least;
  auto count = counts.begin();
  for (const CarriedOut& command : commands) {
    const std::size_t before = writes.size();
    read_key_writes(command.payload, command.revision, writes);
    for (std::size_t at = before; at < writes.size(); ++at) {
      if (writes[at].value) {
        writes[at].counts = *count++;
      }
    }
    if (writes.size() >= enough) {
      keep_last(writes);
      enough = std::max(kept_at_least, 2 * writes.size());
    }
  }
  keep_last(writes);
  return writes;
}

}  // namespace graftd
