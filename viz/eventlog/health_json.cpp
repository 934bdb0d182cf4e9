#include "viz/eventlog/health_json.hpp"

#include "core/json_writer.hpp"
#include "viz/json_value.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace graftd::viz::eventlog {

namespace {

namespace json = boost::json;

constexpr std::string_view separator = " · ";

std::string_view name_of(Liveness liveness) {
  switch (liveness) {
    case Liveness::up:
      return "up";
    case Liveness::silent:
      return "silent";
    case Liveness::stopped:
      return "stopped";
  }
  return "";
}

// Derives liveness, the leader and the summary line from the view and, if there is one, the
// incident timeline.
class HealthSummary {
 public:
  HealthSummary(const ClusterView& view, const timeline::Timeline* timeline, std::int64_t now_us)
      : view_(view), timeline_(timeline), now_us_(now_us) {}

  // Prefers the timeline's state of the member: the timeline also uses what other nodes report
  // about a node, so it notices a failure before the view's silence timeout expires.
  Liveness liveness(const std::string& name, const NodeState& node) const {
    using Role = timeline::MemberState::Role;
    const timeline::MemberState* member = find_member_state(name);
    if (member == nullptr || member->role == Role::unknown || member->role == Role::absent) {
      return liveness_of(node, now_us_);
    }
    const bool is_up =
        member->role != Role::down && member->role != Role::unreachable && !member->paused;
    if (is_up) {
      return Liveness::up;
    }
    return node.stopped ? Liveness::stopped : Liveness::silent;
  }

  // Returns the leader with the highest term among the nodes that are up, or "" if there is none.
  std::string leader() const {
    std::string leader;
    std::uint64_t term = 0;
    for (const auto& [name, node] : view_.nodes()) {
      if (node.role == "leader" && liveness(name, node) == Liveness::up &&
          (leader.empty() || node.term > term)) {
        leader = name;
        term = node.term;
      }
    }
    return leader;
  }

  // Returns a line such as "node0 is down. node2 leads · 2 of 3 up · 15 committed". Requires a
  // timeline.
  std::string text() const {
    std::string text;
    for (const timeline::Text& title : timeline_->now.title) {
      text += (text.empty() ? "" : " ") + timeline::to_text(title);
    }
    if (view_.nodes().empty()) {
      return text;
    }
    if (text.ends_with('.')) {
      text.pop_back();
    }
    text += std::string(separator) + format_up_count() + std::string(separator);
    text += progress();
    return text + format_faults();
  }

  // Returns the part of text() that changes with every write.
  std::string progress() const {
    return fmt::format("{} committed", max_over_nodes(view_, &NodeState::commit_index));
  }

 private:
  const timeline::MemberState* find_member_state(const std::string& name) const {
    if (timeline_ == nullptr) {
      return nullptr;
    }
    const std::vector<std::string>& members = timeline_->members;
    const auto index =
        static_cast<std::size_t>(std::find(members.begin(), members.end(), name) - members.begin());
    const timeline::MemberStates& states = timeline_->now.states;
    return index < states.size() ? &states[index] : nullptr;
  }

  // Uses the same evidence as the title, so that the two cannot contradict each other.
  diagnosis::Standing standing_of(const std::string& name) const {
    using diagnosis::Standing;
    const timeline::Health& health = timeline_->now;
    if (health.writes) {
      return health.standings.contains(name) ? health.standings.at(name) : Standing::unreported;
    }
    const auto node = view_.nodes().find(name);
    const bool is_up = node != view_.nodes().end() && liveness(name, node->second) == Liveness::up;
    return is_up ? Standing::serving : Standing::down;
  }

  std::string format_up_count() const {
    const std::vector<std::string> voters = view_.voters();
    std::size_t up_count = 0;
    bool has_unreported = false;
    for (const std::string& name : voters) {
      const diagnosis::Standing standing = standing_of(name);
      if (standing == diagnosis::Standing::unreported) {
        has_unreported = true;
      } else if (standing > diagnosis::Standing::unreachable) {
        ++up_count;
      }
    }
    return fmt::format("{} of {} {}", up_count, voters.size(), has_unreported ? "reporting" : "up");
  }

  std::string format_faults() const {
    std::string kinds;
    for (const ingest::FaultChange& fault : view_.faults()) {
      if (kinds.find(fault.kind) == std::string::npos) {
        if (!kinds.empty()) {
          kinds += ", ";
        }
        kinds += fault.kind.empty() ? "a fault" : fault.kind;
      }
    }
    return kinds.empty() ? kinds : fmt::format("{}{} active", separator, kinds);
  }

  const ClusterView& view_;
  const timeline::Timeline* timeline_;
  std::int64_t now_us_;
};

json::object node_json(const NodeState& node, Liveness liveness) {
  return {{"role", string_value(node.role)},
          {"term", node.term},
          {"commit", node.commit_index},
          {"applied", node.applied_index},
          {"last", node.last_index},
          {"leader", string_or_null(node.leader)},
          {"vote", string_or_null(node.vote)},
          {"alive", name_of(liveness)},
          {"inc", node.incarnation},
          {"last_seen", static_cast<std::uint64_t>(node.last_seen_us)}};
}

json::object fault_json(const ingest::FaultChange& fault) {
  return {{"id", string_value(fault.id)},
          {"kind", string_value(fault.kind)},
          {"nodes", to_json_array(fault.nodes, string_value)},
          {"peer", string_value(fault.peer)},
          {"text", string_value(fault.description)}};
}

json::object counters_json(const Counters& counters) {
  json::object object{{"events", counters.events},
                      {"duplicates", counters.duplicates},
                      {"malformed", counters.malformed},
                      {"gaps", counters.gaps - counters.filled_gaps},
                      {"late", counters.late}};
  if (counters.rejected > 0) {
    object["refused"] = counters.rejected;
  }
  return object;
}

json::object violation_json(const Violation& violation) {
  return {{"rule", string_value(violation.invariant)},
          {"text", string_value(violation.message)},
          {"n", violation.event_number}};
}

}  // namespace

json::object health_object(const ClusterView& view,
                           std::int64_t now_us,
                           const timeline::Timeline* timeline) {
  const HealthSummary summary(view, timeline, now_us);
  json::object health{{"level", "warn"}, {"text", ""}, {"progress", summary.progress()}};
  if (timeline != nullptr) {
    health["level"] = name_of(timeline->now.level);
    health["text"] = string_value(summary.text());
  }
  json::object nodes;
  for (const auto& [name, node] : view.nodes()) {
    nodes[to_valid_utf8(name)] = node_json(node, summary.liveness(name, node));
  }
  return {{"verdict", std::move(health)},
          {"leader", string_or_null(summary.leader())},
          {"term", max_over_nodes(view, &NodeState::term)},
          {"commit", max_over_nodes(view, &NodeState::commit_index)},
          {"nodes", std::move(nodes)},
          {"faults", to_json_array(view.faults(), fault_json)},
          {"counters", counters_json(view.counters())},
          {"violations", to_json_array(view.violations(), violation_json)}};
}

std::string health_json(const ClusterView& view,
                        std::int64_t now_us,
                        const timeline::Timeline* timeline) {
  return json::serialize(health_object(view, now_us, timeline));
}

}  // namespace graftd::viz::eventlog
