#include "cmd/node/health_publisher.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/node/monitoring/run_history.hpp"
#include "cmd/node/options/certificates.hpp"
#include "core/text/list_text.hpp"
#include "core/time/duration.hpp"
#include "net/loop/clock.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace graftd::node {

namespace {

// How long a health report may wait for a log write.
constexpr Duration stat_delay_max = std::chrono::milliseconds(200);
// The changes within this time share one extra health report.
constexpr Duration change_report_delay = std::chrono::milliseconds(50);
// How long /health fails after two processes have run as one member.
constexpr Duration duplicate_memory = std::chrono::seconds(5);

// See MemberReport::settings. The names are etcd's, where it has one.
std::string describe_shared_settings(const Options& options) {
  const replica::Options& replica = options.replica;
  return fmt::format(
      "election-timeout={} heartbeat-interval={} max-request-bytes={} max-txn-ops={} "
      "auto-compaction-retention={} quota-backend-bytes={} client-tls={} client-cert-auth={}",
      format_duration(replica.election_timeout),
      format_duration(replica.heartbeat_interval),
      replica.request_bytes_max,
      options.etcd_txn_ops_max,
      replica.history_revisions > 0 ? std::to_string(replica.history_revisions)
                                    : format_duration(replica.history_retention),
      options.strict_quota_bytes,
      options.client_uses_tls(),
      options.requires_client_certificate());
}

bool is_filling_fast(const health::MemberReport& report) {
  return std::ranges::contains(report.limits, "quota", &health::LimitUse::name);
}

bool changes_health(const event::Event& event) {
  const auto* line = std::get_if<event::LogLine>(&event.body);
  return std::holds_alternative<event::RoleChange>(event.body) ||
         std::holds_alternative<event::LeaderSeen>(event.body) ||
         std::holds_alternative<event::ConfigurationChange>(event.body) ||
         (line != nullptr && (line->module == "quota" || line->module == "integrity"));
}

std::vector<peers::ActiveLinkFault> list_faults(peers::Network& network) {
  return network.faults().list();
}

}  // namespace

HealthPublisher::HealthPublisher(boost::asio::io_context& loop, Sources sources, Sinks sinks)
    : sources_(std::move(sources)),
      sinks_(std::move(sinks)),
      reporter_(net::instant_now()),
      largest_prefix_(loop, sources_.replica),
      change_timer_(loop),
      stat_timer_(loop) {}

void HealthPublisher::on_tick(const kv::StatusResponse& status, Timestamps now) {
  largest_prefix_.on_tick(now.mono, is_filling_fast(report_));
  const std::map<NodeId, peers::LinkHealth> links =
      sources_.peers.call(&peers::Network::link_health);
  check_links(links, now.mono);
  report_ = reporter_.report(
      {.now = now,
       .status = status,
       .members = sources_.replica.members(now.mono),
       .links = links,
       .requests = sources_.requests.stats().key_requests(),
       .starved_time = std::chrono::duration_cast<Duration>(sources_.pauses.starved_time()),
       .disk_free_bytes = sources_.log_disk.free_bytes(),
       .outliers = sources_.client_server.activity().outliers(),
       .largest_prefix = largest_prefix_.result(),
       .limits = sources_.stats.limits(status, report_.limits),
       .warnings = logging::recurring_warnings().list(now.mono),
       .faults = sources_.peers.call(list_faults)});
  netem_.add_to(report_, now.mono);
  add_settings(status);
  report_.foreign_peers = list_text(sources_.member.foreign_peers());
  report_restarts(report_);
  sinks_.report.set(report_);
  emit_stat(status, now.mono);
}

// Warns of what only the probes show, and tells the replica whether a member runs twice.
void HealthPublisher::check_links(const std::map<NodeId, peers::LinkHealth>& links, Instant now) {
  const auto duplicate = std::ranges::find_if(
      links, [&](const auto& link) { return link.second.last_duplicate > now - duplicate_memory; });
  const bool sees_duplicate = duplicate != links.end();
  if (sees_duplicate) {
    logging::log_persistent_warning("two processes run as one member",
                                    {{"peer", duplicate->first.text}});
  }
  sinks_.step_replica(replica::DuplicatePeer{sees_duplicate});
  for (const auto& [peer, link] : links) {
    if (const auto ahead = link.clock_offset / std::chrono::seconds(1); ahead > 0) {
      logging::log_persistent_warning(logging::explained(
          "peer clock is ahead",
          {{"peer", peer.text}, {"ahead", format_duration(std::chrono::seconds(ahead))}}));
    }
  }
}

void HealthPublisher::add_settings(const kv::StatusResponse& status) {
  report_.election_timeout_us = sources_.options.replica.election_timeout.count();
  report_.disk_reserve_bytes =
      static_cast<std::int64_t>(sources_.options.replica.disk_reserve + status.delete_bytes);
  report_.version = GRAFTD_VERSION;
  report_.uses_etcd_flags = sources_.options.policy.uses_etcd_flags;
  report_.settings = describe_shared_settings(sources_.options);
  report_certificate_expiry(sources_.options, report_);
}

void HealthPublisher::emit_stat(const kv::StatusResponse& status, Instant now) {
  stat_ = sources_.stats.sample();
  if (Duration(report_.fsync_pending_us) < StatsCollector::interval) {
    sinks_.step_replica(replica::ExternalEvent{with_report(stat_)});
  }
  event::NodeStat stat = stat_;
  stat.commit = status.commit_index;
  stat.last = status.last_index;
  stat.applied = status.applied_index;
  bypass_slow_disk(std::move(stat), now);
}

void HealthPublisher::on_events(const std::vector<event::Event>& events) {
  if (std::ranges::any_of(events, changes_health)) {
    report_change_soon();
  }
  events_sent_until_ = events.back().time.mono;
}

void HealthPublisher::on_disk_space_change() {
  if (const std::optional<std::uint64_t> free_bytes = sources_.log_disk.free_bytes()) {
    report_.disk_free_bytes =
        static_cast<std::int64_t>(std::min<std::uint64_t>(*free_bytes, json_safe_limit));
  }
  report_change_soon();
}

void HealthPublisher::flush() {
  if (is_report_outdated_ && !sources_.shutdown.in_progress()) {
    report_change();
  }
}

void HealthPublisher::report_change_soon() {
  if (is_report_outdated_) {
    return;
  }
  is_report_outdated_ = true;
  change_timer_.expires_after(change_report_delay);
  change_timer_.async_wait([this](boost::system::error_code error) {
    if (error || sources_.shutdown.in_progress()) {
      return;
    }
    is_report_outdated_ = false;
    report_change();
    stat_.sync_us_max = 0;  // That write has been reported.
    sinks_.step_replica(replica::ExternalEvent{with_report(stat_)});
  });
}

void HealthPublisher::report_change() {
  const Timestamps now = sources_.read_clock();
  largest_prefix_.on_tick(now.mono, is_filling_fast(report_));
  reporter_.update_state({.now = now,
                          .status = sources_.replica.status(now.mono),
                          .members = sources_.replica.members(now.mono),
                          .links = sources_.peers.call(&peers::Network::link_health),
                          .requests = sources_.requests.stats().key_requests(),
                          .largest_prefix = largest_prefix_.result(),
                          .faults = sources_.peers.call(list_faults)},
                         report_);
  sinks_.report.set(report_);
}

// An event can wait for the disk, so it takes its report along. vizor would date a later report by
// the time of the event.
event::NodeStat HealthPublisher::with_report(event::NodeStat stat) const {
  // vizor's viewers need not be administrators.
  stat.has_names = !sources_.client_server.auth_service().requires_credentials() &&
                   !sources_.options.requires_client_certificate();
  stat.report = sinks_.report.get(stat.has_names);
  return stat;
}

// The replica's events wait for their log write, which would make a node with a slow disk look
// down. If the disk is slow or still holds back the events of `sampled_at`, this function sends
// `stat` directly, without a sequence number.
void HealthPublisher::bypass_slow_disk(event::NodeStat stat, Instant sampled_at) {
  stat_timer_.expires_after(stat_delay_max);
  stat_timer_.async_wait(
      [this, stat = std::move(stat), sampled_at](boost::system::error_code error) {
        if (error || sources_.shutdown.in_progress() ||
            (events_sent_until_ >= sampled_at && stat.sync_us_max < health::slow_fsync_us)) {
          return;
        }
        const Timestamps now = net::timestamps_now();
        sinks_.events.push({event::Event{.node = sources_.identity.node,
                                         .incarnation = sources_.identity.incarnation,
                                         .hlc = {now.wall.time_since_epoch().count(), 0},
                                         .time = now,
                                         .body = with_report(stat)}});
      });
}

}  // namespace graftd::node
