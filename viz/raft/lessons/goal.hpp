#pragma once

#include "viz/raft/scenarios/script.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace graftd::lessons {

// One line of an exercise's goal, such as "a server leads and lacks x=1" or "Election safety is
// broken". It tests only what the page shows. docs/reference/scenarios.md has the grammar.
class Condition {
 public:
  // `line` has the text after "Goal:". Throws LineError if that is no condition.
  explicit Condition(const scenarios::Line& line);

  const scenarios::Line& line() const { return line_; }

  // Returns the title of the invariant that must be broken, or an empty string if the condition is
  // about servers.
  const std::string& invariant() const { return invariant_; }

  // Requires: invariant() is empty. `servers` is the result of servers_to_json(), and `calls` that
  // of ClientLog::to_json(). Throws LineError if the condition names a server that does not exist.
  bool holds(const boost::json::array& servers, const boost::json::array& calls) const;

 private:
  struct Test {
    std::size_t predicate = 0;  // An index into the table in goal.cpp.
    std::string argument;
  };

  Test parse_test(std::string_view text) const;

  scenarios::Line line_;
  std::string invariant_;
  std::string name_;         // The server that must pass the tests, or empty for any.
  std::uint64_t count_ = 1;  // At least this many servers must pass them. With 0, none may.
  std::vector<Test> tests_;
};

}  // namespace graftd::lessons
