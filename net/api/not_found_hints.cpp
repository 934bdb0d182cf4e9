#include "net/api/not_found_hints.hpp"

#include "core/ascii.hpp"
#include "net/api/routes.hpp"

#include <algorithm>
#include <utility>

namespace graftd {

namespace {

constexpr std::string_view a_node =
    "this is a graftd node: see /v1/status for its status and /key/NAME for a key; `graftd vizor` "
    "serves the web UI on its own port";
constexpr std::string_view health = "use /livez for liveness and /readyz for readiness";
constexpr std::string_view status_hint = "use /v1/status for this node's status";
constexpr std::string_view leader = "use /v1/leader for the current leader";
constexpr std::string_view members_hint = "use /v1/members to list the members";
constexpr std::string_view transfer = "use POST /v1/leader/transfer?to=ID";
constexpr std::string_view metrics = "use /metrics for Prometheus metrics";
constexpr std::string_view version_hint = "use /version";
constexpr std::string_view keys_hint =
    "use PUT, GET or DELETE /v1/kv/NAME for one key, or POST {\"NAME\":\"value\"} to /key for "
    "several";
constexpr std::string_view transactions =
    "POST {\"if\":[...],\"then\":[...],\"else\":[...]} to /v1/txn";
constexpr std::string_view watches = "use /v1/watch?prefix=TEXT to watch keys";
constexpr std::string_view leases =
    "use POST /v1/leases?ttl=30s to grant a lease and put keys with ?lease=ID, or put a key with "
    "?ttl=30s";
constexpr std::string_view users = "use /v1/users, /v1/roles and /v1/tokens for access control";
constexpr std::string_view backups = "use /v1/snapshot to download a backup";
constexpr std::string_view no_services =
    "graftd is a key-value store and has no service catalog; /v1/members lists the nodes";
constexpr std::string_view no_sql =
    "graftd is a key-value store and does not support SQL; use /key/NAME";
constexpr std::string_view of_the_page =
    "this is a graftd node; `graftd vizor` serves that path on its own port";

using Paths = std::vector<std::string_view>;

std::vector<PathHabit> make_habits() {
  const std::vector<std::pair<std::string_view, Paths>> all = {
      {a_node, {"/", "/index.html", "/ui*", "/help", "/v1", "/api"}},
      {health,
       {"/health*",
        "/_health*",
        "/-/*",
        "/live*",
        "/alive",
        "/ready*",
        "/ping",
        "/v1/health",
        "/v1/sys/health",
        "/v1/operator/autopilot/health"}},
      {status_hint, {"/status", "/info", "/stats", "/v1/agent/self", "/v2/stats*"}},
      {leader, {"/leader", "/v1/status/leader", "/v1/sys/leader", "/v2/stats/leader"}},
      {members_hint,
       {"/members*",
        "/nodes",
        "/peers",
        "/cluster*",
        "/v1/status/peers",
        "/v1/agent/members",
        "/v1/catalog/nodes",
        "/v1/operator/raft*",
        "/v2/members*"}},
      {transfer, {"/v1/operator/raft/transfer-leader"}},
      {metrics, {"/v1/metrics", "/v1/agent/metrics", "/debug/vars"}},
      {version_hint, {"/v1/version"}},
      {keys_hint, {"/keys*", "/kv*", "/v1/key*", "/v2/keys*"}},
      {transactions, {"/txn"}},
      {watches, {"/watch*", "/v1/event*"}},
      {leases, {"/v1/session*"}},
      {users, {"/v1/acl*", "/v2/auth*"}},
      {backups, {"/backup", "/snapshot", "/db/backup"}},
      {no_services, {"/v1/agent*", "/v1/catalog*", "/v1/health/*"}},
      {no_sql, {"/db/*"}},
      {of_the_page, {"/api/*", "/ingest", "/log", "/ws"}}};
  std::vector<PathHabit> habits;
  for (const auto& [here, paths] : all) {
    for (const std::string_view typed : paths) {
      habits.push_back({typed, here});
    }
  }
  return habits;
}

bool matches(std::string_view pattern, std::string_view path) {
  return pattern.ends_with('*') ? path.starts_with(pattern.substr(0, pattern.size() - 1))
                                : path == pattern;
}

// Without what is easily typed too much: capitals, and slashes at the end.
std::string plainly(std::string_view path) {
  const std::size_t end = std::max<std::size_t>(path.find_last_not_of('/') + 1, 1);
  return lower(std::string(path.substr(0, end)));
}

std::string shown(std::string_view pattern) {
  return pattern.ends_with('*') ? std::string(pattern.substr(0, pattern.size() - 1)) + "NAME"
                                : std::string(pattern);
}

std::string what_there_is() {
  std::string all;
  std::string_view last;
  for (const ApiRouteName& route : api_route_names()) {
    if (route.pattern != std::exchange(last, route.pattern)) {
      all += (all.empty() ? "" : ", ") + shown(route.pattern);
    }
  }
  return "available endpoints: " + all;
}

// Of a path that is written plainly.
std::string advice(std::string_view path) {
  for (const ApiRouteName& route : api_route_names()) {
    if (matches(route.pattern, path)) {
      return "write it as " + shown(route.pattern);
    }
  }
  const PathHabit* closest = nullptr;
  for (const PathHabit& habit : path_habits()) {
    if (matches(habit.typed, path) &&
        (closest == nullptr || habit.typed.size() > closest->typed.size())) {
      closest = &habit;
    }
  }
  return closest == nullptr ? what_there_is() : std::string(closest->here);
}

}  // namespace

const std::vector<PathHabit>& path_habits() {
  static const std::vector<PathHabit> habits = make_habits();
  return habits;
}

std::string nothing_at(std::string_view path) {
  return "no endpoint at " + std::string(path) + "; " + advice(plainly(path));
}

}  // namespace graftd
