#include "viz/server/eventlog/event_log.hpp"

#include "core/text/json_writer.hpp"
#include "viz/server/eventlog/health_json.hpp"
#include "viz/server/eventlog/synthetic_events.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::viz::eventlog {
namespace {

// The events of a simulation have no reports, and their own time.
bool has_report(const ingest::StoredEvent& event) {
  return event.type == "node.stat" && health::report_in_event(event.json).has_value();
}

}  // namespace

EventLog::EventLog(JournalLimits limits) : journal_(limits) {}

void EventLog::add(std::vector<ingest::StoredEvent> events, std::int64_t now_us) {
  for (const ingest::StoredEvent& event : events) {
    clocks_.observe(event, now_us);
  }
  // Health bypasses the reorder buffer, which holds back the events of a member whose clock is
  // ahead.
  std::vector<HealthEvent> health_events;
  const bool has_reports = health_.has_reports() || std::ranges::any_of(events, has_report);
  for (ingest::StoredEvent& event : events) {
    const bool is_needed = event.observation || affects_health(event);
    const std::int64_t correction_us =
        is_needed && (has_reports || event.is_direct) ? clocks_.correction_us(event, now_us) : 0;
    if (event.observation) {
      event.observation->mark.at_us += correction_us;
    }
    if (affects_health(event)) {
      health_events.push_back(
          {&event, event.time_ns / 1000 + correction_us, clocks_.date(event, now_us)});
    }
  }
  health_.add(std::move(health_events), view_);
  for (ingest::StoredEvent& event : events) {
    gap_detector_.record_reported_drop(event);
    if (event.check_event) {
      checker_.add(std::move(*event.check_event), now_us);
      event.check_event.reset();
    }
    reorder_buffer_.add(std::move(event), now_us);
  }
}

void EventLog::add_probe(health::MemberReport report, std::int64_t now_us) {
  health_.add_probe(std::move(report), now_us);
}

void EventLog::track_gaps(const ingest::StoredEvent& event) {
  for (ingest::StoredEvent& gap : gap_detector_.detect(event)) {
    append(std::move(gap));
  }
  if (const std::optional<GapDetector::ReportedGap> gap = gap_detector_.fill(event)) {
    observations_.add_late_event(gap->evidence);
    if (gap->missing == 0) {
      view_.count_filled_gap();
    }
  }
}

bool EventLog::flush_ordered(std::int64_t now_us) {
  std::vector<ingest::StoredEvent> ordered;
  reorder_buffer_.drain_ordered(now_us, ordered);
  for (ingest::StoredEvent& event : ordered) {
    track_gaps(event);
    append(std::move(event));
  }
  constexpr std::int64_t health_interval_us = 100'000;
  if (!replay_finished_ && now_us - last_judged_us_ >= health_interval_us) {
    health_.tick(now_us);
    last_judged_us_ = now_us;
  }
  const std::uint64_t previous_finding_count = finding_count_;
  emit_findings(now_us);
  return !ordered.empty() || finding_count_ > previous_finding_count;
}

void EventLog::replay(ingest::StoredEvent event) {
  event.arrived_us = std::max(last_arrival_us_, event.wall_us);
  const std::int64_t now_us = event.arrived_us;
  if (affects_health(event)) {
    const std::int64_t at_us =
        event.check_event && !event.check_event->recorded_us ? event.time_ns / 1000 : event.wall_us;
    health_.add({{&event, at_us, at_us}}, view_);
  }
  gap_detector_.record_reported_drop(event);
  if (event.check_event) {
    checker_.add(std::move(*event.check_event), now_us);
    event.check_event.reset();
  }
  track_gaps(event);
  append(std::move(event));
  emit_findings(now_us);
}

void EventLog::finish_replay() {
  checker_.finish();
  emit_findings(last_arrival_us_);
  replay_finished_ = true;
  summary_ = timeline(last_arrival_us_).now;
}

void EventLog::emit_findings(std::int64_t now_us) {
  constexpr std::int64_t check_interval_us = 250'000;
  if (now_us - last_check_us_ >= check_interval_us) {
    checker_.tick(now_us);
    last_check_us_ = now_us;
  }
  for (const check::PropertyFinding& finding : checker_.drain_new_findings()) {
    append(make_finding_event(finding, ++finding_count_, now_us));
  }
}

void EventLog::add_ingest_counts(std::uint64_t duplicates,
                                 std::uint64_t malformed,
                                 std::uint64_t rejected) {
  duplicates_ += duplicates;
  malformed_ += malformed;
  rejected_ += rejected;
  view_.set_ingest_counters(duplicates_, malformed_, rejected_);
}

void EventLog::append(ingest::StoredEvent event) {
  if (journal_.needs_keyframe()) {
    journal_.add_keyframe(health_json(view_));
  }
  last_arrival_us_ = std::max(last_arrival_us_, event.arrived_us);
  if (event.observation) {
    if (event.observation->mark.evidence.empty()) {
      event.observation->mark.evidence = fmt::format("#{}", journal_.next());
    }
    observations_.add(*event.observation);
  }
  view_.apply(event);
  const std::string text = to_journal_json(event, journal_.next());
  if (event.type == "node.stat") {
    recent_stats_.add(journal_.next(), text);
  }
  journal_.append(text, event.type, event.arrived_us);
}

timeline::Timeline EventLog::timeline(std::int64_t now_us, std::size_t count) const {
  const std::optional<std::int64_t> live_us =
      replay_finished_ ? std::nullopt : std::optional(now_us);
  const std::vector<diagnosis::Finding> findings = health_.findings(live_us);
  const diagnosis::Verdict verdict = health_.verdict(live_us);
  const timeline::Moments& moments = health_.moments();
  std::int64_t end_us =
      std::max(observations_.latest_us(), moments.empty() ? 0 : moments.back()->mark.at_us);
  if (live_us) {
    // Only the events of members that send reports have been corrected to vizor's clock.
    end_us =
        std::max(end_us, now_us + (verdict.rests_on_reports ? 0 : view_.median_clock_offset_us()));
  }
  timeline::Timeline result =
      timeline::build_timeline({.observations = observations_,
                                .moments = moments,
                                .injections = health_.faults().injections(),
                                .findings = findings,
                                .election_timeout_us = health_.election_timeout_us(),
                                .complete_from_us = health_.complete_from_us(),
                                .is_live = !replay_finished_},
                               verdict,
                               end_us,
                               count);
  if (summary_ && count < timeline::incidents_max) {
    result.now.level = summary_->level;
    result.now.title = summary_->title;
  }
  return result;
}

boost::json::object EventLog::members_json_at(std::int64_t now_us) const {
  const std::optional<std::int64_t> live_us =
      replay_finished_ ? std::nullopt : std::optional(now_us);
  return health_.monitor().members_json(health_.verdict(live_us), live_us);
}

std::string EventLog::health_json_at(std::int64_t now_us) const {
  const timeline::Timeline current = timeline(now_us, /*count=*/0);
  return health_json(view_, &current);
}

std::string to_journal_json(const ingest::StoredEvent& event, std::uint64_t number) {
  std::string out = event.json;
  while (!out.empty() && out.back() != '}') {
    out.pop_back();
  }
  if (!out.empty()) {
    out.pop_back();
  }
  out += ",\"n\":";
  append_number(out, number);
  out += ",\"at\":";
  append_number(out, event.wall_us);
  if (event.late) {
    out += ",\"late\":true";
  }
  out += ",\"text\":";
  append_ascii_json_string(out, event.description);
  return out + "}";
}

}  // namespace graftd::viz::eventlog
