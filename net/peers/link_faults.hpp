#pragma once

#include "core/event/event.hpp"
#include "core/raft/message.hpp"
#include "core/random.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::peers {

enum class LinkDirection : std::uint8_t { out, in, both };

enum class RpcFilter : std::uint8_t { any, append, vote };

// What goes wrong on purpose between this server and a peer. Words and meanings are netem's.
struct LinkFault {
  NodeId peer;  // "*": every peer
  LinkDirection direction = LinkDirection::both;
  RpcFilter rpc = RpcFilter::any;
  bool partition = false;  // nothing passes
  double drop = 0;         // probabilities from 0 to 1
  double duplicate = 0;    // the copy follows its original
  double reorder = 0;      // leaves at once, past those that are delayed
  Duration delay{};
  Duration jitter{};  // plus or minus up to this much; the order stays
  std::optional<Duration> ttl;
  std::uint64_t seed = 0;
  bool operator==(const LinkFault&) const = default;
};

// What happens to one message.
struct FaultDecision {
  std::string_view drop_reason;  // partition, loss; empty: it passes
  bool duplicate = false;
  bool reorder = false;
  Duration delay{};
};

struct LinkFaultCounts {
  std::uint64_t seen = 0;
  std::uint64_t dropped = 0;
  std::uint64_t delayed = 0;
  std::uint64_t duplicated = 0;
};

struct ActiveLinkFault {
  std::string id;
  LinkFault fault;
  std::optional<Instant> expires_at;
  LinkFaultCounts counts;
};

struct LinkFaultListeners {
  std::function<void(event::Body)> on_event;  // event::FaultBegin, event::FaultEnd
  // A fault on this peer ("*": on all) began, changed or ended.
  std::function<void(const NodeId& peer)> on_change;
};

// The faults in force. Pure but for its listeners: the time is an argument, chance is seeded by
// each fault, so that the same messages meet the same fate.
class LinkFaults {
 public:
  static constexpr std::size_t faults_max = 256;

  void set_listeners(LinkFaultListeners listeners) { listeners_ = std::move(listeners); }

  bool empty() const { return faults_.empty(); }

  // A fault of the same id is changed in place. False: there are faults_max others already.
  bool put(const std::string& id, const LinkFault& fault, Instant now);
  bool remove(const std::string& id);
  std::size_t clear();

  // Ends what has outlived its ttl; nobody else needs to.
  void expire(Instant now);
  std::optional<Instant> next_deadline() const;

  std::vector<ActiveLinkFault> list() const;

  // Several faults on one message add up. `direction` is out or in.
  FaultDecision evaluate(LinkDirection direction,
                         const NodeId& peer,
                         const raft::MessageBody& body);

 private:
  struct Installed {
    LinkFault fault;
    std::optional<Instant> expires_at;
    LinkFaultCounts counts;
    Random random;
  };

  using Faults = std::map<std::string, Installed>;

  void end_fault(Faults::iterator position);
  void emit(event::Body body);

  Faults faults_;
  LinkFaultListeners listeners_;
};

// "partition", "delay", "loss", "dup" or "reorder": the gravest thing the fault does.
std::string_view fault_kind(const LinkFault& fault);

std::string_view name_of(LinkDirection direction);
std::string_view name_of(RpcFilter rpc);

struct DelayedMessage {
  LinkDirection direction = LinkDirection::out;  // out or in
  NodeId peer;
  raft::Message message;
  StorageId from;  // of a message that came in
};

// Messages that a fault delays, over all links together. Bounded in number and bytes: beyond it a
// message is refused, as netem drops beyond its `limit`.
class DelayedMessages {
 public:
  explicit DelayedMessages(std::size_t messages_max = 16384,
                           std::size_t bytes_max = std::size_t{64} << 20)
      : messages_max_(messages_max), bytes_max_(bytes_max) {}

  bool empty() const { return messages_.empty(); }

  // True while messages of this link wait that a further one must not overtake.
  bool has_pending(LinkDirection direction, const NodeId& peer) const;

  // Keeps the order of the link: nothing becomes due before what was held earlier. False, and the
  // message untouched: no room.
  bool push(LinkDirection direction,
            const NodeId& peer,
            raft::Message& message,
            Instant due,
            StorageId from = {});

  std::optional<Instant> next_due() const;

  // Those whose time has come, in order.
  std::vector<DelayedMessage> extract_due(Instant now);
  // All of one peer ("*": of all), in order: the fault that held them is gone or changed.
  std::vector<DelayedMessage> extract_all(const NodeId& peer);

 private:
  struct LinkQueue {
    std::size_t messages = 0;
    Instant last_due{};
  };

  using MessageMap = std::multimap<Instant, DelayedMessage>;

  MessageMap::iterator extract(MessageMap::iterator position, std::vector<DelayedMessage>& out);

  std::size_t messages_max_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  MessageMap messages_;  // equal times keep the order of arrival
  std::map<std::pair<LinkDirection, NodeId>, LinkQueue> links_;
};

}  // namespace graftd::peers
