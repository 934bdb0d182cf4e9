#pragma once

#include "cmd/node/options.hpp"
#include "core/event/event.hpp"
#include "net/sinks/stream.hpp"

namespace graftd {

// What a node says of itself when it starts; the core adds what it recovered.
event::NodeStart start_event(const NodeOptions& options);

// Where its events go: where they were asked for, if at all.
EventStreamOptions stream_options_of(const NodeOptions& options);

}  // namespace graftd
