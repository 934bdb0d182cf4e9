#pragma once

#include "cmd/node/cluster/formation_messages.hpp"
#include "cmd/node/cluster/peer_query.hpp"
#include "cmd/node/cluster/startup_error.hpp"
#include "cmd/node/log/sd_notify.hpp"
#include "cmd/node/options/options.hpp"
#include "core/cluster/configuration.hpp"
#include "core/formation/formation.hpp"
#include "store/state/state.hpp"

#include <chrono>
#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// Executes the decisions of core/formation on a data directory until the replica can start.
// LocalMember continues from there.

namespace graftd::node {

// The name of the file in DATA-DIR/member that holds the formation::Record.
constexpr const char* record_file = "formation";

// Returns the default record for a new directory. If the directory has lost its store, the record
// keeps the node from starting over without data. Throws store::StoreError if the file is damaged.
formation::Record read_record(const store::DataDirectory& directory);
// Like read_record(), but returns the record of an ordinary member if the file is damaged and there
// is a log. open_store() then waits until the cluster confirms that.
formation::Record read_or_assume_record(const store::DataDirectory& directory);
// Durably stores `record`. Throws store::StoreError.
void write_record(store::DataDirectory& directory, const formation::Record& record);

// Returns true if `member_directory` has a log or a part of one.
bool has_store_files(const std::string& member_directory);

// Returns true if `directory` is that of a member whose registered peer address is an IP address.
// Reads the log. Throws store::StoreError.
bool is_registered_at_ip_address(const Options& options, const store::DataDirectory& directory);

// Makes `directory` graftd's before a store is written or opened: fences it (store/etcd/fence.hpp)
// and restricts its permissions. A record is always written before the fence. The error is a
// warning that the permissions could not be restricted; any other failure is a store::StoreError.
std::expected<void, std::string> claim_directory(store::DataDirectory& directory);

// A Formation whose record is kept in a data directory. One thread at a time may use it.
class StoredFormation {
 public:
  // Deletes a store that was discarded or not completely converted. Throws StartupError after an
  // interrupted restore, if the member list is invalid or as find_etcd_database() does, and
  // store::StoreError. The arguments must outlive this object.
  StoredFormation(const Options& options, store::DataDirectory& directory);

  // Calls Formation::decide(). The caller must write take_changed_record() before it acts.
  std::pair<formation::Decision, Explanation> decide(const formation::View& view,
                                                     const SurveyResult& survey);

  // Returns the record if it has changed since the previous call.
  std::optional<formation::Record> take_changed_record();

  // Starts over if the stored record is not the one that was assumed during a read error. Throws as
  // the constructor and read_record() do.
  void confirm_record();

  formation::Formation& machine() { return machine_; }

  store::DataDirectory& directory() { return directory_; }

  // Returns the result of find_etcd_database() for the directory as it is now.
  std::string etcd_database() const;

 private:
  formation::Formation start_machine();

  const Options& options_;
  store::DataDirectory& directory_;
  formation::Record saved_;
  formation::Formation machine_;
};

// The result of open_store(): the open databases and their recovered contents.
struct OpenedStore {
  store::state::Stores stores;
  replica::RecoveredState recovered;
  // The members of the cluster that the node has just joined; empty otherwise.
  Configuration known_members{};
  const char* mode = "restart";  // Or "bootstrap" or "join", for the log.
  bool has_converted = false;    // This process has created the store from etcd's data.
};

// Opens the node's store after creating, converting, joining or forcing a cluster as `formation`
// decides. Listens on the peer port meanwhile. Blocks, possibly forever, while the node waits for
// others. Throws StartupError or store::StoreError if the node cannot start.
OpenedStore open_store(const Options& options,
                       StoredFormation& formation,
                       nodelog::SystemdNotifier& systemd);

// Checks that a node with `options` could start on the contents of `directory`, without modifying
// the directory or contacting other nodes. Throws StartupError or store::StoreError if not, for
// example after an interrupted restore.
void check_store(const Options& options, store::DataDirectory& directory);

// Returns the lower bound for the incarnation of a node that starts at `now`. An incarnation is a
// number that identifies one run of a node and increases with each restart. The bound is `now` in
// microseconds since 1970, clamped so that a clock that is centuries off leaves room for later
// runs.
//
// A counter in the data directory would not suffice. The directory may have been lost or restored
// from an older copy, and event and message IDs must not repeat. Two copies of one directory that
// start together, as after a power failure, must also get different incarnations.
Incarnation incarnation_at(std::chrono::system_clock::time_point now);
// Returns the lower bound for the incarnation (the number that identifies one run of a node) of a
// node that starts now: the wall clock in microseconds since 1970. See incarnation_at().
Incarnation next_incarnation();

// Returns the command that advances the revision after a restore or -force-new-cluster, so that the
// revisions of lost writes are not reused. `amount` is the value of -bump-revision, or 0 to advance
// by the clock.
kv::BumpRevision make_revision_bump(std::uint64_t amount);

}  // namespace graftd::node
