#include "net/diagnosis/member_report.hpp"

#include "core/json_writer.hpp"
#include "net/json_value.hpp"

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <string_view>
#include <utility>

namespace graftd::diagnosis {
namespace {

constexpr std::size_t report_text_bytes_max = 200;
constexpr std::size_t report_bytes_max = 8192;
// Numbers are clamped to this magnitude, so that the arithmetic of the rules cannot overflow.
constexpr std::int64_t metric_max = std::int64_t{1} << 53;

constexpr auto visit_peer_fields = [](auto& peer, auto visit) {
  visit("id", peer.id);
  visit("silent_us", peer.silent_us);
  visit("rtt_us", peer.rtt_us);
  visit("lag", peer.lag);
  visit("lag_us", peer.lag_us);
  visit("shut_down", peer.shut_down);
  visit("rejected", peer.rejected);
  visit("error", peer.error);
  visit("lossy_seconds", peer.lossy_seconds);
  visit("retransmissions", peer.retransmissions);
  visit("black_holes", peer.black_holes);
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
void visit_report_fields(Report& report, Visitor visit) {
  visit("id", report.id);
  visit("state", report.role);
  visit("version", report.version);
  visit("uses_etcd_flags", report.uses_etcd_flags);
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
  visit("busy_client", report.names.busy_client);
  visit("busy_prefix", report.names.busy_prefix);
  visit("stalled_client", report.names.stalled_client);
  visit("stalled_prefix", report.names.stalled_prefix);
  visit("lease_client", report.names.lease_client);
  visit("largest_prefix", report.names.largest_prefix);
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
};

template <class Item, class Fields>
void write_list(std::string& out,
                std::string_view name,
                const std::vector<Item>& items,
                Fields visit_fields) {
  MetricWriter{out}.key(name);
  out += '[';
  for (const Item& item : items) {
    if (out.size() < report_bytes_max) {
      out += out.back() == '[' ? "{" : ",{";
      visit_fields(item, MetricWriter{out});
      out += '}';
    }
  }
  out += ']';
}

// Skips the items in which the field `required` is empty. `list` may be null.
template <class Item, class Fields>
std::vector<Item> read_list(const boost::json::array* list,
                            std::string Item::* required,
                            std::size_t size_max,
                            Fields visit_fields) {
  std::vector<Item> items;
  for (std::size_t i = 0; list != nullptr && i < list->size() && items.size() < size_max; ++i) {
    Item item;
    if (const boost::json::object* object = list->at(i).if_object()) {
      visit_fields(item, MetricReader{*object});
    }
    if (!(item.*required).empty()) {
      items.push_back(std::move(item));
    }
  }
  return items;
}

}  // namespace

void MemberReport::withhold_names() {
  names = {};
  for (ClientFailure& failure : failures) {
    failure = {
        .code = failure.code, .count = failure.count, .other_clients = failure.other_clients};
  }
}

const PeerMetrics* MemberReport::find_peer(const std::string& peer) const {
  const auto found = std::ranges::find(peers, peer, &PeerMetrics::id);
  return found == peers.end() ? nullptr : &*found;
}

std::string encode_report(const MemberReport& report) {
  std::string out = "{";
  visit_report_fields(report, MetricWriter{out});
  write_list(out, "peers", report.peers, visit_peer_fields);
  if (!report.failures.empty()) {
    write_list(out, "failures", report.failures, visit_failure_fields);
  }
  return out + "}";
}

std::optional<MemberReport> parse_report(const boost::json::object& object) {
  MemberReport report;
  visit_report_fields(report, MetricReader{object});
  if (report.id.empty() || report.time_us <= 0) {
    return std::nullopt;
  }
  report.peers = read_list(
      net::find_array(object, "peers"), &PeerMetrics::id, report_peers_max, visit_peer_fields);
  report.failures = read_list(net::find_array(object, "failures"),
                              &ClientFailure::code,
                              report_failures_max,
                              visit_failure_fields);
  return report;
}

}  // namespace graftd::diagnosis
