#include "net/health/member_report.hpp"

#include "core/text/json_writer.hpp"
#include "net/encoding/json_value.hpp"

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <string_view>
#include <utility>

namespace graftd::health {
namespace {

constexpr std::size_t report_text_bytes_max = 400;
constexpr std::size_t report_bytes_max = 12 << 10;
// Numbers are clamped to this magnitude, so that the arithmetic of the rules cannot overflow.
constexpr std::int64_t metric_max = std::int64_t{1} << 53;

std::string_view alarm_name(SpaceAlarm alarm) {
  switch (alarm) {
    case SpaceAlarm::none:
      break;
    case SpaceAlarm::automatic:
      return "automatic";
    case SpaceAlarm::strict:
      return "strict";
    case SpaceAlarm::manual:
      return "manual";
  }
  return "";
}

// An alarm of an unknown kind is still an alarm.
SpaceAlarm parse_alarm(std::string_view name) {
  for (const SpaceAlarm alarm : {SpaceAlarm::none, SpaceAlarm::strict, SpaceAlarm::manual}) {
    if (name == alarm_name(alarm)) {
      return alarm;
    }
  }
  return SpaceAlarm::automatic;
}

constexpr auto visit_peer_fields = [](auto& peer, auto visit) {
  visit("id", peer.id);
  visit("silent_us", peer.silent_us);
  visit("rtt_us", peer.rtt_us);
  visit("rtt_min_us", peer.rtt_min_us);
  visit("lag", peer.lag);
  visit("lag_us", peer.lag_us);
  visit("shut_down", peer.shut_down);
  visit("rejected", peer.rejected);
  visit("error", peer.error);
  visit("error_code", peer.error_code);
  visit("lossy_seconds", peer.lossy_seconds);
  visit("retransmissions", peer.retransmissions);
  visit("black_holes", peer.black_holes);
  visit("error_us", peer.error_us);
  visit("lost", peer.lost);
  visit("learner", peer.is_learner);
  visit("address", peer.address);
};

constexpr auto visit_fault_fields = [](auto& fault, auto visit) {
  visit("peer", fault.peer);
  visit("out", fault.is_outgoing);
  visit("in", fault.is_incoming);
  visit("rpc", fault.rpc);
  visit("delay_us", fault.delay_us);
  visit("jitter", fault.has_jitter);
  visit("loss_percent", fault.loss_percent);
  visit("ended", fault.has_ended);
};

constexpr auto visit_unstarted_fields = [](auto& peer, auto visit) {
  visit("id", peer.id);
  visit("peer_url", peer.peer_url);
  visit("learner", peer.is_learner);
  visit("waiting_us", peer.waiting_us);
};

constexpr auto visit_limit_fields = [](auto& use, auto visit) {
  visit("name", use.name);
  visit("bytes", use.is_bytes);
  visit("used", use.used);
  visit("limit", use.limit);
  visit("what", use.what);
  visit("setting", use.setting);
  visit("full_seconds", use.full_seconds);
  visit("growth_per_minute", use.growth_per_minute);
  visit("consumer", use.consumer);
};

constexpr auto visit_warning_fields = [](auto& warning, auto visit) {
  visit("message", warning.message);
  visit("duration_us", warning.duration_us);
  visit("fields", warning.fields);
};

constexpr auto visit_failure_fields = [](auto& failure, auto visit) {
  visit("code", failure.code);
  visit("count", failure.count);
  visit("other_clients", failure.other_clients);
  visit("client", failure.client);
  visit("request", failure.request);
  visit("message", failure.message);
};

template <class Report, class Visitor>
void visit_state_fields(Report& report, Visitor visit) {
  visit("id", report.id);
  visit("state", report.role);
  visit("version", report.version);
  visit("uses_etcd_flags", report.uses_etcd_flags);
  visit("cluster", report.cluster);
  visit("term", report.term);
  visit("follows", report.leader);
  visit("leaderless_us", report.leaderless_us);
  visit("election_timeout_us", report.election_timeout_us);
  visit("netem_delay_us", report.netem_delay_us);
  visit("netem_device", report.netem_device);
  visit("address", report.address);
  visit("service_states", report.service);
  visit("apply_wait_us", report.apply_wait_us);
  visit("join_stalled_us", report.join_stalled_us);
  visit("rolled_back", report.is_rolled_back);
  visit("majority_rolled_back", report.is_majority_rolled_back);
  visit("stalled_us", report.stalled_us);
  visit("settings", report.settings);
  visit("uptime_us", report.uptime_us);
  visit("restarts", report.restarts);
  visit("restart_gap_us", report.restart_gap_us);
  visit("last_exit", report.last_exit);
  visit("earlier_exit", report.earlier_exit);
  visit("clean_exit", report.was_exit_clean);
  visit("agreed_age_us", report.agreed_age_us);
  visit("scrubbed_age_us", report.scrubbed_age_us);
  visit("incident_age_us", report.incident_age_us);
  visit("repaired_age_us", report.repaired_age_us);
  visit("exposure", report.exposure);
  visit("repairs", report.repairs);
  visit("foreign_peers", report.foreign_peers);
  visit("disputed_with", report.disputed_with);
  visit("incident", report.names.incident);
}

template <class Report, class Visitor>
void visit_report_fields(Report& report, Visitor visit) {
  visit_state_fields(report, visit);
  visit("time_us", report.time_us);
  visit("clock_offset_us", report.clock_offset_us);
  visit("running_us", report.running_us);
  visit("pause_us", report.pause_us);
  visit("pause_age_us", report.pause_age_us);
  visit("elections", report.elections);
  visit("starved_percent", report.starved_percent);
  visit("starved_seconds", report.starved_seconds);
  visit("fsyncs", report.fsyncs);
  visit("fsync_p50_us", report.fsync_p50_us);
  visit("fsync_p99_us", report.fsync_p99_us);
  visit("fsync_slow_us", report.fsync_slow_us);
  visit("fsync_pending_us", report.fsync_pending_us);
  visit("rtt_us", report.rtt_us);
  visit("requests", report.requests);
  visit("request_p99_us", report.request_p99_us);
  visit("slow_periods", report.slow_periods);
  visit("slow_requests", report.slow_requests);
  visit("slow_mean_us", report.slow_mean_us);
  visit("slow_stage", report.slow_stage);
  visit("busy_percent", report.busy_percent);
  visit("busy_bytes_per_second", report.busy_bytes_per_second);
  visit("watch_stall_us", report.watch_stall_us);
  visit("watch_lag", report.watch_lag);
  visit("leases", report.leases);
  visit("empty_leases", report.empty_leases);
  visit("lease_growth", report.lease_growth);
  visit("lease_grants", report.lease_grants);
  visit("db_bytes", report.db_bytes);
  visit("live_bytes", report.live_bytes);
  visit("history_bytes", report.history_bytes);
  visit("quota_strict", report.is_quota_strict);
  visit("memory_scarcer", report.is_memory_scarcer);
  visit("largest_prefix_percent", report.largest_prefix_percent);
  visit("quota_bytes", report.quota_bytes);
  visit("quota_member", report.quota_member);
  visit("alarm", report.alarm);
  visit("disk_full", report.disk_full);
  visit("disk_free_bytes", report.disk_free_bytes);
  visit("disk_reserve_bytes", report.disk_reserve_bytes);
  visit("disk_fill_bytes_per_second", report.disk_fill_bytes_per_second);
  visit("cert_expires_us", report.cert_expires_us);
  visit("ca_expires_us", report.ca_expires_us);
  visit("cert_overdue_us", report.cert_overdue_us);
  visit("ca_overdue_us", report.ca_overdue_us);
  visit("busy_client", report.names.busy_client);
  visit("busy_prefix", report.names.busy_prefix);
  visit("stalled_client", report.names.stalled_client);
  visit("stalled_prefix", report.names.stalled_prefix);
  visit("lease_client", report.names.lease_client);
  visit("largest_prefix", report.names.largest_prefix);
  visit("peers", report.peers, &PeerMetrics::id, visit_peer_fields);
  visit("faults", report.faults, &InjectedFault::peer, visit_fault_fields);
  visit("unstarted", report.unstarted, &UnstartedPeer::id, visit_unstarted_fields);
  visit("limits", report.limits, &LimitUse::name, visit_limit_fields);
  visit("warnings", report.warnings, &RepeatedWarning::message, visit_warning_fields);
  visit("failures", report.failures, &ClientFailure::code, visit_failure_fields);
}

// Appends fields to the open JSON object at the end of `out`. Omits empty and false values.
struct MetricWriter {
  std::string& out;

  void key(std::string_view name) const {
    out.append(out.back() == '{' ? "\"" : ",\"").append(name).append("\":");
  }

  void operator()(std::string_view name, std::int64_t value) const {
    key(name);
    append_number(out, value);
  }

  void operator()(std::string_view name, const std::optional<std::int64_t>& value) const {
    if (value) {
      (*this)(name, *value);
    }
  }

  void operator()(std::string_view name, bool value) const {
    if (value) {
      key(name);
      out += "true";
    }
  }

  void operator()(std::string_view name, const std::string& value) const {
    if (!value.empty()) {
      key(name);
      append_ascii_json_string(out, truncate_utf8(value, report_text_bytes_max));
    }
  }

  void operator()(std::string_view name, Service service) const {
    key(name);
    out += '[';
    for (const ServiceState state : all_service_states()) {
      if (state != ServiceState::serving && service.has(state)) {
        out += out.back() == '[' ? "" : ",";
        append_ascii_json_string(out, name_of(state));
      }
    }
    out += ']';
  }

  void operator()(std::string_view name, DialError value) const {
    (*this)(name, std::string(dial_error_code(value)));
  }

  void operator()(std::string_view name, SpaceAlarm value) const {
    (*this)(name, std::string(alarm_name(value)));
  }

  template <class Item, class Fields>
  void operator()(std::string_view name,
                  const std::vector<Item>& items,
                  std::string Item::* /*required*/,
                  Fields visit_fields) const {
    key(name);
    out += '[';
    for (const Item& item : items) {
      const std::size_t size = out.size();
      out += out.back() == '[' ? "{" : ",{";
      visit_fields(item, *this);
      out += '}';
      if (out.size() > report_bytes_max) {
        out.resize(size);
      }
    }
    out += ']';
  }
};

struct MetricReader {
  const boost::json::object& object;

  template <class Number>
  void operator()(std::string_view name, Number& value) const {
    if (const auto* field = net::find_field(object, name); field != nullptr && field->is_int64()) {
      value = std::clamp(field->get_int64(), -metric_max, metric_max);
    }
  }

  void operator()(std::string_view name, bool& value) const { value = net::get_bool(object, name); }

  void operator()(std::string_view name, std::string& value) const {
    value = truncate_utf8(net::get_string(object, name), report_text_bytes_max);
  }

  void operator()(std::string_view name, Service& service) const {
    const boost::json::array* states = net::find_array(object, name);
    if (states == nullptr) {
      return;
    }
    for (const boost::json::value& state : *states) {
      if (state.is_string()) {
        service.add(parse_service_state(state.get_string()).value_or(ServiceState::serving));
      }
    }
  }

  void operator()(std::string_view name, DialError& value) const {
    value = parse_dial_error(net::get_string(object, name));
  }

  void operator()(std::string_view name, SpaceAlarm& value) const {
    value = parse_alarm(net::get_string(object, name));
  }

  // Skips the items in which the field `required` is empty.
  template <class Item, class Fields>
  void operator()(std::string_view name,
                  std::vector<Item>& items,
                  std::string Item::* required,
                  Fields visit_fields) const {
    const boost::json::array* list = net::find_array(object, name);
    for (std::size_t i = 0; list != nullptr && i < std::min(list->size(), report_items_max); ++i) {
      Item item;
      if (const boost::json::object* fields = list->at(i).if_object()) {
        visit_fields(item, MetricReader{*fields});
      }
      if (!(item.*required).empty()) {
        items.push_back(std::move(item));
      }
    }
  }
};

}  // namespace

std::optional<std::int64_t> MemberReport::certificate_left_us() const {
  if (!cert_expires_us) {
    return std::nullopt;
  }
  return std::min(*cert_expires_us, ca_expires_us.value_or(*cert_expires_us)) - cluster_time_us();
}

bool MemberReport::is_voter() const {
  return role != "learner" && !service.has(ServiceState::joining) &&
         !service.has(ServiceState::outside);
}

bool MemberReport::knows_its_data() const {
  return !is_public && !service.has(ServiceState::recovering);
}

void MemberReport::withhold_names() {
  names = {};
  for (LimitUse& use : limits) {
    use.consumer.clear();
  }
  for (RepeatedWarning& warning : warnings) {
    warning.fields.clear();
  }
  for (ClientFailure& failure : failures) {
    failure.client.clear();
    failure.request.clear();
    if (failure.code != "certificate_rejected" && !failure.message.starts_with("etcdserver: ")) {
      failure.message.clear();
    }
  }
}

const PeerMetrics* MemberReport::find_peer(const std::string& peer) const {
  const auto found = std::ranges::find(peers, peer, &PeerMetrics::id);
  return found == peers.end() ? nullptr : &*found;
}

std::string encode_report(const MemberReport& report) {
  std::string out = "{";
  visit_report_fields(report, MetricWriter{out});
  return out + "}";
}

std::optional<MemberReport> parse_report(const boost::json::object& object) {
  MemberReport report;
  visit_report_fields(report, MetricReader{object});
  if (report.id.empty() || report.time_us <= 0) {
    return std::nullopt;
  }
  return report;
}

std::optional<MemberReport> report_in_event(std::string_view line) {
  // This test avoids parsing the other events, of which there can be millions.
  if (!line.contains("\"running_us\"")) {
    return std::nullopt;
  }
  const std::optional<boost::json::value> value = net::parse_json(line, {});
  const boost::json::object* event = value ? value->if_object() : nullptr;
  const boost::json::object* details = event != nullptr ? net::find_object(*event, "d") : nullptr;
  std::optional<MemberReport> report = details != nullptr ? parse_report(*details) : std::nullopt;
  if (!report || net::get_string(*event, "type") != "node.stat" ||
      net::get_string(*event, "node") != report->id) {
    return std::nullopt;
  }
  return report;
}

std::optional<MemberReport> report_in_status(const boost::json::object& status) {
  const boost::json::object* health = net::find_object(status, "health");
  return health != nullptr ? parse_report(*health) : std::nullopt;
}

std::optional<MemberReport> report_in_health(std::string_view body,
                                             std::string id,
                                             std::int64_t now_us) {
  const std::optional<boost::json::value> value = net::parse_json(body, {});
  if (!value || !value->is_object()) {
    return std::nullopt;
  }
  // An unknown or missing state must not be mistaken for `serving`.
  const boost::json::object& fields = value->get_object();
  if (!parse_service_state(net::get_string(fields, "service")) ||
      net::find_array(fields, "service_states") == nullptr) {
    return std::nullopt;
  }
  MemberReport report{
      .id = std::move(id), .time_us = now_us, .observed_us = now_us, .is_public = true};
  MetricReader{fields}("service_states", report.service);
  return report;
}

}  // namespace graftd::health
