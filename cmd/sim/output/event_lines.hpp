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
inline constexpr Duration wall_start = std::chrono::hours(480'000);

// One line without its end, when it came about in simulated time, and its hybrid clock.
struct ToldLine {
  std::string source;
  std::string text;
  Duration at{};
  Hlc stamp;
};

// The lines that a simulated run tells: those of its servers, as real ones write them, and those of
// its clients.
class EventLines {
 public:
  using Tell = std::function<void(const ToldLine&)>;
  using TimeOf = std::function<Duration(Instant)>;

  EventLines(const Schedule& schedule, Tell tell, Duration clocks_start = wall_start);

  // `time_of` goes by the clock of the server whose events they are.
  void tells(const std::vector<Event>& events, const TimeOf& time_of);
  // What a client did, one event for each key, and what became of it; reads that may be stale are
  // not told.
  void called(std::size_t operation, const Request& request);
  void returned(std::size_t operation,
                const Request& request,
                const std::optional<Outcome>& outcome);

 private:
  template <typename Said>
  void client_line(const Said& said);

  const Schedule& schedule_;
  Tell tell_;
  Duration clocks_start_;
  std::uint64_t client_lines_ = 0;
};

// What is done to a simulated cluster, told as `graftd chaos` tells what it does, so that it is
// seen where a run is watched.
class FaultLines {
 public:
  FaultLines(const Schedule& schedule, EventLines::Tell tell, Duration clocks_start = wall_start);

  // Returns by what it is ended. `peer` is whom a partition cuts off from the node; * is everybody.
  std::uint64_t begins(std::string_view kind, const std::string& node, std::string_view peer = "*");
  void ends(std::uint64_t fault);
  // Of which it is known beforehand how long it takes.
  void lasts(std::string_view kind, const std::string& node, Duration until);

 private:
  struct Fault {
    std::string kind;
    std::string node;
    std::string peer;
  };

  void tell(bool begins, std::uint64_t number, const Fault& fault, Duration at);

  const Schedule& schedule_;
  EventLines::Tell tell_;
  Duration clocks_start_;
  std::map<std::uint64_t, Fault> in_force_;
  std::uint64_t begun_ = 0;
  std::uint64_t lines_ = 0;
};

}  // namespace graftd::sim
