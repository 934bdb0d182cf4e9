#include "viz/keys/revert/controllers.hpp"

#include "viz/keys/values/kubernetes.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>

namespace graftd::viz::revert {
namespace {

// Returns the keys at which the lease may be. The API server's prefix is configurable, and at least
// a resource and a name follow it in an object's key.
std::set<std::string> possible_lease_keys(std::span<const Step> steps) {
  std::set<std::string> keys;
  for (const Step& step : steps) {
    if (!step.skipped.empty() || !step.is_object()) {
      continue;
    }
    std::string_view prefix = std::string_view(step.key).substr(0, step.key.rfind('/'));
    while (prefix.contains('/')) {
      prefix = prefix.substr(0, prefix.rfind('/'));
      keys.insert(std::string(prefix) + "/leases/kube-system/kube-controller-manager");
    }
  }
  return keys;
}

std::optional<etcdserverpb::KeyValue> read_lease(etcdclient::Client& client,
                                                 const std::string& key) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  try {
    const auto response = client.call<etcdserverpb::RangeResponse>("KV/Range", request);
    return response.kvs().empty() ? std::nullopt : std::optional(response.kvs(0));
  } catch (const grpc::CallError&) {
    return std::nullopt;
  }
}

// By default the lease lasts 15 s, after which a standby takes it over, and is renewed every 2 s. A
// longer lease is usually renewed at least four times in its duration. The upper bound keeps the
// wait within vizor's limit for a request.
std::chrono::seconds observation_time(std::string_view lease) {
  return std::chrono::seconds(
      std::clamp<std::int64_t>(values::lease_duration_seconds(lease) / 3, 15, 45));
}

}  // namespace

void require_stopped_controllers(etcdclient::Client& client,
                                 std::span<const Step> steps,
                                 const std::function<void(std::chrono::seconds)>& on_wait) {
  std::map<std::string, std::int64_t> revisions;
  std::chrono::seconds wait{};
  for (const std::string& key : possible_lease_keys(steps)) {
    if (const auto lease = read_lease(client, key)) {
      revisions[key] = lease->mod_revision();
      wait = std::max(wait, observation_time(lease->value()));
    }
  }
  if (revisions.empty()) {
    return;
  }
  on_wait(wait);
  const auto deadline = std::chrono::steady_clock::now() + wait;
  while (std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
    for (const auto& [key, revision] : revisions) {
      if (const auto lease = read_lease(client, key); lease && lease->mod_revision() != revision) {
        throw PlanError(
            "nothing was written, because kube-controller-manager is renewing its lease, and could "
            "delete the restored objects again; stop it on every control-plane node and repeat "
            "the revert, or accept that risk with `graftd client revert -force`");
      }
    }
  }
}

}  // namespace graftd::viz::revert
