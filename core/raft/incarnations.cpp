#include "core/raft/raft.hpp"

#include <algorithm>
#include <string>
#include <utility>

// How an older copy of a data directory is told from the directory itself.
//
// A machine that is restored or cloned brings back a directory that is whole, only older. Its
// server has forgotten votes that it gave and entries that it acknowledged, and cannot notice. But
// it does not know its own last start either, and the others do: whoever meets a server notes its
// start on the disk. So each of them recognises the copy and tells it. From then on neither its
// votes nor its acknowledgements count. The leader makes it a learner, with which all that it
// promised before is void (Member::since), and it votes again when it has caught up (§4.2.1).
//
// A copy that was taken since the last start knows that start. The leader recognises it, too, when
// it denies an entry that it had acknowledged.

namespace graftd {

bool knows(const std::vector<Incarnation>& starts, Incarnation start) {
  return std::ranges::find(starts, start) != starts.end() ||
         (starts.size() >= starts_told_max && start < starts.back());
}

namespace {

// What is remembered of a server may go when that is void for good. A change that is not committed
// may be cut off again, and whoever knew the start that was forgotten would know it no more.
bool is_needed(const KnownStarts& starts, const Configuration& committed, const NodeId& server) {
  const auto known = starts.find(server);
  const Member* member = committed.find(server);
  return known != starts.end() && member != nullptr &&
         (member->directory.value == 0 || member->directory == known->second.directory) &&
         member->since <= known->second.last;
}

// The largest there can be has no later one, and no server has been started then.
bool may_be_a_start(Incarnation start) { return start.next() > start; }

event::LogLine error(std::string message,
                     std::vector<std::pair<std::string, std::string>> details) {
  return {.level = "error",
          .module = "raft",
          .message = std::move(message),
          .details = std::move(details)};
}

}  // namespace

// A member that was never met may run any version.
bool Raft::all_speak(std::uint8_t version) const {
  return std::ranges::all_of(configuration().members, [&](const auto& member) {
    const KnownStart* known = known_start(member.first, member.second.directory);
    return member.first == self_ || (known != nullptr && known->speaks >= version);
  });
}

const KnownStart* Raft::known_start(const NodeId& server, DirectoryId directory) const {
  const auto known = known_starts_.find(server);
  return known != known_starts_.end() && known->second.directory == directory ? &known->second
                                                                              : nullptr;
}

Incarnation Raft::joins_since(const NodeId& server, DirectoryId directory) const {
  const KnownStart* known = known_start(server, directory);
  return known != nullptr ? known->last : Incarnation{};
}

bool Raft::is_void(const NodeId& server, Incarnation start) const {
  const Member* member = configuration().find(server);
  return member != nullptr && member->since > start;
}

bool Raft::has_forgotten() const { return forgot_ != Incarnation{} && !is_void(self_, forgot_); }

bool Raft::is_forgetful(const NodeId& peer) const {
  const auto found = forgetful_.find(peer);
  const Member* member = configuration().find(peer);
  return found != forgetful_.end() && member != nullptr &&
         member->directory == found->second.directory && !is_void(peer, found->second.start);
}

// Answers that were under way when a server ended speak of a directory that may have been replaced
// by an older copy since.
bool Raft::is_answer_of_an_earlier_life(const Message& message) const {
  const bool is_answer = std::holds_alternative<AppendReply>(message.body) ||
                         std::holds_alternative<InstallReply>(message.body) ||
                         std::holds_alternative<VoteReply>(message.body) ||
                         std::holds_alternative<WriteInProgress>(message.body);
  const auto met = met_.find(message.from);
  const Member* member = configuration().find(message.from);
  return is_answer && met != met_.end() && member != nullptr &&
         member->directory == met->second.directory && met->second.last != message.id.incarnation;
}

void Raft::meet(RaftTurn& turn, const Introduction& peer) {
  const Member* member = configuration().find(peer.id);
  met_.erase(peer.id);
  const bool is_another =
      member != nullptr && member->directory.value != 0 && member->directory != peer.directory;
  if (peer.starts.empty()) {
    return;
  }
  if (make_room_in(met_)) {
    met_.emplace(peer.id, KnownStart{peer.directory, peer.starts.front(), peer.speaks});
  }
  if (is_another) {
    return;
  }
  // A stranger could silence us. But an old copy from before the others joined knows none of them.
  const bool may_know = member != nullptr || configuration().members.size() <= 1;
  if (may_know && peer.remembers && !knows(starts_, *peer.remembers)) {
    learn_own_loss(turn, peer.id, *peer.remembers);
  }
  const KnownStart* known = known_start(peer.id, peer.directory);
  if (known != nullptr && !knows(peer.starts, known->last) && !is_void(peer.id, known->last)) {
    distrust(turn, peer.id, {.start = known->last}, "its data directory is an older copy");
    return;
  }
  const bool is_whole = known != nullptr && knows(peer.starts, known->last);
  if (is_whole || !is_needed(known_starts_, configurations_.front().configuration, peer.id)) {
    trust_again(peer);
    remember(turn, peer.id, {peer.directory, peer.starts.front(), peer.speaks});
  }
}

// An older copy ran for a moment, and now the directory itself is back. That is harmless when the
// copy promised nothing to anybody but us: it had admitted what it was while we led. What we know
// of the log there is that of the copy.
void Raft::trust_again(const Introduction& peer) {
  const auto lost = forgetful_.find(peer.id);
  if (!leads() || lost == forgetful_.end() || lost->second.admitted != term() ||
      lost->second.denies || lost->second.directory != peer.directory ||
      !knows(peer.starts, lost->second.start)) {
    return;
  }
  forgetful_.erase(lost);
  if (leader_role().peers.contains(peer.id)) {
    Progress& progress = leader_role().peers.at(peer.id);
    const std::optional<Instant> heard = progress.heard;
    progress = Progress(log_.last_index().next());
    progress.heard = heard;
  }
}

// Strangers give way to members.
bool Raft::make_room_in(KnownStarts& starts) const {
  if (starts.size() < servers_remembered_max) {
    return true;
  }
  const auto stranger = std::ranges::find_if(
      starts, [&](const auto& known) { return !configuration().contains(known.first); });
  if (stranger == starts.end()) {
    return false;
  }
  starts.erase(stranger);
  return true;
}

void Raft::remember(RaftTurn& turn, const NodeId& peer, const KnownStart& start) {
  if (!known_starts_.contains(peer) && !make_room_in(known_starts_)) {
    return;
  }
  KnownStart& known = known_starts_[peer];
  if (known != start) {
    known = start;
    turn.out.write.starts = known_starts_;
  }
}

void Raft::learn_own_loss(RaftTurn& turn, const NodeId& from, Incarnation start) {
  if (!may_be_a_start(start) || is_void(self_, start) || start <= forgot_) {
    return;
  }
  forgot_ = start;
  recorder_.record(
      turn,
      error("data directory is an older copy; not voting until readmitted as a learner",
            {{"reported_by", from.text}}));
  if (leads()) {
    become_follower(turn, "forgot");
  }
}

// The other side of an older copy. With a member that was away it made a majority that did not know
// what had been confirmed, and nobody who knew was there. The cluster went on from that, and no
// message can mend it: who remembers acknowledges nothing of such a log, and has to begin anew.
bool Raft::overrules(RaftTurn& turn, const NodeId& leader, const AppendRequest& request) {
  const auto is_another = [&](Index index, Term theirs) {
    const std::optional<Term> ours = log_.term_at(index);
    return index <= commit_ && ours && *ours != theirs;
  };
  const bool is_of_another_history = is_another(request.prev_index, request.prev_term) ||
                                     (request.prev_index < commit_ &&
                                      std::ranges::any_of(request.entries, [&](const Entry& entry) {
                                        return is_another(entry.index, entry.term);
                                      }));
  if (is_of_another_history && !std::exchange(overruled_, true)) {
    recorder_.record(
        turn,
        error("leader's log conflicts with committed entries; a majority was rolled back",
              {{"leader", leader.text}, {"commit_index", std::to_string(commit_.value)}}));
  }
  return is_of_another_history;
}

// Who leads has the log that counts, whatever a stranger said before.
bool Raft::is_overruled() const { return overruled_ && !leads(); }

void Raft::distrust(RaftTurn& turn, const NodeId& peer, Forgotten what, std::string_view why) {
  const Member* member = configuration().find(peer);
  if (!may_be_a_start(what.start) || member == nullptr || is_void(peer, what.start)) {
    return;
  }
  Forgotten& forgotten = forgetful_[peer];
  if (forgotten.directory == member->directory && what.start <= forgotten.start) {
    forgotten.admitted = std::max(forgotten.admitted, what.admitted);
    return;
  }
  forgotten = what;
  forgotten.directory = member->directory;
  std::vector<std::pair<std::string, std::string>> details = {{"member", peer.text},
                                                              {"reason", std::string(why)}};
  if (!majority_remembers()) {
    details.emplace_back("hint",
                         "no quorum with intact data remains, so writes are unavailable. A current "
                         "leader has all committed entries: stop all nodes, start that one with "
                         "-force-new-cluster, and the others with empty directories and -join");
  }
  recorder_.record(
      turn,
      error("member has lost data; excluded from quorums until it catches up as a learner",
            std::move(details)));
  if (leads()) {
    if (const auto found = leader_role().peers.find(peer); found != leader_role().peers.end()) {
      found->second.distrust();
    }
  }
}

bool Raft::majority_remembers() const {
  const std::vector<NodeId> voters = configuration().voters();
  const auto remembering =
      std::ranges::count_if(voters, [&](const NodeId& voter) { return !is_forgetful(voter); });
  return static_cast<std::size_t>(remembering) >= majority_of(voters.size());
}

// What we promised before is void now. But who knows for whom we voted in this term: whoever asks
// for the vote that we will have when we have caught up comes too late.
void Raft::vote_again(RaftTurn& turn, const Configuration& old) {
  const Member* member = configuration().find(self_);
  const Member* before = old.find(self_);
  if (member != nullptr && before != nullptr && member->since != before->since && leader_ &&
      !hard_state_.vote) {
    hard_state_.vote = leader_;
    save_hard_state(turn);
  }
}

// Who was met before it was a member, or was taken back for good: from now on its present start is
// the one that it has to know.
void Raft::remember_members(RaftTurn& turn) {
  for (const auto& [id, member] : configuration().members) {
    const auto met = met_.find(id);
    if (met == met_.end() || met->second.directory != member.directory) {
      continue;
    }
    const KnownStart* known = known_start(id, member.directory);
    if ((known == nullptr || member.since > known->last) &&
        !is_needed(known_starts_, configurations_.front().configuration, id)) {
      remember(turn, id, met->second);
    }
  }
}

// One at a time, and only when the others are a quorum without it.
void Raft::take_back_forgetful(RaftTurn& turn) {
  if (forgetful_.empty() || change_refusal() || transferring()) {
    return;
  }
  for (const auto& [id, forgotten] : forgetful_) {
    if (!is_forgetful(id)) {
      continue;
    }
    Configuration wanted = configuration();
    Member& member = wanted.members[id];
    member.promote = member.promote || member.role == MemberRole::voter;
    member.role = MemberRole::learner;
    member.since = forgotten.start.next();
    if (!quorum_refusal(wanted, turn.now.mono)) {
      propose_configuration(turn, std::move(wanted), "forgot");
      return;
    }
  }
}

}  // namespace graftd
