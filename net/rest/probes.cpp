#include "net/rest/probes.hpp"

#include "core/kv/quota/alarms.hpp"
#include "core/kv/request.hpp"
#include "core/replica/base/effects.hpp"
#include "net/encoding/json_text.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/route_request.hpp"

#include <fmt/format.h>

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
  std::vector<std::string> excluded_alarms{};  // For /health.

  std::array<std::expected<void, std::string>, check_names.size()> outcomes{};
  std::string health_reason{};  // Why /health fails, unless the reason is a failed read.
  std::string warning{};
  Service service{};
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
  probe.is_verbose = is_enabled(call.query, "verbose");
  if (probe.is_health) {
    probe.is_selected[has_parameter("serializable", "true") ? serializable_read
                                                            : linearizable_read] = true;
    for (const auto& [name, value] : call.query) {
      if (name == "exclude") {
        probe.excluded_alarms.emplace_back(value);
      }
    }
    return probe;
  }
  for (std::size_t check = 0; check < check_names.size(); ++check) {
    const bool is_default = path == "/readyz" || (path == "/livez" && check == serializable_read);
    probe.is_selected[check] = is_default ? !has_parameter("exclude", check_names[check])
                                          : path.ends_with(check_names[check]);
  }
  return probe;
}

// The effect of one ServiceState on the probes.
struct ProbeEffect {
  std::vector<ProbeCheck> failed_checks{};
  std::string_view health_reason{};  // If set, /health fails with this reason.
  // If set, that includes /health?serializable=true, unless the probe excludes this alarm.
  std::string_view alarm{};
};

// A member that rejects writes stays ready, so that it blocks neither the start of other members
// nor the reads that it can serve.
ProbeEffect effect_of(ServiceState state) {
  using enum ServiceState;
  switch (state) {
    case excluded:
    case reloading:
    case repairing:
    case verifying:
      return {{data_corruption, serializable_read, linearizable_read}};
    case starting:
      return {{serializable_read, linearizable_read, non_learner}};
    case awaiting_leader:
    case recovering:
      return {{serializable_read}};
    case stopping:
    case log_unwritable:
    case blocked:
    case awaiting_voters:
    case lagging:
      return {{linearizable_read}};
    case joining:
    case outside:
    case learner:
      return {{non_learner}};
    case no_leader:
    case electing:
      return {{linearizable_read}, "RAFT NO LEADER"};
    case corrupt_alarm:
      return {{data_corruption}, "ALARM CORRUPT", "CORRUPT"};
    case nospace_alarm:
      return {{}, "ALARM NOSPACE", "NOSPACE"};
    case disk_full:
      return {{}, "DISK FULL", "NOSPACE"};
    case disk_stalled:
      return {{}, "DISK STALLED"};
    case duplicate_peer:
      return {{}, "DUPLICATE MEMBER"};
    case backlog:
    case degraded:
    case serving:
      break;
  }
  return {};
}

// As on etcd, an alarm takes precedence over the lack of a leader, of which it may be the cause.
std::string_view health_reason(const ProbeState& probe, Service service) {
  std::string_view reason;
  for (const ServiceState state : all_service_states()) {
    if (!service.has(state)) {
      continue;
    }
    const ProbeEffect effect = effect_of(state);
    const bool is_checked = effect.alarm.empty()
                                ? probe.is_selected[linearizable_read]
                                : !std::ranges::contains(probe.excluded_alarms, effect.alarm);
    if (!is_checked || effect.health_reason.empty()) {
      continue;
    }
    reason = effect.health_reason;
    if (state != ServiceState::no_leader && state != ServiceState::electing) {
      break;
    }
  }
  return reason;
}

// Records the checks that `service` decides. Returns true if a linearizable read has to follow.
bool check_service(ProbeState& probe, Service service) {
  probe.service = service;
  for (const ServiceState state : all_service_states()) {
    // For /health, a lagging member passes if it catches up before its read times out.
    if (!service.has(state) || (probe.is_health && state == ServiceState::lagging)) {
      continue;
    }
    const ProbeEffect effect = effect_of(state);
    for (const ProbeCheck check : effect.failed_checks) {
      if (probe.outcomes[check]) {
        probe.outcomes[check] = std::unexpected(std::string(reason_for(state)));
      }
    }
    if (effect.failed_checks.empty() && probe.warning.empty()) {
      probe.warning = reason_for(state);
    }
  }
  if (probe.is_health && service.is_withdrawn()) {
    // A restart would not help, so the form of /health that serves as a liveness probe passes.
    probe.outcomes[serializable_read] = {};
  } else if (probe.is_health) {
    probe.health_reason = health_reason(probe, service);
  }
  return probe.is_selected[linearizable_read] && probe.outcomes[linearizable_read] &&
         probe.health_reason.empty();
}

http::Response render_health(const ProbeState& probe) {
  const auto& read =
      probe.outcomes[probe.is_selected[linearizable_read] ? linearizable_read : serializable_read];
  std::string reason = probe.health_reason;
  if (reason.empty() && !read) {
    reason = "RANGE ERROR:" + read.error();
  }
  boost::json::object body{{"health", reason.empty() ? "true" : "false"}, {"reason", reason}};
  if (probe.is_verbose) {
    body["service"] = graftd::name_of(probe.service.state());
    boost::json::array& states = body["service_states"].emplace_array();
    for (const ServiceState state : all_service_states()) {
      if (state != ServiceState::serving && probe.service.has(state)) {
        states.emplace_back(graftd::name_of(state));
      }
    }
  }
  if (!reason.empty()) {
    return http::json_response(503, net::to_json_text(body));
  }
  return {.headers = {{"Content-Type", "application/json"}}, .body = net::to_json_text(body)};
}

http::Response render_checks(const ProbeState& probe) {
  bool has_passed = true;
  std::string details;
  for (std::size_t check = 0; check < check_names.size(); ++check) {
    if (probe.is_selected[check]) {
      const auto& outcome = probe.outcomes[check];
      has_passed = has_passed && outcome;
      details += outcome ? fmt::format("[+]{} ok\n", check_names[check])
                         : fmt::format("[-]{} failed: {}\n", check_names[check], outcome.error());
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

std::expected<void, std::string> outcome_of_read(const kv::Response& body) {
  if (const auto* error = std::get_if<kv::Error>(&body)) {
    return std::unexpected(fmt::format("{} ({})", error->message, name_of(error->code)));
  }
  if (std::holds_alternative<kv::UnknownOutcome>(body)) {
    return std::unexpected("the read timed out");
  }
  return {};
}

}  // namespace

// The store is in memory, so a local read succeeds whenever the event loop runs. /livez therefore
// needs no request, and fails only if the loop hangs, a condition that a restart fixes.
void Prober::handle(const Call& call,
                    Duration loop_stall,
                    Service service,
                    const http::Responder& respond) {
  ProbeState probe = select_checks(call);
  probe.service = service;
  if (loop_stall >= loop_stall_max) {
    probe.outcomes.fill(std::unexpected(fmt::format(
        "this node has made no progress for {} s; restart it and keep its log for a bug report",
        loop_stall / std::chrono::seconds(1))));
    return respond(render_probe(probe));
  }
  if (call.route.key.starts_with("/livez")) {
    return respond(render_probe(probe));
  }
  auto on_status = [this, probe, service, respond](const replica::ClientResponse& result) mutable {
    if (const auto* status = std::get_if<kv::StatusResponse>(&result.body)) {
      // The node withholds the end of the recovery if it is too small for the store, and exits.
      if (!service.has(ServiceState::recovering)) {
        service = status->service;
      }
      add_state_headers(probe.state_headers, result);
    }
    if (!check_service(probe, service)) {
      return respond(render_probe(probe));
    }
    read([probe, respond](const std::expected<void, std::string>& outcome) mutable {
      probe.outcomes[linearizable_read] = outcome;
      if (!outcome && probe.route.is_anonymous) {
        probe.outcomes[linearizable_read] = std::unexpected(withheld_reason);
      }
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
            const auto outcome = outcome_of_read(result.body);
            std::vector<ReadCallback> answered = std::exchange(reading_, {});
            if (!outcome) {
              // A second timeout would only delay the same result.
              answered.insert(answered.end(), waiting_.begin(), waiting_.end());
              waiting_.clear();
            }
            for (const ReadCallback& done : answered) {
              done(outcome);
            }
            start_read();
          });
}

}  // namespace graftd::rest
