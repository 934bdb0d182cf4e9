#include "cmd/node/membership.hpp"

#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/peer_query.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"
#include "net/rest/routes.hpp"

#include <boost/json.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <thread>
#include <utility>

namespace graftd::node {
namespace {

namespace json = boost::json;
using Clock = std::chrono::steady_clock;

constexpr Duration connect_timeout = std::chrono::seconds(2);
constexpr Duration status_timeout = std::chrono::milliseconds(300);
constexpr Duration backoff_min = std::chrono::milliseconds(50);
constexpr Duration backoff_max = std::chrono::seconds(1);
constexpr Duration join_attempt_timeout_max =
    std::chrono::seconds(5);  // The wait for the response to one join request.

// Ticks without a leader before RemovalDetector queries the members. An election is normally over
// by then, and a slow one only costs a needless query.
constexpr int ticks_before_query = 2;
// A follower keeps reporting its last leader, so only a contact within this time counts.
constexpr std::int64_t leader_contact_ms_max = 1000;
// The member that responds may be a deposed leader, or may report a change that is later rolled
// back. A real removal is still reported by the next query.
constexpr int confirmations_required = 2;
// A rejected handshake is reported only once, and a single query for its cause may time out.
constexpr int forced_cluster_checks = 3;

std::string string_field(const json::object& object, std::string_view name) {
  const json::value* found = object.if_contains(name);
  return found != nullptr && found->is_string() ? std::string(found->as_string()) : "";
}

// Returns nullopt unless `response` is a 200 from a graftd node with a JSON object as its body.
std::optional<json::object> parse_json_response(const http::Response& response) {
  boost::system::error_code error;
  json::value value = json::parse(response.body, error);
  if (response.status != 200 || !http::is_from_node(response) || error || !value.is_object()) {
    return std::nullopt;
  }
  return std::move(value.as_object());
}

// 64-bit IDs are sent as hexadecimal strings, because many JSON parsers round large numbers.
std::uint64_t parse_hex(const std::string& text) {
  return text.empty() ? 0 : std::strtoull(text.c_str(), nullptr, 16);
}

Configuration parse_members(const json::object& body) {
  Configuration configuration;
  const json::value* members = body.if_contains("members");
  if (members == nullptr || !members->is_array()) {
    return configuration;
  }
  for (const json::value& value : members->as_array()) {
    if (!value.is_object()) {
      continue;
    }
    const json::object& member = value.as_object();
    configuration.members[NodeId{string_field(member, "id")}] = {
        .role = string_field(member, "role") == "voter" ? MemberRole::voter : MemberRole::learner,
        .raft_address = string_field(member, "raft_address"),
        .http_address = string_field(member, "http_address"),
        .storage_id = {parse_hex(string_field(member, "storage_id"))}};
  }
  return configuration;
}

// Returns a configuration that contains only the node that sent `status`.
Configuration parse_member_from_status(const json::object& status) {
  Configuration configuration;
  configuration.members[NodeId{string_field(status, "id")}] = {
      .role = MemberRole::learner,
      .raft_address = string_field(status, "raft_address"),
      .http_address = string_field(status, "http_address"),
      .storage_id = {parse_hex(string_field(status, "storage_id"))}};
  return configuration;
}

// The result of one attempt. An error is retried unless it has `rejected` set.
template <class T>
using AttemptResult = std::variant<T, JoinError>;

// Calls `attempt` for each endpoint in rounds, with exponential backoff, until it succeeds or is
// rejected. A round in which every endpoint belongs to another cluster counts as a rejection. The
// timeout is ignored once an attempt reports that this node is a member.
template <class T>
AttemptResult<T> retry_endpoints(const std::vector<HostPort>& endpoints,
                                 Duration timeout,
                                 const std::atomic<bool>& canceled,
                                 const std::function<AttemptResult<T>(const HostPort&)>& attempt) {
  const Clock::time_point deadline = Clock::now() + timeout;
  JoinError last_error{.rejected = false, .message = "stopped before any member was contacted"};
  Duration backoff = backoff_min;
  bool is_member = false;
  while (!canceled) {
    bool all_wrong_cluster = true;
    for (const HostPort& endpoint : endpoints) {
      AttemptResult<T> result = attempt(endpoint);
      if (std::holds_alternative<T>(result) || std::get<JoinError>(result).rejected) {
        return result;
      }
      last_error = std::get<JoinError>(std::move(result));
      is_member = is_member || last_error.is_member;
      all_wrong_cluster = all_wrong_cluster && last_error.wrong_cluster;
    }
    if (all_wrong_cluster) {
      last_error.rejected = true;
      break;
    }
    if (!is_member && Clock::now() + backoff >= deadline) {
      break;
    }
    std::this_thread::sleep_for(backoff);
    backoff = std::min(2 * backoff, backoff_max);
  }
  return last_error;
}

AttemptResult<ClusterInfo> fetch_cluster_info(const HostPort& endpoint) {
  http::Client connection = cli::make_node_client(endpoint, connect_timeout);
  const auto status = connection.call({.method = "GET", .target = "/v1/status"}, connect_timeout);
  if (!status) {
    return JoinError{.message = status.error().message, .has_hint = status.error().is_permanent};
  }
  const std::optional<json::object> body = parse_json_response(*status);
  const ClusterId cluster{body ? string_field(*body, "cluster") : ""};
  if (cluster.text.empty()) {
    return JoinError{.message = cli::describe_failure(endpoint, status),
                     .node_responded = http::is_from_node(*status),
                     .has_hint = http::is_from_node(*status) && status->status == 400};
  }
  const auto members =
      connection.call({.method = "GET", .target = "/v1/members?timeout=1s"}, connect_timeout);
  if (!members) {
    return JoinError{false, members.error().message};
  }
  const std::optional<json::object> members_body = parse_json_response(*members);
  if (!members_body) {
    return JoinError{.message = cli::describe_failure(endpoint, members),
                     .node_responded = http::is_from_node(*members)};
  }
  const json::value* keys = body->if_contains("keys");
  return ClusterInfo{
      cluster,
      parse_members(*members_body),
      keys != nullptr && keys->is_int64() ? static_cast<std::uint64_t>(keys->as_int64()) : 0};
}

// Returns nullopt if the request fails, for example because there is no leader.
std::optional<Configuration> fetch_members(http::Client& connection) {
  const auto members = connection.call({.method = "GET", .target = "/v1/members"}, connect_timeout);
  const std::optional<json::object> members_body =
      members ? parse_json_response(*members) : std::nullopt;
  return members_body ? std::optional(parse_members(*members_body)) : std::nullopt;
}

bool is_member(http::Client& connection, const raft::Identity& identity) {
  const std::optional<Configuration> members = fetch_members(connection);
  const Member* self = members ? members->find(identity.node) : nullptr;
  return self != nullptr && self->storage_id == identity.storage_id;
}

std::string wrong_cluster_message(const HostPort& endpoint,
                                  const std::string& cluster,
                                  const raft::Identity& identity,
                                  bool was_member) {
  const std::string prefix =
      fmt::format("{} belongs to cluster {}, ", to_string(endpoint), cluster);
  return was_member
             ? fmt::format(
                   "{}{} to cluster {}, where it stays; take that address out of -join or -peers, "
                   "or, to move this node there, start it with another, empty directory",
                   prefix,
                   identity.node.text,
                   identity.cluster.text)
             : fmt::format(
                   "{}this data directory to cluster {}; use another directory, or join its own "
                   "cluster",
                   prefix,
                   identity.cluster.text);
}

std::string removed_message(const Options& options, const raft::Identity& identity) {
  return fmt::format(
      "{} was removed from cluster {}; to make it a member again, delete {} and start it with "
      "-join",
      options.id.text,
      identity.cluster.text,
      options.data_directory);
}

AttemptResult<Joined> try_join(const HostPort& endpoint,
                               const Options& options,
                               const raft::Identity& identity,
                               bool was_member,
                               const MemberSeenCallback& on_member_seen) {
  http::Client connection = cli::make_node_client(endpoint, connect_timeout);
  const auto status = connection.call({.method = "GET", .target = "/v1/status"}, connect_timeout);
  if (!status) {
    return JoinError{false, status.error().message};
  }
  const std::optional<json::object> body = parse_json_response(*status);
  if (!body) {
    return JoinError{false, cli::describe_failure(endpoint, status)};
  }
  const std::string cluster = string_field(*body, "cluster");
  if (cluster != identity.cluster.text) {
    return JoinError{.message = wrong_cluster_message(endpoint, cluster, identity, was_member),
                     .wrong_cluster = true};
  }
  on_member_seen(parse_member_from_status(*body));
  if (was_member) {
    const bool has_leader = !string_field(*body, "leader").empty();
    const std::optional<Configuration> members =
        has_leader ? fetch_members(connection) : std::nullopt;
    if (!members) {
      return JoinError{false, to_string(endpoint) + " has no leader"};
    }
    if (!members->contains(options.id)) {
      return JoinError{true, removed_message(options, identity)};
    }
  }
  const Duration timeout = std::min(options.join_timeout, join_attempt_timeout_max);
  const kv::JoinRequest join = make_own_join_request(options, identity.storage_id);
  const auto response =
      connection.call(rest::make_join_request(join, timeout), timeout + connect_timeout);
  if (!response) {
    return JoinError{false, response.error().message};
  }
  if (response->status == 200 && http::is_from_node(*response)) {
    return Joined{endpoint};
  }
  const bool is_retryable =
      !http::is_from_node(*response) || response->status == 429 || response->status >= 500;
  return JoinError{
      .rejected = !is_retryable,
      .message = fmt::format("{}: {}", to_string(endpoint), cli::error_message(*response)),
      .is_member = is_retryable && is_member(connection, identity)};
}

std::vector<HostPort> other_member_endpoints(const Configuration& members, const NodeId& self) {
  std::vector<HostPort> others;
  for (const auto& [id, member] : members.members) {
    const auto address = parse_endpoint(member.http_address);
    if (id != self && std::holds_alternative<HostPort>(address)) {
      others.push_back(std::get<HostPort>(address));
    }
  }
  return others;
}

// Also compares storage IDs, because the log may list an earlier node with the same name that was
// removed before this one was added.
bool contains_self(const Configuration& members, const raft::Identity& identity) {
  const Member* member = members.find(identity.node);
  return member != nullptr &&
         (member->storage_id.value == 0 || member->storage_id == identity.storage_id);
}

// Returns the newest committed configuration among those members of `cluster` that have a leader.
std::variant<ClusterInfo, JoinError> find_members_by_peer_port(
    const Options& options, const std::vector<HostPort>& addresses, const ClusterId& cluster) {
  const PeerSurvey survey = query_peers(options, addresses);
  const PeerReport* newest = nullptr;
  for (const PeerReport& report : survey.reports) {
    if (report.cluster == cluster && report.is_current && report.is_committed &&
        (newest == nullptr || report.configuration_index > newest->configuration_index)) {
      newest = &report;
    }
  }
  if (newest == nullptr) {
    return JoinError{.message = survey.errors};
  }
  return ClusterInfo{cluster, newest->configuration};
}

}  // namespace

Member make_own_member(const Options& options, StorageId storage_id) {
  return {.role = MemberRole::voter,
          .raft_address = to_string(options.raft_advertised),
          .http_address = to_string(options.http_advertised),
          .storage_id = storage_id,
          .quota_bytes = options.quota_bytes,
          .strict_quota_bytes = options.strict_quota_bytes,
          .peer_urls = options.peer_urls,
          .client_urls = options.client_urls};
}

kv::JoinRequest make_own_join_request(const Options& options, StorageId storage_id) {
  return {.id = options.id,
          .raft_address = to_string(options.raft_advertised),
          .http_address = to_string(options.http_advertised),
          .storage_id = storage_id,
          .stay_learner = options.learner,
          .quota_bytes = options.quota_bytes,
          .strict_quota_bytes = options.strict_quota_bytes,
          .peer_urls = options.peer_urls,
          .client_urls = options.client_urls};
}

std::string format_endpoints(const std::vector<HostPort>& endpoints) {
  std::string text;
  for (const HostPort& endpoint : endpoints) {
    text += (text.empty() ? "" : ", ") + to_string(endpoint);
  }
  return text;
}

std::variant<ClusterInfo, JoinError> find_cluster(const std::vector<HostPort>& endpoints,
                                                  Duration timeout,
                                                  const std::atomic<bool>& canceled) {
  AttemptResult<ClusterInfo> result =
      retry_endpoints<ClusterInfo>(endpoints, timeout, canceled, fetch_cluster_info);
  if (auto* error = std::get_if<JoinError>(&result)) {
    error->message =
        fmt::format("cannot join through {}: {}{}",
                    format_endpoints(endpoints),
                    error->message,
                    error->has_hint ? ""
                    : error->node_responded
                        ? "; start the other members of its cluster or, if they are "
                          "permanently lost, restart that node with -force-new-cluster"
                        : "; start a node there first, or pass a member's client address with "
                          "-join host:port");
  }
  return result;
}

std::optional<json::object> fetch_status(const HostPort& endpoint, const std::string& query) {
  http::Client connection = cli::make_node_client(endpoint, status_timeout);
  const auto status =
      connection.call({.method = "GET", .target = "/v1/status" + query}, status_timeout);
  return status ? parse_json_response(*status) : std::nullopt;
}

std::optional<raft::Identity> fetch_identity(const HostPort& endpoint) {
  const std::optional<json::object> body = fetch_status(endpoint);
  if (!body || string_field(*body, "cluster").empty()) {
    return std::nullopt;
  }
  return raft::Identity{.cluster = {string_field(*body, "cluster")},
                        .node = {string_field(*body, "id")},
                        .storage_id = {parse_hex(string_field(*body, "storage_id"))},
                        .incarnation = {}};
}

std::optional<ClusterId> fetch_cluster_id(const HostPort& endpoint) {
  const std::optional<raft::Identity> server = fetch_identity(endpoint);
  return server ? std::optional(server->cluster) : std::nullopt;
}

std::variant<Joined, JoinError> request_join(const Options& options,
                                             const raft::Identity& identity,
                                             bool was_member,
                                             const MemberSeenCallback& on_member_seen,
                                             const std::atomic<bool>& canceled) {
  bool logged = false;
  const auto attempt = [&](const HostPort& endpoint) {
    AttemptResult<Joined> result =
        try_join(endpoint, options, identity, was_member, on_member_seen);
    const auto* error = std::get_if<JoinError>(&result);
    if (error != nullptr && error->is_member && !std::exchange(logged, true)) {
      logging::log_info("added to cluster; catching up", {{"cluster", identity.cluster.text}});
    }
    if (error != nullptr && error->wrong_cluster && was_member) {
      logging::log_persistent_warning("join address belongs to another cluster",
                                      {{"error", error->message}});
    }
    return result;
  };
  AttemptResult<Joined> result =
      retry_endpoints<Joined>(options.join, options.join_timeout, canceled, attempt);
  if (auto* error = std::get_if<JoinError>(&result)) {
    error->rejected = error->rejected && !(was_member && error->wrong_cluster);
    error->message =
        (error->rejected ? "rejected by the cluster: " : "could not join: ") + error->message;
  }
  return result;
}

RemovalDetector::RemovalDetector(boost::asio::io_context& loop,
                                 const Options& options,
                                 raft::Identity identity,
                                 RemovedCallback on_removed)
    : options_(options),
      identity_(std::move(identity)),
      on_removed_(std::move(on_removed)),
      query_(loop),
      forced_cluster_query_(loop) {}

void RemovalDetector::set_members(const Configuration& members) {
  members_ = members;
  was_member_ = was_member_ || contains_self(members, identity_);
}

void RemovalDetector::on_tick(const kv::StatusResponse& status, bool is_committed) {
  if (was_member_ && !status.is_member && is_committed) {
    report_removal("according to its own log");
    return;
  }
  look_for_forced_cluster();
  const bool has_leader_contact = status.leader && status.leader_contact_ms >= 0 &&
                                  status.leader_contact_ms <= leader_contact_ms_max;
  confirmations_ = has_leader_contact ? 0 : confirmations_;
  // This also counts ticks if the node's removal is in its log but the node never learned that it
  // was committed: failure case M2 (docs/internals/reliability.md).
  // A node with an initial cluster runs only after it was added, whatever its log shows.
  const bool was_added = was_member_ || options_.initial_cluster.has_value();
  ticks_without_leader_ = was_added && !has_leader_contact ? ticks_without_leader_ + 1 : 0;
  // After a first confirmation, query again at the next tick.
  if (ticks_without_leader_ >= (confirmations_ > 0 ? 1 : ticks_before_query) && !query_.running()) {
    ticks_without_leader_ = 0;
    query_members();
  }
}

void RemovalDetector::on_link_rejected(const NodeId& peer) {
  if (options_.initial_cluster && members_.contains(peer)) {
    forced_cluster_checks_left_ = forced_cluster_checks;
    look_for_forced_cluster();
  }
}

// Only --force-new-cluster moves a data directory to another cluster. Cluster IDs sort by creation
// time, which rules out a copy of the directory from before this node's own cluster was forced.
void RemovalDetector::look_for_forced_cluster() {
  if (forced_cluster_checks_left_ == 0 || forced_cluster_query_.running()) {
    return;
  }
  --forced_cluster_checks_left_;
  const auto query = [this, others = other_peer_addresses(members_, identity_.node)](
                         const std::atomic<bool>& /*canceled*/) {
    return query_peers(options_, others);
  };
  forced_cluster_query_.start_if_idle(query, [this](const PeerSurvey& survey) {
    for (const PeerReport& report : survey.reports) {
      const Member* member = members_.find(report.node);
      if (member != nullptr && member->storage_id == report.storage_id &&
          identity_.cluster < report.cluster) {
        report_removal(report.node.text + " has replaced that cluster with --force-new-cluster");
      }
    }
  });
}

void RemovalDetector::query_members() {
  std::vector<HostPort> others = options_.initial_cluster
                                     ? other_peer_addresses(members_, identity_.node)
                                     : other_member_endpoints(members_, identity_.node);
  if (others.empty()) {
    return;
  }
  const auto query = [this, others = std::move(others)](const std::atomic<bool>& canceled) {
    return options_.initial_cluster ? find_members_by_peer_port(options_, others, identity_.cluster)
                                    : find_cluster(others, Duration(0), canceled);
  };
  query_.start_if_idle(query, [this](const std::variant<ClusterInfo, JoinError>& found) {
    const auto* info = std::get_if<ClusterInfo>(&found);
    if (info != nullptr && info->cluster == identity_.cluster && !info->members.members.empty() &&
        !contains_self(info->members, identity_)) {
      if (++confirmations_ == confirmations_required) {
        report_removal(info->members.contains(identity_.node)
                           ? "the members report that another node now has its name"
                           : "according to the other members");
      }
    } else {
      confirmations_ = 0;
    }
  });
}

void RemovalDetector::report_removal(const std::string& evidence) {
  if (std::exchange(reported_, true)) {
    return;
  }
  on_removed_(
      fmt::format("{} was removed from cluster {} ({}), and is exiting; to rejoin, delete its data "
                  "directory and {}",
                  identity_.node.text,
                  identity_.cluster.text,
                  evidence,
                  options_.initial_cluster ? "run `etcdctl member add`" : "start it with -join"));
}

}  // namespace graftd::node
