#include "core/event/event.hpp"

#include "core/base/overloaded.hpp"
#include "core/event/field_writer.hpp"

#include <algorithm>
#include <array>
#include <optional>

namespace graftd::event {

// Each event type has a describe() overload, which classifies the event, and a write_fields()
// overload, which writes its JSON fields. Keep docs/reference/events.md consistent with them.

namespace {

Descriptor describe(const NodeStart&) { return {"node.start", "node", "info"}; }

void write_fields(FieldWriter& out, const NodeStart& event) {
  out.text("trace", event.trace == TraceLevel::full ? "full" : "core");
  out.storage_id("dir", event.storage_id);
  out.text("version", event.version).signed_number("pid", event.pid).text("host", event.host);
  out.text("boot_id", event.boot_id).text("time_ns", event.time_ns).text("http", event.http);
  out.text("raft", event.raft);
  out.object("params", [&](FieldWriter& params) {
    for (const Param& param : event.params) {
      params.signed_number(param.name, param.value);
    }
  });
  out.object("config", [&](FieldWriter& config) {
    config.nodes("voters", event.configuration.voters());
    config.nodes("learners", event.configuration.learners());
    config.index("index", event.configuration_index);
    config.storage_ids("dirs", event.configuration.voter_storage_ids());
  });
  out.object("restored", [&](FieldWriter& restored) {
    restored.term("term", event.restored_term);
    if (event.restored_vote) {
      restored.node("voted_for", *event.restored_vote);
    }
    restored.index("last", event.restored_last.index).term("last_term", event.restored_last.term);
    restored.log_hash("tip", event.restored_last);
    restored.index("snap_index", event.restored_snapshot.index);
    restored.term("snap_term", event.restored_snapshot.term);
    restored.log_hash("snap_tip", event.restored_snapshot);
  });
}

Descriptor describe(const NodeStop& event) {
  return {"node.stop", "node", event.error.empty() ? "info" : "error"};
}

void write_fields(FieldWriter& out, const NodeStop& event) {
  out.text("reason", event.reason).text("error", event.error);
}

Descriptor describe(const NodeStat&) { return {"node.stat", "node", "debug"}; }

void write_fields(FieldWriter& out, const NodeStat& event) {
  out.index("commit", event.commit).index("last", event.last).index("applied", event.applied);
  out.log_hash("tip", event.last, event.log_hash);
  if (event.state_hash) {
    out.state_hash("sm", event.applied, *event.state_hash);
  }
  out.signed_number("rss", event.rss_bytes).real("cpu", event.cpu_percent);
  out.number("log_bytes", event.log_bytes).number("keys", event.keys);
  out.number("ev_queue", event.events_queued).number("ev_dropped", event.events_dropped);
  out.signed_number("sync_us_max", event.sync_us_max);
  if (event.leader) {
    out.node("leader", *event.leader).signed_number("leader_us", event.leader_us);
    out.nodes("voters", event.voters);
  }
}

Descriptor describe(const NodeStall&) { return {"node.stall", "node", "warn"}; }

void write_fields(FieldWriter& out, const NodeStall& event) { out.signed_number("us", event.us); }

Descriptor describe(const TraceGap&) { return {"trace.gap", "node", "warn"}; }

void write_fields(FieldWriter& out, const TraceGap& event) {
  out.number("from", event.from).number("to", event.to).text("why", event.reason);
}

// An audit record can name a key, which those who may pull the summary must not learn.
Descriptor describe(const LogLine& event) {
  return {"log",
          event.module,
          event.level,
          event.module == "audit" ? TraceLevel::core : TraceLevel::summary};
}

// Events reach people who may read no key, so a field that is not listed here stays in the log.
bool may_publish_field(std::string_view module, std::string_view name) {
  constexpr std::array modules = {"audit", "quota", "raft"};
  constexpr std::array names = {"member", "peer", "index", "took"};
  return std::ranges::contains(modules, module) || std::ranges::contains(names, name);
}

void write_fields(FieldWriter& out, const LogLine& event) {
  auto fields = event.fields;
  std::erase_if(fields,
                [&](const auto& field) { return !may_publish_field(event.module, field.first); });
  out.text("msg", event.message).text("code", event.code).pairs("kv", fields);
}

Descriptor describe(const TimerFire& event) {
  return {"timer.fire",
          "raft",
          "debug",
          event.timer == "heartbeat" ? TraceLevel::full : TraceLevel::summary};
}

void write_fields(FieldWriter& out, const TimerFire& event) {
  out.text("timer", event.timer).signed_number("waited_us", event.waited_us);
}

Descriptor describe(const TermChange&) { return {"term.change", "raft", "info"}; }

void write_fields(FieldWriter& out, const TermChange& event) {
  out.term("from", event.from).term("to", event.to).text("why", name_of(event.reason));
}

Descriptor describe(const RoleChange&) { return {"role.change", "raft", "info"}; }

void write_fields(FieldWriter& out, const RoleChange& event) {
  out.text("from", name_of(event.from)).text("to", name_of(event.to));
  out.text("why", name_of(event.reason));
  out.index("last", event.last.index)
      .term("last_term", event.last.term)
      .log_hash("tip", event.last);
  out.index("commit", event.commit).nodes("votes", event.votes);
  out.index("config_index", event.configuration_index);
}

Descriptor describe(const LeaderSeen&) { return {"leader.seen", "raft", "info"}; }

void write_fields(FieldWriter& out, const LeaderSeen& event) { out.node("leader", event.leader); }

Descriptor describe(const Vote&) { return {"vote", "raft", "info"}; }

void write_fields(FieldWriter& out, const Vote& event) {
  out.node("for", event.candidate).term("term", event.term);
  out.flag("granted", event.granted).flag("pre", event.pre_vote).text("why", name_of(event.reason));
  out.index("cand_last", event.candidate_last).term("cand_last_term", event.candidate_last_term);
}

Descriptor describe(const HardStatePersist&) {
  return {"hs.persist", "store", "debug", TraceLevel::core};
}

void write_fields(FieldWriter& out, const HardStatePersist& event) {
  out.term("term", event.term);
  if (event.voted_for) {
    out.node("voted_for", *event.voted_for);
  }
  out.signed_number("us", event.us);
}

Descriptor describe(const QuorumCheck& event) {
  return event.ok ? Descriptor{"quorum.check", "raft", "debug", TraceLevel::full}
                  : Descriptor{"quorum.check", "raft", "warn"};
}

void write_fields(FieldWriter& out, const QuorumCheck& event) {
  out.flag("ok", event.ok).nodes("acks", event.acks);
}

Descriptor describe(const LeadershipTransfer&) { return {"transfer", "raft", "info"}; }

void write_fields(FieldWriter& out, const LeadershipTransfer& event) {
  out.node("to", event.to).text("phase", event.phase);
}

template <class Field, class Write>
void write_if(const std::optional<Field>& field, Write write) {
  if (field) {
    write(*field);
  }
}

void write_message(FieldWriter& out, const MessageFields& message) {
  write_if(message.prev_index, [&](Index value) { out.index("prev_index", value); });
  write_if(message.prev_term, [&](Term value) { out.term("prev_term", value); });
  write_if(message.entries, [&](std::uint64_t value) { out.number("n", value); });
  write_if(message.last, [&](Index value) { out.index("last", value); });
  write_if(message.last_term, [&](Term value) { out.term("last_term", value); });
  write_if(message.commit, [&](Index value) { out.index("commit", value); });
  write_if(message.heartbeat, [&](bool value) { out.flag("hb", value); });
  write_if(message.ok, [&](bool value) { out.flag("ok", value); });
  write_if(message.match, [&](Index value) { out.index("match", value); });
  write_if(message.hint, [&](Index value) { out.index("hint", value); });
  write_if(message.pre_vote, [&](bool value) { out.flag("pre", value); });
  write_if(message.transfer, [&](bool value) { out.flag("transfer", value); });
  write_if(message.granted, [&](bool value) { out.flag("granted", value); });
  write_if(message.chunk, [&](std::uint64_t value) { out.number("part", value); });
  write_if(message.done, [&](bool value) { out.flag("done", value); });
}

Descriptor describe(const MessageSend&) { return {"msg.send", "net", "debug", TraceLevel::full}; }

void write_fields(FieldWriter& out, const MessageSend& event) {
  out.message_id("id", event.from, event.id).node("to", event.to).text("kind", event.fields.kind);
  write_message(out, event.fields);
}

Descriptor describe(const MessageReceive&) {
  return {"msg.recv", "net", "debug", TraceLevel::full};
}

void write_fields(FieldWriter& out, const MessageReceive& event) {
  out.message_id("id", event.from, event.id)
      .node("from", event.from)
      .text("kind", event.fields.kind);
  out.term("mterm", event.message_term);
  write_message(out, event.fields);
  out.text("verdict", event.result);
  if (event.election_timeout_us >= 0) {
    out.signed_number("el", event.election_timeout_us);
  }
}

Descriptor describe(const MessageDrop&) { return {"msg.drop", "net", "warn", TraceLevel::full}; }

void write_fields(FieldWriter& out, const MessageDrop& event) {
  out.message_id("id", event.from, event.id)
      .node("from", event.from)
      .node("to", event.to)
      .text("why", event.reason);
}

Descriptor describe(const PeerConnection&) { return {"peer.conn", "net", "info"}; }

void write_fields(FieldWriter& out, const PeerConnection& event) {
  out.node("peer", event.peer).text("state", event.state).text("error", event.error);
  out.text("error_code", dial_error_code(event.error_code));
}

void write_entry(FieldWriter& fields, const EntrySummary& entry) {
  fields.index("i", entry.index).term("t", entry.term).log_hash("h", entry.index, entry.log_hash);
  fields.text("op", entry.op).text("key", entry.key).value(entry.value, entry.value_bytes);
  fields.text("op_id", entry.op_id);
}

Descriptor describe(const LogAppend&) { return {"log.append", "store", "debug", TraceLevel::full}; }

void write_fields(FieldWriter& out, const LogAppend& event) {
  out.index("first", event.first).log_hash("prev", event.first.prev(), event.prev_log_hash);
  out.list("entries", event.entries, [&](const EntrySummary& entry) {
    out.nested([&](FieldWriter& fields) { write_entry(fields, entry); });
  });
  out.text("src", event.source);
}

Descriptor describe(const LogTruncate&) { return {"log.truncate", "store", "warn"}; }

void write_fields(FieldWriter& out, const LogTruncate& event) {
  out.index("from", event.from)
      .index("old_last", event.old_last)
      .log_hash("new_tip", event.new_last);
}

Descriptor describe(const LogCompact&) { return {"log.compact", "snap", "info", TraceLevel::core}; }

void write_fields(FieldWriter& out, const LogCompact& event) {
  out.index("to", event.to).index("snap_index", event.snapshot_index);
}

void write_snapshot(FieldWriter& out, const Position& position, Digest state_hash) {
  out.index("index", position.index).term("term", position.term);
  out.log_hash("tip", position).state_hash("sm", position.index, state_hash);
}

Descriptor describe(const SnapshotBegin&) {
  return {"snap.begin", "snap", "info", TraceLevel::core};
}

void write_fields(FieldWriter& out, const SnapshotBegin& event) {
  write_snapshot(out, event.position, event.state_hash);
}

Descriptor describe(const SnapshotEnd&) { return {"snap.end", "snap", "info", TraceLevel::core}; }

void write_fields(FieldWriter& out, const SnapshotEnd& event) {
  write_snapshot(out, event.position, event.state_hash);
  out.number("bytes", event.bytes).signed_number("us", event.us).flag("ok", /*value=*/true);
}

Descriptor describe(const SnapshotInstall&) { return {"snap.install", "snap", "info"}; }

void write_fields(FieldWriter& out, const SnapshotInstall& event) {
  write_snapshot(out, event.position, event.state_hash);
  out.node("from", event.from).flag("kept_suffix", event.kept_suffix);
}

Descriptor describe(const LogPersist&) {
  return {"log.persist", "store", "debug", TraceLevel::full};
}

void write_fields(FieldWriter& out, const LogPersist& event) {
  out.index("last", event.last.index)
      .term("last_term", event.last.term)
      .log_hash("tip", event.last);
  out.signed_number("us", event.us).number("bytes", event.bytes);
}

Descriptor describe(const Progress&) { return {"progress", "raft", "debug", TraceLevel::full}; }

void write_fields(FieldWriter& out, const Progress& event) {
  out.node("peer", event.peer).index("match", event.match).index("next", event.next);
  out.text("state", event.state).number("inflight", event.inflight);
}

Descriptor describe(const Commit&) { return {"commit", "raft", "info", TraceLevel::core}; }

void write_fields(FieldWriter& out, const Commit& event) {
  out.index("from", event.from).index("to", event.to).log_hash("h", event.to, event.log_hash);
  out.term("t", event.term).text("by", event.source);
}

Descriptor describe(const Apply&) { return {"apply", "raft", "debug", TraceLevel::full}; }

void write_fields(FieldWriter& out, const Apply& event) {
  out.index("first", event.first).index("last", event.last);
  out.log_hashes("hs", event.first, event.log_hashes)
      .state_hash("sm", event.last, event.state_hash);
  if (!event.revisions.empty()) {
    out.numbers("revs", event.revisions);
  }
}

Descriptor describe(const TxnApply&) { return {"txn.apply", "store", "debug", TraceLevel::full}; }

void write_key(FieldWriter& fields, const WrittenKey& key) {
  fields.text("key", key.key).value(key.value, key.value_bytes);
  if (key.lease != LeaseId{}) {
    fields.number("lease", key.lease.value);
  }
  if (key.deleted) {
    fields.flag("deleted", /*value=*/true);
  }
}

void write_fields(FieldWriter& out, const TxnApply& event) {
  out.index("index", event.index)
      .log_hash("h", event.index, event.log_hash)
      .number("rev", event.revision.value);
  out.flag("succeeded", event.succeeded);
  out.list("keys", event.keys, [&](const WrittenKey& key) {
    out.nested([&](FieldWriter& fields) { write_key(fields, key); });
  });
  out.number("changed", event.keys_changed);
  if (!event.granted_leases.empty()) {
    out.list("granted", event.granted_leases, [&](const auto& lease) {
      out.nested([&](FieldWriter& fields) {
        fields.number("lease", lease.first.value).signed_number("ttl_us", lease.second.count());
      });
    });
  }
  if (!event.revoked_leases.empty()) {
    out.numbers("revoked_leases", event.revoked_leases).flag("expired", event.is_expiry);
  }
}

Descriptor describe(const ConfigurationChange&) { return {"config.change", "raft", "info"}; }

void write_fields(FieldWriter& out, const ConfigurationChange& event) {
  out.index("index", event.index).text("kind", event.kind).text("phase", event.phase);
  out.nodes("voters", event.configuration.voters())
      .nodes("learners", event.configuration.learners());
  out.nodes("old_voters", event.old_voters);
  out.storage_ids("dirs", event.configuration.voter_storage_ids());
}

Descriptor describe(const ClientRequest&) {
  return {"client.req", "http", "debug", TraceLevel::full};
}

void write_fields(FieldWriter& out, const ClientRequest& event) {
  out.text("op", event.op).text("kind", event.kind).text("client", event.client.name);
  if (!event.client.name.empty()) {
    out.text("api", event.client.uses_etcd_api ? "etcd" : "http");
  }
  out.text("key", event.key).text("range_end", event.range_end);
  if (event.revision != Revision{}) {
    out.number("rev", event.revision.value);
  }
  out.value(event.value, event.value_bytes).text("consistency", event.consistency);
  if (event.lease != LeaseId{}) {
    out.number("lease", event.lease.value);
  }
}

Descriptor describe(const ReadIndex&) { return {"read.index", "raft", "debug", TraceLevel::full}; }

void write_fields(FieldWriter& out, const ReadIndex& event) {
  out.text("op", event.op)
      .index("index", event.index)
      .text("how", "quorum")
      .nodes("acks", event.acks);
}

Descriptor describe(const ClientResponse&) {
  return {"client.resp", "http", "debug", TraceLevel::full};
}

void write_fields(FieldWriter& out, const ClientResponse& event) {
  out.text("op", event.op).text("status", event.status).index("index", event.index);
  if (event.revision != Revision{}) {
    out.number("rev", event.revision.value);
  }
  out.text("error", event.error);
  out.value(event.value, event.value.size()).signed_number("us", event.us);
  if (!event.watch_events.empty()) {
    out.list("watch_events", event.watch_events, [&](const auto& change) {
      out.nested([&](FieldWriter& fields) {
        fields.text("key", change.first).number("rev", change.second.value);
      });
    });
  }
}

Descriptor describe(const FaultBegin&) { return {"fault.begin", "chaos", "warn"}; }

void write_fields(FieldWriter& out, const FaultBegin& event) {
  out.text("id", event.id).text("kind", event.kind).pairs("params", event.params);
}

Descriptor describe(const FaultHit&) { return {"fault.hit", "chaos", "info", TraceLevel::full}; }

void write_fields(FieldWriter& out, const FaultHit& event) {
  out.text("id", event.id).text("effect", event.effect).text("text", event.text);
  if (event.lease != LeaseId{}) {
    out.number("lease", event.lease.value).signed_number("ttl_us", event.ttl.count());
  }
}

Descriptor describe(const FaultEnd&) { return {"fault.end", "chaos", "warn"}; }

void write_fields(FieldWriter& out, const FaultEnd& event) {
  out.text("id", event.id).text("kind", event.kind);
}

}  // namespace

Descriptor describe(const Body& body) {
  return std::visit([](const auto& event) { return describe(event); }, body);
}

bool append_body(const Event& event, const TruncationLimits& limits, std::string& out) {
  FieldWriter fields(out, limits, event.hash_key);
  std::visit([&](const auto& body) { write_fields(fields, body); }, event.body);
  fields.end();
  return fields.truncated();
}

}  // namespace graftd::event

template struct graftd::LargeVariant<graftd::event::Body::Variant>;
