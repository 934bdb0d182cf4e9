#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

namespace graftd::viz::explain {

// Servers of hashicorp/raft do not say whom they follow, nor in which term, nor that a process
// stood still. It follows from what leaders and candidates say, and is added here, so that the rest
// needs to know one kind of cluster only. Facts of programs that say it themselves pass as they
// are.
class HashicorpInference {
 public:
  using RecordCallback = std::function<void(const LogRecord&)>;

  // Nobody configures less: the library's own value. So a leader that is missed has been silent for
  // so long at least.
  static constexpr std::int64_t heartbeat_timeout_min_us = 1'000'000;

  HashicorpInference(const MemberNames& names, RecordCallback emit)
      : names_(&names), emit_(std::move(emit)) {}

  // In the order of `told_us`.
  void add(const LogRecord& record);
  // Nothing more will come.
  void finish();

 private:
  struct Server {
    bool has_log = false;                // its own log is there
    std::optional<timeline::Role> role;  // by its own words
    std::uint64_t term = 0;
    MemberKey leader = 0;
    MemberKey announced_leader = 0;  // the leader, as people call it
    std::int64_t elected_us = 0;     // its election; 0: not known
    std::int64_t since_us = 0;       // it has led, or followed, or begun; 0: not known
    std::int64_t last_logged_us = 0;
    std::optional<LogRecord> pending_timeout;  // a leader: the next line says in which term
    std::int64_t silent_since_us = 0;          // somebody has not heard it since then
    // Of the others that it does not reach as a leader: when it heard the last one, and said so.
    std::int64_t last_contact_us = 0;
    std::int64_t contact_logged_us = 0;
  };

  struct KnownLeader {
    MemberKey leader = 0;
    std::uint64_t term = 0;
    std::int64_t since_us = 0;
  };

  void pass_through(const LogRecord& record);
  void dispatch(const LogRecord& record, MemberKey source, Server& server);
  void on_role_change(const LogRecord& record, MemberKey source, Server& server);
  void on_following(const LogRecord& record, MemberKey source, Server& server);
  void on_step_down_reason(const LogRecord& record, MemberKey source, Server& server);
  void on_silence(LogRecord record, MemberKey source, Server& server);
  void on_connected(const LogRecord& record, MemberKey source, Server& server);
  void resolve_timeout(Server& server, std::uint64_t term);
  void infer_leadership(const LogRecord& record, MemberKey source, Server& server);
  void on_leader_announced(const LogRecord& record, MemberKey leader, Server& server);
  void emit_following(LogRecord record, MemberKey leader, std::uint64_t term, Server& server);
  bool may_lead(MemberKey server) const;
  bool just_lost_contact(const LogRecord& record, const Server& server) const;

  const MemberNames* names_;
  RecordCallback emit_;
  std::map<MemberKey, Server> servers_;
  KnownLeader known_leader_;    // the last one that is known
  bool logs_timeouts_ = false;  // these logs say when a leader is missed
};

}  // namespace graftd::viz::explain
