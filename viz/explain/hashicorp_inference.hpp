#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

namespace graftd::viz::foreign {

// Servers of hashicorp/raft do not say whom they follow, nor in which term, nor that a process
// stood still. It follows from what leaders and candidates say, and is added here, so that the rest
// needs to know one kind of cluster only. Facts of programs that say it themselves pass as they
// are.
class Unsaid {
 public:
  using Take = std::function<void(const Fact&)>;

  // Nobody configures less: the library's own value. So a leader that is missed has been silent for
  // so long at least.
  static constexpr std::int64_t patience_us_min = 1'000'000;

  Unsaid(const Names& names, Take take) : names_(&names), take_(std::move(take)) {}

  // In the order of `told_us`.
  void take(const Fact& fact);
  // Nothing more will come.
  void finish();

 private:
  struct Server {
    bool speaks = false;              // its own log is there
    std::optional<story::Role> role;  // by its own words
    std::uint64_t term = 0;
    Key follows = 0;
    Key named = 0;              // the leader, as people call it
    std::int64_t won_us = 0;    // its election; 0: not known
    std::int64_t since_us = 0;  // it has led, or followed, or begun; 0: not known
    std::int64_t spoke_us = 0;
    std::optional<Fact> misses;  // a leader: the next line says in which term
    std::int64_t missed_us = 0;  // somebody has not heard it since then
    // Of the others that it does not reach as a leader: when it heard the last one, and said so.
    std::int64_t heard_us = 0;
    std::int64_t heard_told_us = 0;
  };

  struct Reign {
    Key leader = 0;
    std::uint64_t term = 0;
    std::int64_t since_us = 0;
  };

  void note(const Fact& fact);
  void add(const Fact& fact, Key speaker, Server& server);
  void on_role(const Fact& fact, Key speaker, Server& server);
  void on_follows(const Fact& fact, Key speaker, Server& server);
  void on_reason(const Fact& fact, Key speaker, Server& server);
  void on_silence(Fact fact, Key speaker, Server& server);
  void on_connected(const Fact& fact, Key speaker, Server& server);
  void miss(Server& server, std::uint64_t term);
  void lead(const Fact& fact, Key speaker, Server& server);
  void name_leader(const Fact& fact, Key leader, Server& server);
  void follow(Fact fact, Key leader, std::uint64_t term, Server& server);
  bool may_lead(Key server) const;
  bool is_fresh(const Fact& fact, const Server& server) const;

  const Names* names_;
  Take take_;
  std::map<Key, Server> servers_;
  Reign reign_;                  // the last one that is known
  bool tells_patience_ = false;  // these logs say when a leader is missed
};

}  // namespace graftd::viz::foreign
