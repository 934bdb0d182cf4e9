#pragma once

#include "net/etcdclient/client.hpp"
#include "viz/keys/revert/plan.hpp"

#include <functional>
#include <span>

// Puts keys back as they were, through the etcd API. `graftd client revert` and the web UI both use
// this module.
//
// A Planner (plan.hpp) compares the past with the present. The plan is written in transactions that
// require each key to be as the preview saw it. A revert keeps no state, so a second run finds and
// writes what an interrupted one has left.
//
// The functions block, and throw like etcdclient::Client.

namespace graftd::viz::revert {

// Receives one key that a Scope covers.
using KeyVisitor = std::function<void(const std::string& key, Stored stored)>;

// Calls `visit` for the keys that `scope` covers at `revision`, or at the latest revision if that
// is 0. Returns the revision that was read.
Revision read_keys(etcdclient::Client& client,
                   const Scope& scope,
                   Revision revision,
                   const KeyVisitor& visit);

// Returns the answers of the cluster for Planner::finish(). `client` must outlive them.
Questions ask(etcdclient::Client& client);

// Writes the steps that are not skipped, in their order, and calls `on_done` after each. A step
// that cannot be written gets a reason in Step::skipped first. Each Kubernetes object gets a
// revision of its own, because a Kubernetes client resumes a watch after the revision of its last
// event, and would miss the rest of that revision.
void write_steps(etcdclient::Client& client,
                 std::span<Step> steps,
                 const std::function<void(const Step&)>& on_done);

// The most keys in one transaction. etcd allows 128 by default.
constexpr std::size_t batch_keys_max = 64;

}  // namespace graftd::viz::revert
