#pragma once

#include "core/entry.hpp"
#include "core/event/event.hpp"

namespace graftd::replica {

// What the events tell of an entry: what it does, and to which key.
event::EntrySummary summarize_entry(const Entry& entry);

}  // namespace graftd::replica
