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

// Returns true if an etcd server responds at `endpoint`. Blocks, with timeouts of 500 ms.
bool is_etcd_server(const Options& options, const formation::Endpoint& endpoint);

}  // namespace graftd::node
