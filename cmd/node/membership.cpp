#include "cmd/node/membership.hpp"

#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/logging/log.hpp"
#include "net/api/routes.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <thread>
#include <utility>

namespace graftd {
namespace {

namespace json = boost::json;
using Clock = std::chrono::steady_clock;

constexpr Duration connect_timeout = std::chrono::seconds(2);
constexpr Duration glance = std::chrono::milliseconds(300);
constexpr Duration pause_min = std::chrono::milliseconds(50);
constexpr Duration pause_max = std::chrono::seconds(1);
constexpr Duration patience_max = std::chrono::seconds(5);  // for the answer to one attempt

// For who watches whether it was removed: elections are over by then; a slow one costs a question,
// no more.
constexpr int looks_before_asking = 2;
// A follower goes on to name the last leader that it heard; for so long it counts as heard.
constexpr std::int64_t leader_contact_ms_max = 1000;
// The one who answers may lead no more, or undo a change: what is true is true a little later, too.
constexpr int answers_before_believing = 2;

std::string text_of(const json::object& object, std::string_view name) {
  const json::value* found = object.if_contains(name);
  return found != nullptr && found->is_string() ? std::string(found->as_string()) : "";
}

std::optional<json::object> object_of(const HttpResponse& response) {
  boost::system::error_code error;
  json::value value = json::parse(response.body, error);
  if (response.status != 200 || !is_of_node(response) || error || !value.is_object()) {
    return std::nullopt;
  }
  return std::move(value.as_object());
}

// Numbers of 64 bits travel as hexadecimal text: JSON readers cut longer ones.
std::uint64_t from_hexadecimal(const std::string& text) {
  return text.empty() ? 0 : std::strtoull(text.c_str(), nullptr, 16);
}

Configuration members_of(const json::object& answer) {
  Configuration configuration;
  const json::value* members = answer.if_contains("members");
  if (members == nullptr || !members->is_array()) {
    return configuration;
  }
  for (const json::value& value : members->as_array()) {
    if (!value.is_object()) {
      continue;
    }
    const json::object& member = value.as_object();
    configuration.members[NodeId{text_of(member, "id")}] = {
        .role = text_of(member, "role") == "voter" ? MemberRole::voter : MemberRole::learner,
        .raft_address = text_of(member, "raft_address"),
        .http_address = text_of(member, "http_address"),
        .directory = {from_hexadecimal(text_of(member, "storage_id"))}};
  }
  return configuration;
}

// Of who answers itself.
Configuration member_of_status(const json::object& status) {
  Configuration one;
  one.members[NodeId{text_of(status, "id")}] = {
      .role = MemberRole::learner,
      .raft_address = text_of(status, "raft_address"),
      .http_address = text_of(status, "http_address"),
      .directory = {from_hexadecimal(text_of(status, "storage_id"))}};
  return one;
}

// What one attempt came to: done, refused for good, or worth another attempt.
template <class T>
using Attempt = std::variant<T, JoinFailure>;

template <class T>
Attempt<T> attempt_until(const std::vector<HostPort>& endpoints,
                         Duration timeout,
                         const std::atomic<bool>& stop,
                         const std::function<Attempt<T>(const HostPort&)>& attempt) {
  const Clock::time_point deadline = Clock::now() + timeout;
  JoinFailure last{.refused = false, .sentence = "stopped before any member was contacted"};
  Duration pause = pause_min;
  bool member = false;
  while (!stop) {
    bool all_elsewhere = true;
    for (const HostPort& endpoint : endpoints) {
      Attempt<T> result = attempt(endpoint);
      if (std::holds_alternative<T>(result) || std::get<JoinFailure>(result).refused) {
        return result;
      }
      last = std::get<JoinFailure>(std::move(result));
      member = member || last.member;
      all_elsewhere = all_elsewhere && last.elsewhere;
    }
    if (all_elsewhere) {
      last.refused = true;
      break;
    }
    if (!member && Clock::now() + pause >= deadline) {
      break;
    }
    std::this_thread::sleep_for(pause);
    pause = std::min(2 * pause, pause_max);
  }
  return last;
}

Attempt<ClusterContact> contact(const HostPort& endpoint) {
  HttpConnection connection = connection_to_node(endpoint, connect_timeout);
  const auto status = connection.call({.method = "GET", .target = "/v1/status"}, connect_timeout);
  if (!status) {
    return JoinFailure{.sentence = status.error().message, .says_what_to_do = status.error().lasts};
  }
  const std::optional<json::object> answer = object_of(*status);
  const ClusterId cluster{answer ? text_of(*answer, "cluster") : ""};
  if (cluster.text.empty()) {
    return JoinFailure{.sentence = saying_of(endpoint, status),
                       .answered = is_of_node(*status),
                       .says_what_to_do = is_of_node(*status) && status->status == 400};
  }
  const auto members =
      connection.call({.method = "GET", .target = "/v1/members?timeout=1s"}, connect_timeout);
  if (!members) {
    return JoinFailure{false, members.error().message};
  }
  const std::optional<json::object> list = object_of(*members);
  if (!list) {
    return JoinFailure{.sentence = saying_of(endpoint, members), .answered = is_of_node(*members)};
  }
  const json::value* keys = answer->if_contains("keys");
  return ClusterContact{
      cluster,
      members_of(*list),
      keys != nullptr && keys->is_int64() ? static_cast<std::uint64_t>(keys->as_int64()) : 0};
}

// Nothing when nobody can say, because there is no leader.
std::optional<Configuration> members_at(HttpConnection& connection) {
  const auto members = connection.call({.method = "GET", .target = "/v1/members"}, connect_timeout);
  const std::optional<json::object> list = members ? object_of(*members) : std::nullopt;
  return list ? std::optional(members_of(*list)) : std::nullopt;
}

bool is_member(HttpConnection& connection, const Identity& identity) {
  const std::optional<Configuration> members = members_at(connection);
  const Member* self = members ? members->find(identity.node) : nullptr;
  return self != nullptr && self->directory == identity.directory;
}

std::string elsewhere_sentence(const HostPort& endpoint,
                               const std::string& cluster,
                               const Identity& identity,
                               bool was_member) {
  const std::string both = to_string(endpoint) + " belongs to cluster " + cluster + ", ";
  return was_member
             ? both + identity.node.text + " to cluster " + identity.cluster.text +
                   ", where it stays; take that address out of -join or -peers, or, to move this "
                   "node there, start it with another, empty directory"
             : both + "this data directory to cluster " + identity.cluster.text +
                   "; use another directory, or join its own cluster";
}

std::string removed_sentence(const NodeOptions& options, const Identity& identity) {
  return options.id.text + " was removed from cluster " + identity.cluster.text +
         "; to make it a member again, delete " + options.data_directory +
         " and start it with -join";
}

Attempt<Joined> join_through(const HostPort& endpoint,
                             const NodeOptions& options,
                             const Identity& identity,
                             bool was_member,
                             const SeenMember& seen) {
  HttpConnection connection = connection_to_node(endpoint, connect_timeout);
  const auto status = connection.call({.method = "GET", .target = "/v1/status"}, connect_timeout);
  if (!status) {
    return JoinFailure{false, status.error().message};
  }
  const std::optional<json::object> answer = object_of(*status);
  if (!answer) {
    return JoinFailure{false, saying_of(endpoint, status)};
  }
  const std::string cluster = text_of(*answer, "cluster");
  if (cluster != identity.cluster.text) {
    return JoinFailure{.sentence = elsewhere_sentence(endpoint, cluster, identity, was_member),
                       .elsewhere = true};
  }
  seen(member_of_status(*answer));
  if (was_member) {
    const bool leads_on = !text_of(*answer, "leader").empty();
    const std::optional<Configuration> members = leads_on ? members_at(connection) : std::nullopt;
    if (!members) {
      return JoinFailure{false, to_string(endpoint) + " has no leader"};
    }
    if (!members->contains(options.id)) {
      return JoinFailure{true, removed_sentence(options, identity)};
    }
  }
  const Duration patience = std::min(options.join_timeout, patience_max);
  const JoinRequest join{.id = options.id,
                         .raft_address = to_string(options.raft_advertised),
                         .http_address = to_string(options.http_advertised),
                         .directory = identity.directory,
                         .stay_learner = options.learner};
  const auto response =
      connection.call(make_join_request(join, patience), patience + connect_timeout);
  if (!response) {
    return JoinFailure{false, response.error().message};
  }
  if (response->status == 200 && is_of_node(*response)) {
    return Joined{endpoint};
  }
  const bool for_now = !is_of_node(*response) || response->status == 429 || response->status >= 500;
  return JoinFailure{.refused = !for_now,
                     .sentence = to_string(endpoint) + ": " + error_message(*response),
                     .member = for_now && is_member(connection, identity)};
}

std::vector<HostPort> others_of(const Configuration& contacts, const NodeId& self) {
  std::vector<HostPort> others;
  for (const auto& [id, member] : contacts.members) {
    const auto address = read_endpoint(member.http_address);
    if (id != self && std::holds_alternative<HostPort>(address)) {
      others.push_back(std::get<HostPort>(address));
    }
  }
  return others;
}

// The log may tell of an earlier server of that name, which was removed before this one was added.
bool names(const Configuration& contacts, const Identity& identity) {
  const Member* member = contacts.find(identity.node);
  return member != nullptr &&
         (member->directory.value == 0 || member->directory == identity.directory);
}

}  // namespace

std::string names_of(const std::vector<HostPort>& endpoints) {
  std::string names;
  for (const HostPort& endpoint : endpoints) {
    names += (names.empty() ? "" : ", ") + to_string(endpoint);
  }
  return names;
}

std::variant<ClusterContact, JoinFailure> find_cluster(const std::vector<HostPort>& endpoints,
                                                       Duration timeout,
                                                       const std::atomic<bool>& stop) {
  Attempt<ClusterContact> result = attempt_until<ClusterContact>(endpoints, timeout, stop, contact);
  if (auto* failure = std::get_if<JoinFailure>(&result)) {
    failure->sentence =
        "cannot join through " + names_of(endpoints) + ": " + failure->sentence +
        (failure->says_what_to_do ? ""
         : failure->answered      ? "; start the other members of its cluster or, if they are "
                                    "permanently lost, restart that node with -force-new-cluster"
                             : "; start a node there first, or pass a member's client address with "
                               "-join host:port");
  }
  return result;
}

std::optional<json::object> status_at(const HostPort& endpoint, const std::string& query) {
  HttpConnection connection = connection_to_node(endpoint, glance);
  const auto status = connection.call({.method = "GET", .target = "/v1/status" + query}, glance);
  return status ? object_of(*status) : std::nullopt;
}

std::optional<Identity> server_at(const HostPort& endpoint) {
  const std::optional<json::object> answer = status_at(endpoint);
  if (!answer || text_of(*answer, "cluster").empty()) {
    return std::nullopt;
  }
  return Identity{.cluster = {text_of(*answer, "cluster")},
                  .node = {text_of(*answer, "id")},
                  .directory = {from_hexadecimal(text_of(*answer, "storage_id"))},
                  .incarnation = {}};
}

std::optional<ClusterId> cluster_at(const HostPort& endpoint) {
  const std::optional<Identity> server = server_at(endpoint);
  return server ? std::optional(server->cluster) : std::nullopt;
}

std::variant<Joined, JoinFailure> ask_to_join(const NodeOptions& options,
                                              const Identity& identity,
                                              bool was_member,
                                              const SeenMember& seen,
                                              const std::atomic<bool>& stop) {
  bool told = false;
  const auto attempt = [&](const HostPort& endpoint) {
    Attempt<Joined> result = join_through(endpoint, options, identity, was_member, seen);
    const auto* failure = std::get_if<JoinFailure>(&result);
    if (failure != nullptr && failure->member && !std::exchange(told, true)) {
      log_info("added to cluster; catching up", {{"cluster", identity.cluster.text}});
    }
    if (failure != nullptr && failure->elsewhere && was_member) {
      log_lasting_warning("join address belongs to another cluster",
                          {{"error", failure->sentence}});
    }
    return result;
  };
  Attempt<Joined> result = attempt_until<Joined>(options.join, options.join_timeout, stop, attempt);
  if (auto* failure = std::get_if<JoinFailure>(&result)) {
    failure->refused = failure->refused && !(was_member && failure->elsewhere);
    failure->sentence =
        (failure->refused ? "rejected by the cluster: " : "could not join: ") + failure->sentence;
  }
  return result;
}

RemovalWatch::RemovalWatch(boost::asio::io_context& loop, Identity identity, Removed removed)
    : identity_(std::move(identity)), removed_(std::move(removed)), query_(loop) {}

void RemovalWatch::follow(const Configuration& contacts) {
  contacts_ = contacts;
  was_member_ = was_member_ || names(contacts, identity_);
}

void RemovalWatch::look(const StatusReport& status, bool settled) {
  if (was_member_ && !status.member && settled) {
    tell("according to its own log");
    return;
  }
  const bool heard = status.leader && status.leader_contact_ms >= 0 &&
                     status.leader_contact_ms <= leader_contact_ms_max;
  answers_ = heard ? 0 : answers_;
  // Also when its own removal is in its log and was never heard to be committed (catalogue M2).
  looks_without_leader_ = was_member_ && !heard ? looks_without_leader_ + 1 : 0;
  // Who heard it once asks again at the next look.
  if (looks_without_leader_ >= (answers_ > 0 ? 1 : looks_before_asking) && !query_.running()) {
    looks_without_leader_ = 0;
    ask();
  }
}

void RemovalWatch::ask() {
  std::vector<HostPort> others = others_of(contacts_, identity_.node);
  if (others.empty()) {
    return;
  }
  const auto query = [others = std::move(others)](const std::atomic<bool>& canceled) {
    return find_cluster(others, Duration(0), canceled);
  };
  query_.start_if_idle(query, [this](const std::variant<ClusterContact, JoinFailure>& found) {
    const auto* contact = std::get_if<ClusterContact>(&found);
    if (contact != nullptr && contact->cluster == identity_.cluster &&
        !contact->members.members.empty() && !names(contact->members, identity_)) {
      if (++answers_ == answers_before_believing) {
        tell(contact->members.contains(identity_.node)
                 ? "the members report that another node now has its name"
                 : "according to the other members");
      }
    } else {
      answers_ = 0;
    }
  });
}

void RemovalWatch::tell(const std::string& how) {
  if (std::exchange(told_, true)) {
    return;
  }
  removed_(identity_.node.text + " was removed from cluster " + identity_.cluster.text + " (" +
           how + "), and is exiting; to rejoin, delete its data directory and start it with -join");
}

}  // namespace graftd
