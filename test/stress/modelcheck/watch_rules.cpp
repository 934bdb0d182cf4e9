// The rules for watches.
#include "test/stress/modelcheck/checker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>

namespace graftd::modelcheck {
namespace {

using Events = std::vector<const pb::Event*>;

// See WatchChecker::was_up_to_date().
constexpr Duration registration_time = std::chrono::milliseconds(100);
constexpr Duration undisturbed_time = std::chrono::seconds(1);

const pb::Event* find_event(const Events& events, const pb::Event& wanted) {
  const auto found = std::ranges::find_if(
      events, [&](const pb::Event* event) { return same_event(*event, wanted); });
  return found == events.end() ? nullptr : *found;
}

bool is_own_compaction(const History& history, Rev revision) {
  return std::ranges::find(history.compactions, revision, &CompactCall::target) !=
         history.compactions.end();
}

// Returns whether a response shows a compaction that the history's clients did not request.
bool has_external_compaction(const History& history, const std::vector<WatchLog>& watches) {
  Rev own = history.base_revision;
  for (const CompactCall& call : history.compactions) {
    own = std::max(own, call.target);
  }
  const auto is_external_error = [&](const KvCall& call) {
    return call.result == Result::compacted && call.request.request_range().revision() >= own;
  };
  const auto is_external_cancel = [&](const WatchLog& watch) {
    return !watch.deliveries.empty() && watch.deliveries.back().kind == Delivery::Kind::compacted &&
           !is_own_compaction(history, watch.deliveries.back().revision);
  };
  return std::ranges::any_of(history.kv_calls, is_external_error) ||
         std::ranges::any_of(watches, is_external_cancel);
}

// Checks one watch.
class WatchChecker {
 public:
  WatchChecker(const History& history,
               const Timeline& timeline,
               const WatchLog& watch,
               bool has_external_compaction,
               Report& report)
      : history_(history),
        timeline_(timeline),
        watch_(watch),
        has_external_compaction_(has_external_compaction),
        report_(report),
        next_(watch.first_revision()) {}

  void run() {
    ++report_.checked["watches"];
    for (const Delivery& delivery : watch_.deliveries) {
      if (delivery.kind == Delivery::Kind::events) {
        check_events(delivery);
      } else if (delivery.kind == Delivery::Kind::progress) {
        check_progress(delivery);
      } else {
        check_cancellation(delivery);
      }
    }
    if (const Events missing = first_undelivered(watch_.stream->overdue_revision);
        !missing.empty() && !watch_.is_canceled) {
      report_missing("watch-complete", missing, "nothing, although the member had applied it");
    }
  }

 private:
  void add(const std::string& rule, const std::string& expected, const std::string& actual) {
    report_.add(rule, describe(watch_), expected, actual);
  }

  Events matching(const Change& change) const {
    Events events;
    for (const pb::Event& event : change.events) {
      if (watch_.matches(event)) {
        events.push_back(&event);
      }
    }
    return events;
  }

  // Returns the events of the first revision up to `last` that the watch has yet to deliver.
  Events first_undelivered(Rev last) const {
    const auto& changes = timeline_.changes();
    for (auto it = changes.lower_bound(next_); it != changes.end() && it->first <= last; ++it) {
      if (Events events = matching(it->second); !events.empty()) {
        return events;
      }
    }
    return {};
  }

  // Losing the deletes of the compacted revision is a distinct bug, so it has its own rule.
  void report_missing(const std::string& rule, const Events& missing, const std::string& actual) {
    const bool is_compacted_delete =
        is_own_compaction(history_, missing.front()->kv().mod_revision()) &&
        std::ranges::count(missing, pb::Event::PUT, &pb::Event::type) == 0;
    add(is_compacted_delete ? "watch-compacted-delete" : rule, describe(missing), actual);
  }

  void check_events(const Delivery& delivery) {
    const auto actual = [&] {
      return fmt::format("{} at {}", describe(delivery.events), describe(delivery.received));
    };
    if (delivery.revision < next_) {
      return add(delivered_.contains(delivery.revision) ? "watch-unique" : "watch-order",
                 fmt::format("events from revision {} on", next_),
                 actual());
    }
    if (const Events missing = first_undelivered(delivery.revision - 1); !missing.empty()) {
      report_missing("watch-complete", missing, actual());
    }
    if (delivery.revision <= timeline_.horizon()) {
      count_compactions(delivery);
      compare_with_model(delivery);
    }
    delivered_.insert(delivery.revision);
    next_ = delivery.revision + 1;
  }

  // Counts the cases in which the two rules about compaction could have been violated.
  void count_compactions(const Delivery& delivery) {
    for (const CompactCall& call : history_.compactions) {
      if (call.target == watch_.request->start_revision() && delivered_.empty() &&
          call.result == Result::ok && call.received < watch_.created_at) {
        ++report_.checked["watches from the compacted revision"];
      }
      if (call.target > next_ && call.target < delivery.revision && was_up_to_date(call)) {
        ++report_.checked["idle watches that survived a compaction"];
      }
    }
  }

  void compare_with_model(const Delivery& delivery) {
    const auto change = timeline_.changes().find(delivery.revision);
    const bool exists = change != timeline_.changes().end();
    const Events expected = exists ? matching(change->second) : Events();
    const auto actual = [&] {
      return fmt::format("{} at {}", describe(delivery.events), describe(delivery.received));
    };
    report_.checked["watch events"] += delivery.events.size();
    Events missing = expected;
    Events in_delivery_order;
    for (const pb::Event* event : delivery.events) {
      const pb::Event* model = find_event(expected, *event);
      if (model == nullptr || std::erase(missing, model) == 0) {
        return add(model == nullptr ? "watch-event" : "watch-unique", describe(expected), actual());
      }
      in_delivery_order.push_back(model);
      check_prev_kv(*event, *model, delivery);
    }
    if (!missing.empty()) {
      report_missing("watch-complete", missing, "only " + actual());
    } else if (delivery.is_split) {
      add("watch-atomic", "one response with " + describe(expected), "several responses");
    } else if (change->second.call != nullptr && in_delivery_order != expected) {
      add("watch-txn-order", describe(expected), actual());
    }
  }

  void check_prev_kv(const pb::Event& event, const pb::Event& model, const Delivery& delivery) {
    const bool is_expected = watch_.request->prev_kv() && model.has_prev_kv();
    if (event.has_prev_kv() ? is_expected && equal(event.prev_kv(), model.prev_kv())
                            : !is_expected) {
      return;
    }
    // The previous value belongs to the revision before the event, which may be compacted by now.
    const auto compacts_prev_kv = [&](const CompactCall& call) {
      return call.target >= delivery.revision && call.sent < delivery.received;
    };
    if (!event.has_prev_kv() &&
        (has_external_compaction_ || std::ranges::any_of(history_.compactions, compacts_prev_kv))) {
      return;
    }
    add(event.has_prev_kv() ? "watch-prev-kv" : "watch-prev-kv-missing",
        is_expected ? "prev_kv { " + model.prev_kv().ShortDebugString() + " }" : "no prev_kv",
        fmt::format("{} at {}", event.ShortDebugString(), describe(delivery.received)));
  }

  void check_progress(const Delivery& delivery) {
    ++report_.checked["progress notifications"];
    const std::string actual = fmt::format("a progress notification with revision {} at {}",
                                           delivery.revision,
                                           describe(delivery.received));
    if (!delivered_.empty() && delivery.revision < next_ - 1) {
      add("watch-progress-behind",
          fmt::format("at least revision {}, whose events had been delivered", next_ - 1),
          actual);
    } else if (const Events missing = first_undelivered(delivery.revision); !missing.empty()) {
      report_missing("watch-progress-ahead", missing, actual);
    }
  }

  void check_cancellation(const Delivery& delivery) {
    ++report_.checked["watches canceled by a compaction"];
    const std::string actual = fmt::format(
        "canceled with compact_revision {} at {}", delivery.revision, describe(delivery.received));
    // Without a start revision or an event, the watch's position may be below next_. Progress
    // notifications do not count, because they do not advance the position in etcd.
    const bool is_position_known = watch_.request->start_revision() > 0 || !delivered_.empty();
    if (delivery.revision <= next_) {
      if (is_position_known) {
        add("watch-compact-revision",
            fmt::format("no cancellation, because the watch needs only revisions from {} on",
                        next_),
            actual);
      }
      return;
    }
    if (delivery.revision > timeline_.horizon() || !first_undelivered(delivery.revision).empty()) {
      return;
    }
    for (const CompactCall& call : history_.compactions) {
      if (call.target == delivery.revision && delivery.received < call.sent + undisturbed_time &&
          was_up_to_date(call)) {
        return add("watch-idle-canceled",
                   fmt::format("no cancellation, because the watch had no event to deliver and its "
                               "member had passed the revision before the compaction ({})",
                               describe(call)),
                   actual);
      }
    }
  }

  // A correct server may cancel a watch on idle keys while the watch is catching up, or when the
  // member falls behind and installs a snapshot. This function excludes both:
  //
  // * The watch has no start revision and was created well before the compaction.
  // * Its stream had delivered the compacted revision before the compaction was requested.
  // * The same member acknowledged the compaction.
  //
  // The caller also ignores cancellations that arrive later than `undisturbed_time` after the
  // request, because the member may have fallen behind since.
  bool was_up_to_date(const CompactCall& call) const {
    const auto shows_target = [&](const WatchMessage& message) {
      const auto& events = message.response.events();
      return message.received < call.sent && !events.empty() &&
             events.rbegin()->kv().mod_revision() >= call.target;
    };
    return watch_.request->start_revision() == 0 &&
           watch_.created_at + registration_time < call.sent && call.result == Result::ok &&
           call.endpoint == watch_.stream->endpoint &&
           std::ranges::any_of(watch_.stream->messages, shows_target);
  }

  const History& history_;
  const Timeline& timeline_;
  const WatchLog& watch_;
  bool has_external_compaction_;
  Report& report_;
  Rev next_;  // The revision after the last delivered event.
  std::set<Rev> delivered_;
};

}  // namespace

void check_watches(const History& history,
                   const Timeline& timeline,
                   const std::vector<WatchLog>& watches,
                   Report& report) {
  // A store compacts by itself near its quota.
  const bool is_external = history.quota_bytes > 0 || has_external_compaction(history, watches);
  if (is_external && history.quota_bytes == 0) {
    report.notes.emplace_back(
        "the store reported a compaction that this check did not request, so events without "
        "prev_kv were accepted");
  }
  for (const WatchLog& watch : watches) {
    WatchChecker(history, timeline, watch, is_external, report).run();
  }
}

}  // namespace graftd::modelcheck
