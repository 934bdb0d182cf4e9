#include "test/stress/modelcheck/report.hpp"

#include "core/text/json_writer.hpp"

#include <fmt/format.h>

namespace graftd::modelcheck {
namespace {

constexpr std::size_t examples_per_rule = 2;

std::string json_string(const std::string& text) {
  std::string json;
  append_json_string(json, text);
  return json;
}

void append_item(std::string& list, const std::string& item, const char* separator) {
  list += (list.empty() ? "" : separator) + item;
}

std::string json_array(const std::vector<std::string>& texts) {
  std::string items;
  for (const std::string& text : texts) {
    append_item(items, json_string(text), ",");
  }
  return fmt::format("[{}]", items);
}

std::string json_object(const std::map<std::string, std::size_t>& counts) {
  std::string items;
  for (const auto& [name, count] : counts) {
    append_item(items, fmt::format("{}:{}", json_string(name), count), ",");
  }
  return "{" + items + "}";
}

std::string count_table(const char* title, const std::map<std::string, std::size_t>& counts) {
  constexpr std::size_t width = 9;
  std::string text = counts.empty() ? "" : std::string(title) + ":\n";
  for (const auto& [name, count] : counts) {
    const std::string number = std::to_string(count);
    text += std::string(number.size() < width ? width - number.size() : 0, ' ');
    text += fmt::format("{} {}\n", number, name);
  }
  return text;
}

}  // namespace

void Report::add(const std::string& rule,
                 const std::string& subject,
                 const std::string& expected,
                 const std::string& actual) {
  Violations& found = violations[rule];
  if (++found.count <= examples_per_rule) {
    found.examples.push_back(
        fmt::format("{}\n  expected: {}\n  actual:   {}", subject, expected, actual));
  }
}

Verdict Report::verdict() const {
  if (!violations.empty()) {
    return Verdict::fail;
  }
  return inconclusive.empty() ? Verdict::pass : Verdict::inconclusive;
}

std::string to_text(const Report& report) {
  std::string text;
  std::string rules;
  for (const auto& [rule, found] : report.violations) {
    append_item(rules, fmt::format("{} ({})", rule, found.count), ", ");
    for (const std::string& example : found.examples) {
      text += fmt::format("violation of {}: {}\n\n", rule, example);
    }
  }
  text += count_table("checked", report.checked) + count_table("failed requests", report.errors);
  for (const std::string& note : report.notes) {
    text += fmt::format("note: {}\n", note);
  }
  for (const std::string& reason : report.inconclusive) {
    text += fmt::format("inconclusive: {}\n", reason);
  }
  if (report.verdict() == Verdict::pass) {
    text += "pass: the history matches the model of the etcd API\n";
  } else if (report.verdict() == Verdict::fail) {
    text += fmt::format("fail: {}\n", rules);
  }
  return text;
}

std::string to_json(const Report& report) {
  std::string rules;
  for (const auto& [rule, found] : report.violations) {
    append_item(rules,
                json_string(rule) + ":{\"count\":" + std::to_string(found.count) +
                    ",\"examples\":" + json_array(found.examples) + "}",
                ",");
  }
  const std::string verdict = report.verdict() == Verdict::pass   ? "pass"
                              : report.verdict() == Verdict::fail ? "fail"
                                                                  : "inconclusive";
  return "{\"verdict\":\"" + verdict + "\",\"violations\":{" + rules +
         "},\"checked\":" + json_object(report.checked) +
         ",\"errors\":" + json_object(report.errors) +
         ",\"inconclusive\":" + json_array(report.inconclusive) +
         ",\"notes\":" + json_array(report.notes) + "}\n";
}

}  // namespace graftd::modelcheck
