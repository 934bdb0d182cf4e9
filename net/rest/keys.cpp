#include "net/rest/keys.hpp"

#include "core/text/number.hpp"
#include "core/time/timestamp.hpp"
#include "net/rest/body_parser.hpp"
#include "net/rest/idempotency_key.hpp"
#include "net/rest/leases.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

namespace graftd::rest {

namespace {

constexpr std::string_view missing_key_message =
    "the key is missing; put it after the last '/', as in /key/user";

constexpr std::string_view if_match = "if-match";
constexpr std::string_view if_none_match = "if-none-match";

bool has_precondition(const RouteRequest& input) {
  return input.http_request.header(if_match) != nullptr ||
         input.http_request.header(if_none_match) != nullptr;
}

// Converts the conditional header into a comparison, or returns nullopt if it is invalid.
// Requires: the request has exactly one such header.
//   If-Match: "7"      the key's mod revision is 7
//   If-Match: *        the key exists
//   If-None-Match: *   the key does not exist
std::optional<kv::Comparison> parse_precondition(const RouteRequest& input) {
  const std::string* match = input.http_request.header(if_match);
  const std::string* none_match = input.http_request.header(if_none_match);
  kv::Comparison condition{.range = kv::single_key_range(input.path_param),
                           .target = kv::CompareTarget::version,
                           .value = {}};
  if (match == nullptr) {
    return *none_match == "*" ? std::optional(condition) : std::nullopt;
  }
  if (*match == "*") {
    condition.relation = kv::Relation::greater;
    return condition;
  }
  std::string_view etag = *match;
  if (etag.size() < 2 || etag.front() != '"' || etag.back() != '"') {
    return std::nullopt;
  }
  etag = etag.substr(1, etag.size() - 2);
  condition.target = kv::CompareTarget::mod_revision;
  condition.number = parse_number<std::uint64_t>(etag).value_or(0);
  return condition.number > 0 ? std::optional(condition) : std::nullopt;
}

// Builds a transaction that executes `writes` if the request has no precondition or the
// precondition is true. Otherwise it reads the key, so that the 412 response can report its
// revision.
ParseResult make_conditional_write(const RouteRequest& input, std::vector<kv::Operation> writes) {
  const std::optional<kv::Comparison> condition =
      has_precondition(input) ? parse_precondition(input) : std::nullopt;
  if (has_precondition(input) && !condition) {
    return reject(
        "a condition must be If-Match with a quoted revision (like \"7\") or *, or If-None-Match: "
        "*; nothing was written");
  }
  input.format.conditional = true;
  kv::TxnRequest request;
  if (condition) {
    request.txn.comparisons.push_back(*condition);
  }
  request.txn.then_ops = std::move(writes);
  request.txn.else_ops.push_back(kv::RangeOp{kv::single_key_range(input.path_param), 0});
  return with_session(input, std::move(request));
}

}  // namespace

std::expected<void, http::Response> apply_read_options(const RouteRequest& input,
                                                       kv::RangeRequest& request) {
  if (const std::string* limit = find_parameter(input, "limit")) {
    request.limit = parse_number<std::uint64_t>(*limit).value_or(0);
    if (request.limit == 0) {
      return reject("limit must be a number, 1 or more");
    }
  }
  const std::string* revision = find_parameter(input, "revision");
  if (revision != nullptr) {
    request.revision = {parse_number<std::uint64_t>(*revision).value_or(0)};
    if (request.revision == Revision{}) {
      return reject(
          "revision must be 1 or more, such as the X-Graftd-Revision of an earlier response");
    }
  }
  if (const std::string* at = find_parameter(input, "at")) {
    const std::optional<std::int64_t> time_ns = parse_timestamp(*at);
    if (!time_ns || revision != nullptr) {
      return reject(
          "at must be a time such as 2026-12-29T14:05:00Z, and cannot be combined with revision");
    }
    request.at_time = WallInstant(Duration(*time_ns / 1000));
  }
  input.format.keys_only = is_enabled(input.query, "keys");
  request.keys_only = input.format.keys_only;
  return {};
}

ParseResult parse_put(const RouteRequest& input) {
  auto pairs = parse_pairs(input.http_request.body, input.limits);
  if (!pairs) {
    return std::unexpected(std::move(pairs.error()));
  }
  return with_session(input, kv::PutRequest{*std::move(pairs)});
}

ParseResult parse_put_raw(const RouteRequest& input) {
  if (input.path_param.empty()) {
    return reject(missing_key_message);
  }
  // The part would become the whole value (RFC 9110 §14.5).
  if (input.http_request.header("content-range") != nullptr) {
    return reject("Content-Range is not supported; send the whole value; nothing was written");
  }
  if (input.path_param.size() + input.http_request.body.size() > input.limits.request_bytes_max) {
    return std::unexpected(pair_too_large_error(input.limits));
  }
  auto lease_option = parse_lease_option(input);
  if (!lease_option) {
    return std::unexpected(std::move(lease_option.error()));
  }
  auto& [writes, lease] = *lease_option;
  kv::PutOp op{input.path_param, input.http_request.body, lease};
  input.format.prev_kv = is_enabled(input.query, "prev");
  if (has_precondition(input) || lease != LeaseId{} || input.format.prev_kv) {
    if (input.format.prev_kv) {
      writes.emplace_back(kv::RangeOp{kv::single_key_range(input.path_param), 0});
    }
    writes.emplace_back(std::move(op));
    return make_conditional_write(input, std::move(writes));
  }
  kv::PutRequest put;
  put.pairs.push_back(std::move(op));
  return with_session(input, std::move(put));
}

ParseResult parse_get(const RouteRequest& input) {
  if (input.path_param.empty()) {
    return reject(missing_key_message);
  }
  input.format.json = is_enabled(input.query, "json");
  if (!input.format.json && find_parameter(input, "revision") == nullptr &&
      find_parameter(input, "at") == nullptr) {
    return with_consistency(input, kv::GetRequest{.key = input.path_param});
  }
  kv::RangeRequest request{.range = kv::single_key_range(input.path_param)};
  if (auto applied = apply_read_options(input, request); !applied) {
    return std::unexpected(std::move(applied.error()));
  }
  return with_consistency(input, std::move(request));
}

ParseResult parse_delete(const RouteRequest& input) {
  if (input.path_param.empty()) {
    return reject(missing_key_message);
  }
  if (has_precondition(input)) {
    std::vector<kv::Operation> writes;
    writes.emplace_back(kv::DeleteRangeOp{kv::single_key_range(input.path_param)});
    return make_conditional_write(input, std::move(writes));
  }
  return with_session(input, kv::DeleteRequest{input.path_param});
}

ParseResult parse_range(const RouteRequest& input) {
  const std::string* prefix = find_parameter(input, "prefix");
  kv::RangeRequest request{.range = kv::prefix_range(prefix == nullptr ? "" : *prefix),
                           .paging = kv::Paging::truncated};
  // A key that is too long for a URL is sent as the body.
  const std::string* parameter = find_parameter(input, "after");
  const std::string& after = parameter != nullptr ? *parameter : input.http_request.body;
  if (!after.empty()) {
    request.range.from = std::max(request.range.from, *kv::single_key_range(after).to);
  }
  if (auto applied = apply_read_options(input, request); !applied) {
    return std::unexpected(std::move(applied.error()));
  }
  input.format.ndjson = accepts_ndjson(input.http_request);
  input.format.count_only = is_enabled(input.query, "count");
  request.mode = input.format.count_only ? kv::RangeMode::count : kv::RangeMode::keys;
  return with_consistency(input, std::move(request));
}

ParseResult parse_compact(const RouteRequest& input) {
  kv::CompactRequest compaction;
  if (const std::string* revision = find_parameter(input, "revision")) {
    compaction.revision = Revision{parse_number<std::uint64_t>(*revision).value_or(0)};
    if (compaction.revision == Revision{}) {
      return reject(
          "revision must be 1 or more: the oldest revision to keep (default: the current one)");
    }
  }
  return compaction;
}

ParseResult parse_delete_prefix(const RouteRequest& input) {
  const std::string* prefix = find_parameter(input, "prefix");
  if (prefix == nullptr) {
    return reject(
        "prefix is required: /v1/kv?prefix=TEXT deletes the keys that begin with TEXT, and an "
        "empty prefix= deletes all keys; nothing was deleted");
  }
  kv::DeleteRangeOp op{.range = kv::prefix_range(*prefix)};
  if (const std::string* limit = find_parameter(input, "limit")) {
    op.limit = parse_number<std::uint64_t>(*limit).value_or(0);
    if (op.limit == 0) {
      return reject("limit must be a number of keys, 1 or more; nothing was deleted");
    }
  }
  kv::TxnRequest request;
  request.txn.then_ops.emplace_back(std::move(op));
  return with_session(input, std::move(request));
}

}  // namespace graftd::rest
