#pragma once

#include "core/bytes.hpp"
#include "core/kv/command.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::kv {

// A lease and its keys, which are deleted in one revision when the lease ends. Only the leader
// knows exactly how much time is left (core/replica/lease_countdown.hpp).
struct Lease {
  Duration ttl;         // the TTL
  Index grant_index{};  // the entry that granted it; 0 if it came from a backup
  // The expiry on the lease clock according to the last checkpoint. 0 means that there is no
  // checkpoint, so a new leader must assume that the lease has just been renewed.
  Duration deadline{};
  std::set<std::string, std::less<>> keys{};
  bool operator==(const Lease&) const = default;
};

// Returns true if every key of the lease is in one of the ranges. Takes logarithmic time per range.
bool has_only_keys_in(const Lease& lease, const std::vector<KeyRange>& ranges);

// Reads a TTL or a time on the lease clock. Fails the reader if the value is negative or so large
// that adding two of them could overflow.
Duration read_lease_duration(ByteReader& in);

// The leases of a store, part of the replicated state.
class Leases {
 public:
  const std::map<LeaseId, Lease>& all() const { return leases_; }

  // Null: there is none.
  const Lease* find(LeaseId id) const;

  // The lease clock as of the last checkpoint. It runs only while a leader is in contact with a
  // quorum.
  Duration clock() const { return clock_; }

  void grant(LeaseId id, Duration ttl, Index grant_index = {});
  // Ignores leases that do not exist.
  void apply(const LeaseCheckpoint& checkpoint);
  // Its keys must be gone.
  void revoke(LeaseId id);

  // To a lease that is there, or to none.
  void attach(LeaseId id, std::string_view key) {
    if (id != LeaseId{}) {
      leases_.at(id).keys.emplace(key);
    }
  }

  void detach(LeaseId id, std::string_view key) {
    if (id != LeaseId{}) {
      leases_.at(id).keys.erase(std::string(key));
    }
  }

  // Of the leases themselves; what is tied to them, the keys tell.
  Digest digest() const { return {digest_}; }

  bool operator==(const Leases& other) const {
    return leases_ == other.leases_ && clock_ == other.clock_;
  }

  // ---- for snapshots: outside, each is a record, without its keys; the clock has ID 0 ----

  struct SavedRecord {
    LeaseId id;
    std::optional<std::string> bytes;  // nothing: it has ended
  };

  // What has changed since the last call.
  std::vector<SavedRecord> drain_changes();
  std::vector<SavedRecord> records() const;
  // False: records() has not made it, or it is there already.
  bool load(LeaseId id, std::string_view bytes);
  // The state on the disk was replaced by an earlier one, which has these.
  void rebase_on(const Leases& saved);

  static std::string encode(const Lease& lease);
  static Digest digest_of(LeaseId id, std::string_view bytes);

 private:
  std::optional<std::string> encode_record(LeaseId id) const;
  // Runs `edit`, which changes the record `id`, and updates the digest.
  template <class Edit>
  void update(LeaseId id, Edit edit);

  Duration clock_{};
  std::map<LeaseId, Lease> leases_;
  std::set<LeaseId> changed_;
  std::uint64_t digest_ = 0;
};

}  // namespace graftd::kv
