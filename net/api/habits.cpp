#include "net/api/habits.hpp"

#include "core/characters.hpp"
#include "net/api/kv.hpp"

#include <algorithm>
#include <utility>

namespace graftd {

namespace {

constexpr std::string_view a_node =
    "this is a node of graftd: /v1/status tells how it is, /key/NAME what a key holds; the page is "
    "that of `graftd vizor`, on a port of its own";
constexpr std::string_view health =
    "/livez tells whether this node works, /readyz whether it can take requests";
constexpr std::string_view status_hint = "/v1/status tells how this node is";
constexpr std::string_view leader = "/v1/leader tells who leads";
constexpr std::string_view members = "/v1/members has the members";
constexpr std::string_view transfer = "post to /v1/leader/transfer?to=ID";
constexpr std::string_view metrics = "/metrics has the figures, for Prometheus";
constexpr std::string_view version_hint = "/version tells it";
constexpr std::string_view keys_hint =
    "put, get or delete the bytes of a key at /v1/kv/NAME; post {\"NAME\":\"value\"} to /key for "
    "several at once";
constexpr std::string_view transactions =
    "post {\"if\":[...],\"then\":[...],\"else\":[...]} to /v1/txn";
constexpr std::string_view watches = "/v1/watch?prefix=TEXT tells what happens to keys";
constexpr std::string_view leases =
    "post to /v1/leases?ttl=30s for a lease, and put keys with ?lease=ID, or with ?ttl=30s alone";
constexpr std::string_view users = "/v1/users, /v1/roles and /v1/tokens say who may do what";
constexpr std::string_view backups = "/v1/snapshot has the whole store as it is now";
constexpr std::string_view no_services =
    "graftd holds keys and values, and knows no services; the nodes themselves are in /v1/members";
constexpr std::string_view no_sql = "graftd holds keys and values, and knows no SQL: /key/NAME";
constexpr std::string_view of_the_page =
    "this is a node; `graftd vizor` has that, on a port of its own";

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
      {members,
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
  return "there are " + all;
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
  return "there is nothing at " + std::string(path) + "; " + advice(plainly(path));
}

}  // namespace graftd
