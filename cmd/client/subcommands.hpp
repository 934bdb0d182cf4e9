#pragma once

#include "cmd/cli/parsing/command_spec.hpp"
#include "cmd/client/responses.hpp"
#include "net/clients/client_name.hpp"

#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The subcommands of `graftd client`. Each run_ function prints its result to the streams of its
// Context and returns the exit code (see client.hpp). It throws cli::UsageError for invalid
// operands.

namespace graftd::client {

// One subcommand of `graftd client`, such as put: its name and help, and the function that runs it.
struct Subcommand {
  cli::CommandSpec spec;
  int (*run)(Context& context);  // Returns the exit code.
  // True if the -w flag may run the subcommand repeatedly. -w is still rejected for its nested
  // commands, such as `members add`.
  bool is_read_only = false;
};

// Returns all subcommands of `graftd client`, in the order in which the help lists them.
const std::vector<Subcommand>& subcommands();

// ---- Subcommands ----

// Runs `graftd client put`, which writes one key, or several keys atomically. Returns the exit
// code.
int run_put(Context& context);
// Runs `graftd client get`, which prints the values of the given keys, or of all keys with a
// prefix. Returns the exit code, which is 1 if a named key does not exist.
int run_get(Context& context);
// Runs `graftd client del`, which deletes one key, or all keys with a prefix. Returns the exit
// code.
int run_del(Context& context);
// Runs `graftd client ls`, which lists all keys, or those with a prefix. Returns the exit code.
int run_ls(Context& context);
// Runs `graftd client txn`, which submits a JSON transaction and prints the response. Returns the
// exit code, which is 1 if a condition is false.
int run_txn(Context& context);
// Runs `graftd client compact`, which discards the MVCC history before a revision (by default the
// current one). Returns the exit code.
int run_compact(Context& context);
// Run `graftd client history`, `du` and `top`, which print a table or JSON. Return the exit code,
// which for `history` is 1 if there are no changes.
int run_history(Context& context);
int run_du(Context& context);
int run_top(Context& context);
// Runs `graftd client revert`. Returns the exit code, which is 1 if the operator has declined or a
// key could not be written.
int run_revert(Context& context);
// Runs `graftd client watch`, which prints each change to a key or prefix, or runs a program for
// it. Returns an exit code only if the watch is rejected, no endpoint responds within the timeout,
// or standard output is closed.
int run_watch(Context& context);
// Runs `graftd client lease`, which lists, grants, shows, renews or revokes leases. Returns the
// exit code.
int run_lease(Context& context);
// Runs `graftd client lock`, which waits for a distributed lock and runs a program while holding
// it. Returns the program's exit code, or 1 if -timeout ended the wait or the lock was lost.
int run_lock(Context& context);
// Runs `graftd client elect`, which runs a program while holding a distributed lock. If the lock is
// lost, it terminates the program, waits for the lock again and restarts the program. Returns the
// program's exit code.
int run_elect(Context& context);
// Runs `graftd client members`, which lists, adds, removes or promotes members. Returns the exit
// code.
int run_members(Context& context);
// Runs `graftd client leader`, which prints the leader or transfers leadership. Returns the exit
// code.
int run_leader(Context& context);
// Runs `graftd client status`, which prints the state of each endpoint. Returns 0 if all are
// healthy, 1 if there is a problem, and 3 if none responds.
int run_status(Context& context);
// Runs `graftd client snapshot`, which saves a backup of the store to a file or verifies such a
// file. Returns the exit code.
int run_snapshot(Context& context);
// Runs `graftd client bench`, which measures throughput and latency. Returns 0 if all requests
// succeeded, 1 if some failed, and 3 if none succeeded.
int run_bench(Context& context);

// ---- Shared helpers ----

// The largest request that a node can be configured to accept.
constexpr std::size_t request_bytes_max = 16 << 20;

// Returns the query parameters that select the moment `at`, and with `local` a read that may be
// stale. Each is preceded by '&'.
std::string read_parameters(const When& at, bool local = false);

// Prints a key's value: as it is, or with -decode as legible lines without the last line end.
void print_value(Context& context, const std::string& key, const std::string& value);

// Asks `question` unless -yes was given, and returns true if the command may write. The end of the
// input counts as no.
bool confirm(const Context& context, std::string_view question);

// Prints why the request with `result` has failed, and returns the exit code.
int report_failure(Context& context, const cli::CallResult& result);

// The keys that for_each_key() reads.
struct KeyQuery {
  std::string prefix;
  bool keys_only = false;
  bool local = false;  // Read the node's own state, which may be stale.
  When at{};
};

// The revision of a complete listing, or else the result of the request that cut it short.
using KeyListing = std::expected<Revision, cli::CallResult>;

// Calls `on_key` for each key that `query` selects. All pages are read at one revision.
[[nodiscard]] KeyListing for_each_key(
    cli::ClusterClient& cluster,
    KeyQuery query,
    const std::function<void(const boost::json::object&)>& on_key);

// Implements `get -prefix`: prints every key that begins with `prefix` and its value, all read at
// one revision. Returns the exit code.
int get_prefix(Context& context, const std::string& prefix);
// Implements `del -prefix`: deletes every key that begins with `prefix`, and prints the count. The
// keys are deleted atomically, in one revision. Returns the exit code.
int delete_prefix(Context& context, const std::string& prefix);

// Returns a key or value from a JSON response: the string field `name` or, for data that is not
// UTF-8, the decoded field `name` + "_base64". Returns an empty string if neither is present.
std::string bytes_field(const boost::json::object& object, std::string_view name);

// Returns the field `name` of a JSON response, or 0 if it is not a whole number of 0 or more.
std::uint64_t number_field(const boost::json::object& object, std::string_view name);

// Returns the JSON object that a successful `response` holds, or an empty one.
boost::json::object parse_object(const http::Response* response);

// Returns the client that the fields "user", "address" and "user_agent" name.
net::ClientName client_of(const boost::json::object& object);

// Returns the objects in the array `name` of `body`.
std::vector<boost::json::object> objects_in(const boost::json::object& body, std::string_view name);

// Convert a lease ID to and from etcdctl's hexadecimal form. Parsing throws cli::UsageError, also
// for a number that seems to be a decimal ID from JSON. If in doubt, it asks the cluster.
std::string format_lease_id(std::uint64_t id);
std::uint64_t parse_lease_id(Context& context, std::string_view text);

// Returns the IDs of the cluster's members, for shell completion. `typed` has the words after
// `graftd client`, whose flags select the endpoints and credentials. Returns an empty list on any
// error, or if no node responds within 500 ms.
std::vector<std::string> complete_member_ids(const std::vector<std::string>& typed);

}  // namespace graftd::client
