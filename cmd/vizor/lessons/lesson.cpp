#include "cmd/vizor/lessons/lesson.hpp"

#include <algorithm>

namespace graftd::lessons {

namespace {

// ---- Steps of the election lesson ----

void stop_leader(LessonContext& context) { context.cluster.stop(context.leader); }

bool leader_is_down(const LessonContext& context) {
  return !context.cluster.node(context.leader).running();
}

bool election_started(const LessonContext& context) {
  for (std::size_t i = 0; i < SmallCluster::node_count; ++i) {
    const std::optional<kv::StatusResponse> status = context.cluster.status(i);
    if (i != context.leader && status &&
        (status->role != RaftRole::follower || status->term > context.term)) {
      return true;
    }
  }
  return false;
}

bool has_new_leader(const LessonContext& context) {
  const std::optional<std::size_t> leader = context.cluster.leader();
  return leader && *leader != context.leader &&
         context.cluster.status(*leader)->term > context.term;
}

// ---- Steps of the write lesson ----

void write_to_leader(LessonContext& context) {
  context.cluster.write(context.leader, {"color", "blue"});
}

// Returns the position of the first entry after initial_last on the original leader's disk, or
// nullopt if there is none yet.
std::optional<Position> written_position(const LessonContext& context) {
  return context.cluster.node(context.leader).disk().position_at(context.initial_last.next());
}

bool leader_has_entry(const LessonContext& context) {
  return written_position(context).has_value();
}

bool is_committed(const LessonContext& context) {
  const std::optional<kv::StatusResponse> leader = context.cluster.status(context.leader);
  return leader && leader->commit_index > context.initial_last;
}

bool all_have_entry(const LessonContext& context) {
  return context.cluster.is_healthy() && is_committed(context);
}

// ---- Steps of the partition lesson ----

void isolate_leader(LessonContext& context) { context.cluster.partition(context.leader); }

bool leader_is_isolated(const LessonContext& context) {
  return context.cluster.is_partitioned(context.leader);
}

bool leader_stepped_down(const LessonContext& context) {
  const std::optional<kv::StatusResponse> status = context.cluster.status(context.leader);
  return status && status->role != RaftRole::leader;
}

// ---- Steps of the uncommitted-write lesson ----

void write_to_isolated_leader(LessonContext& context) {
  isolate_leader(context);
  context.cluster.write(context.leader, {"color", "red"});
}

void reconnect_leader(LessonContext& context) { context.cluster.reconnect(context.leader); }

// Returns true once an entry of a later leader has replaced the uncommitted write and the cluster
// is healthy again.
bool entry_was_truncated(const LessonContext& context) {
  const std::optional<Position> position = written_position(context);
  return position && position->term > context.term && context.cluster.is_healthy();
}

// ---- Steps of the membership lesson ----

void add_member(LessonContext& context) { context.new_node = context.cluster.add_node(); }

// Returns the new node's entry in the leader's configuration, or null if there is none. An entry
// with an old storage ID, from before the node was wiped, does not count.
const Member* find_new_member(const LessonContext& context) {
  const std::optional<std::size_t> leader = context.cluster.leader();
  if (!leader) {
    return nullptr;
  }
  const sim::Node& new_node = context.cluster.node(context.new_node);
  const Member* member = context.cluster.node(*leader).configuration().find(new_node.id());
  if (member == nullptr || member->storage_id != new_node.disk().storage_id()) {
    return nullptr;
  }
  return member;
}

bool new_node_is_member(const LessonContext& context) {
  return find_new_member(context) != nullptr;
}

bool new_node_caught_up(const LessonContext& context) {
  return new_node_is_member(context) &&
         context.cluster.node(context.new_node).disk().last_index() >= context.initial_last;
}

bool new_node_is_voter(const LessonContext& context) {
  const Member* member = find_new_member(context);
  return member != nullptr && member->role == MemberRole::voter && context.cluster.is_healthy();
}

// ---- Lesson texts ----

Lesson election_lesson() {
  return {
      .id = "election",
      .title = "An election",
      .text =
          "One node is the leader, and the others are followers. It sends them heartbeats. "
          "What happens when it stops?",
      .action_label = "Stop the leader",
      .steps = {{"The leader stops. It sends no more heartbeats, so nothing resets the "
                 "followers' election timers.",
                 stop_leader,
                 leader_is_down},
                {"One follower's timer expires first. As a pre-candidate, it asks whether the "
                 "others would vote for it. This pre-vote keeps a node that cannot win from "
                 "starting a new term, which would depose a working leader.",
                 nullptr,
                 election_started},
                {"It wins the pre-vote and becomes a candidate in a new term, which has a new "
                 "color. With its own vote and one more, it becomes leader.",
                 nullptr,
                 has_new_leader}},
      .question = "One of three nodes is down. How many votes does the next leader need?",
      .answers = {
          {"One: its own.", "Then two nodes could win at the same time, each with its own vote."},
          {"Two.",
           "Two of three are a majority, or quorum. Any two quorums share a node, and no node "
           "votes twice in a term, so only one candidate can win.",
           true},
          {"All three.", "Then no leader could be elected while any node is down."}}};
}

Lesson write_lesson() {
  return {.id = "write",
          .title = "A write",
          .text =
              "Every write goes to the leader, which replicates it to the followers. Once a quorum "
              "has it on disk, it is committed and the client gets a response.",
          .action_label = "Write color = blue",
          .steps = {{"The leader appends the write to its own log. The new entry has a "
                     "dashed border, because it is not committed yet.",
                     write_to_leader,
                     leader_has_entry},
                    {"The leader sends the entry to the followers. When the first one "
                     "confirms it, two of three logs have it, and the leader commits it.",
                     nullptr,
                     is_committed},
                    {"The followers learn from the leader's next message that the entry is "
                     "committed. Its border is now solid in every log.",
                     nullptr,
                     all_have_entry}},
          .question = "The leader stops right after it commits a write. Is the write lost?",
          .answers = {{"Yes: the leader had it.",
                       "So did a follower: a write is committed only when a quorum has it."},
                      {"Only if the leader never comes back.",
                       "The old leader is not needed: a follower has the write too."},
                      {"No.",
                       "A quorum has it, and the next leader needs a vote from one of those nodes. "
                       "They reject any candidate that lacks the write.",
                       true}}};
}

Lesson partition_lesson() {
  return {
      .id = "partition",
      .title = "A partition",
      .text =
          "Now the network is partitioned. The leader keeps running, but it and its followers "
          "cannot reach each other.",
      .action_label = "Isolate the leader",
      .steps = {{"The links of the leader are cut. It has not noticed yet, and still "
                 "sends heartbeats.",
                 isolate_leader,
                 leader_is_isolated},
                {"Its heartbeats are lost. After an election timeout without replies "
                 "from a quorum, the leader steps down.",
                 nullptr,
                 leader_stepped_down},
                {"The other two nodes are a quorum. They have elected a leader in a new "
                 "term. The old leader cannot win a pre-vote, so it stays in its term and will "
                 "not disrupt them when it returns.",
                 nullptr,
                 has_new_leader}},
      .question = "For a moment two nodes may both act as leader. Can both commit writes?",
      .answers = {{"No: only the one that reaches a quorum.",
                   "The other one can append writes to its log, but cannot commit them.",
                   true},
                  {"Yes, each on its side.", "A write needs a quorum, and only one side has one."},
                  {"No: neither of them.",
                   "Two of three nodes can reach each other. They form a quorum and continue."}}};
}

Lesson uncommitted_write_lesson() {
  return {.id = "lost",
          .title = "An uncommitted write",
          .text =
              "A client writes to the leader just as it is partitioned. The leader appends the "
              "entry, but no follower receives it. Later the partition heals.",
          .action_label = "Write to an isolated leader",
          .steps = {{"The isolated leader appends the write to its log. No follower receives"
                     " the entry, so it stays uncommitted.",
                     write_to_isolated_leader,
                     leader_has_entry},
                    {"The others elect a new leader, which does not have the write. It puts "
                     "an entry of its own term at the same index.",
                     nullptr,
                     has_new_leader},
                    {"The partition heals. The old leader sees a higher term, discards its "
                     "conflicting entry and copies the new leader's log.",
                     reconnect_leader,
                     entry_was_truncated}},
          .question = "A write is gone. Was a guarantee broken?",
          .answers = {
              {"No: it was never committed.",
               "The client received an unknown outcome and can retry the write.",
               true},
              {"Yes: no write may ever be lost.",
               "Only committed writes are guaranteed. This one was on a single node and was never "
               "acknowledged."}}};
}

Lesson membership_lesson() {
  return {
      .id = "member",
      .title = "A member joins",
      .text =
          "A cluster can grow while it runs. A new node joins as a learner, and becomes a "
          "voter once it has caught up.",
      .action_label = "Add a node",
      .steps = {{"The leader appends a configuration entry that adds the node as a "
                 "learner. A learner cannot vote, so the quorum is unchanged.",
                 add_member,
                 new_node_is_member},
                {"The leader sends its log to the learner, whose row fills up.",
                 nullptr,
                 new_node_caught_up},
                {"The learner has caught up, so a second configuration entry promotes it"
                 " to voter. The quorum now counts it too.",
                 nullptr,
                 new_node_is_voter}},
      .question = "How many of four nodes must have a write before it is committed?",
      .answers = {
          {"Two: one half.", "Then two halves of a partitioned cluster could both commit writes."},
          {"All four.", "Then a single node that is down would stop all writes."},
          {"Three.",
           "Three of four are a quorum. So four nodes tolerate one failure, the same as "
           "three nodes; five tolerate two.",
           true}}};
}

}  // namespace

const std::vector<Lesson>& all_lessons() {
  static const std::vector<Lesson> lessons{election_lesson(),
                                           write_lesson(),
                                           partition_lesson(),
                                           uncommitted_write_lesson(),
                                           membership_lesson()};
  return lessons;
}

const Lesson* find_lesson(std::string_view id) {
  const auto found = std::find_if(all_lessons().begin(),
                                  all_lessons().end(),
                                  [&](const Lesson& lesson) { return lesson.id == id; });
  return found == all_lessons().end() ? nullptr : &*found;
}

}  // namespace graftd::lessons
