#pragma once

#include "viz/check/entries.hpp"
#include "viz/check/event.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace graftd::viz::check {

// A configuration of one node's log.
struct VoterConfig {
  std::uint64_t index = 0;
  std::vector<Voter> voters;
};

// What a node has received in the term in which it is.
struct ReceivedInTerm {
  ReceivedInTerm() = default;

  ReceivedInTerm(std::uint64_t current_term, bool is_complete)
      : term(current_term), complete(is_complete) {}

  std::uint64_t term = 0;
  bool complete = false;                              // none of it can be lost
  std::optional<std::uint64_t> matched;               // up to here its log is its leader's
  std::set<std::string> votes;                        // by whom
  std::map<std::string, std::uint64_t> acknowledged;  // by whom, up to where
};

// An entry with a change of the membership was cut off, and nothing was told since.
struct TruncatedConfig {
  std::uint64_t from = 0;
  std::string id;
};

// What a node has told since its events were last interrupted. A lost event may have changed any of
// it, so a loss makes all of it unknown.
struct RecentState {
  std::string role;
  std::optional<EntryId> last_entry;
  std::optional<EntryId> durable;
  std::optional<HardState> hard_state;
  std::optional<std::uint64_t> commit;
  std::optional<std::uint64_t> applied;
  std::vector<VoterConfig> configurations;  // the last one is in force
  std::uint64_t last_commit_term = 0;       // the last term in which it committed by counting
  bool kept_suffix = false;                 // behind the snapshot that it installed last
  std::optional<TruncatedConfig> truncated_config;
  ReceivedInTerm received;
};

// What a server must find on its disk when it starts again, by what it had told before.
struct PreviousIncarnation {
  std::string last_event_id;
  std::uint64_t storage_id = 0;
  std::uint64_t term = 0;
  std::optional<EntryId> durable;
  std::optional<HardState> hard_state;
  std::optional<EntryId> committed;
};

// What one node has told of itself. Nothing: it is not known, because the record begins later or
// events were lost.
struct NodeModel : RecentState {
  std::string name;
  std::uint32_t ordinal = 0;
  // Of one life. A lost event changes none of it, or only upwards.
  std::uint64_t incarnation = 0;
  std::uint64_t seq = 0;
  HlcTime hlc;
  std::optional<bool> full_trace;  // whether it tells everything
  std::uint64_t storage_id = 0;
  std::uint64_t term = 0;
  std::optional<EntryId> committed;  // the last one whose hash was told, over restarts
  // While the event is looked at with which a life begins.
  std::optional<PreviousIncarnation> previous;
  std::map<std::uint64_t, std::uint64_t> storage_ids;  // of its incarnations; 0: not known
};

// What the event says contradicts what another one said.
struct Conflict {
  enum class Kind : std::uint8_t { entry, committed, state };
  Kind kind = Kind::entry;
  std::uint64_t index = 0;
  EventRef other;
};

// What all rules need to know of the past. First forget() and note(), then the rules look, then
// apply(). So no rule ever sees what a loss, a restart or a copy of a server has made doubtful.
class Model {
 public:
  // A node that told nothing for so long does not hold up the folding.
  static constexpr std::int64_t liveness_window_us = 30'000'000;
  static constexpr std::uint64_t compaction_margin = 256;
  static constexpr std::size_t incarnations_max = 64;

  // The one place where something becomes unknown: whatever happened between the node's last event
  // and this one and was not told.
  void invalidate(const Event& event);

  // Before that: whether the event is the start of a server whose directory does not know its last
  // start, so that it has forgotten what it promised.
  bool is_stale_storage(const Event& event) const;

  // The entries, commits and states of the event.
  void record_entries(const Event& event);

  // What of it contradicts.
  const std::vector<Conflict>& conflicts() const { return conflicts_; }

  void apply(const Event& event);

  const NodeModel* find(const std::string& node) const;

  // The one that tells the event; forget() has made it.
  const NodeModel& emitter(const Event& event) const { return nodes_.at(event.node); }

  // In which directory the node lived; 0: not known, then or in a life since `from`.
  std::uint64_t storage_id_of(const std::string& node,
                              std::uint64_t incarnation,
                              std::uint64_t from) const;

  const EntryTree& entries() const { return entries_; }

  // The time at which events come, told by whoever feeds them; 0: they come all at once.
  std::int64_t now_us() const { return now_us_; }

  void set_now(std::int64_t now_us) { now_us_ = now_us; }

  EventRef make_ref(const Event& event);
  std::string event_id_of(const EventRef& ref) const;

 private:
  NodeModel& find_or_add_node(const Event& event);
  void record_entry(const EntryId& entry, std::optional<std::uint64_t> prev_log_hash, EventRef ref);
  void record_commit(const EntryId& entry, EventRef ref);
  void record_state(std::uint64_t index, std::uint64_t state_hash, EventRef ref);
  static void begin_incarnation(NodeModel& node, const Event& event);
  static void advance_term(NodeModel& node, std::uint64_t term);

  void update(NodeModel& node, const Event& event, const Start& start);
  void update(NodeModel& node, const Event& event, const Stat& stat);
  void update(NodeModel& node, const Event& event, const RoleChange& role);
  void update(NodeModel& node, const Event& event, const HardState& state);
  void update(NodeModel& node, const Event& event, const Append& append);
  void update(NodeModel& node, const Event& event, const Truncate& truncate);
  void update(NodeModel& node, const Event& event, const Persist& persist);
  void update(NodeModel& node, const Event& event, const Commit& commit);
  void update(NodeModel& node, const Event& event, const Apply& batch);
  void update(NodeModel& node, const Event& event, const ConfigChange& change);
  void update(NodeModel& node, const Event& event, const MessageEvent& message);
  void update(NodeModel& node, const Event& event, const Snapshot& snapshot);

  template <class Body>
  void update(NodeModel&, const Event&, const Body&) {}

  void compact();

  std::map<std::string, NodeModel> nodes_;
  std::vector<std::string> names_;
  EntryTree entries_;
  std::vector<Conflict> conflicts_;
  HlcTime latest_hlc_;
  std::int64_t now_us_ = 0;
  std::uint64_t applies_ = 0;
};

}  // namespace graftd::viz::check
