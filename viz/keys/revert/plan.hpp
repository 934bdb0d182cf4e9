#pragma once

#include "core/kv/transaction.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

// Decides what a revert writes, without I/O. See revert.hpp for an overview.

namespace graftd::viz::revert {

// Thrown if a revert cannot be planned or begun. Nothing has been written. what() is for the
// operator.
struct PlanError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// The keys that a revert covers, and what it may do to them.
struct Scope {
  // In a `glob`, as in fnmatch(3), * matches any text including slashes. Only `exact` brings back
  // the Kubernetes objects that are otherwise left to their controllers.
  enum class Match : std::uint8_t { prefix, exact, glob };

  std::vector<std::string> operands{};
  Match match = Match::prefix;
  // If not empty, only this Kubernetes namespace and its objects are covered.
  std::string name_space{};
  bool only_deleted = false;  // Keys that exist are left alone.
  bool with_leased = false;   // Keys that have or had a lease are reverted too.
  bool is_forced = false;     // Objects return even if Kubernetes may delete or not decrypt them.
  // Live Kubernetes objects are overwritten and deleted. Otherwise only Match::exact overwrites
  // one.
  bool is_destructive = false;

  // Returns the disjoint ranges that contain all covered keys, in ascending order.
  std::vector<kv::KeyRange> ranges() const;
  // Returns true if the name of `key` matches `operand`, or any operand.
  bool covers(const std::string& operand, std::string_view key) const;
  bool covers(std::string_view key) const;
};

// One key in the past or in the present.
struct Stored {
  std::string value{};
  std::uint64_t lease = 0;
  std::uint64_t mod_revision = 0;
};

// The order in which a revert writes. The owners of an encrypted object are unknown, so its
// resource decides its stage.
enum class Stage : std::uint8_t {
  containers,  // Namespaces, their default objects, and definitions of custom resources.
  ordinary,
  encrypted,
  encrypted_pod_owners,  // ReplicaSets and Jobs, which usually have owners themselves.
  object_deletions,
};

// One key that differs between the past and the present.
struct Step {
  std::string key{};
  std::optional<Stored> past{};    // nullopt if the key did not exist.
  std::uint64_t mod_revision = 0;  // In the preview; 0 if the key did not exist.
  std::string skipped{};           // Why the key is not written; empty if it is.
  bool is_live_object = false;     // The key exists, and belongs to Kubernetes.
  bool is_being_deleted = false;   // The present object waits only for its finalizers.
  // Steps are written in the order of their stages, and within a stage by ascending depth.
  Stage stage = Stage::ordinary;
  std::size_t depth = 0;  // The length of the longest chain of its owners in the same stage.

  // Returns "skip", "delete", "restore" or "change".
  std::string_view action() const;
  // Returns true if the past or the present value belongs to Kubernetes, even if it is encrypted.
  bool is_object() const;
};

// What a revert would do.
struct Plan {
  std::vector<Step> steps{};      // In the order of writing.
  std::set<std::string> notes{};  // Sentences for the operator.
  bool is_incomplete = false;     // A deletion stays in effect that the operator could undo.

  // Returns a text such as "2 to restore, 0 to change, 1 to delete, 0 to skip".
  std::string summary() const;
};

// What a Planner must ask the cluster.
struct Questions {
  using Selector = std::function<bool(std::string_view key)>;
  using Visitor = std::function<bool(const std::string& key, std::string_view value)>;

  std::function<bool(std::uint64_t lease)> is_lease_gone;
  // Calls `visit` for the present keys that begin with `prefix` and that `selects` accepts, until
  // it returns false.
  std::function<void(const std::string& prefix, const Selector& selects, const Visitor& visit)>
      scan;
};

// Compares the past with the present. It holds the past values, but not the present ones.
class Planner {
 public:
  explicit Planner(Scope scope) : scope_(std::move(scope)) {}

  // Add a key that Scope::covers(). All keys of the past must come first.
  void add_past(const std::string& key, Stored stored);
  void add_present(const std::string& key, const Stored& stored);

  // Call it once. Throws PlanError if an operand matches no key.
  Plan finish(const Questions& questions);

 private:
  bool is_in_scope(const std::string& key, std::string_view value);

  Scope scope_;
  std::vector<std::string> unmatched_ = scope_.operands;
  std::map<std::string, Step> steps_;
  // The names of the namespaces that are being deleted now, by their keys.
  std::map<std::string, std::string> terminating_;
};

}  // namespace graftd::viz::revert
