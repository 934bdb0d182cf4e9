#include "viz/server/eventlog/synthetic_events.hpp"

#include "core/event/json_line.hpp"
#include "core/text/json_writer.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace graftd::viz::eventlog {

namespace {

// Returns a timeline observation about `member` that has the time of `event` and cites it as
// evidence.
timeline::Observation make_observation(const ingest::StoredEvent& event,
                                       std::string member,
                                       timeline::Body body) {
  return {.mark = {event.time_ns / 1000, ingest::event_id(event)},
          .member = std::move(member),
          .cluster_id = event.cluster_id,
          .body = std::move(body)};
}

// Returns the "trace.gap" event for the missing sequence numbers [from, to] that precede
// `next_event`.
ingest::StoredEvent make_gap_event(const ingest::StoredEvent& next_event,
                                   std::uint64_t from,
                                   std::uint64_t to) {
  ingest::StoredEvent event;
  event.cluster_id = next_event.cluster_id;
  event.node = next_event.node;
  event.incarnation = next_event.incarnation;
  event.time_ns = next_event.time_ns;
  event.hlc_counter = next_event.hlc_counter;
  event.wall_us = next_event.wall_us;
  event.arrived_us = next_event.arrived_us;
  event.type = "trace.gap";
  event.term = next_event.term;
  event.level = "warn";
  event.module = "vizor";
  event.from_member = true;
  event.dropped = ingest::DroppedRange{from, to};
  const std::uint64_t count = to - from + 1;
  event.observation = make_observation(next_event, next_event.node, timeline::EventGap{count});
  event.description = fmt::format("{}: {}{} lost or late ({} to {})",
                                  next_event.node,
                                  count,
                                  count == 1 ? " event" : " events",
                                  from,
                                  to);
  event::append_header(event.json,
                       {.node = next_event.node,
                        .incarnation = next_event.incarnation,
                        .type = event.type,
                        .term = next_event.term,
                        .module = event.module,
                        .level = event.level});
  const boost::json::object details{{"from", from}, {"to", to}, {"why", "never arrived"}};
  event.json += boost::json::serialize(details) + "}";
  return event;
}

std::string format_finding_details(const check::PropertyFinding& finding) {
  constexpr std::size_t evidence_max = 16;
  std::string details = "{\"property\":";
  append_ascii_json_string(details, finding.property);
  append_field(details, "title", finding.title);
  append_field(details, finding.finding.violated ? "message" : "missing", finding.finding.message);
  std::vector<std::string> evidence = finding.finding.evidence;
  evidence.resize(std::min(evidence.size(), evidence_max));
  details += ",\"evidence\":[";
  append_list(
      details, evidence, [&](const std::string& id) { append_ascii_json_string(details, id); });
  return details + "]}";
}

}  // namespace

GapDetector::NodeSequence* GapDetector::find_or_add_node(const std::string& name) {
  if (!nodes_.contains(name) && nodes_.size() >= nodes_max) {
    return nullptr;
  }
  return &nodes_[name];
}

void GapDetector::record_reported_drop(const ingest::StoredEvent& event) {
  if (!event.dropped || event.seq == 0) {
    return;
  }
  NodeSequence* node = find_or_add_node(event.node);
  if (node != nullptr && node->reported_drops.size() < reported_drops_max) {
    std::uint64_t& to = node->reported_drops[{event.incarnation, event.dropped->from}];
    to = std::max(to, event.dropped->to);
  }
}

std::vector<ingest::StoredEvent> GapDetector::detect(const ingest::StoredEvent& event) {
  std::vector<ingest::StoredEvent> gaps;
  NodeSequence* node = event.seq == 0 ? nullptr : find_or_add_node(event.node);
  if (node == nullptr || event.incarnation < node->incarnation) {
    return gaps;
  }
  if (event.incarnation > node->incarnation) {
    node->next_seq = node->next_seq == 0 ? event.seq : 1;
    node->incarnation = event.incarnation;
    std::erase_if(node->reported_drops,
                  [&](const auto& range) { return range.first.first < event.incarnation; });
  } else if (node->next_seq == 0) {
    node->next_seq = event.seq;
  }
  while (node->next_seq < event.seq && !event.is_excerpt) {
    // Among the ranges that the node reported as dropped, find the longest that covers next_seq. If
    // none covers it, the gap ends where the next such range starts.
    std::uint64_t gap_end = event.seq;
    std::uint64_t covered_to = 0;
    for (const auto& [from, to] : node->reported_drops) {
      if (from.first != node->incarnation || to < node->next_seq) {
        continue;
      }
      if (from.second <= node->next_seq) {
        covered_to = std::max(covered_to, to);
      } else {
        gap_end = std::min(gap_end, from.second);
      }
    }
    if (covered_to == 0) {
      gaps.push_back(make_gap_event(event, node->next_seq, gap_end - 1));
      open_gaps_.push_front({.evidence = gaps.back().observation->mark.evidence,
                             .node = event.node,
                             .incarnation = event.incarnation,
                             .range = *gaps.back().dropped,
                             .missing = gap_end - node->next_seq});
      open_gaps_.resize(std::min(open_gaps_.size(), open_gaps_max));
    }
    node->next_seq = covered_to == 0 ? gap_end : std::min(covered_to, event.seq - 1) + 1;
  }
  node->next_seq = std::max(node->next_seq, event.seq + 1);
  std::erase_if(node->reported_drops, [&](const auto& range) {
    return range.first.first == node->incarnation && range.second < node->next_seq;
  });
  return gaps;
}

std::optional<GapDetector::ReportedGap> GapDetector::fill(const ingest::StoredEvent& event) {
  const auto found = std::ranges::find_if(open_gaps_, [&](const ReportedGap& gap) {
    return event.seq <= gap.range.to && event.seq >= gap.range.from &&
           event.incarnation == gap.incarnation && event.node == gap.node;
  });
  if (found == open_gaps_.end()) {
    return std::nullopt;
  }
  --found->missing;
  ReportedGap gap = *found;
  if (gap.missing == 0) {
    open_gaps_.erase(found);
  }
  return gap;
}

ingest::StoredEvent make_finding_event(const check::PropertyFinding& finding,
                                       std::uint64_t seq,
                                       std::int64_t now_us) {
  const bool violated = finding.finding.violated;
  ingest::StoredEvent event;
  event.node = "vizor";
  event.incarnation = 1;
  event.seq = seq;
  event.time_ns = now_us * 1000;
  event.wall_us = now_us;
  event.arrived_us = now_us;
  event.type = violated ? "check.violation" : "check.unknown";
  event.level = violated ? "error" : "warn";
  event.module = "vizor";
  event.message = finding.title;
  event.description = finding.title + (violated ? " is violated: " : " cannot be checked: ") +
                      finding.finding.message;
  if (violated) {
    event.observation =
        make_observation(event, "", timeline::InvariantViolated{finding.finding.message});
  }
  event::append_header(event.json,
                       {.node = event.node,
                        .incarnation = event.incarnation,
                        .seq = seq,
                        .hlc = Hlc{.us = now_us},
                        .wall_us = now_us,
                        .type = event.type,
                        .term = 0,
                        .module = event.module,
                        .level = event.level});
  event.json += format_finding_details(finding) + "}";
  return event;
}

}  // namespace graftd::viz::eventlog
