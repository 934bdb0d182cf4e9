#pragma once

#include "cmd/chaos/event.hpp"
#include "cmd/chaos/fault_record.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/chaos/plan.hpp"
#include "cmd/chaos/tool_errors.hpp"
#include "cmd/chaos/units.hpp"

#include <expected>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <vector>

namespace graftd::chaos {

// The streams and the format in which a chaos subcommand prints.
struct Output {
  std::ostream& out;  // For results.
  std::ostream& err;  // For warnings and errors.
  bool json = false;  // Print results as JSON instead of text.
};

// A request to inject a kernel fault on this machine; the argument of Injector::apply().
struct ApplyRequest {
  Fault fault;
  // The time after which the fault is undone. If nullopt, the fault stays until `chaos clear`.
  std::optional<Nanoseconds> duration;
  bool detach = false;    // With a duration: return at once and undo in a background process.
  bool dry_run = false;   // Only print the commands.
  bool force = false;     // Allow lo and the default-route device; replace another program's qdisc.
  std::string vizor_url;  // Receives the begin and end events; empty for none.
};

// Selects the kernel faults that Injector::clear() undoes. A fault must match all filters.
struct ClearRequest {
  std::vector<std::string> ids;  // Fault IDs; empty matches all.
  std::string device;            // Only tc faults on this device; empty matches all.
  bool stale = false;            // Only expired faults and those whose owner has died.
  bool dry_run = false;          // Only print the commands.
};

// The outcome of removing faults.
struct ClearResult {
  std::set<std::string>
      found{};  // The IDs of the selected faults; "" stands for any without an ID.
  ExitCode exit_code = ExitCode::ok;  // undo_failed if one of them remains.
};

// Injects and undoes kernel faults in the current network namespace. A fault's record is on disk
// before the kernel is changed, an injection that fails halfway is rolled back, and only objects
// that graftd created are removed. The public methods throw Error on failure. Not thread-safe, but
// concurrent processes are serialized by RecordLock.
class Injector {
 public:
  // `store` holds the on-disk records of the active faults. `host` and the streams in `output` must
  // outlive this object.
  Injector(Host& host, RecordStore store, Output output)
      : host_(host), store_(std::move(store)), output_(output) {}

  // Undoes stale faults, then injects a fault, replacing any with the same ID. If the request has a
  // duration and is not detached, blocks for that time and then undoes the fault. Returns ok,
  // interrupted if a signal ended the fault early, or undo_failed. Throws Error if the fault cannot
  // be injected.
  ExitCode apply(const ApplyRequest& request);
  // Undoes the faults that `request` selects. A request without filters also removes graftd's
  // qdiscs, ifb device and nftables table if they have no record.
  ClearResult clear(const ClearRequest& request);

 private:
  // What to do with the records for which is_stale() is true.
  enum class StaleRecords : std::uint8_t { include, skip };
  enum class FaultPhase : std::uint8_t { begin, end };

  // Returns the records of the current network namespace, oldest first.
  std::vector<FaultRecord> local_records(StaleRecords stale) const;
  std::vector<Fault> local_faults(StaleRecords stale) const;
  // Returns true if the record's owner has died, or if the record has no owner and has expired.
  bool is_stale(const FaultRecord& record) const;
  // Deletes the records of network namespaces that are gone, and warns about unreadable records.
  // Requires: the record lock is held.
  void prune_records();

  // Fails if the device does not exist, if CAP_NET_ADMIN is missing, or if the device is the
  // loopback or (outside a container) the default-route device and `force` is false.
  std::expected<void, PlanError> validate_preconditions(const Fault& fault, bool force) const;
  // Undoes the recorded fault with the same ID, unless it can be changed into `fault` in place.
  void undo_replaced(const Fault& fault);
  ObservedState observe_state(const Fault& fault, StaleRecords stale);
  FaultRecord make_record(const ApplyRequest& request, const Plan& plan) const;
  // Plans the fault, writes its record and runs the plan. Requires: the record lock is held.
  void inject(const ApplyRequest& request);
  [[noreturn]] void roll_back_and_throw(const ApplyRequest& request,
                                        const Plan& plan,
                                        const StepsResult& result);
  ExitCode dry_run_apply(const ApplyRequest& request);
  // Clears the owner in the fault's record, so that the fault stays after this process exits.
  ExitCode leave_active(const ApplyRequest& request);
  // Starts a background process that undoes the fault when it expires, and makes it the owner.
  ExitCode detach_to_watcher(const ApplyRequest& request);
  ExitCode wait_and_undo(const ApplyRequest& request);

  // Reloads the record `original`. Returns nullopt if the fault has been cleared or replaced.
  std::optional<FaultRecord> find_unchanged(const FaultRecord& original) const;
  ExitCode undo_if_unchanged(const FaultRecord& original);
  // Undoes a fault and deletes its record. On failure, keeps the record, prints the commands for a
  // manual undo and returns false.
  bool undo(const FaultRecord& record);
  ClearResult dry_run_clear(const std::vector<FaultRecord>& records);
  std::vector<FaultRecord> select_records(const ClearRequest& request) const;
  // Removes graftd's kernel objects that have no record. Returns true if there were any.
  bool sweep_unrecorded();

  // Reports the beginning or end of a fault to vizor and, in JSON mode, prints the event.
  void emit_event(const FaultRecord& record, FaultPhase phase);
  // Prints `line` unless the output is JSON.
  void print_line(const std::string& line);

  Host& host_;
  RecordStore store_;
  Output output_;
};

}  // namespace graftd::chaos
