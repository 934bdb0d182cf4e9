#include "cmd/client/responses.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "core/overloaded.hpp"

#include <boost/json.hpp>

#include <iostream>

namespace graftd {

bool is_success(const HttpResponse& response) {
  return response.status >= 200 && response.status < 300;
}

std::string header_or(const HttpResponse& response, std::string_view name) {
  const std::string* value = response.header(name);
  return value == nullptr ? std::string() : *value;
}

std::optional<HttpResponse> answer_of(ClientRun& run, CallAnswer answer) {
  return std::visit(
      overloaded{[](HttpResponse& response) { return std::optional(std::move(response)); },
                 [&](const NoAnswer& none) {
                   run.streams.err
                       << "graftd client: "
                       << (run.caller.has_heard() ? "request failed: " : "no response: ")
                       << none.message << "\n";
                   return std::optional<HttpResponse>();
                 },
                 [&](const OutcomeUnknown& unknown) {
                   run.streams.err << "graftd client: outcome unknown: " << unknown.message
                                   << "\nThe write may have been applied, or may still be. Read "
                                      "the key before you retry.\n";
                   return std::optional<HttpResponse>();
                 }},
      answer);
}

int refuse(ClientRun& run, const HttpResponse& response) {
  run.streams.err << "graftd client: " << error_message(response) << "\n";
  return client_exit_negative;
}

int report_write(ClientRun& run, CallAnswer answer) {
  const std::optional<HttpResponse> response = answer_of(run, std::move(answer));
  if (!response) {
    return client_exit_unreachable;
  }
  if (!is_success(*response)) {
    return refuse(run, *response);
  }
  if (run.options.output == Output::json) {
    run.streams.out << "{\"ok\":true";
    for (const std::string field : {"index", "revision"}) {
      if (const std::string number = header_or(*response, "x-graftd-" + field); !number.empty()) {
        run.streams.out << ",\"" << field << "\":" << number;
      }
    }
    run.streams.out << "}\n";
  } else if (run.options.output == Output::text) {
    run.streams.out << "OK\n";
  }
  return 0;
}

boost::json::array members_in(const boost::json::value& body) {
  const boost::json::value* members =
      body.is_object() ? body.as_object().if_contains("members") : nullptr;
  return members != nullptr && members->is_array() ? members->as_array() : boost::json::array();
}

boost::json::array members_in(const HttpResponse& response) {
  boost::system::error_code failure;
  return members_in(boost::json::parse(response.body, failure));
}

void expect_operands(const ClientRun& run, std::size_t count, const char* sentence) {
  if (run.operands.size() != count) {
    throw BadUsage(sentence);
  }
}

int report(ClientRun& run, CallAnswer answer, std::string (*as_text)(const boost::json::value&)) {
  const std::optional<HttpResponse> response = answer_of(run, std::move(answer));
  if (!response) {
    return client_exit_unreachable;
  }
  if (!is_success(*response)) {
    return refuse(run, *response);
  }
  boost::system::error_code failure;
  const boost::json::value body = boost::json::parse(response->body, failure);
  if (failure) {
    run.streams.err << "graftd client: the response is not JSON; is this a graftd node?\n";
    return client_exit_unreachable;
  }
  run.streams.out << (run.options.output == Output::text ? as_text(body)
                                                         : boost::json::serialize(body) + "\n");
  return 0;
}

}  // namespace graftd
