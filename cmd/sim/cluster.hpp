#pragma once

#include "cmd/sim/check/checker.hpp"
#include "cmd/sim/check/trace_hash.hpp"
#include "cmd/sim/clients.hpp"
#include "cmd/sim/discovery.hpp"
#include "cmd/sim/network.hpp"
#include "cmd/sim/output/event_lines.hpp"
#include "cmd/sim/plan.hpp"

#include <functional>
#include <map>
#include <string>
#include <utility>

namespace graftd::sim {

// All servers, the network between them, and everybody who watches.
class Cluster final : public NodeObserver {
 public:
  // Without a maker of storages the servers have the model of a disk alone.
  explicit Cluster(const Plan& plan, MakeStorage make_storage = {});

  // The first servers, as the plan wants them.
  void boot();
  void start(std::size_t number);
  // Starts with nothing, under the same name (catalogue M16). It must not be running.
  void wipe(std::size_t number);
  // To what its disk was before its last start: when it was, and all others, who are reached, have
  // that start on their disks.
  bool can_put_back(std::size_t number) const;
  void put_back(std::size_t number);
  // Of one that is down: its disk is of no use after that.
  void try_damaged_disk(std::size_t number);
  void hint(std::size_t to, std::size_t about, bool up);

  // Each line of the trace as it comes.
  void print_with(std::function<void(const std::string&)> print) { print_ = std::move(print); }

  // The events are told as lines, too. With `only`, nobody but their reader judges: what the
  // simulator's own checker finds does not count.
  void tell(EventLines& lines, bool only) {
    lines_told_ = &lines;
    only_lines_count_ = only;
    for (const std::unique_ptr<Node>& node : nodes) {
      node->remember_times();
    }
  }

  // So is what is done to it.
  void tell_faults(FaultLines& lines) { faults_told = &lines; }

  void note(const std::string& text);

  Node* any_running();
  void deliver_from_stranger(std::size_t number, std::size_t as);
  JoinRequest join_request_of(std::size_t number) const;
  // Of another server that has the same name.
  JoinRequest join_request_of_namesake(std::size_t number);

  const Plan plan;
  Schedule schedule;
  Chance chance;
  Counts counts;
  Nodes nodes;
  Network network;
  Places places;
  Checker checker;
  FrontDesk desk;
  TraceHash hash;
  std::function<void(std::size_t number)> on_death;
  FaultLines* faults_told = nullptr;  // nobody watches

 private:
  void sends(Node& node, const Message& message) override;
  void answers(Node& node, Answer answer) override;
  void tells(Node& node, std::vector<Event> events) override;
  void wrote(Node& node, const Write& write) override;
  void wrote_state(Node& node, const StateWrite& write) override;
  void died(Node& node, std::string_view why) override;
  void found_untold(Node& node) override;
  void found_no_space(Node& node) override;
  void deliver(const Parcel& parcel);
  void greet(std::size_t a, std::size_t b);
  template <class Check>
  void judge(const Check& check);
  void make_nodes();
  void give_disk(Node& node, Disk disk, const Recovered& content);
  Member member_of(std::size_t number, MemberRole role) const;

  void print(const std::string& text);

  MakeStorage make_storage_;
  std::string encoded_;
  std::function<void(const std::string&)> print_;
  EventLines* lines_told_ = nullptr;
  bool only_lines_count_ = false;
  std::uint64_t directories_made_ = 0;
  std::map<std::size_t, Disk> copies_;  // of each server's disk, before its last start
  // The lives in which two servers have met, by their numbers, the smaller first.
  std::map<std::pair<std::size_t, std::size_t>, std::pair<std::uint64_t, std::uint64_t>> met_;
  std::map<std::size_t, std::uint64_t> deaths_told_;  // by the number of the server
};

}  // namespace graftd::sim
