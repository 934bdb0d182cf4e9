#include "viz/eventlog/health_json.hpp"

#include "core/json_writer.hpp"
#include "viz/json_value.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>
#include <utility>

namespace graftd::viz {

namespace {

namespace json = boost::json;

constexpr std::string_view separator = " · ";

std::string_view name_of(Alive alive) {
  switch (alive) {
    case Alive::up:
      return "up";
    case Alive::silent:
      return "silent";
    case Alive::stopped:
      return "stopped";
  }
  return "";
}

// The state as of a time, and as the story tells it, where there is one.
class Telling {
 public:
  Telling(const View& view, const story::Story* story, std::int64_t now_us)
      : view_(view), story_(story), now_us_(now_us) {}

  // What the others say of a node, the story knows at once, and the view not at all.
  Alive alive(const std::string& name, const NodeState& node) const {
    using Is = story::MemberState::Is;
    const story::MemberState* told = told_of(name);
    if (told == nullptr || told->is == Is::unknown || told->is == Is::absent) {
      return viz::alive(node, now_us_);
    }
    const bool is_up = told->is != Is::down && !told->stands_still;
    return is_up ? Alive::up : node.stopped ? Alive::stopped : Alive::silent;
  }

  // Who leads the highest term among those that are up; empty: nobody.
  std::string leader() const {
    std::string leader;
    std::uint64_t term = 0;
    for (const auto& [name, node] : view_.nodes()) {
      if (node.role == "leader" && alive(name, node) == Alive::up &&
          (leader.empty() || node.term > term)) {
        leader = name;
        term = node.term;
      }
    }
    return leader;
  }

  // "node0 is down. node2 leads · 2 of 3 up · 15 committed"
  std::string text() const {
    std::string text;
    for (const story::Text& sentence : story_->now.head) {
      text += (text.empty() ? "" : " ") + to_text(sentence);
    }
    if (view_.nodes().empty()) {
      return text;
    }
    if (text.ends_with('.')) {
      text.pop_back();
    }
    text += std::string(separator) + census() + std::string(separator);
    text += std::to_string(highest(view_, &NodeState::commit)) + " committed";
    return text + faults();
  }

 private:
  const story::MemberState* told_of(const std::string& name) const {
    if (story_ == nullptr) {
      return nullptr;
    }
    const std::vector<std::string>& members = story_->members;
    const auto place =
        static_cast<std::size_t>(std::find(members.begin(), members.end(), name) - members.begin());
    const story::States& states = story_->now.states;
    return place < states.size() ? &states[place] : nullptr;
  }

  std::string census() const {
    const std::vector<std::string> voters = view_.voters();
    const auto up = std::count_if(voters.begin(), voters.end(), [&](const std::string& name) {
      const auto node = view_.nodes().find(name);
      return node != view_.nodes().end() && alive(name, node->second) == Alive::up;
    });
    return std::to_string(up) + " of " + std::to_string(voters.size()) + " up";
  }

  std::string faults() const {
    std::string kinds;
    for (const FaultChange& fault : view_.faults()) {
      if (kinds.find(fault.kind) == std::string::npos) {
        kinds += (kinds.empty() ? "" : ", ") + (fault.kind.empty() ? "a fault" : fault.kind);
      }
    }
    return kinds.empty() ? kinds : std::string(separator) + kinds + " active";
  }

  const View& view_;
  const story::Story* story_;
  std::int64_t now_us_;
};

json::object node_json(const NodeState& node, Alive alive) {
  return {{"role", string_value(node.role)},
          {"term", node.term},
          {"commit", node.commit},
          {"applied", node.applied},
          {"last", node.last},
          {"leader", string_or_null(node.leader)},
          {"vote", string_or_null(node.vote)},
          {"alive", name_of(alive)},
          {"inc", node.incarnation},
          {"inferred", node.inferred},
          {"last_seen", static_cast<std::uint64_t>(node.last_seen_us)}};
}

json::object fault_json(const FaultChange& fault) {
  return {{"id", string_value(fault.id)},
          {"kind", string_value(fault.kind)},
          {"nodes", to_json_array(fault.nodes, string_value)},
          {"text", string_value(fault.text)}};
}

json::object counters_json(const Counters& counters) {
  json::object object{{"events", counters.events},
                      {"duplicates", counters.duplicates},
                      {"malformed", counters.malformed},
                      {"gaps", counters.gaps},
                      {"late", counters.late}};
  if (counters.refused > 0) {
    object["refused"] = counters.refused;
  }
  return object;
}

json::object violation_json(const Violation& violation) {
  return {{"rule", string_value(violation.rule)},
          {"text", string_value(violation.text)},
          {"n", violation.number}};
}

}  // namespace

json::object state_object(const View& view, std::int64_t now_us, const story::Story* story) {
  const Telling telling(view, story, now_us);
  json::object verdict{{"level", story == nullptr ? "warn" : name_of(story->now.level)},
                       {"text", string_value(story == nullptr ? "" : telling.text())}};
  json::object nodes;
  for (const auto& [name, node] : view.nodes()) {
    nodes[valid_utf8(name)] = node_json(node, telling.alive(name, node));
  }
  return {{"verdict", std::move(verdict)},
          {"leader", string_or_null(telling.leader())},
          {"term", highest(view, &NodeState::term)},
          {"commit", highest(view, &NodeState::commit)},
          {"nodes", std::move(nodes)},
          {"faults", to_json_array(view.faults(), fault_json)},
          {"counters", counters_json(view.counters())},
          {"violations", to_json_array(view.violations(), violation_json)}};
}

std::string state_json(const View& view, std::int64_t now_us, const story::Story* story) {
  return json::serialize(state_object(view, now_us, story));
}

}  // namespace graftd::viz
