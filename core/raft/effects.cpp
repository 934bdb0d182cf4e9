#include "core/raft/effects.hpp"

#include <algorithm>

namespace graftd::raft {

void LogWrite::truncate(Index from) {
  while (!entries.empty() && entries.back().index >= from) {
    entries.pop_back();
  }
  truncate_from = truncate_from ? std::min(*truncate_from, from) : from;
}

void LogWrite::reset_to(Position base) {
  reset = base;
  truncate_from.reset();
  entries.clear();
  compact_to.reset();
}

Persisted to_persisted(const LogWrite& write) {
  Persisted persisted;
  if (!write.entries.empty()) {
    persisted.last_index = write.entries.back().index;
    persisted.last_term = write.entries.back().term;
  }
  if (write.hard_state) {
    persisted.hard_state_term = write.hard_state->term;
    persisted.without_vote = !write.hard_state->vote;
  }
  return persisted;
}

}  // namespace graftd::raft
