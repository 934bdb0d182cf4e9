#pragma once

#include "core/event/event.hpp"
#include "net/service/watch_cursor.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace graftd::service {

// Adds an event to the node's event stream. Must be thread-safe.
using TraceFunction = std::function<void(event::Body)>;

// Records the watches of one stream in the full trace, because the replica does not know them. A
// watch has a `client.req` event when the client asks for it, and a `client.resp` event when it
// ends.
class WatchTracer {
 public:
  // `op_id` is the client's own ID for the stream's only watch, or empty.
  WatchTracer(TraceFunction trace, event::Client client, std::string op_id);
  // Ends the watches that are still open.
  ~WatchTracer();
  WatchTracer(const WatchTracer&) = delete;
  WatchTracer& operator=(const WatchTracer&) = delete;

  // Records the request for the watch `id`, which must not be open.
  void begin(std::int64_t id, const WatchOptions& options);

  // Records the end of the watch `id` if it is open. `error` is empty unless the watch has failed.
  void end(std::int64_t id, const std::string& error);

  // Records the end of all open watches.
  void end_all(const std::string& error);

 private:
  struct OpenWatch {
    std::string op;
    Instant since;
  };

  TraceFunction trace_;
  event::Client client_;
  std::string op_id_;
  std::map<std::int64_t, OpenWatch> open_;
};

}  // namespace graftd::service
