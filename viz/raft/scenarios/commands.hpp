#pragma once

#include "viz/raft/scenarios/arguments.hpp"
#include "viz/raft/scenarios/scenario_cluster.hpp"

#include <list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

// A scenario is a script that drives real replicas message by message. Nothing happens
// spontaneously: clocks stand still and messages stay in flight until a command says otherwise, so
// a script always has the same outcome. The tests in test/simulation/scenarios compare that outcome
// with the output that is recorded in their files, and the lessons (viz/raft/lessons) show it in
// the web UI. docs/reference/scenarios.md describes the language.
//
//   script.hpp            splits a file into blocks
//   arguments.hpp         splits a command into validated words
//   commands.hpp          executes the commands
//   scenario_cluster.hpp  runs the replicas with their clocks and disks
//   network.hpp           holds the messages in flight
//   omissions.hpp         takes one of Raft's rules out of the replicas
//   observer.hpp          reports what happens, and broadcast.hpp does so to several observers
//
// Commands are validated, but a valid script can still set up a state that Raft never reaches and
// that fails an ensure(), or run without end. Run untrusted scripts in a process of their own.

namespace graftd::scenarios {

// The cluster of a scenario, and what its commands remember for later commands.
struct Session {
  explicit Session(Observer& observer) : cluster(observer) {}

  ScenarioCluster cluster;
  Configuration members;  // The configuration that `log` writes as the first entry.
  std::uint64_t quota_bytes = 0;
  Duration request_timeout = std::chrono::seconds(60);
  std::map<std::string, std::list<Packet>> held;  // The lists of `hold`, by name.
  std::map<NodeId, sim::Disk> disk_backups;       // The copies that `backup` saved.
};

// Executes the commands of one scenario on a cluster that is initially empty. Not thread-safe.
class Interpreter {
 public:
  Interpreter();

  // `observer` must outlive this object.
  explicit Interpreter(Observer& observer) : session_(observer) {}

  // Executes one command and returns its output as newline-terminated lines, which may be none. A
  // blank line does nothing. Throws CommandError if the command is invalid, and
  // sim::InvariantViolation if a server writes what its disk cannot store.
  std::string execute(std::string_view line);
  // Like execute(), but returns a line that begins with "error:" instead of throwing.
  std::string run(std::string_view line);

  ScenarioCluster& cluster() { return session_.cluster; }

 private:
  Session session_;
};

// How a command relates to what a student can do on the page of the lessons.
enum class CommandKind : std::uint8_t {
  delivery,    // It delivers messages in flight, as a student can do one by one.
  control,     // Any other command that a control of the page offers.
  inspection,  // It only prints.
  other
};

inline bool is_on_page(CommandKind kind) {
  return kind == CommandKind::delivery || kind == CommandKind::control;
}

// Returns the kind of the command in `line`. Throws CommandError if there is no such command.
CommandKind kind_of_command(std::string_view line);

// Return the syntax of each command, such as "put S KEY=VALUE [as SESSION:N]". The lessons suggest
// only the basic commands, because they show neither the output nor the effect of most others.
std::vector<std::string_view> basic_command_usages();
std::vector<std::string_view> page_command_usages();  // The basic ones that are is_on_page().
std::vector<std::string_view> test_command_usages();

// Returns a sentence about the basic command that has this syntax.
std::string_view help_for(std::string_view usage);

}  // namespace graftd::scenarios
