#pragma once

#include "core/kv/request.hpp"
#include "net/api/route_request.hpp"
#include "net/api/routes.hpp"
#include "net/http/message.hpp"

#include <string>

// An answer that goes on: what happens to keys, as server-sent events (HTML §9.2) or as lines of
// JSON, one for each revision.
//
//   id: 7
//   data: {"revision":7,"changes":[{"key":"a","value":"x","mod_revision":7,...}]}
//
// Between them come marks, which say that all up to a revision has been told: `id: 9` alone, or
// {"revision":9}. Whoever comes back goes on behind the last one that it has seen.

namespace graftd::api {

ParseResult parse_watch(const RouteRequest& input);

// The beginning of the answer; the rest is up to the caller.
http::Response render_watch_start(const RouteContext& route,
                                  const kv::WatchBatch& batch,
                                  Revision current);
std::string render_watch_events(const ResponseFormat& format,
                                const kv::WatchBatch& batch,
                                Revision current);
// Why it ends, as its last piece.
std::string render_watch_error(const ResponseFormat& format, const http::Response& error);

}  // namespace graftd::api
