#include "cmd/node/node.hpp"

#include <doctest/doctest.h>

#include <unistd.h>

// Tests how a node's options configure its event stream.

namespace graftd::node {

TEST_CASE("events go only to the configured destinations") {
  Options options;
  CHECK(make_event_stream_options(options).descriptor == -1);
  CHECK(make_event_stream_options(options).file.empty());
  options.events_file = "-";
  CHECK(make_event_stream_options(options).descriptor == STDOUT_FILENO);
  CHECK(make_event_stream_options(options).file.empty());
  options.events_file = "events.ndjson";
  options.vizor_url = "http://127.0.0.1:8090";
  const sinks::Options stream = make_event_stream_options(options);
  CHECK(stream.descriptor == -1);
  CHECK(stream.file == "events.ndjson");
  CHECK(stream.vizor == "http://127.0.0.1:8090");
}

TEST_CASE("events are batched for longer when no vizor is configured") {
  Options options;
  const auto without_vizor = make_event_stream_options(options).batch_delay;
  options.vizor_url = "http://127.0.0.1:8090";
  const auto with_vizor = make_event_stream_options(options).batch_delay;
  CHECK(with_vizor == sinks::Options{}.batch_delay);
  CHECK(without_vizor >= 4 * with_vizor);
}

}  // namespace graftd::node
