#pragma once

#include "test/scenarios/scenario_cluster.hpp"

#include <map>
#include <string>
#include <vector>

// Scenarios are scripted tests, each of one Raft rule. A scenario drives real replicas message by
// message and compares what they do with the output recorded in its *.scenario file. Nothing
// happens spontaneously: clocks stand still and messages stay in flight until a command says
// otherwise. Most file names begin with the ID of a failure case in docs/internals/reliability.md.
//
// script.hpp parses the files, this file interprets the commands, scenario_cluster.hpp runs the
// replicas, and main.cpp is the program graftd_scenarios. Its flag --rewrite records the actual
// output as the expected output.
//
// ---- File format ----
//
// A file is a sequence of blocks. A block consists of optional comment lines, one command per line,
// the line "---", and the exact output of the commands, which ends at the next empty line. The
// output "nothing" means that the commands print nothing. All blocks of a file share one cluster.
//
//   # n0 wins the first election.
//   cluster n0 n1 n2
//   quiet tick n0
//   quiet stabilize
//   status n0
//   ---
//   n0: leader t2, log 1 2, commit 2, vote n0
//
// Below, S and T are servers, which are named n0, n1 and so on. MS is a number of milliseconds. A
// MEMBER is a voter such as n2 or a learner such as n2=learner. Brackets mark optional arguments.
//
// ---- Setup ----
//
//   cluster MEMBER...     Replaces all servers with these and starts them as followers in term 1.
//                         Each log has one entry: the configuration, at index 1 and term 1.
//   server S              Starts S with an empty disk, for example to join it later.
//   members MEMBER...     Sets the configuration that `log` uses. `cluster` also sets it.
//   log S TERM [E...]     Starts S in term TERM with a new log: the configuration entry, followed
//                         by one put for each term E. If S already exists, this acts like a
//                         rollback of its disk, and also resets its clock.
//   option NAME NUMBER    Sets a field of replica::Options for servers that start afterwards:
//                         append_bytes_max, append_entries_max, apply_slice_work,
//                         inflight_messages_max, promote_lag_max, read_slice_work, sessions_max,
//                         snapshot_bytes_max, snapshot_chunk_bytes_max, trailing_logs,
//                         uncommitted_bytes_max, remove_unreachable_after_ms or session_ttl_ms.
//                         quota_bytes sets the quota of the members in later `cluster`, `members`
//                         and `join` commands. Unless commit_notices is 1, the network loses every
//                         request that only announces a commit, so that followers lag behind.
//
// ---- Time ----
//
// Each server has its own clock, which starts at 0. For `sleep` and `wait`, S may be * for all.
//
//   tick S                Advances the clock to the next timer deadline and runs the due timers.
//   sleep S MS            Advances the clock without running timers.
//   wait S MS             Advances the clock and runs each timer that becomes due on the way.
//   clock S MS            Sets the wall clock MS ahead of the monotonic clock.
//
// The election timeout is a pseudorandom time between 500 and 1,000 ms. To make it expire exactly
// once, use `sleep S 1000` and then `tick S`. During a `wait` it may expire several times, and a
// `tick` alone may reach another timer first.
//
// ---- Network ----
//
// A LINK such as n0>n1 selects the messages in flight from n0 to n1; either side may be *. COUNT
// limits the selection to the oldest COUNT messages. A message to a server that is down is lost.
//
//   deliver LINK [COUNT]    Delivers the messages, oldest first. The responses stay in flight.
//   deliver_newest LINK [COUNT]
//                           Delivers only the newest of the messages, which reorders them.
//   drop LINK [COUNT]       Discards the messages.
//   hold NAME LINK [COUNT]  Moves the messages out of the network and appends them to list NAME.
//   release NAME            Delivers the messages in list NAME and empties the list.
//   replay NAME             Delivers copies of the messages in list NAME and keeps the list.
//   stabilize [S...]        Delivers messages until none is in flight. If servers are listed,
//                           drops the messages from or to any other. Fails after 5,000 messages.
//   tick_and_stabilize S N [T...]
//                           Repeats `tick S` and `stabilize T...` N times.
//   down S T                Notifies S that its connection to T broke. Drops no messages.
//   up S T                  Notifies S that its connection to T is established.
//
// ---- Client requests ----
//
// A request is submitted to S with a timeout of 60 s on the clock of S. The response is printed by
// whichever command causes it. "as a-3:4" makes a write number 4 in the session a-3.
//
//   open_session S TEXT   Opens the session TEXT-INDEX, where INDEX is that of its log entry.
//   put S KEY=VALUE [as SESSION:N]
//   delete S KEY [as SESSION:N]
//   get S KEY             A linearizable read.
//   local_get S KEY       A read of the state that S has applied.
//   local_list S TEXT     A local read of all keys that start with TEXT.
//   compact S             Compacts the MVCC history up to the current revision.
//   delete_prefix S TEXT  A transaction that deletes all keys that start with TEXT.
//   join S T [MODE]       Requests that the existing server T be added. MODE is `learner` (T is
//                         not promoted automatically), `wrong_storage_id` or `other_address` (the
//                         request has other addresses and no storage ID). With the last two, T
//                         need not exist.
//   promote S T           Promotes the learner T to a voter.
//   remove S T [no_round_trip]
//                         Removes T. Before a promotion or removal, the leader checks that the
//                         members respond. Both commands deliver that round trip, except with
//                         `no_round_trip`, which leaves the messages in flight.
//   member S add|add_learner|update|promote|remove ID [T...]
//                         A change by etcd's rules, with the peer URLs of the servers T. ID is a
//                         number, or the name of a member that did not use `claim`.
//   claim S T ID          Requests that the existing server T become the unstarted member ID.
//   transfer S [T]        Transfers leadership to T, or to a voter that the leader chooses.
//
// ---- Processes and disks ----
//
// Disk writes complete immediately unless they are held.
//
//   crash S               Stops S. Its incomplete writes are lost; its messages stay in flight.
//   start S               Starts S from its disk.
//   wipe S                Stops S and gives it an empty disk with a new storage ID.
//   backup S              Saves a copy of the disk of S.
//   restore S             Stops S and rolls its disk back to the copy that `backup` saved.
//   log_writes S held|free
//                         Holds log writes, or completes the pending one and stops holding them.
//   finish_log_write S    Completes the pending log write, if any. Later ones are still held.
//   snapshot_writes S held|free
//                         Holds snapshot writes, or completes the pending one and stops holding.
//   finish_snapshot_write S
//                         Completes the pending snapshot write, if any.
//   space S enough|low|none
//                         Reports the free disk space to S. `none` also holds log and snapshot
//                         writes; the other two values release both.
//
// ---- Inspection ----
//
//   status [S]            Prints the role, term and commit index of S or of all servers, and from
//                         the disk the snapshot position, the term of each entry, and the vote.
//   durable S             Prints the highest log index that S considers persisted.
//   quota S               Prints the quota, its usage, the compacted revision and the alarm of S.
//   in_flight             Prints the messages in flight.
//   quiet COMMAND         Runs COMMAND and discards its output, except for an error.
//
// ---- Output ----
//
// "t3" means term 3, and "5@2" means index 5 of term 2. test/sim/checked/describe.cpp formats the
// messages, events and responses.
//
//   > n0>n1 t2 ...        A message was delivered.
//   x n0>n1 t2 ...        A message was discarded because of a storage ID mismatch.
//   n0 t2 ...             A server emitted an event. A held log write can delay events.
//   n0 responds: ...      A server responded to a client request.
//   error: ...            The command was invalid or failed. The scenario continues.

namespace graftd::scenarios {

// Executes the commands of one scenario on a cluster that is initially empty. The commands are
// described at the top of this file. Not thread-safe.
class Interpreter {
 public:
  // Executes one command and returns its output as newline-terminated lines, which may be none. If
  // the command is invalid or throws, returns one line that begins with "error:". A blank line
  // does nothing.
  std::string run(const std::string& line);

  ScenarioCluster& cluster() { return cluster_; }

 private:
  using Tokens = std::vector<std::string>;

  void execute(const Tokens& tokens);
  // Each of these four executes one group of commands, and returns false if `command` is not in its
  // group.
  bool execute_setup(const std::string& command, const Tokens& args);
  bool execute_server(const std::string& command, const Tokens& args);
  bool execute_network(const std::string& command, const Tokens& args);
  bool execute_client(const std::string& command, const Tokens& args);

  void make_cluster(const Tokens& names);
  void make_log(const Tokens& tokens);
  void set_option(const std::string& name, std::uint64_t value);
  // Implements `stabilize`. Drops messages that involve a server outside `names`, unless `names` is
  // empty.
  void deliver_until_idle(const Tokens& names);
  void show_status(const NodeId& id);
  void show_quota(const NodeId& id);
  Configuration parse_members(const Tokens& tokens) const;
  // Removes the messages that "LINK [COUNT]" selects from the network and returns them, oldest
  // first.
  std::list<ScenarioCluster::Packet> extract_packets(const Tokens& link_and_count);
  void deliver_all(std::list<ScenarioCluster::Packet> packets);

  ScenarioCluster cluster_;
  Configuration members_;  // The configuration that `log` writes as the first entry.
  std::uint64_t quota_bytes_ = 0;
  std::map<std::string, std::list<ScenarioCluster::Packet>> held_;  // The lists of `hold`, by name.
  std::map<NodeId, sim::Disk> disk_backups_;  // The copies that `backup` saved.
};

}  // namespace graftd::scenarios
