#pragma once

#include "core/event/event.hpp"
#include "core/kv/request.hpp"
#include "test/simulation/simulator/cluster/schedule.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::sim {

// The wall-clock time, since the Unix epoch, that corresponds to simulated time 0 by default. It is
// an arbitrary constant, so that timestamps are reproducible. It equals the default of
// ClusterPlan::wall_start.
inline constexpr Duration default_wall_start = std::chrono::hours(480'000);

// One event in the JSON format that vizor (the web UI) reads, with the metadata needed to order it.
struct EventLine {
  std::string source;  // A node ID, "client" or "chaos".
  std::string text;    // A JSON object, without a trailing newline.
  Duration time{};     // The simulated time of the event.
  Hlc hlc;             // The event's hybrid logical clock.
  std::string report;  // The health report of a `node.stat` as a JSON object, or empty.
};

// Formats the events of simulated nodes as the JSON lines that real nodes write, and client
// operations as client event lines.
class EventEmitter {
 public:
  // Receives each event line synchronously. The reference is valid only during the call.
  using LineCallback = std::function<void(const EventLine&)>;
  // Converts a reading of one node's monotonic clock to simulated time.
  using ToSimTime = std::function<Duration(Instant)>;

  // `on_line` receives each formatted event. `wall_start` is the wall-clock time at simulated time
  // 0, used to timestamp client events. `scheduler` must outlive this object.
  EventEmitter(const Scheduler& scheduler,
               LineCallback on_line,
               Duration wall_start = default_wall_start);

  // Emits one JSON line for each of a node's `events`. `to_sim_time` must convert a reading of that
  // node's clock to simulated time.
  void emit(const std::vector<event::Event>& events, const ToSimTime& to_sim_time);
  // Emits a ClientInvoke event for each key of a put, delete or linearizable get, and nothing for
  // other requests. `operation` is the number that pairs the events with those of emit_return(),
  // and must be unique within the run.
  void emit_invoke(std::size_t operation, const kv::Request& request);
  // Emits a ClientReturn event for each event that emit_invoke() emitted for the same `operation`
  // and `request`. A `response` of nullopt is reported as an unknown outcome.
  void emit_return(std::size_t operation,
                   const kv::Request& request,
                   const std::optional<kv::Response>& response);

 private:
  template <typename ClientEvent>
  void emit_client_event(const ClientEvent& client_event);

  const Scheduler& scheduler_;
  LineCallback on_line_;
  Duration wall_start_;
  std::uint64_t client_seq_ = 0;
};

// Reports the faults injected into a simulated cluster as fault.begin and fault.end event lines, in
// the format of `graftd chaos`, so that vizor can show them.
class FaultEmitter {
 public:
  // `emit` receives each line. `wall_start` is the wall-clock time at simulated time 0. `scheduler`
  // must outlive this object.
  FaultEmitter(const Scheduler& scheduler,
               EventEmitter::LineCallback emit,
               Duration wall_start = default_wall_start);

  // Reports that a fault of type `kind`, such as "kill" or "partition", begins on `node` now, and
  // returns the fault ID for emit_end(). For a partition, `peer` is the node on the other side, or
  // "*" for all nodes.
  std::uint64_t emit_begin(std::string_view kind,
                           const std::string& node,
                           std::string_view peer = "*");
  // Adds the link between `node` and `peer` to the active fault `fault_id`. As with `graftd chaos`,
  // the links of the fault f7 have the IDs f7, f7.2, f7.3 and so on, and they end together.
  void emit_link(std::uint64_t fault_id, const std::string& node, std::string_view peer);
  // Reports that the fault with this ID from emit_begin() ends now. Does nothing if it has already
  // ended.
  void emit_end(std::uint64_t fault_id);
  // Reports a fault that begins now and ends at the simulated time `until`. Both lines are emitted
  // immediately.
  void emit_interval(std::string_view kind, const std::string& node, Duration until);

 private:
  struct Fault {
    std::string id;
    std::string kind;
    std::string node;
    std::string peer;
  };

  void emit(bool is_begin, const Fault& fault, Duration time);

  const Scheduler& scheduler_;
  EventEmitter::LineCallback on_line_;
  Duration wall_start_;
  std::map<std::uint64_t, std::vector<Fault>> active_;  // One element per link.
  std::uint64_t last_fault_id_ = 0;
  std::uint64_t line_count_ = 0;
};

}  // namespace graftd::sim
