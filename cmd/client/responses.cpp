#include "cmd/client/responses.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "core/text/number.hpp"

#include <boost/json.hpp>

#include <iostream>

namespace graftd::client {

bool is_success(const http::Response& response) {
  return response.status >= 200 && response.status < 300;
}

std::string header_or_empty(const http::Response& response, std::string_view name) {
  const std::string* value = response.header(name);
  return value == nullptr ? std::string() : *value;
}

std::optional<std::uint64_t> numeric_header(const http::Response& response, std::string_view name) {
  const auto number = parse_number<std::uint64_t>(header_or_empty(response, name));
  return number ? std::optional(*number) : std::nullopt;
}

std::optional<http::Response> response_or_report(Context& context, cli::CallResult result) {
  if (result) {
    return *std::move(result);
  }
  const cli::CallError& error = result.error();
  if (error.kind == cli::CallError::Kind::outcome_unknown) {
    context.streams.err << "graftd client: outcome unknown: " << error.message
                        << "\nThe write may have been applied, or may still be. Read the key "
                           "before you retry.\n";
  } else {
    context.streams.err << "graftd client: "
                        << (context.cluster.has_node_responded() ? "request failed: "
                                                                 : "no response: ")
                        << error.message << "\n";
  }
  return std::nullopt;
}

int report_error(Context& context, const http::Response& response) {
  context.streams.err << "graftd client: " << cli::error_message(response) << "\n";
  return exit_failure;
}

std::optional<std::int64_t> deleted_count(const http::Response& response) {
  boost::system::error_code ec;
  const boost::json::value body = boost::json::parse(response.body, ec);
  const boost::json::value* count =
      !ec && is_success(response) ? body.find_pointer("/results/0/deleted", ec) : nullptr;
  return count != nullptr && count->is_int64() ? std::optional(count->get_int64()) : std::nullopt;
}

int report_write(Context& context, cli::CallResult result, const boost::json::object& fields) {
  const std::optional<http::Response> response = response_or_report(context, std::move(result));
  if (!response) {
    return exit_unavailable;
  }
  if (!is_success(*response)) {
    return report_error(context, *response);
  }
  if (context.options.output == OutputFormat::json) {
    boost::json::object line{{"ok", true}};
    for (const std::string field : {"index", "revision"}) {
      if (const auto number = numeric_header(*response, "x-graftd-" + field)) {
        line[field] = *number;
      }
    }
    line.insert(fields.begin(), fields.end());
    context.streams.out << boost::json::serialize(line) << "\n";
  } else if (context.options.output == OutputFormat::text) {
    context.streams.out << "OK\n";
  }
  return 0;
}

boost::json::array parse_members(const boost::json::value& body) {
  const boost::json::value* members =
      body.is_object() ? body.as_object().if_contains("members") : nullptr;
  return members != nullptr && members->is_array() ? members->as_array() : boost::json::array();
}

boost::json::array parse_members(const http::Response& response) {
  boost::system::error_code ec;
  return parse_members(boost::json::parse(response.body, ec));
}

void expect_operands(const Context& context, std::size_t count, const char* message) {
  if (context.operands.size() != count) {
    throw cli::UsageError(message);
  }
}

int report_read(Context& context,
                cli::CallResult result,
                std::string (*format_text)(const boost::json::value&)) {
  const std::optional<http::Response> response = response_or_report(context, std::move(result));
  if (!response) {
    return exit_unavailable;
  }
  if (!is_success(*response)) {
    return report_error(context, *response);
  }
  boost::system::error_code ec;
  const boost::json::value body = boost::json::parse(response->body, ec);
  if (ec) {
    context.streams.err << "graftd client: the response is not JSON; is this a graftd node?\n";
    return exit_unavailable;
  }
  context.streams.out << (context.options.output == OutputFormat::text
                              ? format_text(body)
                              : boost::json::serialize(body) + "\n");
  return 0;
}

}  // namespace graftd::client
