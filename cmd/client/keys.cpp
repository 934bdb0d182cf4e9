#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/text/ascii.hpp"
#include "core/text/json_writer.hpp"
#include "core/time/duration.hpp"
#include "net/encoding/base64.hpp"
#include "net/encoding/text.hpp"
#include "net/http/message.hpp"
#include "store/files/read_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <iostream>
#include <optional>
#include <utility>
#include <vector>

// The subcommands put, get and del. Their -prefix forms are in ranges.cpp.

namespace graftd::client {
namespace {

// Returns all of standard input as a value.
std::string read_value(Context& context) {
  if (context.options.is_password_redirected) {
    throw cli::UsageError(
        "put: standard input cannot hold both the password and the value; set ETCDCTL_PASSWORD");
  }
  if (context.streams.in.eof()) {
    throw cli::UsageError("put: only one value can come from standard input");
  }
  auto value = store::read_stream(context.streams.in, request_bytes_max);
  if (!value) {
    throw cli::UsageError("put: standard input " + value.error().message());
  }
  return *std::move(value);
}

// Returns the value that the operand at `index` denotes. Before `--`, "-" is standard input.
std::string resolve_value(Context& context, std::size_t index) {
  const std::string& operand = context.operands[index];
  if (index >= context.options.operands_before_separator) {
    return operand;
  }
  // Many programs read a file for such a word, so the user may have meant either.
  if (operand.starts_with('@')) {
    throw cli::UsageError(
        "put: the value begins with @, so nothing was written; to store a file, write `put KEY < "
        "FILE`, and to store this text, write `put -- KEY VALUE`");
  }
  return operand == "-" ? read_value(context) : operand;
}

std::string key_path(const std::string& key) {
  if (key.empty()) {
    throw cli::UsageError("the key must not be empty");
  }
  return "/v1/kv/" + http::percent_encode(key);
}

using Pairs = std::vector<std::pair<std::string, std::string>>;

Pairs parse_pairs(Context& context) {
  Pairs pairs;
  for (std::size_t i = 0; i < context.operands.size(); i += 2) {
    pairs.emplace_back(context.operands[i], resolve_value(context, i + 1));
  }
  return pairs;
}

// A boost::json::object would silently drop a duplicate key, which the node must see and reject.
std::string encode_pairs(const Pairs& pairs) {
  std::string body;
  for (const auto& [key, value] : pairs) {
    body += body.empty() ? "{" : ",";
    const bool key_is_utf8 = append_json_string(body, key);
    body += ":";
    if (!append_json_string(body, value) || !key_is_utf8) {
      throw cli::UsageError(
          fmt::format("put: multiple pairs must be UTF-8 text, but the pair with key \"{}\" is "
                      "not; write it with a separate put",
                      key));
    }
  }
  return body + "}";
}

std::string_view operation_status(const http::Response& response) {
  if (is_success(response)) {
    return "ok";
  }
  if (response.status == status_not_found) {
    return "missing";
  }
  return cli::is_definite_failure(response.status, /*from_node=*/true) ? "refused" : "unknown";
}

// Returns the status that is reported to vizor for `result`; see OperationReporter::emit_return().
std::string_view operation_status(const cli::CallResult& result) {
  if (result) {
    return operation_status(*result);
  }
  return result.error().kind == cli::CallError::Kind::unavailable ? "refused" : "unknown";
}

http::Headers condition_headers(const Options& options) {
  if (options.if_absent) {
    return {{"If-None-Match", "*"}};
  }
  return options.if_revision.empty()
             ? http::Headers{}
             : http::Headers{{"If-Match", fmt::format("\"{}\"", options.if_revision)}};
}

// Returns the query parameter that attaches the key to a lease (-ttl or -lease), or an empty
// string.
std::string lease_query(Context& context) {
  const Options& options = context.options;
  if (options.ttl) {
    return "ttl=" + format_duration(*options.ttl);
  }
  return options.lease.empty() ? ""
                               : fmt::format("lease={}", parse_lease_id(context, options.lease));
}

// Returns the result of `send`, and reports the operation to vizor. `kind` is "put", "get" or
// "del".
cli::CallResult with_report(Context& context,
                            std::string_view kind,
                            const std::string& key,
                            const std::string& value,
                            const std::function<cli::CallResult()>& send) {
  const std::uint64_t operation_id = context.reporter.emit_invoke(
      kind, key, kind == "put" ? std::optional<std::string_view>(value) : std::nullopt);
  cli::CallResult result = send();
  context.reporter.emit_return(operation_id,
                               operation_status(result),
                               kind == "get" && result && is_success(*result)
                                   ? std::optional<std::string_view>(result->body)
                                   : std::nullopt);
  return result;
}

// Sends a single-key request and reports it to vizor.
cli::CallResult call_and_report(Context& context,
                                std::string_view kind,
                                const std::string& method,
                                const std::string& key,
                                const std::string& value = "") {
  const bool is_read = kind == "get";
  const std::string path = key_path(key);
  const std::string query =
      is_read ? read_parameters(context.options.at, context.options.local).erase(0, 1)
              : lease_query(context);
  const auto send = [&] {
    return context.cluster.call(
        method,
        path,
        query,
        value,
        is_read ? cli::RequestKind::read : cli::RequestKind::idempotent_write,
        condition_headers(context.options));
  };
  // A read with parameters may return an old value, so it must not be checked for linearizability.
  return is_read && !query.empty() ? send() : with_report(context, kind, key, value, send);
}

// Only the response to a transaction says whether the key existed.
int delete_and_count(Context& context, const std::string& key) {
  const std::string txn =
      fmt::format(R"({{"then":[{{"delete_base64":"{}"}}]}})", net::encode_base64(key));
  cli::CallResult result = with_report(context, "del", key, "", [&] {
    return context.cluster.call("POST", "/v1/txn", "", txn, cli::RequestKind::idempotent_write);
  });
  boost::json::object fields;
  if (result) {
    if (const std::optional<std::int64_t> count = deleted_count(*result)) {
      fields["deleted"] = *count;
    }
  }
  return report_write(context, std::move(result), fields);
}

// Returns true if `operands` consist of options of redis-cli's `set KEY VALUE`, such as "EX 10".
// They must not be written as another key and value.
bool are_redis_options(const std::vector<std::string>& operands) {
  constexpr std::array<std::string_view, 4> options_with_number = {"ex", "px", "exat", "pxat"};
  constexpr std::array<std::string_view, 4> options_without_value = {"nx", "xx", "get", "keepttl"};
  std::size_t pos = 0;
  while (pos < operands.size()) {
    const std::string word = to_lower(operands[pos]);
    const bool has_number = pos + 1 < operands.size() && !operands[pos + 1].empty() &&
                            operands[pos + 1].find_first_not_of("0123456789") == std::string::npos;
    if (has_number && std::ranges::contains(options_with_number, word)) {
      pos += 2;
    } else if (std::ranges::contains(options_without_value, word)) {
      ++pos;
    } else {
      return false;
    }
  }
  return !operands.empty();
}

void validate_put_operands(const Context& context) {
  const std::vector<std::string>& operands = context.operands;
  const std::size_t first_pair_size = std::min<std::size_t>(operands.size(), 2);
  const std::vector<std::string> extra(
      operands.begin() + static_cast<std::ptrdiff_t>(first_pair_size), operands.end());
  if (context.options.operands_before_separator > first_pair_size && are_redis_options(extra)) {
    throw cli::UsageError(fmt::format(
        "put: \"{}\" is a Redis option, so nothing was written; use -ttl for expiry and -if-absent "
        "or -if-revision for conditions. If it is a key, put that pair first",
        extra.front()));
  }
  if (operands.empty() || operands.size() % 2 != 0) {
    const std::string first = operands.empty() ? "" : operands.front();
    const std::size_t equals = first.find('=');
    const bool is_key_equals_value =
        operands.size() == 1 && equals != std::string::npos && equals > 0;
    throw cli::UsageError(
        "missing value; put takes KEY VALUE [KEY VALUE ...], for example: put " +
        (is_key_equals_value
             ? fmt::format("{} {}", first.substr(0, equals), first.substr(equals + 1))
             : "user kj"));
  }
}

// Writes several key-value pairs atomically.
int put_pairs(Context& context) {
  const Pairs pairs = parse_pairs(context);
  const std::string body = encode_pairs(pairs);
  std::vector<std::uint64_t> operation_ids;
  for (const auto& [key, value] : pairs) {
    operation_ids.push_back(context.reporter.emit_invoke("put", key, value));
  }
  cli::CallResult result =
      context.cluster.call("POST", "/key", "", body, cli::RequestKind::idempotent_write);
  for (const std::uint64_t operation_id : operation_ids) {
    context.reporter.emit_return(operation_id, operation_status(result));
  }
  return report_write(context, std::move(result));
}

int get_key(Context& context, const std::string& key) {
  const std::optional<http::Response> response =
      response_or_report(context, call_and_report(context, "get", "GET", key));
  if (!response) {
    return exit_unavailable;
  }
  if (response->status == status_not_found) {
    context.streams.err << "graftd client: key not found: \"" << escape_controls(key) << "\"\n";
    return exit_failure;
  }
  if (!is_success(*response)) {
    return report_error(context, *response);
  }
  const bool is_text = context.options.output == OutputFormat::text;
  if (context.options.output == OutputFormat::json) {
    context.streams.out << cli::format_key_value_json(
        key, response->body, numeric_header(*response, "x-graftd-revision"));
  } else {
    // If several keys were requested, each value is preceded by its key.
    context.streams.out << (is_text && context.operands.size() > 1 ? escape_controls(key) + "\t"
                                                                   : "");
    print_value(context, key, response->body);
    context.streams.out << (is_text ? "\n" : "");
  }
  return 0;
}

}  // namespace

int run_put(Context& context) {
  if (context.operands.size() == 1 && context.streams.in_is_redirected) {
    const std::string value = read_value(context);
    if (value.empty() && context.operands.front().contains('=')) {
      validate_put_operands(context);
    }
    if (value.empty()) {
      throw cli::UsageError(
          fmt::format("put: standard input is empty; to write an empty value, use: put {} ''",
                      context.operands.front()));
    }
    return report_write(context,
                        call_and_report(context, "put", "PUT", context.operands.front(), value));
  }
  validate_put_operands(context);
  if (context.operands.size() > 2 &&
      !(condition_headers(context.options).empty() && lease_query(context).empty())) {
    throw cli::UsageError(
        "put: a condition or lease applies to a single key; use txn for several keys");
  }
  if (context.operands.size() > 2) {
    return put_pairs(context);
  }
  return report_write(
      context,
      call_and_report(context, "put", "PUT", context.operands.front(), resolve_value(context, 1)));
}

int run_get(Context& context) {
  if (context.options.prefix) {
    expect_operands(context, 1, "get -prefix takes one key prefix: get -prefix app/");
    return get_prefix(context, context.operands.front());
  }
  if (context.operands.empty()) {
    throw cli::UsageError("get takes one or more keys: get user");
  }
  if (context.options.keys_only) {
    throw cli::UsageError("-keys-only requires -prefix: get -prefix -keys-only app/");
  }
  int exit_code = 0;
  for (const std::string& key : context.operands) {
    exit_code = std::max(exit_code, get_key(context, key));
    if (exit_code == exit_unavailable) {
      break;
    }
  }
  return exit_code;
}

int run_del(Context& context) {
  if (context.options.prefix) {
    expect_operands(context, 1, "del -prefix takes one key prefix: del -prefix app/");
    return delete_prefix(context, context.operands.front());
  }
  expect_operands(context, 1, "del takes one key: del user");
  const std::string& key = context.operands.front();
  if (context.options.output == OutputFormat::json && context.options.if_revision.empty() &&
      !key.empty()) {
    return delete_and_count(context, key);
  }
  // With -if-revision, success means that the key existed.
  return report_write(context, call_and_report(context, "del", "DELETE", key), {{"deleted", 1}});
}

}  // namespace graftd::client
