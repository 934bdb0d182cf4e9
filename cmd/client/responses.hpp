#pragma once

#include "cmd/cli/client_events.hpp"
#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/streams.hpp"
#include "cmd/client/options.hpp"

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

// What the verbs of `graftd client` make of an answer.

namespace graftd::client {

constexpr int exit_failure = 1;
constexpr int exit_unavailable = 3;

// One run of `graftd client`: what was asked, whom, and where the answer is printed.
struct Context {
  const Options& options;
  std::vector<std::string> operands;  // without the verb
  cli::ClusterClient& cluster;
  cli::OperationReporter& reporter;
  cli::Streams streams;
};

constexpr unsigned status_not_found = 404;

bool is_success(const http::Response& response);

std::string header_or_empty(const http::Response& response, std::string_view name);

// The answer when there is one; else says why not, and the exit code is 3.
std::optional<http::Response> response_or_report(Context& context, cli::CallResult result);

// Says why; the exit code.
int report_error(Context& context, const http::Response& response);

// For writes: nothing in text, the position in JSON. The exit code.
int report_write(Context& context, cli::CallResult result);

// For reports: the body, or a table that is made of it. The exit code.
int report_read(Context& context,
                cli::CallResult result,
                std::string (*format_text)(const boost::json::value&));

// What `/v1/members` lists; empty when the answer is something else.
boost::json::array parse_members(const boost::json::value& body);
boost::json::array parse_members(const http::Response& response);

// Throws BadUsage with this sentence.
void expect_operands(const Context& context, std::size_t count, const char* message);

}  // namespace graftd::client
