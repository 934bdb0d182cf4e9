#pragma once

#include "core/kv/request.hpp"
#include "net/api/route_request.hpp"
#include "net/api/routes.hpp"
#include "net/http/message.hpp"

#include <string>

// The streaming response of GET /v1/watch. Changes are sent as server-sent events (HTML §9.2) or as
// NDJSON lines, one message per revision:
//
//   id: 7
//   data: {"revision":7,"changes":[{"key":"a","value":"x","mod_revision":7,...}]}
//
// An idle stream carries progress notifications, which confirm that all changes up to a revision
// have been sent: `id: 9` alone, or {"revision":9}. A client that reconnects resumes after the last
// revision that it received.

namespace graftd::api {

// Parses GET /v1/watch into a watch of one key (?key), a prefix (?prefix) or all keys, and records
// the stream format and progress interval in `input.format`. The watch starts at ?start_revision or
// after the Last-Event-ID header, whichever is later. Returns a 400 response for invalid input.
ParseResult parse_watch(const RouteRequest& input);

// Returns the start of a watch response: the headers and the messages for the first `batch`.
// `current` is the store's revision. The caller sets `next_chunk` to stream the rest.
http::Response render_watch_start(const RouteContext& route,
                                  const kv::WatchBatch& batch,
                                  Revision current);
// Renders `batch` as server-sent events or NDJSON lines, as `format` selects, with one message per
// revision. An empty batch yields one progress notification. `current` is the store's revision,
// which caps the revision in that notification.
std::string render_watch_events(const ResponseFormat& format,
                                const kv::WatchBatch& batch,
                                Revision current);
// Renders the JSON body of `error` as the final message of a watch stream: a server-sent event of
// type "error", or an NDJSON line.
std::string render_watch_error(const ResponseFormat& format, const http::Response& error);

}  // namespace graftd::api
