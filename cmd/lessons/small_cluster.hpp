#pragma once

#include "cmd/sim/cluster.hpp"
#include "cmd/sim/output/event_lines.hpp"

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::sim {

// Three simulated servers, and two that may join them, for people who learn. Their clocks are right
// and their messages slow, so that one can watch. Nothing happens to them but what is asked for
// here.
class SmallCluster {
 public:
  static constexpr std::size_t voters_first = 3;
  static constexpr std::size_t servers = 5;
  // Of simulated time: by then it has a leader.
  static constexpr Duration founding = std::chrono::seconds(8);

  // `clocks_start` is what the servers' wall clocks show at its beginning.
  SmallCluster(Duration clocks_start, EventLines::Tell tell);

  void run_until(Duration time) { cluster_.schedule.run_until(time); }

  Duration now() const { return cluster_.schedule.now(); }

  // ---- what may be done to it; what is so already is left as it is ----

  void stop(std::size_t number);
  void start(std::size_t number);
  void pause(std::size_t number);
  void resume(std::size_t number);
  // From all others, or from one.
  void cut_off(std::size_t number, std::optional<std::size_t> peer = std::nullopt);
  void connect(std::size_t number);
  // Undoes all of these.
  void mend(std::size_t number);
  void mend_all();
  // The server must run.
  void write(
      std::size_t number, const KeyValue& pair, Told told = [](const auto&) {});
  // Returns who joins: the first that is no member; when all are, the last one leaves before, and
  // comes back with nothing.
  std::size_t add();

  // ---- what it is like ----

  const Node& server(std::size_t number) const { return *cluster_.nodes[number]; }

  // Nothing while it is down.
  std::optional<StatusReport> status(std::size_t number) const;

  // Of all that were started ever.
  std::vector<std::string> names() const;

  std::optional<std::size_t> number_called(std::string_view name) const;
  // The one that leads in the highest term, whether or not others hear it.
  std::optional<std::size_t> leader() const;
  bool is_cut_off(std::size_t number) const;
  // All members run, hear each other, follow one leader, and have what it has.
  bool is_well() const;

 private:
  struct Cut {
    std::size_t node = 0;
    std::vector<std::size_t> peers;
    std::uint64_t fault = 0;
  };

  void set_links(const Cut& cut, bool open);
  void ask_to_join(std::size_t number);
  void leave_and_join(std::size_t number);
  void report_figures();
  bool follows(std::size_t number, const StatusReport& leader) const;

  Cluster cluster_;
  EventLines lines_;
  FaultLines faults_;
  std::vector<Cut> cuts_;
  std::map<std::size_t, std::uint64_t> pauses_;  // by the number of the server; the fault
  std::array<bool, servers> there_{};
  bool leaving_ = false;  // the last one, to join anew
  std::size_t operations_ = 0;
};

}  // namespace graftd::sim
