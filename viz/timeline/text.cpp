#include "core/time_format.hpp"
#include "viz/timeline/format.hpp"
#include "viz/timeline/timeline.hpp"

namespace graftd::viz::story {

namespace {

constexpr const char* indent = "         ";

std::string row_text(const Incident& incident, const Row& row) {
  std::string text = indent;
  const Span span = between(incident.from, row.at);
  const std::string after = "+" + duration_text(span);
  text += after + std::string(after.size() < 8 ? 8 - after.size() : 0, ' ') + " ";
  text += to_text(row.text);
  return row.why.empty() ? text : text + " " + to_text(row.why);
}

}  // namespace

std::string to_text(const Text& text) {
  std::string all;
  for (const Part& part : text) {
    all += part.text;
  }
  return all;
}

std::string to_text(const Incident& incident) {
  std::string text =
      format_time_of_day(incident.from.from_us / second) + " " + to_text(incident.head) + "\n";
  for (const Text* line : {&incident.cost, &incident.cause}) {
    if (!line->empty()) {
      text += indent + to_text(*line) + "\n";
    }
  }
  // What it began with is said above.
  for (std::size_t i = 1; i < incident.rows.size(); ++i) {
    text += row_text(incident, incident.rows[i]) + "\n";
  }
  return text;
}

}  // namespace graftd::viz::story
