#pragma once

#include "cmd/chaos/host.hpp"
#include "cmd/cli/parsing/environment.hpp"

#include <ostream>
#include <string>
#include <vector>

// `graftd chaos` injects faults into a running cluster and undoes them. There are three kinds:
//
//  * Kernel faults delay, drop, duplicate, corrupt, reorder or rate-limit this machine's packets
//    with tc and netem, or block them with nftables. They require CAP_NET_ADMIN.
//  * In-process faults (`-on NODE`, `split`, `clients`) affect the Raft messages or the clients of
//    nodes with -chaos. They are set through the HTTP API and need no privilege (node_faults.hpp).
//  * Process faults kill, pause or resume a node on this machine with a signal (signals.hpp).
//
// cluster.hpp finds nodes by name, and active_faults.hpp lists and clears faults of all kinds.
//
// A kernel fault passes through these stages:
//
//   options.hpp      command line -> Options (unvalidated flag values)
//   request.hpp      Options -> Fault (fault.hpp); validates values and resolves host names
//   status.hpp       reads the current qdiscs from the kernel -> ObservedState
//   plan.hpp         Fault + ObservedState -> Plan (commands and undo commands); pure functions
//   injector.hpp     writes a FaultRecord (fault_record.hpp), runs the plan and later undoes it
//   tool_errors.hpp  runs commands and translates their errors into messages and exit codes
//   event.hpp        reports the beginning and end of the fault to vizor, the web UI
//
// A forgotten kernel fault can cut a machine off the network, so these invariants hold:
//
//  * A fault's record is fsynced before the kernel is changed, and stays until the fault is undone.
//    If the process that should undo a fault dies, the next injection or `clear -stale` undoes it.
//  * A plan that fails halfway is rolled back.
//  * Only objects that graftd created are removed. Another program's root qdisc is replaced only
//    with -force, and is not restored afterward.
//
// Subprocesses, HTTP, the clock, signals and /proc are reached through the Host interface
// (host.hpp), which tests replace. Invalid input throws cli::UsageError; other failures throw
// Error, which carries the exit code. The module is Linux-only and does not inject disk or clock
// faults.
//
// doctor.hpp reports which faults a machine supports.

namespace graftd::chaos {

// Sends `request` on a new connection and waits for the response until its timeout. A
// request to a node uses the process's credentials; a request to vizor uses the token in its URL.
// If no response arrives, the result has status 0 and the error message as its body. This is the
// production HTTP handler of SystemHost.
HttpResponse call_http(const HttpRequest& request);

// Runs `graftd chaos` against `host` and returns its exit code (see ExitCode). `arguments` are the
// words after "chaos". An Error is printed to `err` and becomes the exit code; an invalid command
// line throws cli::UsageError. Used by the web UI and by tests.
int run_chaos(std::vector<std::string> arguments,
              const cli::Environment& environment,
              Host& host,
              std::ostream& out,
              std::ostream& err);

}  // namespace graftd::chaos
