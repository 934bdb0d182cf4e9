#pragma once

#include "cmd/node/options/options.hpp"
#include "core/event/event.hpp"
#include "net/sinks/stream.hpp"

// `graftd node`: the process that runs one member of a cluster.
//
// Raft and the key-value store (core/) are a deterministic state machine without I/O. This module
// connects that replica to sockets, disks, clocks and signals, and manages the life cycle around
// it:
//
//   1. options/          Flags, environment and -config file become an Options.
//   2. process.hpp       Process opens the client port (serving/client_server.hpp), which rejects
//   requests
//                        at first.
//   3. cluster/          open_store() recovers the data directory, and creates or joins a cluster
//                        as core/formation decides.
//   4. running_node.hpp  RunningNode opens the peer port and runs the replica on the event loop.
//   5. serving/          Shutdown drains requests and stops the loop.
//
// A node that may have to leave its cluster for another one repeats steps 2 to 5 in the same
// process. `graftd node check` runs only step 1 and the checks in preflight/preflight.hpp.
//
// The files in this folder build on options/, cluster/, monitoring/ (metrics and health reports)
// and log/ (the messages of a running node), which include none of them.
//
// The replica and the peer connections are used only on the thread of the event loop, called "the
// loop" in this module. Blocking work runs elsewhere and posts its result to the loop: log and
// snapshot writes (storage/disk_threads.hpp) and queries to other nodes
// (cluster/background_task.hpp). Client connections may have threads of their own (-http-threads).
//
// The exit code is 0 after a signal or a removal from the cluster, 1 if the node cannot run, 2 for
// an invalid configuration, 3 if no member responded in time, and 4 if the cluster rejected the
// node.

namespace graftd::node {

// Sets up the process's heap, log and signals, runs a node until it stops, and returns the exit
// code. Throws std::runtime_error if a port, a certificate or the data directory cannot be used.
int run_node(const Options& initial_options);

// Returns the event that announces a node's start, with its version, host, addresses and Raft
// timeouts. The replica adds the fields that describe the recovered state.
event::NodeStart make_start_event(const Options& options, bool has_converted);

// Returns the settings of the event stream, whose destinations come from -events (a file or
// standard output) and -vizor. There may be no destination.
sinks::Options make_event_stream_options(const Options& options);

}  // namespace graftd::node
