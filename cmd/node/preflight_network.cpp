#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/node/bootstrap.hpp"
#include "cmd/node/open_store.hpp"
#include "cmd/node/preflight.hpp"
#include "cmd/nodelog/messages.hpp"
#include "net/dns_resolver.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <optional>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>

namespace graftd {

namespace {

constexpr Duration look_up_time_max = std::chrono::seconds(3);
constexpr Duration answer_time_max = std::chrono::seconds(2);
// What a badly kept clock is off by; the page puts events of several machines in one order.
constexpr Duration clock_difference_max = std::chrono::milliseconds(500);

// -join and -peers, without this node itself.
std::vector<HostPort> others_named(const NodeOptions& options) {
  std::vector<HostPort> others = options.join;
  others.insert(others.end(), options.peers.begin(), options.peers.end());
  std::erase(others, options.http_advertised);
  return others;
}

bool names_another_machine(const NodeOptions& options) {
  const std::vector<HostPort> others = others_named(options);
  return std::ranges::any_of(others,
                             [](const HostPort& one) { return !is_this_machine(one.host); });
}

Finding judge_address(const std::string& flag, const HostPort& told, const NodeOptions& options) {
  const std::string address = to_string(told);
  const auto found = look_up(told.host, told.port, look_up_time_max);
  if (!found) {
    return {Grade::error,
            flag + ": the advertised address " + address +
                " cannot be resolved: " + found.error().message +
                "; use an IP address, or a name that all nodes can resolve"};
  }
  if (is_this_machine(told.host)) {
    return names_another_machine(options)
               ? Finding{Grade::error,
                         flag + ": the advertised address " + address +
                             " is a loopback address; use one that the other machines can reach"}
               : Finding{Grade::ok,
                         "advertised address " + address + " is reachable from this machine only"};
  }
  if (!leads_here(told)) {
    return {Grade::warning,
            flag + ": the advertised address " + address +
                " does not belong to this machine; this works only if connections are forwarded "
                "from it, as with NAT"};
  }
  return {Grade::ok, "the advertised address is " + address};
}

Finding judge_port(const std::string& flag, const HostPort& place) {
  const std::string address = to_string(place);
  const auto found = look_up(place.host, place.port, look_up_time_max);
  if (!found) {
    return {Grade::error, flag + ": " + address + " cannot be resolved: " + found.error().message};
  }
  const addrinfo& first = **found;
  const int descriptor = socket(first.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;  // as a server has it, or connections that ended lately would be in the way
  setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  const int error = bind(descriptor, first.ai_addr, first.ai_addrlen) == 0 ? 0 : errno;
  close(descriptor);
  if (error == 0) {
    return {Grade::ok, address + " is free"};
  }
  const std::string advice =
      error == EADDRINUSE ? "find the process with `ss -ltnp` and stop it, or choose another port"
      : error == EACCES   ? "ports below 1024 require privileges; choose another port"
                          : "use an address of this machine, or 0.0.0.0 for all interfaces";
  return {Grade::error,
          flag + ": cannot listen on " + address + ": " + std::generic_category().message(error) +
              "; " + advice};
}

std::chrono::microseconds wall_clock() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
      std::chrono::system_clock::now().time_since_epoch());
}

// How far its clock was ahead of ours in the middle of the call.
std::optional<Duration> clock_ahead(const boost::json::object& status,
                                    Duration asked,
                                    Duration answered) {
  const boost::json::value* time = status.if_contains("time_us");
  if (time == nullptr || !time->is_int64()) {
    return std::nullopt;
  }
  const Duration there(time->get_int64());
  if (there >= asked && there <= answered) {
    return Duration(0);
  }
  return there - asked - (answered - asked) / 2;
}

Finding judge_member(const HostPort& endpoint) {
  HttpConnection connection = connection_to_node(endpoint, answer_time_max);
  const Duration asked = wall_clock();
  const auto answer = connection.call({.method = "GET", .target = "/v1/status"}, answer_time_max);
  const Duration answered = wall_clock();
  const std::string who = to_string(endpoint);
  if (answer ? is_of_node(*answer) && answer->status >= 400 : answer.error().lasts) {
    return {Grade::error, saying_of(endpoint, answer)};
  }
  if (!answer) {
    return {Grade::warning,
            answer.error().message + "; that member must be running when this node starts"};
  }
  boost::system::error_code error;
  const boost::json::value status = boost::json::parse(answer->body, error);
  if (answer->status != 200 || !is_of_node(*answer) || error || !status.is_object()) {
    return {Grade::error,
            who + " is not a graftd node; use the client address (-haddr) of a member"};
  }
  const auto ahead = clock_ahead(status.get_object(), asked, answered);
  if (ahead && std::chrono::abs(*ahead) > clock_difference_max) {
    return {Grade::warning,
            who + " is reachable, but its clock is " + short_text(std::chrono::abs(*ahead)) +
                (ahead->count() > 0 ? " ahead of" : " behind") +
                " the local clock; synchronize both with chrony or systemd-timesyncd"};
  }
  return {Grade::ok,
          who + " is reachable" +
              (ahead ? ", and its clock differs by less than " +
                           short_text(std::chrono::abs(*ahead) + std::chrono::milliseconds(1))
                     : "")};
}

// What that node knows; empty when it tells nothing.
boost::json::array members_told_by(const HostPort& endpoint) {
  HttpConnection connection = connection_to_node(endpoint, answer_time_max);
  const auto answer = connection.call({.method = "GET", .target = "/v1/members"}, answer_time_max);
  boost::system::error_code error;
  const boost::json::value body = boost::json::parse(answer ? answer->body : "", error);
  const auto* members =
      !error && body.is_object() ? body.get_object().if_contains("members") : nullptr;
  return members != nullptr && members->is_array() ? members->get_array() : boost::json::array();
}

std::string text_at(const boost::json::value& member, std::string_view name) {
  const auto* value = member.is_object() ? member.get_object().if_contains(name) : nullptr;
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : "";
}

// Of a node that is new there: a name and an address have one member each.
std::optional<Finding> judge_place(const boost::json::value& member, const NodeOptions& options) {
  const std::string id = text_at(member, "id");
  const std::string address = text_at(member, "raft_address");
  const auto* reachable =
      member.is_object() ? member.get_object().if_contains("reachable") : nullptr;
  const bool runs = reachable != nullptr && reachable->is_bool() && reachable->get_bool();
  if (id == options.id.text && runs) {
    return Finding{Grade::error,
                   "-id: member " + id + " is already running at " + address +
                       "; choose another name, or stop that member first if this node replaces it"};
  }
  if (id == options.id.text) {
    return Finding{Grade::ok, "this node will replace member " + id + ", which is unreachable"};
  }
  if (address == to_string(options.raft_advertised)) {
    return Finding{Grade::error,
                   "-raddr: " + address + " is the address of member " + id +
                       "; choose another address, or remove that member first"};
  }
  return std::nullopt;
}

// The first that tells of its cluster tells for all.
void judge_places(const NodeOptions& options, Findings& findings) {
  for (const HostPort& endpoint : others_named(options)) {
    const boost::json::array members = members_told_by(endpoint);
    for (const boost::json::value& member : members) {
      if (auto finding = judge_place(member, options)) {
        findings.push_back(*std::move(finding));
      }
    }
    if (!members.empty()) {
      return;
    }
  }
}

}  // namespace

Findings check_addresses(const NodeOptions& options) {
  Findings findings = {judge_address("-raddr", options.raft_advertised, options)};
  if (options.http_advertised.host != options.raft_advertised.host) {
    findings.push_back(judge_address("-haddr", options.http_advertised, options));
  }
  return findings;
}

Findings check_ports(const NodeOptions& options) {
  return {judge_port("-haddr", options.http_listen), judge_port("-raddr", options.raft_listen)};
}

Findings check_members(const NodeOptions& options) {
  Findings findings;
  if (!options.peers.empty()) {
    try {
      other_peers(options);
    } catch (const CannotRun& failure) {
      findings.push_back({Grade::error, failure.what()});
    }
  }
  bool is_reached = false;
  for (const HostPort& endpoint : others_named(options)) {
    findings.push_back(judge_member(endpoint));
    is_reached = is_reached || findings.back().grade == Grade::ok;
  }
  if (!options.join.empty() && !is_reached) {
    findings.push_back(
        {Grade::error, "no -join address passed the check, so this node may be unable to join"});
  }
  std::error_code ignored;
  const bool is_member = std::filesystem::exists(options.data_directory + "/identity", ignored);
  if (is_reached && !is_member) {
    judge_places(options, findings);
  }
  return findings;
}

}  // namespace graftd
