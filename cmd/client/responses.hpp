#pragma once

#include "cmd/cli/cluster/client_events.hpp"
#include "cmd/cli/cluster/cluster_client.hpp"
#include "cmd/cli/terminal/progress.hpp"
#include "cmd/cli/terminal/streams.hpp"
#include "cmd/client/options.hpp"
#include "viz/keys/archive/reader.hpp"

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The context that the subcommands of `graftd client` run in, and helpers that turn a response into
// output and an exit code.

namespace graftd::client {

// The exit code for a negative result, such as a missing key or a rejected request.
constexpr int exit_failure = 1;
// The exit code if no endpoint is reachable, there is no quorum, or the outcome of a write is
// unknown.
constexpr int exit_unavailable = 3;

// Everything that a subcommand of `graftd client` needs to run: its options and operands, the
// client for the cluster, and the streams to print to.
struct Context {
  const Options& options;
  // The arguments after the subcommand: {"add", ...} for `members add ...`.
  std::vector<std::string> operands;
  cli::ClusterClient& cluster;
  cli::OperationReporter& reporter;  // Reports operations to vizor; disabled without -vizor.
  cli::Streams streams;
  // Both are null without -from. With it, `cluster` sends its requests to the archive.
  viz::archive::Reader* archive = nullptr;
  cli::Progress* progress = nullptr;  // Shows the archive's reads.
};

// The HTTP status 404 Not Found, which a node returns for a missing key or lease.
constexpr unsigned status_not_found = 404;

// Returns true if the HTTP status of `response` is 2xx.
bool is_success(const http::Response& response);

// Returns the value of the header `name`, or an empty string if `response` has no such header.
std::string header_or_empty(const http::Response& response, std::string_view name);
// Returns the value of the header `name`, or nullopt if it is missing or not an unsigned number.
std::optional<std::uint64_t> numeric_header(const http::Response& response, std::string_view name);

// Returns the node's response in `result`, whatever its status. If there is none, prints the reason
// to standard error and returns nullopt; the caller should then return exit_unavailable.
std::optional<http::Response> response_or_report(Context& context, cli::CallResult result);

// Prints the error message in `response` to standard error and returns exit_failure.
int report_error(Context& context, const http::Response& response);

// Returns how many keys the first operation of a transaction has deleted, or nullopt if `response`
// is not the success of such a transaction.
std::optional<std::int64_t> deleted_count(const http::Response& response);

// Prints the result of a write and returns the exit code. On success the output is "OK" for -o
// text, an object with the log index and revision for -o json, and nothing for -o raw. Errors go to
// standard error. The object also gets the `fields`.
int report_write(Context& context, cli::CallResult result, const boost::json::object& fields = {});

// Prints the result of a request that returns JSON, and returns the exit code. On success the
// output is `format_text(body)` for -o text, and otherwise the JSON body. Errors go to standard
// error.
int report_read(Context& context,
                cli::CallResult result,
                std::string (*format_text)(const boost::json::value&));

// Returns the "members" array in `body`, a parsed response of /v1/members, or an empty array if
// there is none.
boost::json::array parse_members(const boost::json::value& body);
// Parses `response`, a response of /v1/members, and returns its "members" array. Returns an empty
// array for an error response or a malformed body.
boost::json::array parse_members(const http::Response& response);

// Throws cli::UsageError with `message` unless the subcommand has exactly `count` operands.
void expect_operands(const Context& context, std::size_t count, const char* message);

}  // namespace graftd::client
