#include "viz/compare/run_summary.hpp"

#include "core/overloaded.hpp"
#include "viz/check/check_files.hpp"
#include "viz/check/event.hpp"
#include "viz/json_value.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

namespace graftd::viz::compare {
namespace {

class Summarizer {
 public:
  void add(const boost::json::object& line) {
    std::optional<check::Event> event = check::parse_event(line);
    if (!event) {
      return;
    }
    if (summary_.events == 0) {
      start_us_ = event->hlc.us;
    }
    ++summary_.events;
    nodes_.insert(event->node);
    summary_.duration_us = std::max(summary_.duration_us, offset_us(*event));
    summary_.term_max = std::max(summary_.term_max, event->term);
    add_body(*event);
    const boost::json::object* details = find_object(line, "d");
    add_by_type(get_string(line, "type"), details ? *details : no_details_, *event);
    checker_.add(std::move(*event), 0);
  }

  RunSummary finish() {
    checker_.finish();
    summary_.nodes = nodes_.size();
    summary_.verdict = checker_.verdict();
    std::sort(summary_.latencies_us.begin(), summary_.latencies_us.end());
    return std::move(summary_);
  }

 private:
  std::int64_t offset_us(const check::Event& event) const { return event.hlc.us - start_us_; }

  Milestone make_milestone(const check::Event& event, std::string description) const {
    return {std::move(description), check::event_id(event), offset_us(event)};
  }

  void add_body(const check::Event& event) {
    std::visit(Overloaded{
                   [&](const check::RoleChange& change) { add_role_change(event, change.to); },
                   [&](const check::Commit& commit) { add_commit(event, commit.to.index); },
                   [&](const check::Apply& apply) { add_applied_entries(event, apply); },
                   [&](const check::Truncate&) { ++summary_.truncations; },
                   [&](const check::Snapshot& snapshot) {
                     summary_.snapshots_installed += snapshot.installed ? 1 : 0;
                   },
                   [](const auto&) {},
               },
               event.body);
  }

  void add_role_change(const check::Event& event, const std::string& role) {
    const std::string term = fmt::format(" in term {}", event.term);
    summary_.roles[event.node].push_back(make_milestone(event, role + term));
    if (role == "leader") {
      summary_.leaders.push_back(make_milestone(event, event.node + term));
    }
  }

  void add_commit(const check::Event& event, std::uint64_t index) {
    summary_.commit_index = std::max(summary_.commit_index, index);
    // Without this cap, next_commit_ would overflow and the loop might never end.
    constexpr std::uint64_t milestone_max = 1'000'000'000'000'000'000;
    for (; std::min(index, milestone_max) >= next_commit_; next_commit_ *= 10) {
      summary_.commits.push_back(
          make_milestone(event, fmt::format("index {} committed", next_commit_)));
    }
  }

  void add_applied_entries(const check::Event& event, const check::Apply& apply) {
    for (std::size_t i = 0; i < apply.log_hashes.size(); ++i) {
      summary_.entries.try_emplace(
          apply.first + i,
          AppliedEntry{apply.log_hashes[i], check::event_id(event), offset_us(event)});
    }
  }

  // Handles the event types whose details check::Event does not carry.
  void add_by_type(std::string_view type,
                   const boost::json::object& details,
                   const check::Event& event) {
    if (type == "msg.send") {
      ++summary_.messages_sent;
    } else if (type == "msg.drop") {
      ++summary_.messages_lost;
    } else if (type == "client.resp") {
      add_response(details);
    } else if (type == "fault.begin") {
      summary_.faults.push_back(make_milestone(event, std::string(get_string(details, "kind"))));
    }
  }

  void add_response(const boost::json::object& details) {
    const std::string_view status = get_string(details, "status");
    ++(status == "ok" || status == "missing" ? summary_.responses_ok : summary_.responses_other);
    if (const auto us = get_uint(details, "us")) {
      summary_.latencies_us.push_back(*us);
    }
  }

  RunSummary summary_;
  check::Checker checker_{true};
  std::set<std::string> nodes_;
  boost::json::object no_details_;
  std::int64_t start_us_ = 0;
  std::uint64_t next_commit_ = 1;
};

}  // namespace

RunSummary summarize_run(std::string_view text) {
  Summarizer summarizer;
  check::for_each_event_line(text, [&](std::string_view line) {
    boost::json::monotonic_resource storage;
    const auto value = parse_json(line, &storage);
    if (value && value->is_object()) {
      summarizer.add(value->get_object());
    }
  });
  return summarizer.finish();
}

}  // namespace graftd::viz::compare
