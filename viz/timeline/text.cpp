#include "core/json_writer.hpp"
#include "core/time_format.hpp"
#include "viz/timeline/format.hpp"
#include "viz/timeline/timeline.hpp"

#include <fmt/core.h>

// Formats incidents as plain text for the terminal.

namespace graftd::viz::timeline {

namespace {

constexpr const char* indent = "         ";

// Names come from events, and a newline in one must not start a line of the report.
std::string to_line(const Text& text) { return escape_controls(to_text(text)); }

std::string format_step(const Incident& incident, const Step& step) {
  std::string text = indent;
  const DurationRange range = elapsed(incident.from, step.at);
  const std::string offset = "+" + describe_range(range);
  text += fmt::format("{}{} ", offset, std::string(offset.size() < 8 ? 8 - offset.size() : 0, ' '));
  text += to_line(step.text);
  return step.reason.empty() ? text : fmt::format("{} {}", text, to_line(step.reason));
}

}  // namespace

std::string to_text(const Text& text) {
  std::string out;
  for (const TextSpan& span : text) {
    out += span.text;
  }
  return out;
}

std::string to_text(const Incident& incident) {
  std::string text = fmt::format(
      "{} {}\n", format_time_of_day(incident.from.from_us / second), to_line(incident.title));
  for (const Text* line : {&incident.impact, &incident.explanation}) {
    if (!line->empty()) {
      text += fmt::format("{}{}\n", indent, to_line(*line));
    }
  }
  // Skip the first step, which repeats the title.
  for (std::size_t i = 1; i < incident.steps.size(); ++i) {
    text += format_step(incident, incident.steps[i]) + "\n";
  }
  return text;
}

}  // namespace graftd::viz::timeline
