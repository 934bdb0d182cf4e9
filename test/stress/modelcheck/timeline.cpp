#include "test/stress/modelcheck/timeline.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace graftd::modelcheck {
namespace {

// The observations of one revision: the write that was acknowledged with it, and its watch events.
struct Evidence {
  const KvCall* acknowledged = nullptr;
  std::vector<const pb::Event*> events;  // The longest list that a watch on the prefix received.
  Duration first_seen = Duration::max();
};

bool watches_whole_prefix(const WatchLog& watch, const std::string& prefix) {
  return watch.request->key() == prefix && watch.request->range_end() == prefix_end(prefix) &&
         watch.request->filters().empty();
}

// Returns the last revision up to which the watches on the whole prefix together left no gap.
Rev find_horizon(const History& history, const std::vector<WatchLog>& watches) {
  std::vector<std::pair<Rev, Rev>> spans;
  for (const WatchLog& watch : watches) {
    Rev last = 0;
    for (const Delivery& delivery : watch.deliveries) {
      last = delivery.kind == Delivery::Kind::events ? std::max(last, delivery.revision) : last;
    }
    if (watches_whole_prefix(watch, history.prefix)) {
      spans.emplace_back(watch.first_revision(), last);
    }
  }
  std::ranges::sort(spans);
  Rev horizon = history.base_revision;
  for (const auto& [first, last] : spans) {
    horizon = first <= horizon + 1 ? std::max(horizon, last) : horizon;
  }
  return horizon;
}

// Implements build_timeline().
class Replayer {
 public:
  Replayer(const History& history, Report& report) : history_(history), report_(report) {}

  Timeline run(const std::vector<WatchLog>& watches) {
    collect_calls();
    collect_events(watches);
    Timeline timeline(find_horizon(history_, watches));
    for (const auto& [revision, evidence] : evidence_) {
      if (revision > timeline.horizon()) {
        break;
      }
      const bool is_acknowledged =
          evidence.acknowledged != nullptr && applied_.insert(evidence.acknowledged).second;
      if (!is_acknowledged && evidence.events.empty()) {
        continue;
      }
      Change change = is_acknowledged ? replay(revision, evidence) : explain(revision, evidence);
      for (const pb::Event& event : change.events) {
        apply_event(state_, event);
      }
      timeline.append(revision, std::move(change));
    }
    return timeline;
  }

 private:
  // Remembers `call` as the writer of every value that `request` may put.
  void index_values(const pb::RequestOp& request, const KvCall& call) {
    if (request.has_request_put()) {
      writer_of_value_[request.request_put().value()] = &call;
    }
    for (const pb::RequestOp& nested : request.request_txn().success()) {
      index_values(nested, call);
    }
    for (const pb::RequestOp& nested : request.request_txn().failure()) {
      index_values(nested, call);
    }
  }

  void collect_calls() {
    for (const KvCall& call : history_.kv_calls) {
      index_values(call.request, call);
      if (call.result == Result::unknown && !call.request.has_request_range()) {
        unknown_.push_back(&call);
      }
      if (call.result != Result::ok || !reports_write(call.response)) {
        continue;
      }
      const KvCall*& owner = evidence_[call.revision].acknowledged;
      if (owner == nullptr) {
        owner = &call;
      } else {
        report_.add("write-revision",
                    describe(call),
                    "a unique revision",
                    fmt::format("revision {}, like {}", call.revision, describe(*owner)));
      }
    }
  }

  void collect_events(const std::vector<WatchLog>& watches) {
    for (const WatchLog& watch : watches) {
      if (!watches_whole_prefix(watch, history_.prefix)) {
        continue;
      }
      for (const Delivery& delivery : watch.deliveries) {
        if (delivery.kind == Delivery::Kind::events) {
          Evidence& evidence = evidence_[delivery.revision];
          evidence.first_seen = std::min(evidence.first_seen, delivery.received);
          if (delivery.events.size() > evidence.events.size()) {
            evidence.events = delivery.events;
          }
        }
      }
    }
  }

  // Returns the observed events as the change, so that one violation does not cause many more.
  Change adopt(const Evidence& evidence) const {
    Change change;
    for (const pb::Event* observed : evidence.events) {
      pb::Event& event = change.events.emplace_back(*observed);
      event.clear_prev_kv();
      if (const auto found = state_.find(event.kv().key()); found != state_.end()) {
        *event.mutable_prev_kv() = found->second;
      }
    }
    return change;
  }

  // Executes an acknowledged write on the model, and reports a response that differs.
  Change replay(Rev revision, const Evidence& evidence) {
    const KvCall& call = *evidence.acknowledged;
    Execution model = execute(call.request, state_, revision, call.response);
    ++report_.checked["writes"];
    report_.checked["transactions"] += call.request.has_request_txn() ? 1U : 0U;
    if (const pb::ResponseOp actual = without_headers(call.response);
        !equal(model.response, actual)) {
      report_.add("response",
                  fmt::format("{} with header revision {}", describe(call), revision),
                  model.response.ShortDebugString(),
                  actual.ShortDebugString());
      if (!evidence.events.empty()) {
        return adopt(evidence);
      }
    }
    return {.events = std::move(model.events), .call = &call};
  }

  // Finds the cause of a revision that was observed only through watches.
  Change explain(Rev revision, const Evidence& evidence) {
    const auto put = std::ranges::find(evidence.events, pb::Event::PUT, &pb::Event::type);
    if (put == evidence.events.end()) {
      explain_deletes(revision, evidence);
      return adopt(evidence);
    }
    const auto found = writer_of_value_.find((*put)->kv().value());
    if (found == writer_of_value_.end()) {
      report_unexplained(revision, evidence, "a value that a client sent");
      return adopt(evidence);
    }
    const KvCall& call = *found->second;
    if (!applied_.insert(&call).second) {
      report_unexplained(revision, evidence, "no second execution of " + describe(call));
    } else if (call.result == Result::ok) {
      report_.add("write-revision",
                  describe(call),
                  fmt::format("events at its header revision {}", call.revision),
                  describe(evidence.events));
    } else if (call.result != Result::unknown) {
      report_unexplained(revision, evidence, "no effect of the rejected " + describe(call));
    } else if (Execution model = execute(call.request, state_, revision); !model.events.empty()) {
      ++report_.checked["writes with unknown outcome that took effect"];
      return {.events = std::move(model.events), .call = &call};
    } else {
      report_unexplained(revision, evidence, "no effect of " + describe(call));
    }
    return adopt(evidence);
  }

  // Finds the cause of a revision that has only deletes. Deletes carry no unique value, so any
  // cause that fits is accepted, even repeatedly. Choosing one cause among several would require a
  // search.
  void explain_deletes(Rev revision, const Evidence& evidence) {
    const std::int64_t lease = find_ended_lease(evidence);
    const bool is_revoked = std::ranges::any_of(history_.lease_calls, [&](const LeaseCall& call) {
      return call.kind == LeaseCall::Kind::revoke && call.id == lease &&
             call.sent < evidence.first_seen;
    });
    const auto fits = [&](const KvCall* call) {
      if (call->sent > evidence.first_seen || applied_.contains(call)) {
        return false;
      }
      const std::vector<pb::Event> events = execute(call->request, state_, revision).events;
      return events.size() == evidence.events.size() &&
             std::ranges::all_of(events, [&](const pb::Event& event) {
               return std::ranges::any_of(evidence.events, [&](const pb::Event* seen) {
                 return same_event(event, *seen);
               });
             });
    };
    if (lease != 0 && is_revoked) {
      ++report_.checked["lease revocations"];
    } else if (std::ranges::any_of(unknown_, fits)) {
      ++report_.checked["writes with unknown outcome that took effect"];
    } else if (lease != 0) {
      check_expiry(lease, evidence);
    } else {
      report_unexplained(revision, evidence, "deletes caused by a request or a lease expiration");
    }
  }

  // Returns the lease whose keys are exactly the deleted ones, or 0.
  std::int64_t find_ended_lease(const Evidence& evidence) const {
    const auto first = state_.find(evidence.events.front()->kv().key());
    const std::int64_t lease = first == state_.end() ? 0 : first->second.lease();
    std::set<std::string> attached;
    std::set<std::string> deleted;
    for (const auto& [key, kv] : state_) {
      if (kv.lease() == lease) {
        attached.insert(key);
      }
    }
    for (const pb::Event* event : evidence.events) {
      deleted.insert(event->kv().key());
    }
    return attached == deleted ? lease : 0;
  }

  // Reports a lease that expired early. A lease lasts for its TTL from the time at which a
  // successful grant or keep-alive was sent. One tenth of the TTL is allowed for clocks that run at
  // different rates.
  void check_expiry(std::int64_t lease, const Evidence& evidence) {
    ++report_.checked["lease expirations"];
    for (const LeaseCall& call : history_.lease_calls) {
      const Duration earliest = call.sent + std::chrono::milliseconds(call.ttl_seconds * 900);
      if (call.id == lease && call.result == Result::ok && call.ttl_seconds > 0 &&
          evidence.first_seen < earliest) {
        return report_.add(
            "lease-expiry",
            fmt::format("lease {} with a TTL of {}s (granted or renewed: {})",
                        lease,
                        call.ttl_seconds,
                        describe(call)),
            "no expiry before " + describe(earliest),
            fmt::format("{} at {}", describe(evidence.events), describe(evidence.first_seen)));
      }
    }
  }

  void report_unexplained(Rev revision, const Evidence& evidence, const std::string& expected) {
    report_.add(
        "unexplained-write",
        fmt::format(
            "revision {}, first seen by a watch at {}", revision, describe(evidence.first_seen)),
        expected,
        describe(evidence.events));
  }

  const History& history_;
  Report& report_;
  std::map<Rev, Evidence> evidence_;
  std::map<std::string, const KvCall*> writer_of_value_;
  std::vector<const KvCall*> unknown_;  // The possible writes with an unknown outcome.
  std::set<const KvCall*> applied_;     // The calls that have been assigned a revision.
  State state_;
};

}  // namespace

void Timeline::append(Rev revision, Change change) {
  for (const pb::Event& event :
       changes_.emplace(revision, std::move(change)).first->second.events) {
    events_by_key_[event.kv().key()].push_back(&event);
  }
}

State Timeline::state_at(Rev revision) const {
  State state;
  for (const auto& [key, events] : events_by_key_) {
    const auto after = std::ranges::upper_bound(
        events, revision, {}, [](const pb::Event* event) { return event->kv().mod_revision(); });
    if (after != events.begin()) {
      apply_event(state, **std::prev(after));
    }
  }
  return state;
}

Timeline build_timeline(const History& history,
                        const std::vector<WatchLog>& watches,
                        Report& report) {
  return Replayer(history, report).run(watches);
}

}  // namespace graftd::modelcheck
