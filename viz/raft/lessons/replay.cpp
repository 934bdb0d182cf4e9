#include "viz/raft/lessons/replay.hpp"

#include "viz/json_value.hpp"
#include "viz/raft/lessons/damage.hpp"
#include "viz/raft/lessons/outline.hpp"
#include "viz/raft/lessons/rounds.hpp"
#include "viz/raft/lessons/state.hpp"
#include "viz/raft/scenarios/broadcast.hpp"
#include "viz/raft/sim/violation.hpp"

#include <algorithm>

namespace graftd::lessons {

namespace {

namespace json = boost::json;
using scenarios::CommandKind;

// Lists the contents of the messages that a step delivers, as long as it does nothing else. The
// page compares these lists to find out whether a student has taken a step by hand.
struct Deliveries final : scenarios::Observer {
  std::optional<json::array> digests;

  void before_command(CommandKind kind) {
    if (kind != CommandKind::delivery && kind != CommandKind::inspection) {
      digests.reset();
    }
  }

  void before_delivery(const scenarios::Packet& packet) override {
    if (digests) {
      digests->push_back(digest_of_content(packet.message));
    }
  }

  void on_loss(const scenarios::Packet&, scenarios::Loss loss) override {
    if (loss == scenarios::Loss::dropped) {
      digests.reset();
    }
  }
};

// Checks the goal of an exercise after each event, until it is met.
class GoalCheck final : public scenarios::Observer {
 public:
  explicit GoalCheck(History& history) : history_(history) {}

  bool has_begun() const { return !goal_.empty(); }

  // Throws LineError if the goal is invalid for this cluster, or is met already.
  void begin(std::vector<Condition> goal) {
    goal_ = std::move(goal);
    if (holds()) {
      throw LineError(goal_.front().line().number,
                      "the setup already meets the goal; change one of them");
    }
  }

  void on_idle() override {
    if (has_begun() && !history_.is_goal_met && holds()) {
      history_.is_goal_met = true;
      history_.report.add({{"The goal", "@ is reached."}});
    }
  }

 private:
  // Tests every condition, so that each can report an unknown server.
  bool holds() const {
    const json::array servers = servers_to_json(*history_.cluster, history_.removals.removed());
    const json::array calls = history_.clients.to_json();
    const auto fails = [&](const Condition& each) {
      return each.invariant().empty() ? !each.holds(servers, calls)
                                      : !history_.checks.is_broken(each.invariant());
    };
    return std::ranges::count_if(goal_, fails) == 0;
  }

  History& history_;
  std::vector<Condition> goal_;
};

json::object answer_to_json(const Answer& answer) {
  return {{"text", viz::string_value(answer.text)}, {"is_right", answer.is_right}};
}

json::object exercise_to_json(const Exercise& exercise) {
  const auto to_text = [](const Condition& each) { return viz::string_value(each.line().text); };
  json::object result{{"goal", viz::to_json_array(exercise.goal, to_text)},
                      {"hint", viz::string_value(exercise.hint)},
                      {"reasons", viz::to_json_array(exercise.reasons, answer_to_json)}};
  if (exercise.chosen_reason) {
    result["chosen_reason"] = answer_to_json(*exercise.chosen_reason);
  }
  return result;
}

json::object rule_to_json(const scenarios::RuleDescription& rule) {
  return {{"name", rule.name},
          {"title", rule.title},
          {"paper", rule.paper},
          {"source", rule.source},
          {"ours", rule.ours}};
}

json::object help_to_json(std::string_view usage) {
  return {{"usage", usage}, {"text", scenarios::help_for(usage)}};
}

// Returns the violated check that tells a student most, or null. The invariants of the goal come
// first, and then those that stand for harm. The others may only restate that a rule is missing.
const json::value* find_worst_violation(const json::array& checks, const Outline& outline) {
  std::vector<std::string_view> titles;
  if (outline.exercise) {
    for (const Condition& condition : outline.exercise->goal) {
      titles.push_back(condition.invariant());
    }
  }
  titles.insert(
      titles.end(),
      {"Election safety", "Leader completeness", "State machine safety", "Linearizability"});
  const auto rank = [&](const json::value& check) {
    return std::ranges::find(titles, viz::get_string(check.as_object(), "title"));
  };
  const json::value* worst = nullptr;
  for (const json::value& check : checks) {
    if (check.at("verdict") == "violated" && (worst == nullptr || rank(check) < rank(*worst))) {
      worst = &check;
    }
  }
  return worst;
}

// Runs the steps of a script with all observers.
class Runner {
 public:
  explicit Runner(const std::function<void(std::size_t)>& on_line) : on_line_(on_line) {
    interpreter_.cluster().options.trace = event::TraceLevel::full;
    all_.observers = {&rounds_,
                      &history_,
                      &history_.report,
                      &history_.diagram,
                      &history_.clients,
                      &history_.removals,
                      &history_.checks,
                      &damage_,
                      &deliveries_,
                      &goal_};
  }

  json::object run(const Outline& outline) {
    json::array steps;
    for (const Step& step : outline.steps) {
      if (&step == &outline.steps.back() && !step.commands.empty()) {
        rounds_.begin();
      }
      steps.push_back(run_step(step));
      if (outline.exercise && !goal_.has_begun()) {
        goal_.begin(outline.exercise->goal);
      }
    }
    json::object result = rounds_.finish();
    result["steps"] = std::move(steps);
    result["diagram"] = history_.diagram.to_json();
    json::array checks = history_.checks.finish();
    if (const json::value* worst = find_worst_violation(checks, outline)) {
      result["broken"] = *worst;
    }
    result["checks"] = std::move(checks);
    if (const std::optional<scenarios::Rule> rule = interpreter_.cluster().missing_rule()) {
      result["missing_rule"] = rule_to_json(scenarios::description_of(*rule));
    }
    return result;
  }

 private:
  json::object run_step(const Step& step) {
    deliveries_.digests.emplace();
    for (const scenarios::Line& command : step.commands) {
      on_line_(command.number);
      try {
        execute(command.text);
      } catch (const scenarios::CommandError& error) {
        throw LineError(command.number, error.what());
      } catch (const sim::InvariantViolation& violation) {
        throw LineError(command.number,
                        std::string("Raft never reaches this state, because ") + violation.what());
      }
    }
    json::object result{{"last_line", step.last_line},
                        {"text", viz::string_value(step.text)},
                        {"note", viz::string_value(step.note)},
                        {"question", viz::string_value(step.question)},
                        {"answers", viz::to_json_array(step.answers, answer_to_json)}};
    if (deliveries_.digests) {
      result["deliveries"] = *deliveries_.digests;
      result["outcome"] = digest_of_state(interpreter_.cluster()) + history_.clients.digest();
    }
    return result;
  }

  void execute(const std::string& command) {
    const CommandKind kind = scenarios::kind_of_command(command);
    if (goal_.has_begun() && !scenarios::is_on_page(kind)) {
      throw scenarios::CommandError(
          "an exercise allows only what its controls offer; the command box suggests those "
          "commands");
    }
    rounds_.before_command(kind);
    deliveries_.before_command(kind);
    interpreter_.execute(command);
    all_.on_idle();
  }

  const std::function<void(std::size_t)>& on_line_;
  scenarios::Broadcast all_;
  scenarios::Interpreter interpreter_{all_};
  History history_{interpreter_.cluster()};
  Rounds rounds_{history_};
  DamageFinder damage_{history_};
  Deliveries deliveries_;
  GoalCheck goal_{history_};
};

}  // namespace

json::object replay(std::string_view script, const std::function<void(std::size_t)>& on_line) {
  const Outline outline = make_outline(scenarios::parse_script(script));
  json::object result = Runner(on_line).run(outline);
  result["title"] = viz::string_value(outline.title);
  result["source"] = viz::string_value(outline.source);
  result["chapter"] = viz::string_value(outline.chapter);
  const std::vector<std::string_view> usages =
      outline.exercise ? scenarios::page_command_usages() : scenarios::basic_command_usages();
  result["commands"] = viz::to_json_array(usages, viz::string_value);
  result["help"] = viz::to_json_array(usages, help_to_json);
  result["latency_us"] = scenarios::ScenarioCluster::latency.count();
  if (outline.exercise) {
    result["exercise"] = exercise_to_json(*outline.exercise);
  }
  return result;
}

}  // namespace graftd::lessons
