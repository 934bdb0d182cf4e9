#include "test/simulation/simulator/checked/trace_hash.hpp"

#include "core/base/bytes.hpp"
#include "core/cluster/configuration.hpp"
#include "core/cluster/entry.hpp"

#include <variant>

namespace graftd::sim {

namespace {

std::uint64_t to_word(std::int64_t number) { return static_cast<std::uint64_t>(number); }

void add_members(TraceHash& hash, const Configuration& configuration) {
  for (const auto& [id, member] : configuration.members) {
    hash.add(id.text);
    hash.add(static_cast<std::uint64_t>(member.role) * 2 + (member.auto_promote ? 1 : 0));
    hash.add(member.storage_id.value);
  }
}

void add_position(TraceHash& hash, const Position& position) {
  hash.add({position.index.value, position.term.value, position.log_hash.value});
}

void add_fields(TraceHash& hash, const event::MessageFields& fields) {
  hash.add(fields.kind);
  hash.add({fields.prev_index.value_or(Index{}).value,
            fields.prev_term.value_or(Term{}).value,
            fields.entries.value_or(0),
            fields.last.value_or(Index{}).value,
            fields.commit.value_or(Index{}).value,
            fields.match.value_or(Index{}).value,
            fields.hint.value_or(Index{}).value,
            (fields.ok.value_or(false) ? 1U : 0U) + (fields.granted.value_or(false) ? 2U : 0U)});
}

// The bodies of all other event types are not hashed.
template <class Body>
void add_body(TraceHash&, const Body&) {}

void add_body(TraceHash& hash, const event::NodeStart& body) {
  hash.add(body.restored_term.value);
  add_position(hash, body.restored_last);
}

void add_body(TraceHash& hash, const event::TimerFire& body) {
  hash.add(body.timer);
  hash.add(to_word(body.waited_us));
}

void add_body(TraceHash& hash, const event::TermChange& body) {
  hash.add(body.to.value);
  hash.add(name_of(body.reason));
}

void add_body(TraceHash& hash, const event::RoleChange& body) {
  hash.add(name_of(body.to));
  hash.add(name_of(body.reason));
  add_position(hash, body.last);
  for (const NodeId& vote : body.votes) {
    hash.add(vote.text);
  }
}

void add_body(TraceHash& hash, const event::LeaderSeen& body) { hash.add(body.leader.text); }

void add_body(TraceHash& hash, const event::Vote& body) {
  hash.add(body.candidate.text);
  hash.add(body.term.value);
  hash.add(name_of(body.reason));
  hash.add((body.granted ? 1U : 0U) + (body.pre_vote ? 2U : 0U));
}

void add_body(TraceHash& hash, const event::HardStatePersist& body) {
  hash.add(body.term.value);
  hash.add(body.voted_for ? body.voted_for->text : "");
}

void add_body(TraceHash& hash, const event::QuorumCheck& body) { hash.add(body.acks.size()); }

void add_body(TraceHash& hash, const event::LeadershipTransfer& body) {
  hash.add(body.to.text);
  hash.add(body.phase);
}

void add_body(TraceHash& hash, const event::MessageSend& body) {
  hash.add({body.id.incarnation.value, body.id.number});
  add_fields(hash, body.fields);
}

void add_body(TraceHash& hash, const event::MessageReceive& body) {
  hash.add(body.from.text);
  hash.add({body.id.incarnation.value, body.id.number});
  hash.add(body.result);
  hash.add(to_word(body.election_timeout_us));
  add_fields(hash, body.fields);
}

void add_body(TraceHash& hash, const event::PeerConnection& body) {
  hash.add(body.peer.text);
  hash.add(body.state);
}

void add_body(TraceHash& hash, const event::LogAppend& body) {
  hash.add(body.first.value);
  for (const event::EntrySummary& entry : body.entries) {
    hash.add(entry.log_hash.value);
  }
}

void add_body(TraceHash& hash, const event::LogTruncate& body) {
  add_position(hash, body.new_last);
}

void add_body(TraceHash& hash, const event::LogCompact& body) {
  hash.add(body.to.value);
  hash.add(body.snapshot_index.value);
}

void add_body(TraceHash& hash, const event::SnapshotBegin& body) {
  add_position(hash, body.position);
  hash.add(body.state_hash.value);
}

void add_body(TraceHash& hash, const event::SnapshotEnd& body) {
  add_position(hash, body.position);
}

void add_body(TraceHash& hash, const event::SnapshotInstall& body) {
  add_position(hash, body.position);
  hash.add(body.state_hash.value);
}

void add_body(TraceHash& hash, const event::LogPersist& body) { add_position(hash, body.last); }

void add_body(TraceHash& hash, const event::Progress& body) {
  hash.add(body.peer.text);
  hash.add({body.match.value, body.next.value, body.inflight});
}

void add_body(TraceHash& hash, const event::Commit& body) {
  hash.add(body.to.value);
  hash.add(body.log_hash.value);
  hash.add(body.source);
}

void add_body(TraceHash& hash, const event::Apply& body) {
  hash.add(body.last.value);
  hash.add(body.state_hash.value);
}

void add_body(TraceHash& hash, const event::TxnApply& body) {
  hash.add({body.index.value, body.revision.value, body.keys_changed});
}

void add_body(TraceHash& hash, const event::ConfigurationChange& body) {
  hash.add(body.index.value);
  hash.add(body.phase);
  add_members(hash, body.configuration);
}

void add_body(TraceHash& hash, const event::ClientRequest& body) {
  hash.add(body.kind);
  hash.add(body.key);
  hash.add(body.value);
}

void add_body(TraceHash& hash, const event::ReadIndex& body) { hash.add(body.index.value); }

void add_body(TraceHash& hash, const event::ClientResponse& body) {
  hash.add(body.op);
  hash.add(body.status);
  hash.add(body.value);
}

}  // namespace

void TraceHash::add(std::string_view text) {
  if (text.size() < 8) {
    std::uint64_t word = text.size();
    for (const char c : text) {
      word = word << 8 | static_cast<unsigned char>(c);
    }
    add(word);
    return;
  }
  const char* const last = text.data() + text.size() - 8;
  add({text.size(), load_fixed64(last)});
  for (const char* cursor = text.data(); cursor < last; cursor += 8) {
    add(load_fixed64(cursor));
  }
}

void TraceHash::add(const event::Event& event) {
  add(event.node.text);
  add({event.incarnation.value,
       event.seq,
       to_word(event.hlc.us),
       event.hlc.counter,
       to_word(event.time.mono.time_since_epoch().count()),
       event.term.value,
       event.cause,
       event.body.index()});
  std::visit([this](const auto& body) { add_body(*this, body); }, event.body);
}

}  // namespace graftd::sim
