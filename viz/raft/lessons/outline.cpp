#include "viz/raft/lessons/outline.hpp"

#include "viz/raft/lessons/line_error.hpp"

#include <algorithm>
#include <map>
#include <string_view>

namespace graftd::lessons {

namespace {

using scenarios::Line;

// The prose of one block, without the headings.
struct Prose {
  std::map<std::string, std::vector<Line>> lines = {{"#", {}},
                                                    {"Title", {}},
                                                    {"Chapter", {}},
                                                    {"Source", {}},
                                                    {"Note", {}},
                                                    {"Predict", {}},
                                                    {"Goal", {}},
                                                    {"Hint", {}},
                                                    {"Cannot", {}}};
  std::vector<Answer> answers;
  std::size_t last_question_line = 0;

  // Consecutive lines form one paragraph, and an empty line ends it.
  std::string text_of(const std::string& heading) const {
    std::string text;
    for (const Line& line : lines.at(heading)) {
      if (!text.empty() && !text.ends_with('\n')) {
        text += line.text.empty() ? "\n\n" : " ";
      }
      text += line.text;
    }
    return text;
  }
};

void add_prose(Prose& prose, const Line& line) {
  const std::string_view text = line.text;
  if (text.empty() || text.front() == '#') {
    const std::string comment(scenarios::trim(text.substr(text.empty() ? 0 : 1)));
    return prose.lines.at("#").push_back({line.number, comment});
  }
  const std::size_t colon = text.find(':');
  const std::string heading(colon == std::string_view::npos ? "" : text.substr(0, colon));
  const std::string rest(scenarios::trim(text.substr(colon + 1)));
  if (heading == "Right" || heading == "Wrong") {
    prose.answers.push_back({rest, heading == "Right"});
  } else if (prose.lines.contains(heading)) {
    prose.lines.at(heading).push_back({line.number, rest});
  } else if (text.front() >= 'a' && text.front() <= 'z') {
    throw LineError(line.number,
                    "a heading such as Right: begins with a capital letter, and a command has no "
                    "colon after its name");
  } else {
    throw LineError(line.number,
                    "a line with a capital letter must begin with Title:, Chapter:, "
                    "Source:, Note:, "
                    "Predict:, Right:, Wrong:, Goal:, Hint: or Cannot:; narration begins with #, "
                    "and commands are written in small letters");
  }
  if (heading == "Predict" || heading == "Right" || heading == "Wrong") {
    prose.last_question_line = line.number;
  }
}

auto count_right_answers(const Prose& prose) {
  return std::ranges::count(prose.answers, true, &Answer::is_right);
}

void validate_question(const Prose& prose, bool is_first_step) {
  const std::size_t line = prose.last_question_line;
  if (line == 0) {
    return;
  }
  if (prose.text_of("Predict").empty() || count_right_answers(prose) != 1) {
    throw LineError(line,
                    "a question needs a line with Predict:, and exactly one line with Right:");
  }
  if (is_first_step) {
    throw LineError(line,
                    "a question is shown before its step, so the first step cannot have one; move "
                    "it to the step that answers it");
  }
}

// Takes the answers out of `prose`, because they are the exercise's reasons.
Exercise take_exercise(Prose& prose) {
  const std::vector<Line>& goal = prose.lines.at("Goal");
  if (prose.answers.empty() || count_right_answers(prose) > 1) {
    throw LineError(goal.front().number,
                    "an exercise needs the reasons that it offers for \"It cannot\"; add lines "
                    "with Wrong:, and one with Right: if the goal cannot be reached");
  }
  const std::vector<Line>& question = prose.lines.at("Predict");
  prose.last_question_line = question.empty() ? 0 : question.back().number;
  return {.goal = {goal.begin(), goal.end()},
          .hint = prose.text_of("Hint"),
          .reasons = std::exchange(prose.answers, {})};
}

void reject_misplaced_setup(const Prose& prose) {
  for (const char* heading : {"Goal", "Hint"}) {
    if (!prose.lines.at(heading).empty()) {
      throw LineError(
          prose.lines.at(heading).front().number,
          "a goal and its hint belong in the first step, before the commands of the setup");
    }
  }
}

void choose_reason(std::optional<Exercise>& exercise, const Line& line) {
  if (exercise) {
    const auto reason = std::ranges::find(exercise->reasons, line.text, &Answer::text);
    if (reason != exercise->reasons.end()) {
      exercise->chosen_reason = *reason;
      return;
    }
  }
  throw LineError(line.number,
                  "Cannot: is a student's answer to an exercise, and must repeat one of its lines "
                  "with Right: or Wrong:");
}

}  // namespace

Outline make_outline(const scenarios::Script& script) {
  Outline outline;
  for (const scenarios::Block& block : script) {
    Prose prose;
    for (const Line& line : block.prose) {
      add_prose(prose, line);
    }
    if (outline.steps.empty() && !block.commands.empty() && !prose.lines.at("Goal").empty()) {
      outline.exercise = take_exercise(prose);
    } else {
      reject_misplaced_setup(prose);
    }
    validate_question(prose, outline.steps.empty());
    for (const Line& line : prose.lines.at("Cannot")) {
      choose_reason(outline.exercise, line);
    }
    outline.title += prose.text_of("Title");
    outline.chapter += prose.text_of("Chapter");
    outline.source += prose.text_of("Source");
    Step step{.commands = block.commands,
              .last_line = block.last_line,
              .text = prose.text_of("#"),
              .note = prose.text_of("Note"),
              .question = prose.text_of("Predict"),
              .answers = std::move(prose.answers)};
    if (!step.commands.empty() || !step.text.empty() || !step.answers.empty() ||
        !prose.lines.at("Cannot").empty()) {
      outline.steps.push_back(std::move(step));
    }
  }
  if (outline.steps.empty()) {
    throw LineError(1, "the script has no commands; begin with one such as: cluster S1 S2 S3");
  }
  return outline;
}

}  // namespace graftd::lessons
