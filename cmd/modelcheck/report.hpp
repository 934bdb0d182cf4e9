#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace graftd::modelcheck {

enum class Verdict : std::uint8_t { pass, fail, inconclusive };

// The violations of one rule. Only the first few are described.
struct Violations {
  std::size_t count = 0;
  std::vector<std::string> examples;
};

// The result of a model check. docs/guides/command-line-client.md lists the rules.
struct Report {
  std::map<std::string, Violations> violations;  // by rule name
  std::map<std::string, std::size_t> checked;    // how many items of each kind were checked
  std::map<std::string, std::size_t> errors;     // failed requests by message; not violations
  std::vector<std::string> inconclusive;         // reasons why the run cannot count as a pass
  std::vector<std::string> notes;

  // Records a violation of `rule`. `subject` identifies the operation or the watch.
  void add(const std::string& rule,
           const std::string& subject,
           const std::string& expected,
           const std::string& actual);

  // A violation takes precedence over an inconclusive run.
  Verdict verdict() const;
};

// Both results end with a newline.
std::string to_text(const Report& report);
std::string to_json(const Report& report);

}  // namespace graftd::modelcheck
