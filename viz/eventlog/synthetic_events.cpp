#include "viz/eventlog/synthetic_events.hpp"

#include "core/event/json_line.hpp"
#include "core/json_writer.hpp"
#include "viz/ingest/log_event.hpp"

#include <algorithm>
#include <string>

namespace graftd::viz {

namespace {

// A sign that vizor makes itself, at the place of the event that tells of it.
story::Sign sign_at(const StoredEvent& event, std::string member, story::Body body) {
  const std::int64_t at_us = event.time_ns / 1000;
  return {.when = {at_us, at_us},
          .member = std::move(member),
          .run = event.run,
          .term = 0,
          .proof = id_of(event),
          .inferred = event.inferred,
          .body = std::move(body)};
}

StoredEvent gap_event(const StoredEvent& after, std::uint64_t from, std::uint64_t to) {
  StoredEvent event;
  event.origin = Origin::native;
  event.run = after.run;
  event.node = after.node;
  event.incarnation = after.incarnation;
  event.time_ns = after.time_ns;
  event.counter = after.counter;
  event.at_us = after.at_us;
  event.arrived_us = after.arrived_us;
  event.type = "trace.gap";
  event.term = after.term;
  event.level = "warn";
  event.module = "vizor";
  event.of_member = true;
  event.dropped = DroppedRange{from, to};
  const std::uint64_t count = to - from + 1;
  event.sign = sign_at(after, after.node, story::Missing{count});
  event.text = after.node + ": " + std::to_string(count) + (count == 1 ? " event" : " events") +
               " lost (" + std::to_string(from) + " to " + std::to_string(to) + ")";
  append_event_head(event.json,
                    {.node = after.node,
                     .incarnation = after.incarnation,
                     .type = event.type,
                     .term = after.term,
                     .module = event.module,
                     .level = event.level});
  event.json += "{\"from\":" + std::to_string(from) + ",\"to\":" + std::to_string(to) +
                ",\"why\":\"never arrived\"}}";
  return event;
}

std::string details_of(const CheckFinding& finding) {
  constexpr std::size_t witnesses_max = 16;
  std::string d = "{\"property\":";
  append_ascii(d, finding.property);
  append_field(d, "title", finding.title);
  append_field(d, finding.finding.violated ? "message" : "missing", finding.finding.message);
  std::vector<std::string> witnesses = finding.finding.witnesses;
  witnesses.resize(std::min(witnesses.size(), witnesses_max));
  d += ",\"evidence\":[";
  append_list(d, witnesses, [&](const std::string& id) { append_ascii(d, id); });
  return d + "]}";
}

// Its type, what changes, and a sentence without the node; false when it is known already.
bool say(const StoredEvent& line, const NodeState& node, StoredEvent& event) {
  const std::string in_term = " in term " + std::to_string(line.term);
  NodeChange& change = event.change;
  switch (line.hearsay->kind) {
    case Hearsay::Kind::votes_for_it:
      event.type = "vote";
      event.text = " voted for " + line.node + in_term;
      change.vote = line.node;
      change.term = line.term;
      return line.term > node.term || (line.term == node.term && node.vote != line.node);
    case Hearsay::Kind::follows_it:
      event.type = "leader.seen";
      event.text = " follows " + line.node + in_term;
      change.role = "follower";
      change.leader = line.node;
      change.term = line.term;
      return line.term > node.term || (line.term == node.term && node.leader != line.node);
    case Hearsay::Kind::does_not_listen:
      event.type = "node.stop";
      event.text = " is not listening on its address";
      change.stopped = true;
      return !node.stopped;
  }
  return false;
}

}  // namespace

Gaps::Node* Gaps::node_of(const std::string& name) {
  if (!nodes_.contains(name) && nodes_.size() >= nodes_max) {
    return nullptr;
  }
  return &nodes_[name];
}

void Gaps::announce(const StoredEvent& event) {
  if (!event.dropped || event.seq == 0) {
    return;
  }
  Node* node = node_of(event.node);
  if (node != nullptr && node->announced.size() < announced_max) {
    std::uint64_t& to = node->announced[{event.incarnation, event.dropped->from}];
    to = std::max(to, event.dropped->to);
  }
}

std::vector<StoredEvent> Gaps::check(const StoredEvent& event) {
  std::vector<StoredEvent> gaps;
  Node* node = event.seq == 0 ? nullptr : node_of(event.node);
  if (node == nullptr || event.incarnation < node->incarnation) {
    return gaps;
  }
  if (event.incarnation > node->incarnation) {
    node->next = node->next == 0 ? event.seq : 1;
    node->incarnation = event.incarnation;
    std::erase_if(node->announced,
                  [&](const auto& range) { return range.first.first < event.incarnation; });
  } else if (node->next == 0) {
    node->next = event.seq;
  }
  while (node->next < event.seq) {
    // The announced range that reaches furthest among those that cover the next number, or else
    // the first one behind it.
    std::uint64_t until = event.seq;
    std::uint64_t covered = 0;
    for (const auto& [from, to] : node->announced) {
      if (from.first != node->incarnation || to < node->next) {
        continue;
      }
      if (from.second <= node->next) {
        covered = std::max(covered, to);
      } else {
        until = std::min(until, from.second);
      }
    }
    if (covered == 0) {
      gaps.push_back(gap_event(event, node->next, until - 1));
    }
    node->next = covered == 0 ? until : std::min(covered, event.seq - 1) + 1;
  }
  node->next = std::max(node->next, event.seq + 1);
  std::erase_if(node->announced, [&](const auto& range) {
    return range.first.first == node->incarnation && range.second < node->next;
  });
  return gaps;
}

StoredEvent told_event(const CheckFinding& finding, std::uint64_t number, std::int64_t now_us) {
  const bool violated = finding.finding.violated;
  StoredEvent event{.origin = Origin::native};
  event.node = "vizor";
  event.incarnation = 1;
  event.seq = number;
  event.time_ns = now_us * 1000;
  event.at_us = now_us;
  event.arrived_us = now_us;
  event.type = violated ? "check.violation" : "check.unknown";
  event.level = violated ? "error" : "warn";
  event.module = "vizor";
  event.message = finding.title;
  event.text = finding.title + (violated ? " is violated: " : " cannot be checked: ") +
               finding.finding.message;
  if (violated) {
    event.sign = sign_at(event, "", story::RuleBroken{finding.title, finding.finding.message});
  }
  append_event_head(event.json,
                    {.node = event.node,
                     .incarnation = event.incarnation,
                     .seq = number,
                     .hlc = Hlc{.us = now_us},
                     .wall_us = now_us,
                     .type = event.type,
                     .term = 0,
                     .module = event.module,
                     .level = event.level});
  event.json += details_of(finding) + "}";
  return event;
}

std::optional<StoredEvent> event_of_hearsay(const StoredEvent& line, const View& view) {
  const auto node = line.hearsay ? view.nodes().find(line.hearsay->node) : view.nodes().end();
  if (node == view.nodes().end()) {
    return std::nullopt;
  }
  StoredEvent event{.origin = line.origin, .node = node->first};
  if (!say(line, node->second, event)) {
    return std::nullopt;
  }
  event.time_ns = line.time_ns;
  event.counter = line.counter;
  event.at_us = line.at_us;
  event.arrived_us = line.arrived_us;
  event.term = event.change.term.value_or(node->second.term);
  event.level = "info";
  event.module = line.module;
  event.of_member = true;
  event.inferred = true;
  event.text = event.node + event.text + ", according to " + line.node;
  if (line.hearsay->kind == Hearsay::Kind::does_not_listen) {
    event.sign =
        sign_at(event,
                line.node,
                story::Connection{
                    .peer = event.node, .up = false, .loss = story::Connection::Loss::refused});
  }
  event.json = envelope_json(event) + ",\"d\":{" + meaning_json(event, {}) + "\"reported_by\":";
  append_ascii(event.json, line.node);
  event.json += "}}";
  return event;
}

}  // namespace graftd::viz
