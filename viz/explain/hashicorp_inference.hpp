#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

namespace graftd::viz::explain {

// Adds the records that hashicorp/raft's logs lack. Its servers do not log which leader they
// follow, in which term, or that their process was paused. This filter infers those facts from the
// lines of leaders and candidates, so that the Correlator can treat all products alike. It also
// adjusts the time or kind of some records.
//
// Records without needs_inference, such as those of etcd and graftd, pass through unchanged. Not
// thread-safe.
class HashicorpInference {
 public:
  // Receives each output record, original or inferred. The reference is valid only during the call.
  using RecordCallback = std::function<void(const LogRecord&)>;

  // The library's default heartbeat timeout, which deployments are assumed not to lower. When a
  // follower logs a heartbeat timeout, its leader has been silent for at least this long.
  static constexpr std::int64_t heartbeat_timeout_min_us = 1'000'000;

  // Creates a filter that passes its output records to `emit`. `names` must be finalized and must
  // outlive this object.
  HashicorpInference(const MemberNames& names, RecordCallback emit)
      : names_(&names), emit_(std::move(emit)) {}

  // Processes the next record and passes zero or more records to the callback. A heartbeat timeout
  // is held back until the same server's next record. Requires: records are added in the order of
  // `logged_us`.
  void add(const LogRecord& record);
  // Emits the records that are still buffered. add() holds back each heartbeat timeout record until
  // the same server's next record, which may never come. Call it after the last add().
  void finish();

 private:
  // The known state of one server. Times are 0 if unknown.
  struct Server {
    bool has_log = false;  // True once a record from the server's own log has been seen.
    std::optional<timeline::Role> role;  // nullopt until a line reveals the role.
    std::uint64_t term = 0;
    MemberKey leader = 0;            // The leader that the server follows, or 0.
    MemberKey announced_leader = 0;  // The leader in the latest "New leader elected" line.
    std::int64_t elected_us = 0;     // When the server became leader.
    std::int64_t since_us = 0;       // When the server started, or its leader last changed.
    std::int64_t last_logged_us = 0;
    // A heartbeat timeout that waits for the server's next line, which reveals the term.
    std::optional<LogRecord> pending_timeout;
    // Since when a follower has had no heartbeat from this server.
    std::int64_t silent_since_us = 0;
    // For a leader that cannot reach some followers: its latest contact with any of them.
    std::int64_t last_contact_us = 0;
    std::int64_t contact_logged_us = 0;  // When the leader last logged such a failure.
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
  KnownLeader known_leader_;    // The most recent leader that is known.
  bool logs_timeouts_ = false;  // True once a heartbeat timeout has appeared in these logs.
};

}  // namespace graftd::viz::explain
