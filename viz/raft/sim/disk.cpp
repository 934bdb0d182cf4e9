#include "viz/raft/sim/disk.hpp"

#include "core/base/to_size.hpp"
#include "core/kv/snapshot.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <string>
#include <utility>

namespace graftd::sim {

namespace {

// The state hash is verified only once per this many snapshot deltas: decoding a session record
// costs much more than storing it, and most records are overwritten soon.
constexpr std::uint64_t saves_between_checks = 16;

// Returns one record's contribution to the state hash, which is a sum over all keys and records.
std::uint64_t digest_of_record(const std::string& name, const std::string& bytes) {
  if (name == kv::auth_record_name) {
    ByteReader in(bytes);
    return kv::read_auth_record(in).digest().value;
  }
  if (name.starts_with('l')) {
    return kv::Leases::digest_of({ByteReader(name.substr(1)).fixed64()}, bytes).value;
  }
  const std::optional<Digest> digest = kv::Sessions::digest_of_record(name, bytes);
  require(digest.has_value(), "a saved snapshot record can be decoded", [&] { return name; });
  return digest->value;
}

void evict_all(const auto& versions) {
  for (const auto& version : versions) {
    if (auto* cell = dynamic_cast<SimulatedCell*>(version.versioned.value.cell())) {
      cell->is_evicted = true;
    }
  }
}

// Returns the versions with each large value on the disk. Received ones have no cells yet.
template <class Version>
std::vector<Version> with_cells(std::vector<Version> versions) {
  for (Version& version : versions) {
    if (kv::Value& value = version.versioned.value; value.cell() == nullptr && value.is_large()) {
      auto cell = std::make_unique<SimulatedCell>(value.bytes());
      cell->is_evicted = true;
      value = kv::Value(std::move(cell));
    }
  }
  return versions;
}

}  // namespace

SharedBytes SimulatedCell::read(Reach reach) {
  if (is_evicted && reach < (size % 2 == 1 ? Reach::cache : Reach::disk)) {
    return {};
  }
  has_failed_ = is_damaged;
  return is_damaged ? SharedBytes() : bytes_;
}

void SimulatedCell::restore(SharedBytes bytes) {
  bytes_ = std::move(bytes);
  is_damaged = false;
  has_failed_ = false;
}

std::unique_ptr<kv::ValueCell> SimulatedCell::clone() const {
  auto copy = std::make_unique<SimulatedCell>(bytes_);
  copy->is_evicted = is_evicted;
  copy->is_damaged = is_damaged;
  return copy;
}

void evict_values(const kv::SnapshotWrite& write) {
  if (const auto* chunk = std::get_if<kv::SnapshotChunk>(&write)) {
    evict_all(chunk->kvs);
    evict_all(chunk->changes);
  } else if (const auto* delta = std::get_if<kv::SnapshotDelta>(&write)) {
    evict_all(delta->versions);
  }
}

Disk::Disk(StorageId storage_id, replica::RecoveredState content, Incarnation last_incarnation)
    : storage_id_(storage_id),
      incarnation_(last_incarnation),
      hard_state_(std::move(content.hard_state)) {
  for (const Entry& entry : content.entries) {
    append(entry);
  }
}

Incarnation Disk::next_incarnation() {
  record_incarnation(incarnation_.next());
  return incarnation_;
}

// A real node derives its incarnation from the wall clock, so the next one exceeds all earlier ones
// even after a rollback.
void Disk::mark_rolled_back(const Disk& newer) {
  incarnation_ = newer.incarnation_;
  lost_incarnation_ = newer.incarnation_;
}

void Disk::set_log_aside(Incarnation lost, const raft::HardState& hard_state) {
  incarnation_ = std::max(incarnation_, lost);
  incarnations_.clear();
  lost_incarnation_ = incarnation_;
  damaged_incarnation_ = incarnation_;
  hard_state_ = hard_state;
  commit_ = {};
  reset(snapshot_.position);
}

void Disk::record_incarnation(Incarnation incarnation) {
  require(incarnation > incarnation_, "each start stores a higher incarnation", [&] {
    return fmt::format("{} after {}", incarnation.value, incarnation_.value);
  });
  incarnation_ = incarnation;
  incarnations_.insert(incarnations_.begin(), incarnation);
  incarnations_.resize(std::min(incarnations_.size(), raft::incarnation_history_max));
}

void Disk::apply(const raft::LogWrite& write) {
  if (write.reset) {
    reset(*write.reset);
  }
  if (write.truncate_from) {
    truncate(*write.truncate_from);
  }
  for (const Entry& entry : write.entries) {
    append(entry);
  }
  if (write.compact_to) {
    compact(*write.compact_to);
  }
  if (write.hard_state) {
    save_hard_state(*write.hard_state);
  }
  commit_ = std::max(commit_, write.commit);
  if (write.integrity_record) {
    integrity_record_ = *write.integrity_record;
  }
  if (write.peer_incarnations) {
    peer_incarnations_ = *write.peer_incarnations;
  }
}

void Disk::apply(const kv::SnapshotWrite& write) {
  std::visit([this](const auto& alternative) { save(alternative); }, write);
}

std::optional<Position> Disk::position_at(Index index) const {
  if (index == base_.index) {
    return base_;
  }
  if (index == snapshot_.position.index) {
    return snapshot_.position;
  }
  if (index < base_.index || index > last_index()) {
    return std::nullopt;
  }
  return position_of(entries_[to_size(index.value - base_.index.value - 1)]);
}

Position Disk::last_position() const {
  if (!in_log(snapshot_.position)) {
    return snapshot_.position;
  }
  return entries_.empty() ? base_ : position_of(entries_.back());
}

bool Disk::in_log(const Position& position) const {
  if (position.index <= base_.index) {
    return position == base_;
  }
  return position.index <= last_index() &&
         position_of(entries_[to_size(position.index.value - base_.index.value - 1)]) == position;
}

replica::RecoveredState Disk::recover() {
  incoming_.reset();
  require(base_.index <= snapshot_.position.index,
          "there is no gap between the snapshot and the log (S11)",
          [&] { return std::to_string(base_.index.value); });
  if (!in_log(snapshot_.position)) {
    reset(snapshot_.position);
  }
  return {raft::RecoveredLog{.hard_state = hard_state_,
                             .base = base_,
                             .entries = {entries_.begin(), entries_.end()},
                             .peer_incarnations = peer_incarnations_,
                             .lost_incarnation = damaged_incarnation_,
                             .integrity_record = integrity_record_,
                             .commit = std::min(commit_, last_index()),
                             .damaged_incarnation = damaged_incarnation_},
          load_snapshot()};
}

kv::Snapshot Disk::load_snapshot() const {
  kv::Snapshot snapshot{.metadata = snapshot_, .state_machine = {}, .sessions = {}};
  snapshot.state_machine.make_cell = SimulatedCell::make;
  const auto detail = [&] { return std::to_string(snapshot_.position.index.value); };
  for (const auto& [key, versioned] : content_.base) {
    snapshot.state_machine.load(key, versioned);
  }
  for (const kv::KeyVersion& change : content_.changes) {
    require(snapshot.state_machine.load_change(change), "the stored changes link up", detail);
  }
  kv::Leases leases;
  for (const auto& [name, record] : content_.records) {
    require(
        kv::load_record({snapshot.sessions, leases, snapshot.state_machine}, name, record.bytes),
        "every stored session and lease record can be loaded",
        detail);
  }
  require(snapshot.state_machine.finish_loading(snapshot_.revisions, std::move(leases)),
          "the stored MVCC history has no gap",
          detail);
  const Digest digest = kv::compute_state_hash(snapshot.state_machine, snapshot.sessions);
  require(digest == snapshot_.state_hash, "the recovered snapshot matches its state hash", detail);
  return snapshot;
}

void Disk::reset(const Position& base) {
  require(base == snapshot_.position, "the log is reset only to the stored snapshot", [&] {
    return std::to_string(base.index.value);
  });
  entries_.clear();
  base_ = base;
  configurations_ = {{snapshot_.configuration_index, snapshot_.configuration}};
}

void Disk::compact(const Position& to) {
  const auto detail = [&] { return fmt::format("to {}", to.index.value); };
  require(to.index <= snapshot_.position.index,
          "only entries in the stored snapshot are compacted (S11)",
          detail);
  require(position_at(to.index) == to, "the compaction point is in the stored log", detail);
  const auto count = static_cast<std::ptrdiff_t>(to.index.value - base_.index.value);
  entries_.erase(entries_.begin(), entries_.begin() + count);
  base_ = to;
}

void Disk::save(const kv::SnapshotDelta& delta) {
  const auto detail = [&] { return fmt::format("at {}", delta.metadata.position.index.value); };
  require(delta.metadata.position.index >= snapshot_.position.index,
          "the stored snapshot index never decreases (S3)",
          detail);
  require(in_log(delta.metadata.position),
          "the stored log contains the last entry of a saved snapshot",
          detail);
  for (const kv::KeyVersion& version : delta.versions) {
    if (version.revision() > snapshot_.revisions.current) {
      content_.add_change(version);
    }
  }
  content_.compact(delta.metadata.revisions.compacted);
  for (const auto& [name, bytes] : delta.records) {
    content_.update_record(name, bytes);
  }
  snapshot_ = delta.metadata;
  ++saves_;
  if (saves_ % saves_between_checks == 0) {
    require(verify_state_hash(), "the saved snapshot deltas match the state hash", detail);
  }
}

void Disk::Content::update_key(const std::string& key,
                               const std::optional<kv::VersionedValue>& versioned) {
  const auto old = values.find(key);
  if (old != values.end()) {
    digest -= kv::StateMachine::digest_of_key(key, old->second).value;
    values.erase(old);
  }
  if (versioned) {
    digest += kv::StateMachine::digest_of_key(key, *versioned).value;
    values.emplace(key, *versioned);
  }
}

void Disk::Content::add_change(const kv::KeyVersion& change) {
  update_key(change.key.str(), change.deleted ? std::nullopt : std::optional(change.versioned));
  changes.push_back(change);
}

void Disk::Content::compact(Revision compacted) {
  for (; !changes.empty() && changes.front().revision() < compacted; changes.pop_front()) {
    if (changes.front().deleted) {
      base.erase(changes.front().key.str());
    } else {
      base.insert_or_assign(changes.front().key.str(), changes.front().versioned);
    }
  }
}

void Disk::Content::update_record(const std::string& name,
                                  const std::optional<std::string>& bytes) {
  const auto [record, inserted] = records.try_emplace(name);
  digest -= record->second.digest.value_or(0);
  if (bytes) {
    record->second = {.bytes = *bytes, .digest = std::nullopt};
  } else {
    records.erase(record);
  }
}

void Disk::Content::hash_records() {
  for (auto& [name, record] : records) {
    if (!record.digest) {
      record.digest = digest_of_record(name, record.bytes);
      digest += *record.digest;
    }
  }
}

bool Disk::verify_state_hash() {
  content_.hash_records();
  return content_.digest + kv::StateMachine::digest_of(snapshot_.revisions).value ==
         snapshot_.state_hash.value;
}

void Disk::save(const kv::SnapshotChunk& chunk) {
  if (chunk.first) {
    incoming_ = Content{};
    chunks_in_transfer_ = 0;
  }
  ++chunks_in_transfer_;
  if (chunk.metadata) {
    most_chunks_ = 0;
  } else {
    most_chunks_ = std::max(most_chunks_, chunks_in_transfer_);
  }
  require(incoming_.has_value(), "a snapshot transfer begins with its first chunk", [] {
    return std::string();
  });
  for (const kv::StateRecord& record : chunk.records) {
    incoming_->update_record(record.name, record.bytes);
  }
  for (const kv::KeyValue& kv : with_cells(chunk.kvs)) {
    incoming_->update_key(kv.key, kv.versioned);
    incoming_->base.insert_or_assign(kv.key, kv.versioned);
  }
  for (const kv::KeyVersion& change : with_cells(chunk.changes)) {
    incoming_->add_change(change);
  }
  if (chunk.metadata && chunk.source != kv::SnapshotChunk::Source::leader) {
    install_incoming(*chunk.metadata);
  }
}

void Disk::load_incoming(kv::SnapshotLoad& load) const {
  load.old_store = {};
  Disk received(storage_id_, {});
  received.content_ = incoming_.value();
  received.content_.compact(load.metadata.revisions.compacted);
  received.snapshot_ = load.metadata;
  try {
    kv::Snapshot snapshot = received.load_snapshot();
    require(load.matches_history(snapshot.state_machine), "the history matches its digest", [] {
      return std::string();
    });
    load.result = std::move(snapshot);
  } catch (const InvariantViolation& violation) {
    load.result = std::unexpected(violation.what());
  }
}

void Disk::save(const kv::SharedSnapshotLoad& load) {
  if (!load->has_failed()) {
    install_incoming(load->metadata);
  }
}

void Disk::install_incoming(const kv::SnapshotMetadata& metadata) {
  const auto detail = [&] { return fmt::format("at {}", metadata.position.index.value); };
  require(metadata.position.index >= snapshot_.position.index,
          "the stored snapshot index never decreases (S3)",
          detail);
  content_ = std::move(incoming_.value());
  incoming_.reset();
  content_.compact(metadata.revisions.compacted);
  snapshot_ = metadata;
  require(verify_state_hash(), "the received snapshot chunks match the state hash", detail);
}

const Disk::ConfigurationEntry& Disk::configuration_at(Index index) const {
  for (auto entry = configurations_.rbegin(); entry != configurations_.rend(); ++entry) {
    if (entry->index <= index) {
      return *entry;
    }
  }
  return configurations_.front();
}

void Disk::truncate(Index from) {
  while (last_index() >= from) {
    entries_.pop_back();
  }
  while (configurations_.back().index >= from) {
    configurations_.pop_back();
  }
}

void Disk::append(const Entry& entry) {
  const Position last = entries_.empty() ? base_ : position_of(entries_.back());
  const auto detail = [&] { return fmt::format("entry {}", entry.index.value); };
  require(entry.index == last.index.next(), "the stored log has no gap", detail);
  require(entry.term >= last.term, "terms never decrease along the stored log", detail);
  require(entry.log_hash == next_log_hash(last.log_hash, entry.term, entry.payload),
          "each stored entry has the correct log hash",
          detail);
  entries_.push_back(entry);
  if (is_configuration_entry(entry.payload)) {
    const std::optional<kv::Command> command = kv::decode_command(entry.payload);
    require(command.has_value(), "a stored configuration can be decoded", detail);
    configurations_.push_back(
        {entry.index, std::get<kv::ChangeConfiguration>(*command).configuration});
  }
}

void Disk::save_hard_state(const raft::HardState& hard_state) {
  const auto detail = [&] {
    return fmt::format("term {} to {}", hard_state_.term.value, hard_state.term.value);
  };
  require(hard_state.term >= hard_state_.term, "the stored term never decreases", detail);
  require(hard_state.term > hard_state_.term || !hard_state_.vote ||
              hard_state.vote == hard_state_.vote,
          "a node stores at most one vote per term (V3)",
          detail);
  hard_state_ = hard_state;
}

}  // namespace graftd::sim
