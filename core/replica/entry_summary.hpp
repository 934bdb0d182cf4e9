#pragma once

#include "core/entry.hpp"
#include "core/event/event.hpp"

namespace graftd {

// What the events tell of an entry: what it does, and to which key.
event::EntrySummary summary_of(const Entry& entry);

}  // namespace graftd
