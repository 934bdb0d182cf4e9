#pragma once

#include "net/etcdclient/client.hpp"
#include "viz/keys/revert/plan.hpp"

#include <chrono>
#include <functional>
#include <span>

namespace graftd::viz::revert {

// Throws PlanError if `steps` would write a Kubernetes object while kube-controller-manager runs,
// whose garbage collector can delete a restored object again. Also throws like etcdclient::Client.
//
// The controller manager counts as running if the revision of its leader lease changes. To find
// out, this function calls `on_wait` and then blocks for up to that long. It returns at once if the
// lease is missing or the user may not read it.
void require_stopped_controllers(etcdclient::Client& client,
                                 std::span<const Step> steps,
                                 const std::function<void(std::chrono::seconds)>& on_wait);

}  // namespace graftd::viz::revert
