#pragma once

#include "cmd/node/options/options.hpp"
#include "core/formation/formation.hpp"

#include <string>

namespace graftd::node {

// What the operator is told about a decision of core/formation.
struct Explanation {
  std::string message{};  // A constant log message. It is empty if there is nothing to tell.
  std::string detail{};   // Why it happened, and what to do.
  int exit_code = 0;      // For formation::Action::exit.
};

// `view` is the one that the decision was made for, and `errors` says why endpoints sent no report.
Explanation explain(const formation::Decision& decision,
                    const formation::View& view,
                    const formation::Record& record,
                    const Options& options,
                    const std::string& errors);

}  // namespace graftd::node
