#pragma once

#include "cmd/sim/administrator.hpp"
#include "cmd/sim/check/event_faults.hpp"
#include "cmd/sim/clients.hpp"
#include "cmd/sim/cluster.hpp"
#include "cmd/sim/coverage.hpp"
#include "cmd/sim/disk.hpp"
#include "cmd/sim/output/event_lines.hpp"
#include "cmd/sim/plan.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace graftd::sim {

// Who watches a run besides the simulator's own checker.
struct RunOptions {
  std::function<void(const std::string&)> on_trace_line;  // each line of the trace
  EventEmitter::LineCallback on_event_line;               // each event line
  bool use_stream_checker = false;                        // vizor's checker reads the event lines
  bool stream_checker_only = false;                       // ... and nobody else judges
  EventFaults event_faults = EventFaults::none;           // on the way to it
  // What the servers store through besides the model of a disk, if anything.
  std::function<StorageFactory(std::uint64_t seed)> make_storage_factory;
};

struct RunResult {
  std::string violation;  // empty: all went well
  std::uint64_t trace_hash = 0;
  Coverage coverage;
  Duration simulated{};
  // With Watch::stream: what vizor's checker read, and where it could not tell.
  std::uint64_t stream_events = 0;
  std::uint64_t stream_unknowns = 0;
  bool stream_had_faults = false;  // events were lost, doubled, late or of a wrong time
  std::string stream_table;
};

// One run: faults and clients for the plan's length, then neither; the cluster has to elect a
// leader, to take a write, and to agree.
RunResult run(const Plan& plan, const RunOptions& options = {});

// The plan in one line.
std::string describe(const Plan& plan);

// The second half of a run: nothing is broken any more, so the cluster has no excuse. Throws
// Broken when it does not come together.
class LivenessCheck {
 public:
  LivenessCheck(Cluster& cluster, Administrator& administrator, Clients& clients);

  void run();
  // All committed entries, as everybody has them by now.
  std::vector<Entry> committed_log() const;

 private:
  void await_leader();
  void await_convergence();
  bool has_converged();
  bool all_members_match(const Node& leader, const kv::StatusResponse& expected);
  std::optional<std::size_t> find_leader();
  kv::StatusResponse query_status(Node& node);
  void ensure_write();
  std::uint64_t progress() const;

  Cluster& cluster_;
  Administrator& administrator_;
  Clients& clients_;
  std::optional<std::size_t> leader_;
  bool written_ = false;
  bool writing_ = false;
};

}  // namespace graftd::sim
