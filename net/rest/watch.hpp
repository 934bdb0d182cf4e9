#pragma once

#include "core/kv/request.hpp"
#include "net/http/message.hpp"
#include "net/rest/route_request.hpp"
#include "net/rest/routes.hpp"
#include "net/service/watch_set.hpp"

#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

// The streaming response of GET /v1/watch. Changes are sent as server-sent events (HTML §9.2) or as
// NDJSON lines, one message per revision:
//
//   id: 7
//   data: {"revision":7,"changes":[{"key":"a","value":"x","mod_revision":7,...}]}
//
// An idle stream carries progress notifications, which confirm that all changes up to a revision
// have been sent: `id: 9` alone, or {"revision":9}. A client that reconnects resumes after the last
// revision that it received.

namespace graftd::rest {

// Parses GET /v1/watch into a watch of one key (?key), a prefix (?prefix) or all keys, and records
// the stream format and progress interval in `input.format`. The watch starts at ?start_revision or
// after the Last-Event-ID header, whichever is later. Returns a 400 response for invalid input.
ParseResult parse_watch(const RouteRequest& input);

// Returns the headers of a watch response. `current` is the store's revision. The caller sets
// `next_chunk` to stream the body.
http::Response render_watch_start(const RouteContext& route, Revision current);
// Renders the JSON body of `error` as the final message of a watch stream: a server-sent event of
// type "error", or an NDJSON line.
std::string render_watch_error(const ResponseFormat& format, const http::Response& error);

// The body of one watch response. Must be owned by a shared_ptr; destroying it cancels the watch.
class WatchStream : public std::enable_shared_from_this<WatchStream> {
 public:
  WatchStream(std::shared_ptr<service::WatchFeed> feed,
              std::shared_ptr<net::ClientAccount> account,
              const ResponseFormat& format)
      : feed_(std::move(feed)), account_(std::move(account)), format_(format) {}

  // Starts to watch what `request` selects. Fails like WatchSet::try_add(), which also describes
  // `state`. `auth_context` is the authenticated client, and `op_id` its trace ID.
  std::expected<void, kv::Error> try_start(const kv::WatchRequest& request,
                                           const std::shared_ptr<auth::AuthContext>& auth_context,
                                           const replica::ClientResponse& state,
                                           const std::string& op_id = "");

  // Passes the next part of the body to `write_chunk`, now or later. Requires: try_start()
  // succeeded.
  void next_chunk(http::ChunkWriter write_chunk);
  // Ends the body with `error`. Requires: try_start() succeeded.
  void fail(const kv::Error& error);

 private:
  bool step();
  // Sends the events in sending_, or the next MiB of them.
  bool send_events();
  void send_progress(Revision revision);

  void write(http::Chunk chunk) { std::exchange(write_chunk_, nullptr)(std::move(chunk)); }

  const std::shared_ptr<service::WatchFeed> feed_;
  const std::shared_ptr<net::ClientAccount> account_;
  const ResponseFormat format_;
  std::shared_ptr<service::WatchSet> watch_;
  http::ChunkWriter write_chunk_;  // Set while the connection is waiting for output.
  service::WatchOutput sending_;
  std::size_t sent_ = 0;  // The number of events in sending_ that have been sent.
  net::Charge sending_charge_;
  std::optional<kv::Error> error_;  // Ends the stream.
};

}  // namespace graftd::rest
