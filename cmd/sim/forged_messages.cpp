#include "cmd/sim/forged_messages.hpp"

#include "core/replica/payloads.hpp"

#include <array>
#include <limits>

namespace graftd::sim {

namespace {

std::uint64_t any(Chance& chance, std::uint64_t near = 0) {
  constexpr std::uint64_t most = std::numeric_limits<std::uint64_t>::max();
  const std::array special = {std::uint64_t{0},
                              std::uint64_t{1},
                              most,
                              most - 1,
                              most / 2,
                              std::uint64_t{1} << 40,
                              near,
                              near + 1,
                              near - 1};
  return chance.happens(300'000) ? chance.next() : chance.one_of(special);
}

std::vector<Entry> any_entries(Chance& chance, Index prev, Term near) {
  std::vector<Entry> entries(chance.below(3));
  for (Entry& entry : entries) {
    prev = prev.next();
    entry = {.index = prev,
             .term = {any(chance, near.value)},
             .chain = {chance.next()},
             .payload = std::string(chance.below(9), static_cast<char>(chance.below(256)))};
  }
  return entries;
}

MessageBody any_append(Chance& chance, Term near, Index last) {
  const Index prev{any(chance, last.value)};
  return AppendRequest{.prev_index = prev,
                       .prev_term = {chance.next()},
                       .commit = {any(chance, last.value)},
                       .round = any(chance),
                       .entries = any_entries(chance, prev, near)};
}

// Never the last part, without which it is no state.
MessageBody any_part(Chance& chance, Term near, Index last) {
  InstallRequest part{.transfer = any(chance),
                      .part = any(chance),
                      .position = {{any(chance, last.value)}, {any(chance, near.value)}, {9}}};
  SnapshotChunk chunk;
  chunk.records.resize(chance.below(3));
  chunk.cells.resize(chance.below(3));
  set_chunk(part, chunk);
  return part;
}

MessageBody any_body(Chance& chance, Term near, Index last) {
  const auto happens = [&] { return chance.happens(500'000); };
  switch (chance.below(9)) {
    case 0:
      return any_append(chance, near, last);
    case 1:
      return any_part(chance, near, last);
    case 2:
      return VoteRequest{.pre = happens(),
                         .transfer = happens(),
                         .last_index = {any(chance, last.value)},
                         .last_term = {any(chance, near.value)}};
    case 3:
      return TimeoutNow{};
    case 4:
      return AppendReply{.accepted = happens(),
                         .match = {any(chance, last.value)},
                         .hint_index = {any(chance, last.value)},
                         .hint_term = {any(chance, near.value)},
                         .round = any(chance),
                         .forgot = {any(chance)}};
    case 5:
      return VoteReply{.pre = happens(),
                       .granted = happens(),
                       .last_index = {any(chance, last.value)},
                       .last_term = {any(chance, near.value)}};
    case 6:
      return InstallReply{.transfer = any(chance), .part = any(chance), .match = {any(chance)}};
    case 7:
      return WriteInProgress{.waited = Duration(static_cast<std::int64_t>(any(chance))),
                             .round = any(chance)};
    default:
      return ForwardReply{.request = {{any(chance)}, any(chance)},
                          .data = encode_outcome(Unknown{"no"})};
  }
}

}  // namespace

Message draw_hostile(
    Chance& chance, const NodeId& under_name_of, const NodeId& to, Term near, Index last) {
  return {.from = under_name_of,
          .to = to,
          .id = {{any(chance)}, any(chance)},
          .hlc = {static_cast<std::int64_t>(any(chance)), 0},
          .term = {any(chance, near.value)},
          .body = any_body(chance, near, last)};
}

}  // namespace graftd::sim
