#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/text/ascii.hpp"
#include "core/text/json_writer.hpp"
#include "core/time/time_format.hpp"
#include "net/encoding/base64.hpp"
#include "net/encoding/text.hpp"
#include "net/http/message.hpp"
#include "store/files/read_file.hpp"
#include "viz/keys/values/value.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <expected>
#include <functional>
#include <iostream>
#include <optional>
#include <utility>

// The subcommands that work on several keys: ls, get -prefix, del -prefix, txn and compact.

namespace graftd::client {
namespace {

namespace json = boost::json;

constexpr std::size_t keys_per_page = 1000;
constexpr std::size_t query_bytes_max = 4000;  // Nodes accept URLs of 4 KiB.

// Call this when no key matched `prefix`. If the prefix looks like a glob pattern, as other tools
// accept, prints a hint and returns exit_failure; otherwise returns 0. Such a prefix cannot be
// rejected in advance, because keys may contain '*'.
int warn_if_wildcard(const Context& context, const std::string& prefix) {
  const std::size_t wildcard = prefix.find_first_of("*?[");
  if (wildcard == std::string::npos) {
    return 0;
  }
  context.streams.err << "graftd client: no key begins with \"" << prefix
                      << "\" (wildcards are not supported); try: graftd client ls "
                      << prefix.substr(0, wildcard) << "\n";
  return exit_failure;
}

int list_range(Context& context,
               const std::string& prefix,
               bool keys_only,
               const std::function<void(const json::object&)>& on_key) {
  const Options& options = context.options;
  bool is_empty = true;
  const KeyListing listing = for_each_key(context.cluster,
                                          {prefix, keys_only, options.local, options.at},
                                          [&](const json::object& entry) {
                                            is_empty = false;
                                            on_key(entry);
                                          });
  if (!listing) {
    return report_failure(context, listing.error());
  }
  return is_empty ? warn_if_wildcard(context, prefix) : 0;
}

// Requests the keys that follow `after`. That key goes in the body only if it may not fit in the
// URL, because some proxies drop the body of a GET.
cli::CallResult read_page(cli::ClusterClient& cluster,
                          const KeyQuery& query,
                          const std::string& after) {
  const std::string target = fmt::format("prefix={}&limit={}{}{}",
                                         http::percent_encode(query.prefix),
                                         keys_per_page,
                                         query.keys_only ? "&keys" : "",
                                         read_parameters(query.at, query.local));
  const std::string with_after = target + "&after=" + http::percent_encode(after);
  if (!after.empty() && with_after.size() <= query_bytes_max) {
    return cluster.call("GET", "/v1/kv", with_after, "", cli::RequestKind::read);
  }
  return cluster.call("GET", "/v1/kv", target, after, cli::RequestKind::read);
}

// Returns standard input for "-", the file's contents for "@FILE", and otherwise `operand` itself.
std::string read_transaction(const Context& context, const std::string& operand) {
  const bool is_input = operand == "-";
  if (!is_input && !operand.starts_with('@')) {
    return operand;
  }
  const std::string name = is_input ? "standard input" : operand.substr(1);
  const auto text = (is_input ? store::read_stream(context.streams.in, request_bytes_max)
                              : store::read_file(name, request_bytes_max))
                        .transform_error(&store::ReadError::message)
                        .and_then(net::to_text);
  if (!text) {
    throw cli::UsageError(fmt::format("txn: {} {}", name, text.error()));
  }
  return *text;
}

}  // namespace

std::string read_parameters(const When& at, bool local) {
  std::string point;
  if (at.revision) {
    point = fmt::format("&revision={}", at.revision->value);
  } else if (at.time) {
    point = "&at=" + format_rfc3339_us(*at.time);
  }
  return point + (local ? "&level=local" : "");
}

void print_value(Context& context, const std::string& key, const std::string& value) {
  if (!context.options.decodes) {
    return cli::print_value(context.streams, value);
  }
  const viz::values::Description description = viz::values::describe(key, value);
  context.streams.out << "# " << escape_controls(description.title);
  for (const std::string& line : description.lines) {
    context.streams.out << "\n" << escape_controls(line);
  }
}

bool confirm(const Context& context, std::string_view question) {
  if (context.options.is_confirmed) {
    return true;
  }
  context.streams.out.flush();
  context.streams.err << question << " [y/N] " << std::flush;
  std::string answer;
  context.streams.in >> answer;
  answer = to_lower(answer);
  if (answer == "y" || answer == "yes") {
    return true;
  }
  context.streams.err << (answer.empty() ? "\n" : "")
                      << "Nothing was written; -yes skips the question.\n";
  return false;
}

int report_failure(Context& context, const cli::CallResult& result) {
  const std::optional<http::Response> response = response_or_report(context, result);
  return response ? report_error(context, *response) : exit_unavailable;
}

KeyListing for_each_key(cli::ClusterClient& cluster,
                        KeyQuery query,
                        const std::function<void(const json::object&)>& on_key) {
  for (std::string after;;) {
    cli::CallResult result = read_page(cluster, query, after);
    if (!result || !is_success(*result)) {
      return std::unexpected(std::move(result));
    }
    boost::system::error_code ec;
    const json::value page = json::parse(result->body, ec);
    const json::object* body = page.if_object();
    const json::value* keys = body != nullptr ? body->if_contains("keys") : nullptr;
    const json::value* more = body != nullptr ? body->if_contains("more") : nullptr;
    if (keys == nullptr || !keys->is_array() || more == nullptr) {
      return std::unexpected(std::move(result));
    }
    const std::string previous_after = after;
    for (const json::value& entry : keys->get_array()) {
      if (entry.is_object()) {
        on_key(entry.get_object());
        after = bytes_field(entry.get_object(), "key");
      }
    }
    if (!query.at.revision) {
      query.at.revision = {numeric_header(*result, "x-graftd-revision").value_or(0)};
    }
    if (*more != json::value(true)) {
      return *query.at.revision;
    }
    if (after <= previous_after) {
      return std::unexpected(std::move(result));
    }
  }
}

std::string bytes_field(const json::object& object, std::string_view name) {
  const json::value* text = object.if_contains(name);
  if (text != nullptr && text->is_string()) {
    return std::string(text->get_string());
  }
  const json::value* encoded = object.if_contains(std::string(name) + "_base64");
  return encoded != nullptr && encoded->is_string()
             ? net::decode_base64(encoded->get_string()).value_or("")
             : "";
}

std::uint64_t number_field(const json::object& object, std::string_view name) {
  const json::value* number = object.if_contains(name);
  boost::system::error_code ec;
  return number != nullptr ? number->to_number<std::uint64_t>(ec) : 0;
}

int run_ls(Context& context) {
  if (context.operands.size() > 1) {
    throw cli::UsageError("ls takes at most one key prefix: ls app/");
  }
  return list_range(context,
                    context.operands.empty() ? "" : context.operands.front(),
                    context.options.output != OutputFormat::json,
                    [&](const json::object& entry) {
                      context.streams.out << (context.options.output == OutputFormat::json
                                                  ? json::serialize(entry)
                                                  : escape_controls(bytes_field(entry, "key")))
                                          << "\n";
                    });
}

int get_prefix(Context& context, const std::string& prefix) {
  return list_range(context, prefix, context.options.keys_only, [&](const json::object& entry) {
    if (context.options.output == OutputFormat::json) {
      context.streams.out << json::serialize(entry) << "\n";
    } else if (context.options.output == OutputFormat::raw) {
      cli::print_value(context.streams, bytes_field(entry, "value"));
    } else {
      context.streams.out << escape_controls(bytes_field(entry, "key")) << "\t";
      print_value(context, bytes_field(entry, "key"), bytes_field(entry, "value"));
      context.streams.out << "\n";
    }
  });
}

int delete_prefix(Context& context, const std::string& prefix) {
  if (prefix.empty() && !confirm(context, "The prefix is empty. Delete all keys?")) {
    return exit_failure;
  }
  const std::string query = fmt::format("prefix={}", http::percent_encode(prefix));
  const std::optional<http::Response> response = response_or_report(
      context,
      context.cluster.call("DELETE", "/v1/kv", query, "", cli::RequestKind::idempotent_write));
  if (!response) {
    return exit_unavailable;
  }
  const std::optional<std::int64_t> count = deleted_count(*response);
  if (!count) {
    return report_error(context, *response);
  }
  const std::int64_t deleted = *count;
  if (context.options.output == OutputFormat::json) {
    context.streams.out << json::serialize(json::object{{"deleted", deleted}}) << "\n";
  } else if (context.options.output == OutputFormat::text) {
    context.streams.out << deleted << " deleted\n";
  }
  return deleted == 0 ? warn_if_wildcard(context, prefix) : 0;
}

int run_txn(Context& context) {
  if (context.operands.size() > 1 ||
      (context.operands.empty() && !context.streams.in_is_redirected)) {
    throw cli::UsageError(
        "txn reads a transaction from a file or standard input: txn @change.json");
  }
  const std::string body =
      read_transaction(context, context.operands.empty() ? "-" : context.operands.front());
  const std::optional<http::Response> response = response_or_report(
      context,
      context.cluster.call("POST", "/v1/txn", "", body, cli::RequestKind::idempotent_write));
  if (!response) {
    return exit_unavailable;
  }
  if (!is_success(*response)) {
    return report_error(context, *response);
  }
  context.streams.out << response->body;
  return response->body.starts_with("{\"succeeded\":true") ? 0 : exit_failure;
}

int run_compact(Context& context) {
  const std::vector<std::string>& operands = context.operands;
  const bool is_number = !operands.empty() && !operands.front().empty() &&
                         operands.front().find_first_not_of("0123456789") == std::string::npos;
  if (operands.size() > 1 || (!operands.empty() && !is_number)) {
    throw cli::UsageError(
        "compact takes at most one argument, the oldest revision to keep: compact 4711");
  }
  return report_write(context,
                      context.cluster.call("POST",
                                           "/v1/compact",
                                           operands.empty() ? "" : "revision=" + operands.front(),
                                           "",
                                           cli::RequestKind::write));
}

}  // namespace graftd::client
