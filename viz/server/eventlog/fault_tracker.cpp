#include "viz/server/eventlog/fault_tracker.hpp"

#include "core/text/list_text.hpp"

#include <boost/range/adaptor/reversed.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <ranges>
#include <string_view>

namespace graftd::viz::eventlog {
namespace {

using diagnosis::CauseCode;
using diagnosis::Standing;
using timeline::ActiveFault;
using timeline::Injection;

bool stops_process(const ActiveFault& fault, const std::string& node) {
  return (fault.kind == "kill" || fault.kind == "pause") && fault.node == node;
}

// `graftd chaos` names the rules of a fault with several peers ID, ID.2, ID.3 and so on. A fault on
// all links of a node is complete, even if another node has one with the same ID. A fault toward
// clients has one ID on all nodes.
std::string injection_id(const ActiveFault& fault) {
  if (fault.kind == timeline::client_fault_kind) {
    return fault.id;
  }
  return fault.peer.empty() ? fault.id + " " + fault.node : fault.id.substr(0, fault.id.find('.'));
}

bool is_part_of(const ActiveFault& fault, const Injection& injection) {
  return !injection.end && injection.kind == fault.kind && injection.id == injection_id(fault);
}

// A finding that a kind of fault can cause.
struct FaultSymptom {
  std::string_view kind;
  CauseCode symptom = CauseCode::unknown;
  std::int64_t onset_us = 2'500'000;  // How far apart their beginnings can be.
};

constexpr auto fault_symptoms = std::to_array<FaultSymptom>({
    {"kill", CauseCode::peer_unreachable},
    {"pause", CauseCode::peer_unreachable},
    {"pause", CauseCode::process_paused},
    {"partition", CauseCode::network_partition},
    {"isolate", CauseCode::network_partition},
    {"loss", CauseCode::network_partition},
    {"loss", CauseCode::lossy_link, 30'000'000},
    {"delay", CauseCode::network_partition},
    {"delay", CauseCode::slow_link, 10'000'000},
});

void name_fault(const std::string& kind, diagnosis::Finding& finding) {
  // TCP gives up on a connection that is delayed by several seconds, so no probe measures it.
  if (kind == "delay" && finding.cause == CauseCode::network_partition) {
    finding.cause = CauseCode::slow_link;
    finding.explanation =
        fmt::format("The messages of {} do not arrive in time.", list_text(finding.members));
  }
  finding.explanation += fmt::format(" This began with an injected fault: graftd chaos {}.", kind);
  finding.advice = kind == "kill" ? "Start the member again; a demo has `graftd chaos restart`."
                                  : diagnosis::injected_fault_advice;
}

}  // namespace

bool is_same_injection(const ActiveFault& a, const ActiveFault& b) {
  return a.kind == b.kind && injection_id(a) == injection_id(b);
}

void FaultTracker::end_if(const timeline::Mark& mark, const auto& has_ended) {
  if (std::erase_if(entries_, has_ended) == 0) {
    return;
  }
  for (Injection& injection : injections_) {
    if (!injection.end && std::ranges::none_of(entries_, [&](const Entry& entry) {
          return is_part_of(entry.fault, injection);
        })) {
      injection.end = {std::max(mark.at_us, injection.begin.at_us), mark.evidence};
    }
  }
}

void FaultTracker::apply(const ingest::FaultChange& fault,
                         const ingest::StoredEvent& event,
                         const timeline::Mark& mark) {
  end_if(mark, [&](const Entry& entry) {
    return entry.reporter == event.node && entry.fault.id == fault.id;
  });
  if (!fault.begins) {
    return;
  }
  const ActiveFault active{.id = fault.id,
                           .kind = fault.kind,
                           .node = fault.nodes.empty() ? "" : fault.nodes.front(),
                           .peer = fault.peer,
                           .description = fault.description,
                           .cuts_link = fault.cuts_link,
                           .delay_us = fault.delay_us};
  if (active.kind == "kill") {
    end_with_process(active.node, event.wall_us, mark);
  }
  if (entries_.size() < active_max) {
    entries_.push_back({active, event.node, event.wall_us});
    add_to_injection(active, mark);
  }
}

void FaultTracker::add_to_injection(const ActiveFault& fault, const timeline::Mark& mark) {
  auto injection = std::ranges::find_if(
      injections_, [&](const Injection& known) { return is_part_of(fault, known); });
  if (injection == injections_.end()) {
    injections_.push_back({injection_id(fault), fault.kind, fault.description, {}, mark});
    injection = std::prev(injections_.end());
  } else {
    injection->begin.at_us = std::min(injection->begin.at_us, mark.at_us);
    if (!fault.peer.empty()) {
      injection->description =
          fault.cuts_link ? "a network partition" : fault.kind + " on several links";
    }
  }
  injection->delay_us = std::max(injection->delay_us, fault.delay_us);
  if (!fault.node.empty()) {
    injection->members.insert(fault.node);
  }
  if (injections_.size() > injections_max) {
    static_assert(active_max < injections_max, "one of the injections must have ended");
    const auto oldest = std::ranges::find_if(
        injections_, [](const Injection& known) { return known.end.has_value(); });
    dropped_until_us_ = std::max(dropped_until_us_, oldest->end->at_us);
    injections_.erase(oldest);
  }
}

void FaultTracker::on_member_event(const ingest::StoredEvent& event, const timeline::Mark& mark) {
  if (event.change.started) {
    end_with_process(event.node, event.wall_us, mark);
  }
  // A process fault is stamped before its signal is sent, by the clock of the node's own machine.
  end_if(mark, [&](const Entry& entry) {
    return stops_process(entry.fault, event.node) &&
           event.wall_us - last_output_us > entry.began_us;
  });
}

void FaultTracker::end_with_process(const std::string& node,
                                    std::int64_t wall_us,
                                    const timeline::Mark& mark) {
  end_if(mark, [&](const Entry& entry) {
    return entry.began_us <= wall_us &&
           (entry.reporter == node || stops_process(entry.fault, node));
  });
}

std::vector<ActiveFault> FaultTracker::active() const {
  return std::ranges::to<std::vector>(std::views::transform(entries_, &Entry::fault));
}

bool FaultTracker::is_cut(const std::string& a, const std::string& b) const {
  return a != b && std::ranges::any_of(entries_, [&](const Entry& entry) {
           const ActiveFault& fault = entry.fault;
           return fault.cuts_link &&
                  ((fault.node == a && (fault.peer.empty() || fault.peer == b)) ||
                   (fault.node == b && (fault.peer.empty() || fault.peer == a)));
         });
}

// A member is cut off unless it reaches a voter, possibly itself, that reaches a majority.
diagnosis::Standings FaultTracker::standings(const diagnosis::NameSet& voters) const {
  diagnosis::NameSet members = voters;
  for (const Entry& entry : entries_) {
    if (entry.fault.cuts_link && !entry.fault.node.empty()) {
      members.insert(entry.fault.node);
    }
  }
  diagnosis::NameSet electable;
  for (const std::string& voter : voters) {
    const auto reached = std::ranges::count_if(
        voters, [&](const std::string& other) { return !is_cut(voter, other); });
    if (2 * reached > std::ssize(voters)) {
      electable.insert(voter);
    }
  }
  diagnosis::Standings standings;
  for (const std::string& member : members) {
    if (!voters.empty() && std::ranges::all_of(electable, [&](const std::string& voter) {
          return is_cut(member, voter);
        })) {
      standings[member] = Standing::cut_off;
    }
  }
  for (const Entry& entry : entries_) {
    if (stops_process(entry.fault, entry.fault.node)) {
      standings[entry.fault.node] = entry.fault.kind == "kill" ? Standing::down : Standing::paused;
    }
  }
  return standings;
}

void FaultTracker::explain(diagnosis::Finding& finding) const {
  if (finding.is_injected || finding.episodes.empty()) {
    return;
  }
  const diagnosis::NameSet members(finding.members.begin(), finding.members.end());
  for (const Injection& injection : injections_ | boost::adaptors::reversed) {
    const bool is_signal = injection.kind == "kill" || injection.kind == "pause";
    if (is_signal ? injection.members != members : !injection.members.empty()) {
      continue;
    }
    for (const FaultSymptom& row : fault_symptoms) {
      if (row.kind == injection.kind && row.symptom == finding.cause &&
          std::abs(finding.episodes.back().from_us - injection.begin.at_us) < row.onset_us) {
        return name_fault(injection.kind, finding);
      }
    }
  }
}

}  // namespace graftd::viz::eventlog
