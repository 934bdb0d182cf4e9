#pragma once

#include "core/kv/command.hpp"
#include "core/kv/request.hpp"
#include "net/http/message.hpp"
#include "net/rest/routes.hpp"

#include <expected>
#include <string_view>
#include <vector>

namespace graftd::rest {

// Returns the 413 response for a key and a value that exceed Limits::request_bytes_max.
http::Response pair_too_large_error(const Limits& limits);

// Parses a JSON object of strings, {"k":"v",...}, into one put per pair. Stops at the first error
// and returns the response for it: 413 if a key, a value or the number of pairs exceeds `limits`,
// and 400 for malformed JSON, an empty object, an empty or duplicate key, or a non-string value.
std::expected<std::vector<kv::PutOp>, http::Response> parse_pairs(std::string_view body,
                                                                  const Limits& limits);

// Parses the body of POST /join, {"addr":"host:port","id":"node1"}, where "addr" is the Raft
// address of the joining node. The optional fields are "haddr" (its HTTP address) and "role".
// Returns a 400 or 413 response if the body is invalid.
std::expected<kv::JoinRequest, http::Response> parse_join_body(std::string_view body,
                                                               const Limits& limits);

// Parses the body of POST /v1/members, which has the same fields as that of POST /join. Sets
// `add_only`, so the request completes once the node is a member, even if it has not been started.
// Returns a 400 or 413 response if the body is invalid.
std::expected<kv::JoinRequest, http::Response> parse_add_member_body(std::string_view body,
                                                                     const Limits& limits);

// Fails with a 415 response if `request` has a Content-Encoding other than "identity". A compressed
// value would be stored as it is and returned to readers that do not know its encoding.
std::expected<void, http::Response> require_identity_encoding(const http::Request& request);

// Returns true if `text` consists of 1 to `limits.node_id_bytes_max` ASCII letters, digits, dots,
// dashes and underscores, and does not begin with a dash.
bool is_valid_node_id(std::string_view text, const Limits& limits);

}  // namespace graftd::rest
