#pragma once

#include "cmd/node/options.hpp"
#include "core/event/event.hpp"
#include "net/sinks/stream.hpp"

namespace graftd::node {

// What a node says of itself when it starts; the core adds what it recovered.
event::NodeStart make_start_event(const Options& options);

// Where its events go: where they were asked for, if at all.
sinks::Options make_event_stream_options(const Options& options);

}  // namespace graftd::node
