// The rules for response headers, reads, compactions and lease revocations.
#include "test/stress/modelcheck/checker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <map>

namespace graftd::modelcheck {
namespace {

// How many revisions on each side of a header are searched for the data of a wrong read.
constexpr Rev diagnosis_distance = 64;

// A call that proves a bound on the store's revision at a point in time.
struct Bound {
  Duration time{};
  Rev revision = 0;
  const KvCall* call = nullptr;
};

class CallChecker {
 public:
  CallChecker(const History& history, const Timeline& timeline, Report& report)
      : history_(history), timeline_(timeline), report_(report) {}

  void run() {
    collect_later_writes();
    std::vector<const KvCall*> plausible;
    for (const KvCall& call : history_.kv_calls) {
      if (call.result == Result::ok &&
          check_exists(call.revision, call.received, [&] { return describe(call); })) {
        plausible.push_back(&call);
      }
    }
    collect_earlier_responses(plausible);
    for (const KvCall* call : plausible) {
      check_read(*call);
    }
    for (const KvCall& call : history_.kv_calls) {
      check_freshness(call);
    }
    check_other_headers();
    check_revocations();
  }

 private:
  // Afterwards each entry holds the write with the lowest revision among those sent at or after
  // the entry's time.
  void collect_later_writes() {
    for (const auto& [revision, change] : timeline_.changes()) {
      if (change.call != nullptr) {
        later_writes_.push_back({change.call->sent, revision, change.call});
      }
    }
    std::ranges::sort(later_writes_, {}, &Bound::time);
    for (std::size_t i = later_writes_.size(); i-- > 1;) {
      if (later_writes_[i].revision < later_writes_[i - 1].revision) {
        later_writes_[i - 1].revision = later_writes_[i].revision;
        later_writes_[i - 1].call = later_writes_[i].call;
      }
    }
  }

  // Afterwards the entries are the responses that raised the highest revision received so far.
  void collect_earlier_responses(std::vector<const KvCall*> calls) {
    std::ranges::sort(calls, {}, [](const KvCall* call) { return call->received; });
    for (const KvCall* call : calls) {
      if (earlier_responses_.empty() || call->revision > earlier_responses_.back().revision) {
        earlier_responses_.push_back({call->received, call->revision, call});
      }
    }
  }

  // A revision did not exist yet if a write that was sent later got that revision or a lower one.
  template <class Describe>
  bool check_exists(Rev revision, Duration received, const Describe& subject) {
    ++report_.checked["response headers"];
    const auto write = std::ranges::upper_bound(later_writes_, received, {}, &Bound::time);
    if (write == later_writes_.end() || write->revision > revision) {
      return true;
    }
    report_.add("future-revision",
                subject(),
                fmt::format("a header revision below {}, which was created later by {}",
                            write->revision,
                            describe(*write->call)),
                fmt::format("header revision {}", revision));
    return false;
  }

  // Reports a linearizable request that saw an older revision than a response received before the
  // request was sent. Also checks reads at past revisions against the compactions.
  void check_freshness(const KvCall& call) {
    if (is_serializable(call.request)) {
      return;
    }
    const Rev requested = call.request.request_range().revision();
    if (call.result == Result::ok && requested > 0) {
      check_not_compacted(call, requested);
    }
    const auto after = std::ranges::lower_bound(earlier_responses_, call.sent, {}, &Bound::time);
    if (after == earlier_responses_.begin()) {
      return;
    }
    const Bound& known = *std::prev(after);
    const bool is_stale = call.result == Result::ok && call.revision < known.revision;
    if (is_stale || (call.result == Result::future_revision && requested <= known.revision)) {
      report_.add(
          "stale-revision",
          describe(call),
          fmt::format("a state at or after revision {}, which had been returned for {}",
                      known.revision,
                      describe(*known.call)),
          is_stale ? fmt::format("header revision {}", call.revision) : "a future-revision error");
    }
  }

  // Reports a successful read below the revision of a compaction that had already completed.
  void check_not_compacted(const KvCall& call, Rev requested) {
    for (const CompactCall& compaction : history_.compactions) {
      if (compaction.result == Result::ok && compaction.received < call.sent &&
          requested < compaction.target) {
        return report_.add("compacted-read",
                           describe(call),
                           fmt::format("an error, because of the compaction at revision {} ({})",
                                       compaction.target,
                                       describe(compaction)),
                           call.response.ShortDebugString());
      }
    }
  }

  // Returns the model's response to the request of `call` on the state at `revision`.
  pb::ResponseOp model_response(const KvCall& call, Rev revision) const {
    return execute(call.request, timeline_.state_at(revision), revision + 1, call.response)
        .response;
  }

  void count_read(const KvCall& call) {
    const bool is_past = call.request.request_range().revision() > 0;
    const bool is_linearizable = !is_past && !is_serializable(call.request);
    ++report_.checked[is_past           ? "reads at a past revision"
                      : is_linearizable ? "linearizable reads"
                                        : "serializable reads"];
    report_.checked["transactions"] += call.request.has_request_txn() ? 1U : 0U;
    const bool is_read_only = is_read_only_transaction(call.request);
    if (is_read_only) {
      ++report_.checked["read-only transactions"];
    }
    const auto leader = history_.leaders.find(call.term);
    if (is_linearizable && (is_read_only || call.request.has_request_range()) &&
        leader != history_.leaders.end() && leader->second != call.member_id) {
      ++report_.checked["linearizable reads at followers"];
    }
  }

  // Checks a request that changed nothing: a Range, or a DeleteRange or Txn without effect.
  void check_read(const KvCall& call) {
    const Rev requested = call.request.request_range().revision();
    const Rev revision = requested > 0 ? requested : call.revision;
    if (reports_write(call.response) || revision > timeline_.horizon()) {
      return;
    }
    count_read(call);
    const auto subject = [&] {
      return fmt::format("{} with header revision {}", describe(call), call.revision);
    };
    if (revision > call.revision) {
      return report_.add("header-revision",
                         subject(),
                         "an error, or a header at or above the requested revision",
                         call.response.ShortDebugString());
    }
    const pb::ResponseOp expected = model_response(call, revision);
    const pb::ResponseOp actual = without_headers(call.response);
    if (equal(expected, actual)) {
      return;
    }
    const Rev source = requested > 0 ? 0 : find_matching_revision(call, actual);
    report_.add(source > 0 ? "header-revision" : "response",
                subject() + (source > 0 ? fmt::format(" and the data of revision {}", source) : ""),
                expected.ShortDebugString(),
                actual.ShortDebugString());
  }

  // Returns the revision nearest to the header at which `actual` is correct, or 0.
  Rev find_matching_revision(const KvCall& call, const pb::ResponseOp& actual) const {
    for (Rev distance = 1; distance <= diagnosis_distance; ++distance) {
      for (const Rev revision : {call.revision - distance, call.revision + distance}) {
        if (revision >= history_.base_revision && revision <= timeline_.horizon() &&
            equal(model_response(call, revision), actual)) {
          return revision;
        }
      }
    }
    return 0;
  }

  // Checks that the headers of compaction, lease and watch responses name no future revision. These
  // headers come from the member's local state, so they may be old.
  void check_other_headers() {
    for (const CompactCall& call : history_.compactions) {
      if (call.result == Result::ok) {
        ++report_.checked["compactions"];
        check_exists(call.revision, call.received, [&] { return "Compact " + describe(call); });
      }
    }
    for (const LeaseCall& call : history_.lease_calls) {
      if (call.result == Result::ok) {
        check_exists(call.revision, call.received, [&] { return "lease call " + describe(call); });
      }
    }
    for (const WatchStream& stream : history_.streams) {
      for (const WatchMessage& message : stream.messages) {
        check_exists(message.response.header().revision(), message.received, [&] {
          return "watch response { " + message.response.ShortDebugString() + " } from " +
                 stream.endpoint + " at " + describe(message.received);
        });
      }
    }
  }

  // Checks that no key is attached to a lease at or after the header revision of its revocation.
  void check_revocations() {
    std::map<std::int64_t, Rev> attached_until;
    for (const auto& [revision, change] : timeline_.changes()) {
      for (const pb::Event& event : change.events) {
        attached_until[event.prev_kv().lease()] = revision;
      }
    }
    for (const auto& [key, kv] : timeline_.state_at(timeline_.horizon())) {
      attached_until[kv.lease()] = std::numeric_limits<Rev>::max();
    }
    for (const LeaseCall& call : history_.lease_calls) {
      if (call.kind == LeaseCall::Kind::revoke && call.result == Result::ok &&
          call.revision <= timeline_.horizon() && attached_until[call.id] > call.revision) {
        report_.add("lease-revoke",
                    fmt::format("revocation of lease {} ({})", call.id, describe(call)),
                    fmt::format("no key with this lease at revision {} or later", call.revision),
                    "a key has the lease at that revision or a later one");
      }
    }
  }

  const History& history_;
  const Timeline& timeline_;
  Report& report_;
  std::vector<Bound> later_writes_;
  std::vector<Bound> earlier_responses_;
};

}  // namespace

void check_calls(const History& history, const Timeline& timeline, Report& report) {
  CallChecker(history, timeline, report).run();
}

}  // namespace graftd::modelcheck
