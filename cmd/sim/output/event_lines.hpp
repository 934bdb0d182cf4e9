#pragma once

#include "cmd/sim/schedule.hpp"
#include "core/event/event.hpp"
#include "core/kv/request.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::sim {

// Where the servers' wall clocks stand at the beginning of a run that nobody watches live, about.
inline constexpr Duration default_wall_start = std::chrono::hours(480'000);

// One line without its end, when it came about in simulated time, and its hybrid clock.
struct EventLine {
  std::string source;
  std::string text;
  Duration time{};
  Hlc hlc;
};

// The lines that a simulated run tells: those of its servers, as real ones write them, and those of
// its clients.
class EventEmitter {
 public:
  using LineCallback = std::function<void(const EventLine&)>;
  using ToSimTime = std::function<Duration(Instant)>;

  EventEmitter(const Scheduler& scheduler,
               LineCallback on_line,
               Duration wall_start = default_wall_start);

  // `time_of` goes by the clock of the server whose events they are.
  void emit(const std::vector<event::Event>& events, const ToSimTime& to_sim_time);
  // What a client did, one event for each key, and what became of it; reads that may be stale are
  // not told.
  void emit_invoke(std::size_t operation, const kv::Request& request);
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

// What is done to a simulated cluster, told as `graftd chaos` tells what it does, so that it is
// seen where a run is watched.
class FaultEmitter {
 public:
  FaultEmitter(const Scheduler& scheduler,
               EventEmitter::LineCallback emit,
               Duration wall_start = default_wall_start);

  // Returns by what it is ended. `peer` is whom a partition cuts off from the node; * is everybody.
  std::uint64_t emit_begin(std::string_view kind,
                           const std::string& node,
                           std::string_view peer = "*");
  void emit_end(std::uint64_t fault_id);
  // Of which it is known beforehand how long it takes.
  void emit_interval(std::string_view kind, const std::string& node, Duration until);

 private:
  struct Fault {
    std::string kind;
    std::string node;
    std::string peer;
  };

  void emit(bool is_begin, std::uint64_t fault_id, const Fault& fault, Duration time);

  const Scheduler& scheduler_;
  EventEmitter::LineCallback on_line_;
  Duration wall_start_;
  std::map<std::uint64_t, Fault> active_;
  std::uint64_t last_fault_id_ = 0;
  std::uint64_t line_count_ = 0;
};

}  // namespace graftd::sim
