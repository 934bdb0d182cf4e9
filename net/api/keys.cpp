#include "net/api/keys.hpp"

#include "net/api/body_parser.hpp"
#include "net/api/idempotency_key.hpp"
#include "net/api/leases.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace graftd {

namespace {

std::optional<HttpResponse> refuse_key(const std::string& key, const ApiLimits& limits) {
  if (key.empty()) {
    return bad_request("the key is missing; put it after the last '/', as in /key/user");
  }
  if (key.size() > limits.key_bytes_max) {
    return json_error(413,
                      "too_large",
                      "the key is longer than " + std::to_string(limits.key_bytes_max) + " bytes");
  }
  return std::nullopt;
}

constexpr std::string_view revision_wanted =
    "revision must be 1 or more, such as the X-Graftd-Revision of an earlier response";

constexpr std::string_view if_match = "if-match";
constexpr std::string_view if_none_match = "if-none-match";

bool has_condition(const Asked& asked) {
  return asked.request.header(if_match) != nullptr ||
         asked.request.header(if_none_match) != nullptr;
}

// If-Match: "<revision>", or any that is there: *. If-None-Match: *, none.
std::optional<Comparison> read_condition(const Asked& asked) {
  const std::string* match = asked.request.header(if_match);
  const std::string* none_match = asked.request.header(if_none_match);
  Comparison condition{.keys = only(asked.rest), .field = KeyField::version, .value = {}};
  if (match == nullptr) {
    return *none_match == "*" ? std::optional(condition) : std::nullopt;
  }
  if (none_match != nullptr) {
    return std::nullopt;
  }
  if (*match == "*") {
    condition.relation = Relation::greater;
    return condition;
  }
  std::string_view tag = *match;
  if (tag.size() < 2 || tag.front() != '"' || tag.back() != '"') {
    return std::nullopt;
  }
  tag = tag.substr(1, tag.size() - 2);
  condition.field = KeyField::revision;
  return read_number(tag, condition.number) ? std::optional(condition) : std::nullopt;
}

// A write that is refused unless its condition holds, if it has one; then the answer tells what
// there is.
Reading only_if(const Asked& asked, std::vector<Operation> writes) {
  const std::optional<Comparison> condition =
      has_condition(asked) ? read_condition(asked) : std::nullopt;
  if (has_condition(asked) && !condition) {
    return bad_request(
        "a condition must be If-Match with a quoted revision (like \"7\") or *, or If-None-Match: "
        "*; nothing was written");
  }
  asked.form.only_if = true;
  TransactionRequest request;
  if (condition) {
    request.transaction.comparisons.push_back(*condition);
  }
  request.transaction.then = std::move(writes);
  request.transaction.otherwise.push_back(ReadKeys{only(asked.rest), 0});
  return in_session(asked, std::move(request));
}

}  // namespace

Reading read_put(const Asked& asked) {
  auto pairs = read_pairs(asked.request.body, asked.limits);
  if (HttpResponse* refusal = std::get_if<HttpResponse>(&pairs)) {
    return std::move(*refusal);
  }
  return in_session(asked, PutRequest{std::move(std::get<std::vector<KeyValue>>(pairs))});
}

Reading read_put_raw(const Asked& asked) {
  if (auto refusal = refuse_key(asked.rest, asked.limits)) {
    return *std::move(refusal);
  }
  if (asked.request.body.size() > asked.limits.value_bytes_max) {
    return json_error(413,
                      "too_large",
                      "the value is longer than " + std::to_string(asked.limits.value_bytes_max) +
                          " bytes; nothing was written");
  }
  auto tie = read_tie(asked);
  if (HttpResponse* refusal = std::get_if<HttpResponse>(&tie)) {
    return std::move(*refusal);
  }
  auto& [writes, lease] = std::get<Tie>(tie);
  KeyValue pair{asked.rest, std::move(asked.request.body), lease};
  asked.form.before = find_parameter(asked, "prev") != nullptr;
  if (has_condition(asked) || lease != LeaseId{} || asked.form.before) {
    if (asked.form.before) {
      writes.emplace_back(ReadKeys{only(asked.rest), 0});
    }
    writes.emplace_back(std::move(pair));
    return only_if(asked, std::move(writes));
  }
  PutRequest put;
  put.pairs.push_back(std::move(pair));
  return in_session(asked, std::move(put));
}

Reading read_get(const Asked& asked) {
  if (auto refusal = refuse_key(asked.rest, asked.limits)) {
    return *std::move(refusal);
  }
  const std::string* revision = find_parameter(asked, "revision");
  asked.form.json = find_parameter(asked, "json") != nullptr;
  if (revision == nullptr && !asked.form.json) {
    return at_level(asked, GetRequest{.key = asked.rest});
  }
  ListRequest list{.keys = only(asked.rest)};
  if (revision != nullptr && !read_number(*revision, list.at.value)) {
    return bad_request(revision_wanted);
  }
  return at_level(asked, std::move(list));
}

Reading read_delete(const Asked& asked) {
  if (auto refusal = refuse_key(asked.rest, asked.limits)) {
    return *std::move(refusal);
  }
  if (has_condition(asked)) {
    std::vector<Operation> writes;
    writes.emplace_back(EraseKeys{only(asked.rest)});
    return only_if(asked, std::move(writes));
  }
  return in_session(asked, DeleteRequest{asked.rest});
}

Reading read_list(const Asked& asked) {
  const std::string* prefix = find_parameter(asked, "prefix");
  ListRequest list{.keys = beginning_with(prefix == nullptr ? "" : *prefix)};
  if (const std::string* after = find_parameter(asked, "after")) {
    list.keys.from = std::max(list.keys.from, *only(*after).to);
  }
  if (const std::string* limit = find_parameter(asked, "limit");
      limit != nullptr && !read_number(*limit, list.keys_max)) {
    return bad_request("limit must be a number of keys, 1 or more");
  }
  if (const std::string* revision = find_parameter(asked, "revision");
      revision != nullptr && !read_number(*revision, list.at.value)) {
    return bad_request(revision_wanted);
  }
  asked.form.lines = wants_lines(asked.request);
  asked.form.keys_only = find_parameter(asked, "keys") != nullptr;
  asked.form.count = find_parameter(asked, "count") != nullptr;
  list.extent = asked.form.count ? Extent::count : Extent::keys;
  return at_level(asked, std::move(list));
}

Reading read_compaction(const Asked& asked) {
  CompactRequest compaction;
  if (const std::string* revision = find_parameter(asked, "revision")) {
    if (!read_number(*revision, compaction.to.emplace().value)) {
      return bad_request(
          "revision must be 1 or more: the oldest revision to keep (default: the current one)");
    }
  }
  return compaction;
}

Reading read_delete_all(const Asked& asked) {
  const std::string* prefix = find_parameter(asked, "prefix");
  if (prefix == nullptr) {
    return bad_request(
        "prefix is required: /v1/kv?prefix=TEXT deletes the keys that begin with TEXT, and an "
        "empty prefix= deletes all keys; nothing was deleted");
  }
  EraseKeys erase{.keys = beginning_with(*prefix)};
  if (const std::string* limit = find_parameter(asked, "limit");
      limit != nullptr && !read_number(*limit, erase.keys_max)) {
    return bad_request("limit must be a number of keys, 1 or more; nothing was deleted");
  }
  TransactionRequest request;
  request.transaction.then.emplace_back(std::move(erase));
  return in_session(asked, std::move(request));
}

}  // namespace graftd
