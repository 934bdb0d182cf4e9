#include "viz/eventlog/event_log.hpp"

#include "core/json_writer.hpp"
#include "viz/eventlog/health_json.hpp"
#include "viz/eventlog/synthetic_events.hpp"
#include "viz/timeline/raw_incident.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace graftd::viz::eventlog {

EventLog::EventLog(JournalLimits limits) : journal_(limits) {}

void EventLog::add(std::vector<ingest::StoredEvent> events, std::int64_t now_us) {
  for (const ingest::StoredEvent& event : events) {
    clocks_.observe(event, now_us);
  }
  add_reports(events, now_us);
  for (ingest::StoredEvent& event : events) {
    if (event.observation && (last_report_us_ != 0 || event.is_direct)) {
      const std::int64_t correction_us = clocks_.correction_us(event, now_us);
      event.observation->when.from_us += correction_us;
      event.observation->when.to_us += correction_us;
    }
    gap_detector_.record_reported_drop(event);
    if (event.check_event) {
      checker_.add(std::move(*event.check_event), now_us);
      event.check_event.reset();
    }
    reorder_buffer_.add(std::move(event), now_us);
  }
}

// Reports bypass the reorder buffer, which holds back the events of a member whose clock is ahead.
void EventLog::add_reports(const std::vector<ingest::StoredEvent>& events, std::int64_t now_us) {
  std::vector<health::MemberReport> reports;
  for (const ingest::StoredEvent& event : events) {
    if (auto report =
            event.type == "node.stat" ? health::report_in_event(event.json) : std::nullopt) {
      reports.emplace_back(*std::move(report)).observed_us = clocks_.date(event, now_us);
      reports.back().is_shipped = is_shipped(event);
      // A member cannot know that an election was the purpose of an experiment.
      const std::int64_t provoked =
          timeline_builder_.count_leaders_hit(now_us - health::election_window_us);
      reports.back().elections -= std::min(provoked, reports.back().elections);
    }
  }
  std::ranges::stable_sort(reports, {}, &health::MemberReport::observed_us);
  for (health::MemberReport& report : reports) {
    last_report_us_ = std::max(last_report_us_, report.observed_us);
    monitor_.add(std::move(report), last_report_us_);
  }
}

void EventLog::add_probe(health::MemberReport report, std::int64_t now_us) {
  monitor_.add(std::move(report), now_us);
}

void EventLog::track_gaps(const ingest::StoredEvent& event) {
  for (ingest::StoredEvent& gap : gap_detector_.detect(event)) {
    append(std::move(gap));
  }
  if (const std::optional<GapDetector::ReportedGap> gap = gap_detector_.fill(event)) {
    timeline_builder_.add_late_event(gap->evidence);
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
  const std::uint64_t previous_finding_count = finding_count_;
  emit_findings(now_us);
  return !ordered.empty() || finding_count_ > previous_finding_count;
}

void EventLog::replay(ingest::StoredEvent event) {
  event.arrived_us = std::max(last_arrival_us_, event.wall_us);
  const std::int64_t now_us = event.arrived_us;
  monitor_.add_recorded(event.json);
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

// A keyframe evaluates liveness at the arrival time of the preceding event instead of the current
// time, so that replaying the same events produces the same keyframes.
void EventLog::append(ingest::StoredEvent event) {
  if (journal_.needs_keyframe()) {
    journal_.add_keyframe(health_json(view_, last_arrival_us_));
  }
  last_arrival_us_ = std::max(last_arrival_us_, event.arrived_us);
  update_timeline(event);
  view_.apply(event);
  const std::string text = to_journal_json(event, journal_.next());
  if (event.type == "node.stat") {
    recent_stats_.add(journal_.next(), text);
  }
  journal_.append(text, event.type, event.arrived_us);
}

void EventLog::update_timeline(ingest::StoredEvent& event) {
  if (!event.observation) {
    return;
  }
  timeline::Observation& obs = *event.observation;
  if (obs.evidence.empty()) {
    obs.evidence = fmt::format("#{}", journal_.next());
  }
  // The timeline would take a state that it can no longer sort into place for the present one.
  timeline_us_ = std::max(timeline_us_, std::min(obs.when.from_us, last_report_us_));
  if (obs.member.empty() || std::holds_alternative<timeline::Fault>(obs.body) ||
      timeline::end_time_us(obs) > timeline_us_ - timeline::reorder_window_us) {
    timeline_builder_.add(obs);
  }
}

timeline::Timeline EventLog::timeline(std::int64_t now_us) const {
  std::vector<diagnosis::Finding> findings =
      replay_finished_ ? monitor_.final_findings() : monitor_.live_findings(now_us);
  if (replay_finished_) {
    return timeline_builder_.build_final(std::move(findings));
  }
  // Only the events of members that send reports have been corrected to vizor's clock.
  const std::optional<diagnosis::Verdict> verdict = monitor_.verdict(now_us);
  return timeline_builder_.build_live(
      now_us + (verdict ? 0 : view_.median_clock_offset_us()), std::move(findings), verdict);
}

boost::json::object EventLog::members_json_at(std::int64_t now_us) const {
  return monitor_.members_json(replay_finished_ ? std::nullopt : std::optional(now_us));
}

std::string EventLog::health_json_at(std::int64_t now_us) const {
  const timeline::Timeline current = timeline(now_us);
  return health_json(view_, now_us, &current);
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
