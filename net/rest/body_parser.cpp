#include "net/rest/body_parser.hpp"

#include "core/text/host_port.hpp"
#include "net/encoding/text.hpp"
#include "net/rest/route_request.hpp"

#include <boost/json/basic_parser_impl.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace graftd::rest {

namespace {

namespace json = boost::json;
using boost::system::error_code;

// A Boost.JSON SAX handler that collects the key-value pairs. It builds no tree, and stops parsing
// as soon as the body proves to be invalid or too large.
class PairsHandler {
 public:
  static constexpr std::size_t max_object_size = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_array_size = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_key_size = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_string_size = static_cast<std::size_t>(-1);

  explicit PairsHandler(const Limits& limits) : limits_(limits) {}

  std::vector<kv::PutOp> pairs;
  std::expected<void, http::Response> verdict;

  bool on_document_begin(error_code& /*ec*/) { return true; }

  bool on_document_end(error_code& /*ec*/) { return true; }

  bool on_object_begin(error_code& ec) {
    if (in_object_) {
      return reject_type("an object", ec);
    }
    in_object_ = true;
    return true;
  }

  bool on_object_end(std::size_t /*size*/, error_code& /*ec*/) { return true; }

  bool on_array_begin(error_code& ec) { return reject_type("an array", ec); }

  bool on_array_end(std::size_t /*size*/, error_code& /*ec*/) { return true; }

  bool on_key_part(std::string_view part, std::size_t size, error_code& ec) {
    if (size > limits_.request_bytes_max) {
      return reject(pair_too_large_error(limits_), ec);
    }
    key_.append(part);
    return true;
  }

  bool on_key(std::string_view part, std::size_t size, error_code& ec) {
    if (!on_key_part(part, size, ec)) {
      return false;
    }
    if (key_.empty()) {
      return reject(http::bad_request("a key must have at least one character"), ec);
    }
    if (pairs.size() == limits_.pairs_max) {
      return reject(http::json_error(
                        413,
                        "too_large",
                        fmt::format("more than {} pairs in one request ({}); nothing was written",
                                    limits_.pairs_max,
                                    limits_.settings.txn_ops_max.name)),
                    ec);
    }
    pairs.push_back({std::exchange(key_, {}), {}});
    return true;
  }

  bool on_string_part(std::string_view part, std::size_t size, error_code& ec) {
    if (!in_object_) {
      return reject_type("a string", ec);
    }
    if (pairs.back().key.size() + size > limits_.request_bytes_max) {
      return reject(pair_too_large_error(limits_), ec);
    }
    value_.append(part);
    return true;
  }

  bool on_string(std::string_view part, std::size_t size, error_code& ec) {
    if (!on_string_part(part, size, ec)) {
      return false;
    }
    pairs.back().value = std::exchange(value_, {});
    return true;
  }

  bool on_number_part(std::string_view /*text*/, error_code& ec) {
    return reject_type("a number", ec);
  }

  bool on_int64(std::int64_t /*value*/, std::string_view /*text*/, error_code& ec) {
    return reject_type("a number", ec);
  }

  bool on_uint64(std::uint64_t /*value*/, std::string_view /*text*/, error_code& ec) {
    return reject_type("a number", ec);
  }

  bool on_double(double /*value*/, std::string_view /*text*/, error_code& ec) {
    return reject_type("a number", ec);
  }

  bool on_bool(bool /*value*/, error_code& ec) { return reject_type("true or false", ec); }

  bool on_null(error_code& ec) { return reject_type("null", ec); }

  bool on_comment_part(std::string_view /*text*/, error_code& /*ec*/) { return true; }

  bool on_comment(std::string_view /*text*/, error_code& /*ec*/) { return true; }

 private:
  bool reject(http::Response response, error_code& ec) {
    verdict = std::unexpected(std::move(response));
    ec = json::error::extra_data;
    return false;
  }

  bool reject_type(std::string_view found, error_code& ec) {
    const std::string location =
        pairs.empty() ? "" : fmt::format(" for the key \"{:.1024}\"", pairs.back().key);
    return reject(
        http::bad_request("the body must be an object of strings like {\"user\":\"kj\"}; found " +
                          std::string(found) + location),
        ec);
  }

  const Limits& limits_;
  std::string key_;
  std::string value_;
  bool in_object_ = false;
};

std::optional<std::string> find_duplicate_key(const std::vector<kv::PutOp>& pairs) {
  if (pairs.size() < 2) {
    return std::nullopt;
  }
  std::vector<std::string_view> keys(pairs.size());
  std::transform(pairs.begin(), pairs.end(), keys.begin(), [](const kv::PutOp& pair) {
    return std::string_view(pair.key);
  });
  std::sort(keys.begin(), keys.end());
  const auto duplicate = std::adjacent_find(keys.begin(), keys.end());
  return duplicate == keys.end() ? std::nullopt : std::optional(std::string(*duplicate));
}

// Moves out the value of the field `name` and clears its key, so that only unknown fields keep a
// key. Returns nullopt if there is no such field.
std::optional<std::string> extract_field(std::vector<kv::PutOp>& pairs, std::string_view name) {
  for (kv::PutOp& pair : pairs) {
    if (pair.key == name) {
      pair.key.clear();
      return pair.value.str();
    }
  }
  return std::nullopt;
}

}  // namespace

http::Response pair_too_large_error(const Limits& limits) {
  return http::json_error(413,
                          "too_large",
                          fmt::format("a key and its value are together longer than {} bytes "
                                      "({}); nothing was written",
                                      limits.request_bytes_max,
                                      limits.settings.request_bytes_max.name));
}

std::expected<std::vector<kv::PutOp>, http::Response> parse_pairs(std::string_view body,
                                                                  const Limits& limits) {
  body = net::skip_byte_order_mark(body);
  json::basic_parser<PairsHandler> parser(json::parse_options{}, limits);
  error_code ec;
  const std::size_t size = parser.write_some(false, body.data(), body.size(), ec);
  if (!parser.handler().verdict) {
    return std::unexpected(std::move(parser.handler().verdict).error());
  }
  if (ec || size != body.size()) {
    if (!net::is_text(body)) {
      return reject(fmt::format("the body {}", net::not_text_error));
    }
    return reject("the body is not valid JSON at byte " + std::to_string(size) +
                  "; it must be an object of strings like {\"user\":\"kj\"}");
  }
  std::vector<kv::PutOp> pairs = std::move(parser.handler().pairs);
  if (pairs.empty()) {
    return reject(
        "the object is empty; send key-value pairs to /key, or \"id\" and \"addr\" to add a "
        "member");
  }
  if (const std::optional<std::string> duplicate = find_duplicate_key(pairs)) {
    return reject(
        fmt::format("the key \"{:.1024}\" appears twice; nothing was written", *duplicate));
  }
  return pairs;
}

bool is_valid_node_id(std::string_view text, const Limits& limits) {
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return !text.empty() && text.size() <= limits.node_id_bytes_max && text.front() != '-' &&
         text.find_first_not_of(allowed) == std::string_view::npos;
}

// Returns the canonical form of a host:port address, so that all members spell it identically.
// Returns nullopt if `text` is not a valid address.
std::optional<std::string> normalize_address(std::string_view text) {
  const auto address = parse_endpoint(text);
  return address ? std::optional(to_string(*address)) : std::nullopt;
}

std::expected<kv::JoinRequest, http::Response> parse_join_body(std::string_view body,
                                                               const Limits& limits) {
  auto parsed = parse_pairs(body, limits);
  if (!parsed) {
    return std::unexpected(std::move(parsed.error()));
  }
  std::vector<kv::PutOp>& pairs = *parsed;
  const std::string id = extract_field(pairs, "id").value_or("");
  const std::optional<std::string> raft_address =
      normalize_address(extract_field(pairs, "addr").value_or(""));
  const std::string http_text = extract_field(pairs, "haddr").value_or("");
  const std::optional<std::string> http_address = normalize_address(http_text);
  const std::string role = extract_field(pairs, "role").value_or("voter");
  if (!is_valid_node_id(id, limits)) {
    return reject(
        fmt::format("\"id\" must name the node: 1 to {} letters, digits, dots, dashes, underscores",
                    limits.node_id_bytes_max));
  }
  if (!raft_address) {
    return reject("\"addr\" must be the node's peer address as host:port, like 10.0.0.1:12000");
  }
  if (!http_text.empty() && !http_address) {
    return reject("\"haddr\" must be the node's HTTP address as host:port");
  }
  if (role != "voter" && role != "learner") {
    return reject(
        "\"role\" must be \"voter\" (the default) or \"learner\" (never promoted automatically)");
  }
  const auto unknown = std::find_if(
      pairs.begin(), pairs.end(), [](const kv::PutOp& pair) { return !pair.key.empty(); });
  if (unknown != pairs.end()) {
    return reject(fmt::format("\"{}\" is not a valid field; valid fields: id, addr, haddr, role",
                              unknown->key));
  }
  return kv::JoinRequest{.id = {id},
                         .raft_address = *raft_address,
                         .http_address = http_address.value_or(""),
                         .storage_id = {},
                         .stay_learner = role == "learner"};
}

std::expected<kv::JoinRequest, http::Response> parse_add_member_body(std::string_view body,
                                                                     const Limits& limits) {
  auto join = parse_join_body(body, limits);
  if (join) {
    join->add_only = true;
  }
  return join;
}

std::expected<void, http::Response> require_identity_encoding(const http::Request& request) {
  const auto is_encoding = [](const auto& field) {
    return field.first == "content-encoding" && field.second != "identity";
  };
  if (std::ranges::any_of(request.headers, is_encoding)) {
    return std::unexpected(http::json_error(
        415,
        "unsupported_encoding",
        "Content-Encoding is not supported; send the body uncompressed, without that header"));
  }
  return {};
}

}  // namespace graftd::rest
