#pragma once

#include "net/peer_identity.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::http {

// In the order in which they came. The server gives names in lower case, without duplicates of
// Host or Content-Length.
using Headers = std::vector<std::pair<std::string, std::string>>;

// Nothing here is percent-decoded: `/key/a%2Fb` is a key with a slash in it, `/key/a/b` a path.
struct Request {
  std::string method;  // upper case
  std::string target;  // as it came: path, '?', query
  std::string path;
  std::string query;  // without the '?'
  Headers headers;
  std::string body;
  std::string remote;  // "ip:port" of the client, for events and diagnostics
  std::chrono::steady_clock::time_point started_at{};  // when its first byte was there
  std::shared_ptr<const net::PeerIdentity>
      peer_identity{};  // null: the client showed no certificate

  // The first of that name, which must be given in lower case; null when there is none.
  const std::string* header(std::string_view name) const;
  // Percent-decoded, '+' is a space; the first of that name. Empty for `?name` and `?name=`.
  std::optional<std::string> query_value(std::string_view name) const;
};

// Of a body that has no known end.
struct Chunk {
  std::string bytes;
  bool last = false;
};

// Where the next piece of a body goes, once. Dropped without a call, it ends the connection before
// the body has ended, so that the client knows.
using ChunkWriter = std::function<void(Chunk)>;

// The server adds Content-Length and Connection.
struct Response {
  unsigned status = 200;
  Headers headers;
  std::string body;
  // What was asked for, in the handler's own numbering from 1, for net/http/latency_metrics.hpp; 0:
  // none.
  std::size_t route = 0;
  // Empty: the body is whole. Else it goes on in pieces: this is called whenever the client has
  // taken what there was, so that a slow one has nothing piling up. The connection ends with it.
  std::function<void(ChunkWriter)> next_chunk{};
  // Not the answer yet, since that may take any time: this is called with where it goes, and
  // dropped when the client leaves, as one does who closes its side. The connection ends with the
  // answer.
  std::function<void(const std::function<void(Response)>&)> deferred{};

  // Case does not matter; null when there is none.
  const std::string* header(std::string_view name) const;
};

// Nothing when a '%' is not followed by two hex digits.
std::optional<std::string> percent_decode(std::string_view text, bool plus_is_space = false);
// Everything but letters, digits and "-._~" becomes %XX.
std::string percent_encode(std::string_view text);

// The pairs of a query, percent-decoded, in order; nothing when one cannot be decoded.
std::optional<Headers> split_query(std::string_view query);

bool equal_ignoring_case(std::string_view a, std::string_view b);

// "Not Found" for 404; "Unknown" for a number that nobody assigned.
std::string_view reason_phrase(unsigned status);

struct JsonErrorExtras {
  std::optional<std::string> leader;
  bool retryable = false;
};

// {"error":{"code":"busy","message":"...","leader":"node1","retryable":true}}
Response json_error(unsigned status,
                    std::string_view code,
                    std::string_view message,
                    const JsonErrorExtras& extras = {});

// To OPTIONS, which balancers send to see whether a server lives.
Response options_response(std::string allowed);

// 400 with the code of the same name.
Response bad_request(std::string_view message);

// 429: nothing was done, and the same may be sent again in a second.
Response busy_error(std::string_view message);

Response json_response(unsigned status, std::string body);  // ends it with a newline

}  // namespace graftd::http
