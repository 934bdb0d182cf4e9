#include "net/rest/probes.hpp"

#include "core/kv/quota/alarms.hpp"
#include "core/kv/request.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/errors.hpp"
#include "net/encoding/json_text.hpp"
#include "net/rest/responses.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <variant>

namespace graftd::rest {

namespace {

constexpr Duration probe_timeout = std::chrono::seconds(3);
constexpr std::string_view withheld_reason = "send credentials to see the reason";

// The checks of /readyz. /livez has only serializable_read.
enum ProbeCheck : std::uint8_t {
  data_corruption,
  serializable_read,
  linearizable_read,
  non_learner
};

constexpr std::array<std::string_view, 4> check_names = {
    "data_corruption", "serializable_read", "linearizable_read", "non_learner"};

// One probe request and the results of its checks.
struct ProbeState {
  RouteContext route;
  bool is_health = false;  // The path is /health.
  bool is_verbose = false;
  std::array<bool, check_names.size()> is_selected{};
  std::vector<kv::AlarmType> checked_alarms{};  // For /health.

  std::array<std::string, check_names.size()> failures{};  // Empty for a check that passed.
  std::string health_reason{};  // Why /health fails, unless the reason is a failed read.
  std::string warning{};
  http::Headers state_headers{};
};

ProbeState select_checks(const Call& call) {
  const auto has_parameter = [&call](std::string_view name, std::string_view value) {
    return std::ranges::any_of(call.query, [&](const auto& parameter) {
      return parameter.first == name && parameter.second == value;
    });
  };
  const std::string& path = call.route.key;
  ProbeState probe{.route = call.route, .is_health = path == "/health"};
  if (probe.is_health) {
    probe.is_selected[has_parameter("serializable", "true") ? serializable_read
                                                            : linearizable_read] = true;
    for (const kv::AlarmType alarm : {kv::AlarmType::no_space, kv::AlarmType::corrupt}) {
      if (!has_parameter("exclude", kv::name_of(alarm))) {
        probe.checked_alarms.push_back(alarm);
      }
    }
    return probe;
  }
  probe.is_verbose = std::ranges::any_of(
      call.query, [](const auto& parameter) { return parameter.first == "verbose"; });
  for (std::size_t check = 0; check < check_names.size(); ++check) {
    const bool is_default = path == "/readyz" || (path == "/livez" && check == serializable_read);
    probe.is_selected[check] = is_default ? !has_parameter("exclude", check_names[check])
                                          : path.ends_with(check_names[check]);
  }
  return probe;
}

bool has_leader_contact(const kv::StatusResponse& status) {
  return status.leader && status.leader_contact_ms >= 0 &&
         (status.role == RaftRole::leader || status.role == RaftRole::follower);
}

std::string describe_lag(const kv::StatusResponse& status) {
  const std::string applied =
      fmt::format("this node has applied entry {}", status.applied_index.value);
  return status.recent_leader_commit > status.applied_index
             ? fmt::format("{}, but the leader has committed entry {}",
                           applied,
                           status.recent_leader_commit.value)
             : applied + " and is waiting for the leader's commit index";
}

// Returns why the node rejects some requests, or an empty string. That does not affect readiness,
// so that it blocks neither the start of other nodes nor the reads that this node can serve.
std::string readiness_warning(const kv::StatusResponse& status) {
  if (status.quota.alarms.has(kv::AlarmType::no_space)) {
    return "the NOSPACE alarm is active, so writes that add data are rejected";
  }
  if (status.disk_space != DiskSpace::enough) {
    return "the disk is full";
  }
  if (status.is_disk_stalled) {
    return "the disk has stalled";
  }
  return "";
}

// Returns why /health fails although the member may serve reads, or an empty string. A probe that
// excludes the NOSPACE alarm, or that asks only for a local read, is a liveness probe, and
// restarting the member would not repair its disk.
std::string write_obstacle(const ProbeState& probe, const kv::StatusResponse& status) {
  for (const kv::AlarmType alarm : probe.checked_alarms) {
    if (status.quota.alarms.has(alarm)) {
      return fmt::format("ALARM {}", kv::name_of(alarm));
    }
    if (alarm == kv::AlarmType::no_space && status.disk_space != DiskSpace::enough) {
      return "DISK FULL";
    }
  }
  const bool is_stalled = status.is_disk_stalled && status.disk_space != DiskSpace::none;
  return is_stalled && probe.is_selected[linearizable_read] ? "DISK STALLED" : "";
}

// Records the checks that `status` decides. Returns true if a linearizable read has to follow.
bool check_status(ProbeState& probe, const kv::StatusResponse& status) {
  if (status.quota.alarms.has(kv::AlarmType::corrupt)) {
    probe.failures[data_corruption] = "alarm activated: CORRUPT";
  }
  if (!status.is_voter) {
    probe.failures[non_learner] = status.is_member ? "not supported for learner"
                                                   : "this node is not a member of a cluster yet";
  }
  probe.warning = readiness_warning(status);
  if (status.is_recovering) {
    probe.failures[serializable_read] =
        replica::recovering_error(status.leader.has_value()).message;
  }
  // A restart would not help, so the form of /health that serves as a liveness probe passes.
  if (const Condition condition = status.integrity.condition; condition > Condition::degraded) {
    const std::string reason = replica::out_of_service_error(condition).message;
    probe.failures[data_corruption] = probe.failures[linearizable_read] = reason;
    probe.failures[serializable_read] = probe.is_health ? "" : reason;
    return false;
  }
  probe.health_reason = probe.is_health ? write_obstacle(probe, status) : "";
  if (!probe.health_reason.empty() || !probe.is_selected[linearizable_read]) {
    return false;
  }
  if (!has_leader_contact(status)) {
    probe.health_reason = "RAFT NO LEADER";
    probe.failures[linearizable_read] =
        "this node has no leader; check that a majority of the voters is running and reachable";
    return false;
  }
  if (!probe.is_health && !status.caught_up) {
    probe.failures[linearizable_read] = describe_lag(status);
    return false;
  }
  return true;
}

std::string_view visible_failure(const ProbeState& probe, std::size_t check) {
  const std::string_view failure = probe.failures[check];
  return probe.route.is_anonymous && !failure.empty() ? withheld_reason : failure;
}

http::Response render_health(const ProbeState& probe) {
  const std::string_view failure = visible_failure(
      probe, probe.is_selected[linearizable_read] ? linearizable_read : serializable_read);
  if (probe.health_reason.empty() && failure.empty()) {
    return {.headers = {{"Content-Type", "application/json"}},
            .body = R"({"health":"true","reason":""})"};
  }
  const std::string reason =
      probe.health_reason.empty() ? fmt::format("RANGE ERROR:{}", failure) : probe.health_reason;
  return http::json_response(503, net::to_json_text({{"health", "false"}, {"reason", reason}}));
}

http::Response render_checks(const ProbeState& probe) {
  bool has_passed = true;
  std::string details;
  for (std::size_t check = 0; check < check_names.size(); ++check) {
    if (probe.is_selected[check]) {
      const std::string_view failure = visible_failure(probe, check);
      has_passed = has_passed && failure.empty();
      details += failure.empty() ? fmt::format("[+]{} ok\n", check_names[check])
                                 : fmt::format("[-]{} failed: {}\n", check_names[check], failure);
    }
  }
  if (!probe.warning.empty() && !probe.route.is_anonymous) {
    details += fmt::format("warning: {}\n", probe.warning);
  }
  std::string body = has_passed ? "ok\n" : "\n";
  if (!has_passed || probe.is_verbose) {
    body.insert(0, details);
  }
  return {.status = has_passed ? 200U : 503U,
          .headers = {{"Content-Type", "text/plain; charset=utf-8"},
                      {"X-Content-Type-Options", "nosniff"}},
          .body = std::move(body)};
}

http::Response render_probe(const ProbeState& probe) {
  http::Response response = probe.is_health ? render_health(probe) : render_checks(probe);
  response.route = probe.route.id;
  if (!probe.route.is_anonymous) {
    response.headers.insert(
        response.headers.end(), probe.state_headers.begin(), probe.state_headers.end());
  }
  return response;
}

// Returns an empty string if `body` is a success.
std::string probe_failure(const kv::Response& body) {
  if (const auto* error = std::get_if<kv::Error>(&body)) {
    return fmt::format("{} ({})", error->message, name_of(error->code));
  }
  return std::holds_alternative<kv::UnknownOutcome>(body) ? "the read timed out" : "";
}

}  // namespace

// The store is in memory, so a local read succeeds whenever the event loop runs. /livez therefore
// needs no request, and fails only if the loop hangs, a condition that a restart fixes.
void Prober::handle(const Call& call,
                    Duration loop_stall,
                    bool sees_duplicate,
                    const http::Responder& respond) {
  ProbeState probe = select_checks(call);
  if (loop_stall >= loop_stall_max) {
    probe.failures.fill(fmt::format(
        "this node has made no progress for {} s; restart it and keep its log for a bug report",
        loop_stall / std::chrono::seconds(1)));
    return respond(render_probe(probe));
  }
  if (call.route.key.starts_with("/livez")) {
    return respond(render_probe(probe));
  }
  if (sees_duplicate && probe.is_health && probe.is_selected[linearizable_read]) {
    probe.health_reason = "DUPLICATE MEMBER";
    return respond(render_probe(probe));
  }
  auto on_status = [this, probe, respond](const replica::ClientResponse& result) mutable {
    const auto* status = std::get_if<kv::StatusResponse>(&result.body);
    if (status == nullptr) {
      probe.route.is_anonymous = false;  // The node is starting, which is no secret.
      probe.failures.fill(probe_failure(result.body));
      return respond(render_probe(probe));
    }
    add_state_headers(probe.state_headers, result);
    if (!check_status(probe, *status)) {
      return respond(render_probe(probe));
    }
    read([probe, respond](const std::string& failure) mutable {
      probe.failures[linearizable_read] = failure;
      respond(render_probe(probe));
    });
  };
  submit_(kv::StatusRequest{}, probe_timeout, std::move(on_status));
}

// Probes need no credentials and bypass the request scheduler, so they share one read at a time.
void Prober::read(ReadCallback done) {
  waiting_.push_back(std::move(done));
  start_read();
}

void Prober::start_read() {
  if (!reading_.empty() || waiting_.empty()) {
    return;
  }
  reading_.swap(waiting_);
  submit_(kv::GetRequest{"graftd-health-probe"},
          probe_timeout,
          [this](const replica::ClientResponse& result) {
            const std::string failure = probe_failure(result.body);
            std::vector<ReadCallback> answered = std::exchange(reading_, {});
            if (!failure.empty()) {
              // A second timeout would only delay the same result.
              answered.insert(answered.end(), waiting_.begin(), waiting_.end());
              waiting_.clear();
            }
            for (const ReadCallback& done : answered) {
              done(failure);
            }
            start_read();
          });
}

}  // namespace graftd::rest
