#include "net/rest/transaction.hpp"

#include "core/text/json_writer.hpp"
#include "net/encoding/base64.hpp"
#include "net/encoding/json_size.hpp"
#include "net/encoding/text.hpp"
#include "net/rest/idempotency_key.hpp"
#include "net/rest/inspection.hpp"
#include "net/rest/key_value_json.hpp"
#include "net/rest/leases.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::rest {

namespace {

namespace json = boost::json;

// Reports an invalid transaction body. parse_txn_request() catches it and returns a 400 response.
struct TxnParseError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

constexpr std::string_view txn_example =
    R"({"if":[{"key":"a","mod_revision":7}],"then":[{"put":"a","value":"x"}],)"
    R"("else":[{"get":"a"}]})";

// Extracts the fields of one JSON object, each at most once, so that check_all_read() can reject
// unknown fields. Throws TxnParseError for invalid input.
class TxnFieldReader {
 public:
  TxnFieldReader(json::value&& value, std::string_view description, const Limits& limits)
      : description_(description), limits_(limits) {
    if (!value.is_object()) {
      throw TxnParseError(description_ + " must be an object");
    }
    unread_ = std::move(value.get_object());
  }

  std::optional<json::value> extract(std::string_view name) {
    const auto found = unread_.find(name);
    if (found == unread_.end()) {
      return std::nullopt;
    }
    json::value value = std::move(found->value());
    unread_.erase(found);
    return value;
  }

  std::optional<std::string> extract_string(std::string_view name) {
    const std::optional<json::value> value = extract(name);
    if (value && !value->is_string()) {
      throw TxnParseError(fmt::format("\"{}\" must be a string", name));
    }
    return value ? std::optional(std::string(value->get_string())) : std::nullopt;
  }

  std::optional<std::uint64_t> extract_number(std::string_view name) {
    const std::optional<json::value> value = extract(name);
    if (value && value->is_uint64()) {
      return value->get_uint64();  // An etcd client may choose such a lease ID.
    }
    if (value && (!value->is_int64() || value->get_int64() < 0)) {
      throw TxnParseError(fmt::format("\"{}\" must be a number, 0 or more", name));
    }
    return value ? std::optional(static_cast<std::uint64_t>(value->get_int64())) : std::nullopt;
  }

  // Returns the decoded bytes of the field NAME_base64 if present, otherwise the string in NAME.
  std::optional<std::string> extract_bytes(const std::string& name) {
    const std::optional<std::string> encoded = extract_string(name + "_base64");
    if (!encoded) {
      return extract_string(name);
    }
    std::optional<std::string> bytes = net::decode_base64(*encoded);
    if (!bytes) {
      throw TxnParseError(fmt::format("\"{}_base64\" must be padded base64", name));
    }
    return bytes;
  }

  // Like extract_bytes(), for a key or a prefix.
  std::optional<std::string> extract_key(const std::string& name) {
    std::optional<std::string> key = extract_bytes(name);
    if (key && key->size() > limits_.request_bytes_max) {
      throw TxnParseError(
          fmt::format("the key size in bytes is {}, the limit is {}; {}",
                      key->size(),
                      limits_.request_bytes_max,
                      limits_.settings.request_bytes_max.advice(limits_.request_bytes_max)));
    }
    return key;
  }

  // Returns the range for the single key in `key_field` or the prefix in `prefix_field`, or nullopt
  // if both are absent.
  std::optional<kv::KeyRange> extract_range(const std::string& key_field,
                                            const std::string& prefix_field) {
    if (const std::optional<std::string> key = extract_key(key_field)) {
      if (key->empty()) {
        throw TxnParseError("a key must have at least one character");
      }
      return kv::single_key_range(*key);
    }
    const std::optional<std::string> prefix = extract_key(prefix_field);
    return prefix ? std::optional(kv::prefix_range(*prefix)) : std::nullopt;
  }

  void check_all_read() const {
    if (!unread_.empty()) {
      constexpr std::size_t quoted_bytes_max = 64;
      const std::string_view name = unread_.begin()->key();
      throw TxnParseError(fmt::format(
          "\"{}\" is not a valid field in {}", name.substr(0, quoted_bytes_max), description_));
    }
  }

 private:
  std::string description_;
  const Limits& limits_;
  json::object unread_;
};

kv::Relation parse_relation(const std::optional<std::string>& text) {
  constexpr std::array<std::pair<std::string_view, kv::Relation>, 4> relations = {
      {{"=", kv::Relation::equal},
       {"!=", kv::Relation::not_equal},
       {">", kv::Relation::greater},
       {"<", kv::Relation::less}}};
  for (const auto& [name, relation] : relations) {
    if (text.value_or("=") == name) {
      return relation;
    }
  }
  throw TxnParseError("\"is\" must be one of =, !=, > and <");
}

kv::Comparison parse_comparison(json::value&& value, const Limits& limits) {
  TxnFieldReader fields(std::move(value), "a condition", limits);
  const std::optional<kv::KeyRange> range = fields.extract_range("key", "prefix");
  kv::Comparison comparison{.range = range.value_or(kv::KeyRange{}), .value = {}};
  comparison.relation = parse_relation(fields.extract_string("is"));
  if (std::optional<std::string> text = fields.extract_bytes("value")) {
    comparison.value = *std::move(text);
  } else if (const auto version = fields.extract_number("version")) {
    comparison.target = kv::CompareTarget::version;
    comparison.number = *version;
  } else if (const auto create_revision = fields.extract_number("create_revision")) {
    comparison.target = kv::CompareTarget::create_revision;
    comparison.number = *create_revision;
  } else if (const auto lease = fields.extract_number("lease")) {
    comparison.target = kv::CompareTarget::lease;
    comparison.number = *lease;
  } else if (const auto revision = fields.extract_number("mod_revision")) {
    comparison.target = kv::CompareTarget::mod_revision;
    comparison.number = *revision;
  } else {
    throw TxnParseError(
        "a condition must compare value, version, mod_revision, create_revision or lease");
  }
  fields.check_all_read();
  if (!range) {
    throw TxnParseError("a condition needs a \"key\" or a \"prefix\"");
  }
  return comparison;
}

kv::Operation parse_operation(json::value&& value, const Limits& limits) {
  TxnFieldReader fields(std::move(value), "an operation", limits);
  std::optional<kv::Operation> operation;
  if (const std::optional<std::string> key = fields.extract_key("put")) {
    const std::optional<std::string> put_value = fields.extract_bytes("value");
    if (key->empty() || !put_value) {
      throw TxnParseError("a put needs a key and a \"value\"");
    }
    operation = kv::PutOp{*key, *put_value, {fields.extract_number("lease").value_or(0)}};
  } else if (const auto delete_range = fields.extract_range("delete", "delete_prefix")) {
    operation = kv::DeleteRangeOp{*delete_range, fields.extract_number("limit").value_or(0)};
  } else if (const auto get_range = fields.extract_range("get", "get_prefix")) {
    operation = kv::RangeOp{*get_range, fields.extract_number("limit").value_or(0)};
  }
  fields.check_all_read();
  if (!operation) {
    throw TxnParseError("an operation must be put, get, delete, get_prefix or delete_prefix");
  }
  return *std::move(operation);
}

template <class Item>
std::vector<Item> parse_array(TxnFieldReader& fields,
                              std::string_view name,
                              Item (*parse_item)(json::value&&, const Limits&),
                              const Limits& limits) {
  std::vector<Item> items;
  std::optional<json::value> list = fields.extract(name);
  if (list && !list->is_array()) {
    throw TxnParseError(fmt::format("\"{}\" must be an array", name));
  }
  for (std::size_t i = 0; list && i < list->get_array().size(); ++i) {
    items.push_back(parse_item(std::move(list->get_array()[i]), limits));
  }
  return items;
}

void append_range_result(std::string& out, const kv::RangeResult& range, bool keys_only) {
  out += "\"keys\":[";
  append_list(
      out, range.kvs, [&](const kv::KeyValue& kv) { append_key_value(out, kv, keys_only); });
  out += range.more ? "],\"more\":true" : "],\"more\":false";
}

http::Response with_revision(http::Response response, Revision revision) {
  response.headers.emplace_back("X-Graftd-Revision", std::to_string(revision.value));
  return response;
}

// Renders one key as its raw value or, with ?json, as a JSON object with its metadata.
http::Response render_key(const RouteContext& route, const kv::KeyValue& kv) {
  const Revision revision = kv.versioned.mod_revision;
  http::Response response;
  if (route.format.json) {
    std::string body;
    append_key_value(body, kv, /*keys_only=*/false);
    response = http::json_response(200, std::move(body));
  } else {
    response.headers.emplace_back("Content-Type", "application/octet-stream");
    response.body = kv.versioned.value.view();
  }
  response.headers.emplace_back("ETag", format_etag(revision));
  return with_revision(std::move(response), revision);
}

http::Response render_ndjson(const kv::RangeResponse& result, bool keys_only) {
  http::Response response;
  response.headers.emplace_back("Content-Type", "application/x-ndjson");
  response.headers.emplace_back("X-Graftd-More", result.result.more ? "true" : "false");
  for (const kv::KeyValue& kv : result.result.kvs) {
    append_key_value(response.body, kv, keys_only);
    response.body += '\n';
  }
  return response;
}

// Renders the key's state before a put: {"prev_kv":{"key":"a","value":"x","mod_revision":7,...}},
// or {"prev_kv":null} if the key did not exist.
http::Response render_prev_kv(const kv::TxnResponse& txn) {
  std::string body = "{\"prev_kv\":";
  for (const kv::OperationResult& result : txn.result.results) {
    const auto* range = std::get_if<kv::RangeResult>(&result);
    if (range != nullptr && !range->kvs.empty()) {
      append_key_value(body, range->kvs.front(), /*keys_only=*/false);
      return http::json_response(200, std::move(body) + "}");
    }
  }
  return http::json_response(200, std::move(body) + "null}");
}

// Renders the 412 response with the key's current revision, which the else branch has read.
http::Response render_precondition_failed(const kv::TxnResponse& txn) {
  const std::vector<kv::OperationResult>& results = txn.result.results;
  const auto* current = results.empty() ? nullptr : std::get_if<kv::RangeResult>(&results.front());
  const bool exists = current != nullptr && !current->kvs.empty();
  const Revision revision = exists ? current->kvs.front().versioned.mod_revision : Revision{};
  http::Response response = http::json_error(
      412,
      "condition_failed",
      exists ? fmt::format("precondition failed: the key's revision is {}; nothing was written",
                           revision.value)
             : "key not found; nothing was written");
  if (exists) {
    response.headers.emplace_back("ETag", format_etag(revision));
  }
  return response;
}

// Returns what net::count_json_values() would return for the text of `value`.
std::size_t count_parsed_values(const json::value& value) {
  std::size_t count = 0;
  if (const json::object* object = value.if_object()) {
    count = std::max<std::size_t>(object->size(), 1);
    for (const auto& field : *object) {
      count += count_parsed_values(field.value());
    }
  } else if (const json::array* array = value.if_array()) {
    count = std::max<std::size_t>(array->size(), 1);
    for (const json::value& item : *array) {
      count += count_parsed_values(item);
    }
  }
  return count;
}

}  // namespace

std::string format_etag(Revision revision) { return fmt::format("\"{}\"", revision.value); }

ParseResult parse_txn_request(const RouteRequest& input) {
  const std::size_t values_max = input.limits.json_values_max();
  const std::size_t values = net::count_json_values(input.http_request.body, values_max);
  if (values > values_max) {
    return reject(
        fmt::format("the transaction is too large: the limit is {} comparisons and operations; "
                    "nothing was written",
                    input.limits.pairs_max));
  }
  boost::system::error_code ec;
  json::value body = json::parse(net::skip_byte_order_mark(input.http_request.body), ec);
  if (ec) {
    if (!net::is_text(input.http_request.body)) {
      return reject(fmt::format("the body {}", net::not_text_error));
    }
    return reject("the body is not valid JSON; example transaction: " + std::string(txn_example));
  }
  // The parser keeps only the last of two fields with one name, which could drop a condition.
  if (count_parsed_values(body) != values) {
    return reject("a field appears twice in one object; nothing was written");
  }
  try {
    TxnFieldReader fields(std::move(body), "a transaction", input.limits);
    kv::TxnRequest request{.txn = {}, .paging = kv::Paging::truncated};
    request.txn.comparisons = parse_array(fields, "if", parse_comparison, input.limits);
    request.txn.then_ops = parse_array(fields, "then", parse_operation, input.limits);
    request.txn.else_ops = parse_array(fields, "else", parse_operation, input.limits);
    fields.check_all_read();
    return with_session(input, std::move(request));
  } catch (const TxnParseError& error) {
    return reject(
        fmt::format("{}; example transaction: {}; nothing was written", error.what(), txn_example));
  }
}

http::Response render_txn(const RouteContext& route, const kv::TxnResponse& txn) {
  const std::vector<kv::OperationResult>& results = txn.result.results;
  const auto* granted =
      results.empty() ? nullptr : std::get_if<kv::GrantLeaseResult>(&results.front());
  if (route.kind == RouteKind::grant_lease && granted != nullptr) {
    return render_lease_grant(*granted);
  }
  if (route.format.conditional) {
    if (!txn.result.succeeded) {
      return render_precondition_failed(txn);
    }
    http::Response response = route.format.prev_kv ? render_prev_kv(txn) : http::Response{};
    if (route.kind == RouteKind::put_raw) {
      response.headers.emplace_back("ETag", format_etag(txn.revision));
    }
    if (granted != nullptr) {
      response.headers.emplace_back("X-Graftd-Lease", std::to_string(granted->id.value));
    }
    return with_revision(std::move(response), txn.revision);
  }
  std::string body = txn.result.succeeded ? "{\"succeeded\":true" : "{\"succeeded\":false";
  append_field(body, "revision", txn.revision.value);
  body += ",\"results\":[";
  append_list(body, txn.result.results, [&](const kv::OperationResult& result) {
    if (const auto* deletion = std::get_if<kv::DeleteResult>(&result)) {
      body += "{\"deleted\":" + std::to_string(deletion->deleted) + "}";
    } else if (const auto* range = std::get_if<kv::RangeResult>(&result)) {
      body += '{';
      append_range_result(body, *range, /*keys_only=*/false);
      body += '}';
    } else {
      body += "{}";
    }
  });
  return with_revision(http::json_response(200, std::move(body) + "]}"), txn.revision);
}

http::Response render_range(const RouteContext& route, kv::RangeResponse result) {
  std::vector<kv::KeyValue>& kvs = result.result.kvs;
  if (route.kind == RouteKind::get_raw) {
    return kvs.empty() ? http::json_error(404, "not_found", "key not found")
                       : render_key(route, kvs.front());
  }
  if (const auto* changes = std::get_if<kv::Changes>(&result.inspection)) {
    return with_revision(http::json_response(200, history_json(route, *changes)), result.revision);
  }
  if (const auto* usage = std::get_if<kv::Usage>(&result.inspection)) {
    return with_revision(http::json_response(200, usage_json(*usage)), result.revision);
  }
  if (route.format.count_only) {
    std::string count = "{\"revision\":" + std::to_string(result.revision.value);
    append_field(count, "count", result.result.count);
    return with_revision(http::json_response(200, count + "}"), result.revision);
  }
  if (route.format.ndjson) {
    return with_revision(render_ndjson(result, route.format.keys_only), result.revision);
  }
  std::string body = "{\"revision\":" + std::to_string(result.revision.value) + ",";
  append_range_result(body, result.result, route.format.keys_only);
  return with_revision(http::json_response(200, std::move(body) + "}"), result.revision);
}

}  // namespace graftd::rest
