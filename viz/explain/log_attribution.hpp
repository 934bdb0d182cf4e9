#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace graftd::viz::foreign {

// Whose a log is when no line says so: as JSON, hashicorp/raft leaves its own address out. It is of
// the server that it never speaks of as another one, and that no other log is of.
class Owners {
 public:
  // The next ones stay without an owner.
  static constexpr std::size_t logs_max = 256;

  // What one log says of servers.
  struct Log {
    std::uint32_t file = 0;
    std::string title;  // what it is called
    Key place = 0;      // stands for who writes it
    bool terse = false;
    bool known = false;
    bool leads = false;
    bool names_all = false;    // who led has named all others
    std::vector<Key> servers;  // of the cluster
    std::set<Key> itself;
    std::set<Key> others;
    std::set<Key> leaders;  // that it has followed
    bool commands = false;  // it says what only a leader does

    void hear(const Told& told);
  };

  void add(Log log);
  // Call it when all logs are read, before names are settled.
  void settle(Names& names);

 private:
  enum class By : std::uint8_t { its_words, title, what_is_left };

  std::vector<Key> candidates(const Log& log, const Names& names, By by) const;
  bool find(Log& log, Names& names, By by);
  void find_leader(Names& names);

  std::vector<Log> logs_;
  std::vector<Key> servers_;  // of the log that knows most of them
  std::set<Key> owned_;       // members whose log is known
};

// Logs of several clusters in one heap: each has its own terms and leaders, so only one is told.
class Clusters {
 public:
  // Further ones are taken as if their lines did not say it.
  static constexpr std::size_t clusters_max = 64;

  void note(const std::string& cluster, Key member, std::int64_t at_us);
  // Call it when names are settled. Told is the one with the most members; of equals the newest.
  void settle(const Names& names);

  bool is_left_out(Key member) const { return left_out_.contains(member); }

  // Members of the others.
  const std::set<Key>& left_out() const { return left_out_; }

  const std::string& told() const { return told_; }

 private:
  struct Cluster {
    std::set<Key> members;
    std::int64_t last_us = 0;
  };

  std::map<std::string, Cluster> clusters_;
  std::set<Key> left_out_;
  std::string told_;
};

}  // namespace graftd::viz::foreign
