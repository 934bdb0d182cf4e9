#include "viz/server/eventlog/health_json.hpp"

#include "core/text/json_writer.hpp"
#include "viz/health/timeline/json.hpp"
#include "viz/json_value.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

namespace graftd::viz::eventlog {

namespace {

namespace json = boost::json;

constexpr std::string_view separator = " · ";

using diagnosis::Standing;

Standing standing_of(const std::string& name, const timeline::Timeline* timeline) {
  if (timeline == nullptr) {
    return Standing::serving;
  }
  const auto slot = static_cast<std::size_t>(std::ranges::find(timeline->members, name) -
                                             timeline->members.begin());
  return slot < timeline->members.size() ? timeline->now.states[slot].standing : Standing::serving;
}

std::vector<timeline::ActiveFault> active_faults(const timeline::Timeline* timeline) {
  if (timeline == nullptr || timeline->moments.empty()) {
    return {};
  }
  return timeline->moments.back()->faults;
}

// Returns the leader with the highest term among the nodes that run, or "" if there is none.
std::string find_leader(const ClusterView& view, const timeline::Timeline* timeline) {
  std::string leader;
  std::uint64_t term = 0;
  for (const auto& [name, node] : view.nodes()) {
    if (node.role == "leader" && standing_of(name, timeline) > Standing::paused &&
        (leader.empty() || node.term > term)) {
      leader = name;
      term = node.term;
    }
  }
  return leader;
}

std::string format_up_count(const ClusterView& view, const timeline::Timeline& timeline) {
  const std::vector<std::string> voters = view.voters();
  std::size_t up_count = 0;
  bool has_unreported = false;
  for (const std::string& name : voters) {
    const Standing standing = standing_of(name, &timeline);
    if (standing == Standing::unreported) {
      has_unreported = true;
    } else if (standing > Standing::unreachable) {
      ++up_count;
    }
  }
  return fmt::format("{} of {} {}", up_count, voters.size(), has_unreported ? "reporting" : "up");
}

std::string format_faults(const timeline::Timeline& timeline) {
  std::vector<std::string> kinds;
  for (const timeline::ActiveFault& fault : active_faults(&timeline)) {
    if (!fault.kind.empty() && !std::ranges::contains(kinds, fault.kind)) {
      kinds.push_back(fault.kind);
    }
  }
  return kinds.empty() ? "" : fmt::format("{}{} active", separator, fmt::join(kinds, ", "));
}

// Returns a line such as "node0 is down. node2 is the leader · 2 of 3 up · 15 committed".
std::string format_summary(const ClusterView& view,
                           const timeline::Timeline& timeline,
                           const std::string& progress) {
  std::string text =
      fmt::to_string(fmt::join(timeline.now.title | std::views::transform(timeline::to_text), " "));
  if (view.nodes().empty()) {
    return text;
  }
  if (text.ends_with('.')) {
    text.pop_back();
  }
  return fmt::format("{0}{1}{2}{1}{3}{4}",
                     text,
                     separator,
                     format_up_count(view, timeline),
                     progress,
                     format_faults(timeline));
}

json::object node_json(const NodeState& node, Standing standing) {
  return {{"role", string_value(node.role)},
          {"term", node.term},
          {"commit", node.commit_index},
          {"applied", node.applied_index},
          {"last", node.last_index},
          {"leader", string_or_null(node.leader)},
          {"vote", string_or_null(node.vote)},
          {"state", describe(standing)},
          {"inc", node.incarnation},
          {"last_seen", static_cast<std::uint64_t>(node.last_seen_us)}};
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

json::object health_object(const ClusterView& view, const timeline::Timeline* timeline) {
  const std::uint64_t commit_index = max_over_nodes(view, &NodeState::commit_index);
  const std::string progress = fmt::format("{} committed", commit_index);
  json::object health{{"level", "warn"}, {"text", ""}, {"progress", progress}};
  if (timeline != nullptr) {
    health["level"] = name_of(timeline->now.level);
    health["text"] = string_value(format_summary(view, *timeline, progress));
  }
  json::object nodes;
  for (const auto& [name, node] : view.nodes()) {
    nodes[to_valid_utf8(name)] = node_json(node, standing_of(name, timeline));
  }
  return {{"verdict", std::move(health)},
          {"leader", string_or_null(find_leader(view, timeline))},
          {"term", max_over_nodes(view, &NodeState::term)},
          {"commit", commit_index},
          {"nodes", std::move(nodes)},
          {"faults", to_json_array(active_faults(timeline), timeline::fault_json)},
          {"counters", counters_json(view.counters())},
          {"violations", to_json_array(view.violations(), violation_json)}};
}

std::string health_json(const ClusterView& view, const timeline::Timeline* timeline) {
  return json::serialize(health_object(view, timeline));
}

}  // namespace graftd::viz::eventlog
