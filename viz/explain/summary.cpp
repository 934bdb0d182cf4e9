#include "viz/explain/summary.hpp"

#include "core/time_format.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <boost/json/object.hpp>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <stdexcept>
#include <vector>

namespace graftd::viz::foreign {

namespace {

std::string joined(const std::vector<std::string>& words, std::string_view last = " and ") {
  std::string text;
  for (std::size_t i = 0; i < words.size(); ++i) {
    text += i == 0 ? "" : i + 1 == words.size() ? std::string(last) : ", ";
    text += words[i];
  }
  return text;
}

std::string counted(std::uint64_t count, std::string_view one, std::string_view many) {
  return std::to_string(count) + ' ' + std::string(count == 1 ? one : many);
}

// "7 h", "12 s", "0.4 s": how far a clock was off.
std::string offset_text(std::int64_t us) {
  constexpr std::int64_t quarter_us = 900 * us_per_s;
  const double seconds = static_cast<double>(std::abs(us)) / us_per_s;
  std::array<char, 32> text{};
  if (std::abs(us) >= quarter_us && us % quarter_us == 0) {
    std::snprintf(text.data(), text.size(), "%g h", seconds / 3600);
  } else {
    std::snprintf(text.data(), text.size(), seconds < 10 ? "%.2g s" : "%.0f s", seconds);
  }
  return text.data();
}

constexpr std::array<std::string_view, rules> rule_texts = {
    "one leader per term",
    "one vote per term",
    "each leader elected by a quorum",
    "terms never decrease",
    "no vote for a candidate with an outdated log"};

}  // namespace

story::Story story_of(Logs& logs) {
  constexpr std::size_t incidents_max = 2000;  // of more, the newest are told
  story::Teller teller({.incidents = incidents_max});
  logs.each_sign([&](const story::Sign& sign) { teller.take(sign); });
  if (logs.figures().last_us == 0) {
    const std::vector<std::string>& files = logs.files();
    throw std::runtime_error(
        "no recognized log lines in " + (files.empty() ? "no file" : files.front()) +
        (files.size() > 1 ? " or the other files" : "") +
        "; expected logs of etcd, Consul, Nomad, Vault or graftd, or graftd events");
  }
  return teller.ended();
}

std::string time_text(std::int64_t us) { return format_rfc3339_ms(us / 1000); }

std::string source_of(const Figures& figures) {
  std::vector<std::string> programs;
  for (const auto& [program, versions] : figures.programs) {
    const std::string of = joined({versions.begin(), versions.end()});
    programs.push_back(program + (of.empty() ? "" : " " + of));
  }
  const std::string files = counted(figures.files, "file", "files");
  return programs.empty() ? files : files + " of " + joined(programs);
}

std::string summary_of(const Logs& logs) {
  const Figures& figures = logs.figures();
  std::string text = source_of(figures) + ", " + counted(figures.lines, "line", "lines");
  if (const std::vector<std::string> speakers = logs.speakers(); !speakers.empty()) {
    text += ", written by " + joined(speakers);
  }
  if (figures.last_us != 0) {
    text += ", from " + time_text(figures.first_us) + " to " + time_text(figures.last_us);
  }
  text += ".\n";
  if (figures.not_understood > 0) {
    text += counted(figures.not_understood, "line", "lines") +
            " could not be parsed; the first is " + figures.first_not_understood + ".\n";
  }
  for (const std::string& file : figures.broken) {
    text += file + " is a truncated or corrupt gzip file; it was read up to that point.\n";
  }
  if (const std::vector<std::string> others = logs.left_out(); !others.empty()) {
    text += "These logs come from several clusters. Showing " + logs.cluster() +
            "; skipped: " + joined(others) + ". Analyze each cluster's logs separately.\n";
  }
  if (figures.zoneless) {
    text += "Some timestamps have no time zone; UTC was assumed.\n";
  }
  for (const auto& [member, shift_us] : logs.shifted()) {
    text += "The clock of " + member + " is " + offset_text(shift_us) +
            (shift_us < 0 ? " ahead" : " behind") +
            (logs.moves_times() ? "; its timestamps were corrected.\n"
                                : "; no timestamps were corrected.\n");
  }
  if (const std::vector<std::string> open = logs.uncompared(); !open.empty()) {
    text += "The " + std::string(open.size() == 1 ? "clock" : "clocks") + " of " + joined(open) +
            " could not be compared with the others, so clock skew may affect the times shown.\n";
  }
  if (const std::vector<std::string> missing = logs.missing(); !missing.empty()) {
    text += "Missing " + std::string(missing.size() == 1 ? "log" : "logs") + " of " +
            joined(missing) + ": what happened there is inferred from the other logs.\n";
  }
  return text;
}

std::string checks_of(const Logs& logs) {
  std::vector<std::string> kept;
  std::vector<std::string> broken;
  for (std::size_t i = 0; i < rules; ++i) {
    if (logs.looked().at(i) > 0) {
      (logs.broken().at(i) > 0 ? broken : kept).emplace_back(rule_texts.at(i));
    }
  }
  if (kept.empty() && broken.empty()) {
    return "";
  }
  return (broken.empty() ? ""
                         : "Invariants violated (see the incidents): " + joined(broken) + ". ") +
         (kept.empty() ? "" : "Invariants that hold: " + joined(kept) + ". ") +
         "Not checked: Raft log entries and stored data, which these logs do not contain.\n";
}

boost::json::array checks_json(const Logs& logs) {
  boost::json::array checks;
  if (checks_of(logs).empty()) {
    return checks;
  }
  for (std::size_t i = 0; i < rules; ++i) {
    const bool checked = logs.looked().at(i) > 0;
    const bool violated = logs.broken().at(i) > 0;
    checks.push_back(boost::json::object{
        {"name", name_of(static_cast<Rule>(i))},
        {"title", rule_texts.at(i)},
        {"verdict", violated ? "violated" : (checked ? "holds" : "unknown")},
        {"count", logs.looked().at(i)},
        {"missing", checked ? "" : "these logs lack the required information"}});
  }
  return checks;
}

}  // namespace graftd::viz::foreign
