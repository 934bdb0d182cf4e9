#include "cmd/lessons/lesson.hpp"

#include <algorithm>

namespace graftd::sim {

namespace {

// ---- an election ----

void stop_leader(Scene& scene) { scene.cluster.stop(scene.leader); }

bool leader_is_down(const Scene& scene) { return !scene.cluster.server(scene.leader).running(); }

bool others_ask_for_votes(const Scene& scene) {
  for (std::size_t i = 0; i < SmallCluster::servers; ++i) {
    const std::optional<StatusReport> it = scene.cluster.status(i);
    if (i != scene.leader && it && (it->role != RoleName::follower || it->term > scene.term)) {
      return true;
    }
  }
  return false;
}

bool another_leads(const Scene& scene) {
  const std::optional<std::size_t> leader = scene.cluster.leader();
  return leader && *leader != scene.leader && scene.cluster.status(*leader)->term > scene.term;
}

// ---- a write ----

void write_to_leader(Scene& scene) { scene.cluster.write(scene.leader, {"color", "blue"}); }

// What follows the last entry that all had, as it stands on the disk of the first leader.
std::optional<Position> written(const Scene& scene) {
  return scene.cluster.server(scene.leader).disk().position_at(scene.before.index.next());
}

bool leader_has_it(const Scene& scene) { return written(scene).has_value(); }

bool is_confirmed(const Scene& scene) {
  const std::optional<StatusReport> leader = scene.cluster.status(scene.leader);
  return leader && leader->commit > scene.before.index;
}

bool all_have_it(const Scene& scene) { return scene.cluster.is_well() && is_confirmed(scene); }

// ---- a partition ----

void cut_off_leader(Scene& scene) { scene.cluster.cut_off(scene.leader); }

bool is_cut_off(const Scene& scene) { return scene.cluster.is_cut_off(scene.leader); }

bool gave_up(const Scene& scene) {
  const std::optional<StatusReport> it = scene.cluster.status(scene.leader);
  return it && it->role != RoleName::leader;
}

// ---- a thrown-away entry ----

void write_to_cut_off_leader(Scene& scene) {
  cut_off_leader(scene);
  scene.cluster.write(scene.leader, {"color", "red"});
}

void connect_again(Scene& scene) { scene.cluster.connect(scene.leader); }

// In its place stands what the next leader wrote.
bool threw_it_away(const Scene& scene) {
  const std::optional<Position> there = written(scene);
  return there && there->term > scene.term && scene.cluster.is_well();
}

// ---- a new member ----

void add_member(Scene& scene) { scene.newcomer = scene.cluster.add(); }

const Member* as_member(const Scene& scene) {
  const std::optional<std::size_t> leader = scene.cluster.leader();
  const Node& newcomer = scene.cluster.server(scene.newcomer);
  const Member* member =
      leader ? scene.cluster.server(*leader).configuration().find(newcomer.id()) : nullptr;
  return member != nullptr && member->directory == newcomer.disk().directory() ? member : nullptr;
}

bool is_let_in(const Scene& scene) { return as_member(scene) != nullptr; }

bool has_all(const Scene& scene) {
  return is_let_in(scene) &&
         scene.cluster.server(scene.newcomer).disk().last_index() > scene.before.index;
}

bool may_vote(const Scene& scene) {
  const Member* member = as_member(scene);
  return member != nullptr && member->role == MemberRole::voter;
}

// ---- the words ----

Lesson election() {
  return {
      .id = "election",
      .title = "An election",
      .text =
          "One node is the leader, and the others are followers. It sends them heartbeats. "
          "What happens when it stops?",
      .deed = "Stop the leader",
      .steps = {{"The leader is down.", stop_leader, leader_is_down},
                {"Heartbeats stop. A follower becomes a candidate and requests votes.",
                 nullptr,
                 others_ask_for_votes},
                {"It wins a majority and becomes leader.", nullptr, another_leads}},
      .question = "One of three nodes is down. How many votes does the next leader need?",
      .replies = {
          {"One: its own.", "Then two nodes could win at the same time, each with its own vote."},
          {"Two.",
           "Two of three are a majority, or quorum. Any two quorums share a node, and no node "
           "votes twice in a term, so only one candidate can win.",
           true},
          {"All three.", "Then no leader could be elected while any node is down."}}};
}

Lesson replicated_write() {
  return {.id = "write",
          .title = "A write",
          .text =
              "Every write goes to the leader, which replicates it to the followers. Once a quorum "
              "has it on disk, it is committed and the client gets a response.",
          .deed = "Write color = blue",
          .steps = {{"The leader appends it to its log.", write_to_leader, leader_has_it},
                    {"A quorum has it: it is committed.", nullptr, is_confirmed},
                    {"All nodes have it.", nullptr, all_have_it}},
          .question = "The leader stops right after it commits a write. Is the write lost?",
          .replies = {{"Yes: the leader had it.",
                       "So did a follower: a write is committed only when a quorum has it."},
                      {"No.",
                       "A quorum has it, and the next leader needs a vote from one of those nodes. "
                       "They reject any candidate that lacks the write.",
                       true},
                      {"Only if the leader never comes back.",
                       "The old leader is not needed: a follower has the write too."}}};
}

Lesson partition() {
  return {
      .id = "partition",
      .title = "A partition",
      .text =
          "Now the network is partitioned. The leader keeps running, but it and its followers "
          "cannot reach each other.",
      .deed = "Isolate the leader",
      .steps = {{"The leader is partitioned but has not noticed.", cut_off_leader, is_cut_off},
                {"It gets no replies from a quorum, so it steps down.", nullptr, gave_up},
                {"The others elect a new leader and continue.", nullptr, another_leads}},
      .question = "For a moment two nodes may both act as leader. Can both commit writes?",
      .replies = {{"Yes, each on its side.", "A write needs a quorum, and only one side has one."},
                  {"No: only the one that reaches a quorum.",
                   "The other one can append writes to its log, but cannot commit them.",
                   true},
                  {"No: neither of them.",
                   "Two of three nodes can reach each other. They form a quorum and continue."}}};
}

Lesson thrown_away() {
  return {
      .id = "lost",
      .title = "An uncommitted write",
      .text =
          "A client writes to the leader just as it is partitioned. The leader appends the "
          "entry, but no follower receives it. Later the partition heals.",
      .deed = "Write to an isolated leader",
      .steps = {{"Only the leader has the write.", write_to_cut_off_leader, leader_has_it},
                {"The others elect a new leader, which does not have the write.",
                 nullptr,
                 another_leads},
                {"The old leader reconnects, discards the write and copies the new leader's log.",
                 connect_again,
                 threw_it_away}},
      .question = "A write is gone. Was a guarantee broken?",
      .replies = {
          {"Yes: no write may ever be lost.",
           "Only committed writes are guaranteed. This one was on a single node and was never "
           "acknowledged."},
          {"No: it was never committed.",
           "The client received an unknown outcome and can retry the write.",
           true}}};
}

Lesson new_member() {
  return {
      .id = "member",
      .title = "A member joins",
      .text =
          "A cluster can grow while it runs. A new node joins as a learner, and becomes a "
          "voter once it has caught up.",
      .deed = "Add a node",
      .steps = {{"The leader adds the node as a learner, which cannot vote.",
                 add_member,
                 is_let_in},
                {"The learner catches up with the log.", nullptr, has_all},
                {"It is promoted to voter.", nullptr, may_vote}},
      .question = "How many of four nodes must have a write before it is committed?",
      .replies = {
          {"Two: one half.", "Then two halves of a partitioned cluster could both commit writes."},
          {"Three.",
           "Three of four are a quorum. So four nodes tolerate one failure, the same as "
           "three nodes; five tolerate two.",
           true},
          {"All four.", "Then a single node that is down would stop all writes."}}};
}

}  // namespace

const std::vector<Lesson>& all_lessons() {
  static const std::vector<Lesson> lessons{
      election(), replicated_write(), partition(), thrown_away(), new_member()};
  return lessons;
}

const Lesson* find_lesson(std::string_view id) {
  const auto found = std::find_if(
      all_lessons().begin(), all_lessons().end(), [&](const Lesson& it) { return it.id == id; });
  return found == all_lessons().end() ? nullptr : &*found;
}

}  // namespace graftd::sim
