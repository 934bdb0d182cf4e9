#pragma once

#include "cmd/sim/check/checker.hpp"
#include "cmd/sim/check/history.hpp"
#include "cmd/sim/coverage.hpp"
#include "cmd/sim/node.hpp"
#include "cmd/sim/output/event_lines.hpp"
#include "cmd/sim/plan.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::sim {

// What a client is told. No outcome: the connection broke, because the server died.
using Told = std::function<void(const std::optional<Outcome>& outcome)>;

// Hands requests to servers and answers to those who asked, and sees to it that each request gets
// exactly one answer in time.
class FrontDesk {
 public:
  FrontDesk(Schedule& schedule, Counts& counts) : schedule_(schedule), counts_(counts) {}

  // The server must be running. `told` is called once.
  void ask(Node& node, Request request, Duration patience, Told told);
  void answered(const Node& node, const Answer& answer);
  void died(const Node& node);

 private:
  // A server may answer this much after the deadline: it gathers inputs before it flushes.
  static constexpr Duration slack = std::chrono::milliseconds(20);

  struct Waiting {
    Node* node = nullptr;
    Instant deadline;
    Told told;
  };

  void check_in_time(std::uint64_t id);

  Schedule& schedule_;
  Counts& counts_;
  std::map<std::uint64_t, Waiting> waiting_;
  std::uint64_t asked_ = 0;
};

// Clients that each do one thing after another, through whatever server they find running.
class Clients {
 public:
  Clients(const Nodes& nodes,
          const ClientPlan& plan,
          FrontDesk& desk,
          Schedule& schedule,
          Chance& chance,
          Counts& counts);

  void start();

  // After their current operation they do nothing more.
  void stop() { stopped_ = true; }

  // A write of its own, recorded like all others; `done` is told whether it was applied.
  void put_now(Node& node, Duration patience, std::function<void(bool)> done);

  const ClientHistory& history() const { return history_; }

  // What they do from now on is told, too.
  void tell(EventLines& lines) { lines_ = &lines; }

 private:
  // A client's write on its way, with the attempts that it has cost.
  struct Errand {
    std::size_t client = 0;
    std::size_t operation = 0;
    Request request;
    std::uint64_t attempts_left = 0;
    bool may_be_done = false;   // an attempt had no clear outcome
    bool acknowledged = false;  // it is only repeated
  };

  struct Session {
    std::string name;
    std::uint64_t sequence = 0;
  };

  // Of a lease, with a key that goes with it.
  struct Holder {
    std::string key;
    LeaseId lease{};  // 0: it has none
    Duration time = std::chrono::seconds(1);
    Duration sure_until{};  // by then it has ended at the earliest, in true time
  };

  void hold(Holder holder);  // this and the next two: holders.cpp
  void ask_as_holder(Node& node, Holder holder);
  void see_as_holder(Holder& holder, Duration asked, const Outcome& outcome);
  std::size_t call(Request request);
  void end(std::size_t operation, const std::optional<Outcome>& outcome);
  void rest(std::size_t client);
  void act(std::size_t client);
  void ask(Node& node, Errand errand);
  void try_again(Errand errand);
  void told(Errand errand, const std::optional<Outcome>& outcome);
  void finish(const Errand& errand, const std::optional<Outcome>& outcome);
  void put_in_session(std::size_t client, Request& request);
  Session& session_of(std::size_t client);
  Request draw_request(std::size_t client);
  Request draw_with_history(std::size_t client);
  ListRequest draw_list();
  KeyTransaction draw_transaction(const std::string& value);
  KeyRange draw_watched();  // this and the next two: watchers.cpp
  void watch(WatchRequest from);
  void see(WatchRequest from, const std::optional<Outcome>& outcome);
  void note_revisions(const Outcome& outcome);
  std::string draw_key();
  std::string new_value(std::size_t client);
  void count(const std::optional<Outcome>& outcome);

  const Nodes& nodes_;
  ClientPlan plan_;
  FrontDesk& desk_;
  Schedule& schedule_;
  Chance& chance_;
  Counts& counts_;
  ClientHistory history_;
  EventLines* lines_ = nullptr;
  std::uint64_t values_ = 0;
  std::map<std::string, Revision> seen_;  // of the keys that transactions write
  Revision last_seen_;
  std::vector<Session> sessions_;
  std::uint64_t sessions_named_ = 0;
  bool stopped_ = false;
};

}  // namespace graftd::sim
