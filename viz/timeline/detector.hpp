#pragma once

#include "viz/timeline/cluster.hpp"
#include "viz/timeline/raw_incident.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace graftd::viz::story {

// Takes signs in the order of time and puts those together that belong to one incident. A value:
// whoever wants to know what the last signs come to goes on with a copy.
//
// It tells of one cluster: of the one that most servers speak in, where some have founded another,
// or all began anew with nothing.
class Chronicle {
 public:
  explicit Chronicle(std::size_t members_max) : cluster_(members_max) {}

  void take(Sign sign);
  // Nobody has said anything of interest until then.
  void pass(std::int64_t now_us);
  // What ends by itself until then, at its own time.
  void pass_due(std::int64_t until_us);

  const Cluster& cluster() const { return cluster_; }

  const std::deque<Reign>& reigns() const { return reigns_; }

  // In the order in which they began.
  const std::vector<Episode>& episodes() const { return episodes_; }

  // Takes out those that were over before this time: nothing changes them any more.
  std::vector<Episode> take_over(std::int64_t before_us);
  void forget_member(std::size_t place);

 private:
  // What was said so long before an incident may belong to it.
  static constexpr std::int64_t recent_us = 20'000'000;
  static constexpr std::size_t recent_max = 512;
  static constexpr std::size_t faults_max = 64;
  static constexpr std::size_t reigns_max = 400;
  // Beyond, those that are over can not change any more; beyond twice as many, the oldest one is
  // forgotten.
  static constexpr std::size_t episodes_max = 64;
  // Beyond, the one that was heard of longest ago is forgotten.
  static constexpr std::size_t others_max = 4;

  // What was before a sign, to be compared with what is after it.
  struct Before {
    States states;
    std::optional<Reigned> reign;
    bool led = false;
    std::vector<std::string> away;
    Lost loss;  // of the leader, if this sign tells of it
  };

  struct PastFault {
    Moment begun;
    std::optional<Moment> ended;
  };

  // Another cluster of the same servers: its terms and entries say nothing of this one.
  struct Other {
    std::string run;
    Cluster cluster;
    std::deque<Moment> recent;
  };

  bool is_of_another(const Sign& sign);
  void leave_others(const Sign& sign);
  Other& other_of(const std::string& run);
  bool is_better(const Cluster& other, std::size_t more) const;
  void choose_cluster(const When& when);
  void tell_of(Other& other, const When& when);
  void keep_places();

  Before look(const Sign& sign) const;
  void compare(const Before& before, const Sign& sign);
  void remember(const Moment& moment);
  void remember_fault(const Moment& moment, const Fault& fault);
  void give(const Moment& moment);
  void give_once(const Moment& moment);
  bool concerns(const Episode& episode, const Sign& sign) const;

  void begin(const Before& before, const Sign& sign);
  bool is_beginning(const Sign& sign) const;
  void win(const Before& before, const Sign& sign);
  bool is_only_found(const Sign& sign) const;
  bool is_unseen(const Sign& sign) const;
  bool finds_leader(const Sign& sign);
  void lose_leader(const Before& before, const Reigned& leader);
  void go_away(const Before& before, const Sign& sign, const std::string& name);
  void note_majority(const When& when);
  void note_back(const When& when);
  void put_right(Episode& episode) const;
  void note_reign(const Reigned& reign);
  void end_reign(const When& when);
  void note_members(const Before& before, const Moment& moment, const MembersChanged& change);
  void note(const Before& before, const Moment& moment);
  void note_full(const Before& before, const Moment& moment, const Full& full);

  Episode& open(Episode::About about, const Before& before, const Lost& first);
  Episode* without_leader();
  Episode* handed_over_by(const std::string& leader, std::int64_t since_us);
  Episode* others_away_since(std::int64_t since_us);
  Lost first_loss(const Sign& sign) const;
  bool is_well(const std::string& name) const;
  std::vector<std::string> away() const;

  Cluster cluster_;
  std::string run_;
  std::deque<Other> others_;  // the last one was heard of last
  std::deque<Moment> recent_;
  States earlier_;  // before all of them
  std::vector<PastFault> faults_;
  std::deque<Reign> reigns_;  // the last one goes on while its end is 0
  std::vector<Episode> episodes_;
  std::int64_t now_us_ = 0;
};

}  // namespace graftd::viz::story
