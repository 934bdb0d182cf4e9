#include "viz/raft/check/property.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>

namespace graftd::viz::check {
namespace {

// Checks that every received message was sent, and at an earlier hybrid logical clock (HLC) time. A
// large inversion only gives an unknown verdict, because a receiver may refuse to adopt a clock
// that is far ahead of its own. A node numbers its messages consecutively, so a number that is
// missing from a complete sequence of events proves that the message was never sent.
class Causality final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    Sender& sender = senders_[event.node];
    if (sender.incarnation != event.incarnation || event.duplicate_incarnation) {
      reset_sender(sender, !std::holds_alternative<Start>(event.body), event.incarnation);
    } else if (event.lost_before > 0) {
      sender.gap_start = sender.highest_seq + 1;
    }
    const auto* message = std::get_if<MessageEvent>(&event.body);
    if (message == nullptr || message->seq == 0) {
      return;
    }
    if (!message->received) {
      on_send(sender, event, *message);
      return;
    }
    Receipt receipt{event.hlc,
                    message->peer,
                    message->sender_incarnation,
                    message->seq,
                    event.node,
                    event_id(event),
                    may_be_untraced(*message)};
    if (!try_resolve(receipt, WaitStatus::pending, model, report)) {
      deferred_.add(std::move(receipt), model);
    }
  }

  void resolve(const Model& model, Report& report, bool at_end) override {
    deferred_.resolve(model, at_end, [&](const Receipt& receipt, WaitStatus wait) {
      return try_resolve(receipt, wait, model, report);
    });
  }

 private:
  // Number of recent sends that are kept per node.
  static constexpr std::size_t sends_max = 8192;
  // An inversion larger than this is attributed to a wrong clock and is not a violation.
  static constexpr std::int64_t clock_skew_us_max = 1'000'000;

  struct Send {
    std::uint64_t seq = 0;
    HlcTime hlc;
  };

  // The messages that the latest incarnation of a node is known to have sent.
  struct Sender {
    std::uint64_t incarnation = 0;
    std::uint64_t highest_seq = 0;  // The highest message number seen.
    std::deque<Send> sends;
    std::uint64_t gap_start = 0;   // Nonzero if events were lost since the last known send.
    std::uint64_t known_from = 0;  // Sends with a lower number may be missing from `sends`.
  };

  // A received message. `hlc` and `id` belong to the receiver's event, `incarnation` and `seq` to
  // the message ID.
  struct Receipt {
    HlcTime hlc;
    std::string sender;
    std::uint64_t incarnation = 0;
    std::uint64_t seq = 0;
    std::string receiver;
    std::string id;
    bool may_be_untraced = false;
  };

  // With `-trace auto`, a node does not report a repeated heartbeat or acknowledgment.
  static bool may_be_untraced(const MessageEvent& message) {
    return (message.kind == MessageEvent::Kind::append && message.entry_count == 0) ||
           (message.kind == MessageEvent::Kind::append_reply && message.accepted);
  }

  static void reset_sender(Sender& sender, bool missed_start, std::uint64_t incarnation) {
    sender = {.incarnation = incarnation};
    sender.gap_start = missed_start ? 1 : 0;
  }

  static void on_send(Sender& sender, const Event& event, const MessageEvent& message) {
    if (message.sender_incarnation != sender.incarnation) {
      return;
    }
    if (sender.gap_start != 0) {
      sender.known_from = message.seq;
      sender.gap_start = 0;
    }
    sender.highest_seq = std::max(sender.highest_seq, message.seq);
    sender.sends.push_back({message.seq, event.hlc});
    if (sender.sends.size() > sends_max) {
      sender.known_from = std::max(sender.known_from, sender.sends.front().seq + 1);
      sender.sends.pop_front();
    }
  }

  // Compares `receipt` with the sender's events. Returns false if those events may still arrive.
  bool try_resolve(const Receipt& receipt,
                   WaitStatus wait,
                   const Model& model,
                   Report& report) const {
    const auto found = senders_.find(receipt.sender);
    const NodeModel* node = model.find(receipt.sender);
    if (found == senders_.end() || node == nullptr ||
        found->second.incarnation < receipt.incarnation) {
      return resolve_if_timed_out(wait, receipt, report);
    }
    const Sender& sender = found->second;
    if (sender.incarnation > receipt.incarnation) {
      // The sender has restarted and may have crashed before it emitted the send event.
      report.record_pass();
      return true;
    }
    const auto sent =
        std::lower_bound(sender.sends.begin(),
                         sender.sends.end(),
                         receipt.seq,
                         [](const Send& send, std::uint64_t seq) { return send.seq < seq; });
    if (sent != sender.sends.end() && sent->seq == receipt.seq) {
      if (sent->hlc < receipt.hlc) {
        report.record_pass();
      } else if (sent->hlc.us - receipt.hlc.us > clock_skew_us_max) {
        report.record_unknown(
            fmt::format("the clocks of {} and {} do not agree", receipt.sender, receipt.receiver),
            {receipt.id});
      } else {
        report.record_violation(
            fmt::format("{} receives a message from {} earlier than it was sent",
                        receipt.receiver,
                        receipt.sender),
            {receipt.id});
      }
      return true;
    }
    if (receipt.may_be_untraced && receipt.seq <= sender.highest_seq) {
      return true;  // The sender may have lowered its trace since.
    }
    if (receipt.may_be_untraced && node->full_trace != false && wait == WaitStatus::timed_out) {
      return true;
    }
    if (receipt.seq > sender.highest_seq) {
      return resolve_if_timed_out(
          node->full_trace == false ? WaitStatus::timed_out : wait, receipt, report);
    }
    if (receipt.seq < sender.known_from) {
      report.record_pass();  // The send event was lost or has been evicted.
      return true;
    }
    report.record_violation(
        fmt::format("{} receives a message that {} did not send", receipt.receiver, receipt.sender),
        {receipt.id});
    return true;
  }

  static bool resolve_if_timed_out(WaitStatus wait, const Receipt& receipt, Report& report) {
    if (wait != WaitStatus::timed_out) {
      return false;
    }
    report.record_unknown(
        fmt::format("the messages that {} sent were not recorded", receipt.sender), {receipt.id});
    return true;
  }

  std::map<std::string, Sender> senders_;
  DeferredChecks<Receipt> deferred_;
};

}  // namespace

void add_message_properties(std::vector<Property>& properties) {
  properties.push_back({"causality",
                        "Causality",
                        "no message between nodes was seen; this check needs -trace full",
                        std::make_unique<Causality>(),
                        {}});
}

}  // namespace graftd::viz::check
