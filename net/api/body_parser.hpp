#pragma once

#include "core/kv/command.hpp"
#include "core/kv/request.hpp"
#include "net/api/routes.hpp"
#include "net/http/message.hpp"

#include <optional>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::api {

// {"k":"v",...}: an object of strings, each key once. Stops at the first thing that is wrong.
std::variant<std::vector<kv::PutOp>, http::Response> parse_pairs(std::string_view body,
                                                                 const Limits& limits);

// {"addr":"ip:port","id":"node1"} as the seed has it; "haddr", "storage_id" and "role" are
// ours.
std::variant<kv::JoinRequest, http::Response> parse_join_body(std::string_view body,
                                                              const Limits& limits);

// The same for POST /v1/members: done when it is a member, whether it was started or not.
std::variant<kv::JoinRequest, http::Response> parse_add_member_body(std::string_view body,
                                                                    const Limits& limits);

// What is packed would be kept so, and given to readers who do not know it.
std::optional<http::Response> check_content_encoding(const http::Request& request);

// Letters, digits, dot, dash, underscore.
bool is_valid_node_id(std::string_view text, const Limits& limits);

}  // namespace graftd::api
