#pragma once

#include "cmd/chaos/event.hpp"
#include "cmd/chaos/fault_record.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/chaos/plan.hpp"
#include "cmd/chaos/tool_errors.hpp"
#include "cmd/chaos/units.hpp"

#include <optional>
#include <ostream>
#include <string>
#include <vector>

namespace graftd::chaos {

struct Output {
  std::ostream& out;
  std::ostream& err;
  bool json = false;
};

struct ApplyRequest {
  Fault fault;
  std::optional<Nanoseconds> duration;  // then undone, by us or by a watcher
  bool detach = false;
  bool dry_run = false;
  bool force = false;
  std::string vizor_url;
};

struct ClearRequest {
  std::vector<std::string> ids;  // none: everything of ours
  std::string device;            // empty: any
  bool dry_run = false;
};

// Makes and undoes faults on this machine. What it promises: a record is on disk before anything
// changes; what fails half-way is undone; what is undone is ours. Throws ChaosError.
class Injector {
 public:
  Injector(Host& host, RecordStore store, Output output)
      : host_(host), store_(std::move(store)), output_(output) {}

  ExitCode apply(const ApplyRequest& request);
  ExitCode clear(const ClearRequest& request);
  // Undoes what expired or lost its owner.
  ExitCode collect_stale();

 private:
  std::vector<FaultRecord> local_records(bool skip_stale) const;
  std::vector<Fault> local_faults(bool skip_stale) const;
  bool is_stale(const FaultRecord& record) const;
  void collect_stale_locked();

  void check_preconditions(const Fault& fault, bool force) const;
  void undo_replaced(const Fault& fault);
  ObservedState observe_state(const Fault& fault, bool skip_stale);
  FaultRecord make_record(const ApplyRequest& request, const Plan& plan) const;
  void inject(const ApplyRequest& request);
  [[noreturn]] void roll_back_and_throw(const ApplyRequest& request,
                                        const Plan& plan,
                                        const StepsResult& result);
  ExitCode dry_run_apply(const ApplyRequest& request);
  ExitCode leave_active(const ApplyRequest& request);
  ExitCode detach_to_watcher(const ApplyRequest& request);
  ExitCode wait_and_undo(const ApplyRequest& request);

  // Nothing when it is gone or somebody else's by now.
  std::optional<FaultRecord> find_unchanged(const FaultRecord& original) const;
  ExitCode undo_if_unchanged(const FaultRecord& original);
  bool undo(const FaultRecord& record);
  ExitCode dry_run_clear(const std::vector<FaultRecord>& records);
  std::vector<FaultRecord> select_records(const ClearRequest& request) const;
  bool sweep_unrecorded();

  void emit_event(const FaultRecord& record, bool is_begin);
  void print_line(const std::string& line);

  Host& host_;
  RecordStore store_;
  Output output_;
};

}  // namespace graftd::chaos
