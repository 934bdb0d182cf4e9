#include "viz/raft/lessons/state.hpp"

#include "core/raft/state.hpp"
#include "core/replica/requests/request_tracer.hpp"
#include "viz/json_value.hpp"
#include "viz/raft/lessons/wording.hpp"
#include "viz/raft/sim/describe.hpp"

#include <fmt/format.h>

namespace graftd::lessons {

namespace {

namespace json = boost::json;

constexpr std::uint64_t keys_shown_max = 8;

// Converts the entries of one log in order, because the label of a configuration states how it
// differs from the one before.
class LogWriter {
 public:
  explicit LogWriter(const sim::Disk& disk) : snapshot_(disk.snapshot()) {}

  void add(const Entry& entry) {
    std::string content = word_entry(replica::summarize_entry(entry));
    std::string details = content;
    std::string change;
    if (snapshot_.position.index != Index{} && entry.index == snapshot_.position.index.next()) {
      members_ = snapshot_.configuration;
    }
    if (is_configuration_entry(entry.payload)) {
      const Configuration members = decode_configuration_entry(entry.payload).value();
      details += " " + sim::describe(members);
      change = members_ ? word_change(*members_, members) : "";
      members_ = members;
    }
    entries_.push_back(json::object{{"term", entry.term.value},
                                    {"content", viz::string_value(content)},
                                    {"details", viz::string_value(details)}});
    if (!change.empty()) {
      entries_.back().as_object()["change"] = change;
    }
  }

  json::array finish() { return std::move(entries_); }

 private:
  const kv::SnapshotMetadata& snapshot_;
  std::optional<Configuration> members_;
  json::array entries_;
};

// Returns what survives a crash. While writes are held, a running server has more in its memory.
json::object disk_to_json(const sim::Disk& disk) {
  LogWriter entries(disk);
  for (const Entry& entry : disk.entries()) {
    entries.add(entry);
  }
  return {{"role", "down"},
          {"term", disk.hard_state().term.value},
          {"vote", disk.hard_state().vote.value_or(NodeId{}).text},
          {"snapshot", disk.snapshot().position.index.value},
          {"base", disk.base().index.value},
          {"entries", entries.finish()}};
}

std::string role_of(const raft::State& raft, const NodeId& id) {
  const Member* member = raft.configuration().find(id);
  if (raft.role() != RaftRole::follower) {
    return std::string(name_of(raft.role()));
  }
  if (member == nullptr) {
    return "no member";
  }
  return member->role == MemberRole::learner ? "learner" : "follower";
}

json::array store_to_json(const kv::StateMachine& store) {
  json::array pairs;
  const kv::RangeOp all{.range = kv::prefix_range(""), .limit = keys_shown_max};
  for (const kv::KeyValue& pair : store.range(all).kvs) {
    kv::Value value = pair.versioned.value;
    const std::string_view bytes = value.load() ? value.view() : "…";
    pairs.push_back(viz::string_value(fmt::format("{}={}", pair.key, bytes)));
  }
  return pairs;
}

json::object memory_to_json(const scenarios::ScenarioCluster& cluster, const NodeId& id) {
  const replica::Replica& replica = cluster.replica_of(id);
  const raft::State& raft = replica.raft();
  LogWriter entries(cluster.disk_of(id));
  for (Index i = raft.log.base().index.next(); raft.log.contains(i); i = i.next()) {
    entries.add(raft.log.at(i));
  }
  json::object progress;
  for (const NodeId& peer : cluster.node_ids()) {
    if (const raft::Progress* known = raft.progress_of(peer)) {
      progress[peer.text] = {{"match", known->match().value}, {"next", known->next().value}};
    }
  }
  return {{"role", role_of(raft, id)},
          {"term", raft.term().value},
          {"vote", raft.hard_state.vote.value_or(NodeId{}).text},
          {"snapshot", raft.snapshot_position.index.value},
          {"base", raft.log.base().index.value},
          {"entries", entries.finish()},
          {"commit", raft.commit_index.value},
          {"leader", raft.leader.value_or(NodeId{}).text},
          {"votes", raft.votes_granted().size()},
          {"quorum", raft::quorum_size(raft.configuration().voters().size())},
          {"timer_us", (raft.election_due - raft.election_timer_start).count()},
          {"timer_elapsed_us", (cluster.clock_of(id) - raft.election_timer_start).count()},
          {"progress", std::move(progress)},
          {"store", store_to_json(replica.store())}};
}

// A server that is down is the same after any delivery.
std::string describe_raft(const scenarios::ScenarioCluster& cluster, const NodeId& id) {
  if (!cluster.is_running(id)) {
    return "down";
  }
  const raft::State& raft = cluster.replica_of(id).raft();
  std::string text = fmt::format("{} {} {} {} {}",
                                 name_of(raft.role()),
                                 raft.term().value,
                                 raft.hard_state.vote.value_or(NodeId{}).text,
                                 raft.log.last_position().log_hash.value,
                                 raft.commit_index.value);
  for (const NodeId& voter : raft.votes_granted()) {
    text += " " + voter.text;
  }
  for (const NodeId& peer : cluster.node_ids()) {
    if (const raft::Progress* progress = raft.progress_of(peer)) {
      text += fmt::format(" {}-{}", progress->match().value, progress->next().value);
    }
  }
  return text;
}

}  // namespace

json::array servers_to_json(const scenarios::ScenarioCluster& cluster,
                            const std::set<NodeId>& removed) {
  json::array servers;
  for (const NodeId& id : cluster.node_ids()) {
    json::object server =
        cluster.is_running(id) ? memory_to_json(cluster, id) : disk_to_json(cluster.disk_of(id));
    server["name"] = id.text;
    server["is_removed"] = removed.contains(id);
    servers.push_back(std::move(server));
  }
  return servers;
}

std::string change_at(const scenarios::ScenarioCluster& cluster, const NodeId& id, Index index) {
  const raft::Log& log = cluster.replica_of(id).raft().log;
  if (!log.contains(index)) {
    return "";
  }
  LogWriter entries(cluster.disk_of(id));
  for (Index i = log.base().index.next(); i <= index; i = i.next()) {
    entries.add(log.at(i));
  }
  return std::string(viz::get_string(entries.finish().back().as_object(), "change"));
}

json::object message_to_json(const scenarios::Packet& packet, Duration now) {
  const MessageWording wording = word_message(packet.message);
  json::array fields;
  for (const auto& [name, value] : wording.fields) {
    fields.push_back(json::array{name, viz::string_value(value)});
  }
  json::object message{{"name", packet.name()},
                       {"from", packet.message.from.text},
                       {"to", packet.message.to.text},
                       {"kind", raft::kind_name(packet.message.body)},
                       {"title", wording.title},
                       {"label", wording.label},
                       {"summary", wording.summary},
                       {"fields", std::move(fields)},
                       {"digest", digest_of_content(packet.message)},
                       {"age_us", (now - packet.sent_at).count()}};
  if (wording.is_positive) {
    message["is_positive"] = *wording.is_positive;
  }
  return message;
}

json::array cuts_to_json(const scenarios::Network& network) {
  json::array cuts;
  for (const auto& [a, b] : network.cuts()) {
    cuts.push_back(json::array{a.text, b.text});
  }
  return cuts;
}

std::uint32_t digest_of_content(const raft::Message& message) {
  return static_cast<std::uint32_t>(digest_of(sim::describe(message)).value);
}

std::uint32_t digest_of_state(const scenarios::ScenarioCluster& cluster) {
  Digest servers;
  for (const NodeId& id : cluster.node_ids()) {
    servers = digest_of(describe_raft(cluster, id), servers);
  }
  auto sum = static_cast<std::uint32_t>(servers.value);
  for (const scenarios::Packet& packet : cluster.network.in_flight()) {
    sum += digest_of_content(packet.message);
  }
  return sum;
}

}  // namespace graftd::lessons
