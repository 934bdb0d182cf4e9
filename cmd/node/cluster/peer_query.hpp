#pragma once

#include "cmd/node/options/options.hpp"
#include "core/formation/formation.hpp"

#include <string>
#include <vector>

// Sends the queries of core/formation to the peer ports of other nodes (net/peers/query.hpp).

namespace graftd::node {

struct SurveyResult {
  std::vector<formation::Report> reports;
  std::string errors;  // Why endpoints sent no report, for the operator.
  // The endpoints that accepted the connection but sent no report.
  std::vector<formation::Endpoint> other_servers;
};

// Queries all endpoints in parallel. Blocks for at most `survey.timeout`, or twice that for a
// client address. Thread-safe.
SurveyResult run_survey(const Options& options, const formation::Survey& survey);

// Throws StartupError if one of `endpoints` is an etcd server.
// Blocks, with timeouts of 500 ms.
void reject_etcd_servers(const Options& options, const std::vector<formation::Endpoint>& endpoints);

}  // namespace graftd::node
