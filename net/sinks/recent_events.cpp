#include "net/sinks/recent_events.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace graftd::sinks {

namespace {

constexpr std::size_t election_events_max = 64;

// Observers pull these events, so list only what names no key and no client.
bool may_be_pulled(const event::Descriptor& descriptor) {
  constexpr std::array types = {"node.start",
                                "node.stop",
                                "node.stat",
                                "node.stall",
                                "trace.gap",
                                "timer.fire",
                                "term.change",
                                "role.change",
                                "leader.seen",
                                "vote",
                                "quorum.check",
                                "transfer",
                                "peer.conn",
                                "log.truncate",
                                "snap.install",
                                "config.change",
                                "fault.begin",
                                "fault.end"};
  constexpr std::array log_modules = {"integrity", "quota", "raft", "snap", "trace"};
  if (descriptor.type == "log") {
    return std::ranges::contains(log_modules, descriptor.module);
  }
  return descriptor.trace_level <= event::TraceLevel::summary &&
         std::ranges::contains(types, descriptor.type);
}

bool is_about_election(const event::Body& body) {
  return std::holds_alternative<event::TimerFire>(body) ||
         std::holds_alternative<event::Vote>(body) ||
         std::holds_alternative<event::RoleChange>(body);
}

}  // namespace

void RecentEvents::add(const event::Event& event, std::string_view line) {
  if (!may_be_pulled(event::describe(event.body))) {
    return;
  }
  std::string text = std::string(line.substr(0, line.rfind('}'))) + ",\"excerpt\":true}\n";
  text.shrink_to_fit();
  const std::scoped_lock lock(mutex_);
  if (event.term > term_) {
    term_ = event.term;
    election_events_ = 0;
  }
  const auto* stat = std::get_if<event::NodeStat>(&event.body);
  bool is_routine = stat != nullptr;
  if (!is_routine && is_about_election(event.body)) {
    ++election_events_;
    is_routine = election_events_ > election_events_max;
  }
  Ring& ring = is_routine ? routine_ : events_;
  position_ = std::max(position_, event.incarnation.value) + 1;
  if (stat != nullptr && stat->has_names) {
    open_until_ = position_;
  }
  ring.bytes += text.size();
  ring.lines.push_back({position_, std::move(text)});
  for (; ring.bytes > ring.bytes_max; ring.lines.pop_front()) {
    ring.bytes -= ring.lines.front().text.size();
  }
}

RecentEvents::Page RecentEvents::read(std::uint64_t position, bool is_open) const {
  const std::scoped_lock lock(mutex_);
  if (position > position_) {
    position = 0;
  }
  auto event = std::ranges::upper_bound(events_.lines, position, {}, &Line::position);
  auto routine = std::ranges::upper_bound(
      routine_.lines, is_open ? position : std::max(position, open_until_), {}, &Line::position);
  Page page{.position = position_};
  while (event != events_.lines.end() || routine != routine_.lines.end()) {
    const bool is_event_next =
        routine == routine_.lines.end() ||
        (event != events_.lines.end() && event->position < routine->position);
    auto& next = is_event_next ? event : routine;
    page.lines += next->text;
    ++next;
  }
  return page;
}

}  // namespace graftd::sinks
