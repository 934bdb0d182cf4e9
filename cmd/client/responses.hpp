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

namespace graftd {

constexpr int client_exit_negative = 1;
constexpr int client_exit_unreachable = 3;

// One run of `graftd client`: what was asked, whom, and where the answer is printed.
struct ClientRun {
  const ClientOptions& options;
  std::vector<std::string> operands;  // without the verb
  Caller& caller;
  ClientEvents& events;
  Streams streams;
};

constexpr unsigned status_not_found = 404;

bool is_success(const HttpResponse& response);

std::string header_or(const HttpResponse& response, std::string_view name);

// The answer when there is one; else says why not, and the exit code is 3.
std::optional<HttpResponse> answer_of(ClientRun& run, CallAnswer answer);

// Says why; the exit code.
int refuse(ClientRun& run, const HttpResponse& response);

// For writes: nothing in text, the position in JSON. The exit code.
int report_write(ClientRun& run, CallAnswer answer);

// For reports: the body, or a table that is made of it. The exit code.
int report(ClientRun& run, CallAnswer answer, std::string (*as_text)(const boost::json::value&));

// What `/v1/members` lists; empty when the answer is something else.
boost::json::array members_in(const boost::json::value& body);
boost::json::array members_in(const HttpResponse& response);

// Throws BadUsage with this sentence.
void expect_operands(const ClientRun& run, std::size_t count, const char* sentence);

}  // namespace graftd
