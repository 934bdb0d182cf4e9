#include "viz/explain/root_causes.hpp"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::viz::explain {

namespace {

using diagnosis::CauseCode;
using diagnosis::Episode;
using Signals = std::initializer_list<Signal>;

constexpr std::int64_t secs(std::int64_t count) { return count * logformat::us_per_s; }

// Later than any log line, with room for arithmetic.
constexpr std::int64_t end_of_time = std::numeric_limits<std::int64_t>::max() / 2;
// How long the members keep logging a failure after its cause has ended.
constexpr std::int64_t aftermath_us = secs(15);

constexpr Signals start_signals = {Signal::started, Signal::empty_start};
constexpr Signals exit_signals = {Signal::shutdown,
                                  Signal::sealed,
                                  Signal::crashed,
                                  Signal::error_exit,
                                  Signal::killed,
                                  Signal::oom_kill,
                                  Signal::fatal_error};
constexpr Signals unreachable_signals = {Signal::peer_unresponsive,
                                         Signal::peer_refused,
                                         Signal::peer_no_route,
                                         Signal::peer_silent,
                                         Signal::peer_closed,
                                         Signal::peer_failed};

bool is_one_of(Signal signal, Signals signals) {
  return std::ranges::find(signals, signal) != signals.end();
}

Episode around(const Burst& burst, std::int64_t margin_us) {
  const std::int64_t delay_us = burst.signal == Signal::slow_restore ? 0 : burst.worst_us;
  return {burst.from_us - delay_us - margin_us, burst.to_us + margin_us};
}

bool overlaps(const Burst& burst, Episode period) {
  return period.from_us <= period.to_us && burst.from_us <= period.to_us &&
         burst.to_us >= period.from_us;
}

// Answers the question "when did this member log that?" about a set of bursts.
class BurstIndex {
 public:
  using Name = std::optional<std::string_view>;  // nullopt matches every member.

  // `bursts` must outlive the index and stay unchanged.
  explicit BurstIndex(const std::vector<Burst>& bursts) {
    for (const Burst& burst : bursts) {
      by_signal_[burst.signal].push_back(&burst);
    }
  }

  // Returns the first and last time within `period` at which `writer` logged one of `signals` about
  // `peer`, or nullopt if it did not.
  std::optional<Episode> find(Signals signals,
                              Episode period,
                              Name writer = {},
                              Name peer = {}) const {
    Episode span{end_of_time, -end_of_time};
    for (const Signal signal : signals) {
      const auto bursts = by_signal_.find(signal);
      if (bursts == by_signal_.end()) {
        continue;
      }
      for (const Burst* burst : bursts->second) {
        if (overlaps(*burst, period) && (!writer || burst->writer == *writer) &&
            (!peer || burst->peer == *peer)) {
          span.from_us = std::min(span.from_us, std::max(burst->from_us, period.from_us));
          span.to_us = std::max(span.to_us, std::min(burst->to_us, period.to_us));
        }
      }
    }
    return span.from_us == end_of_time ? std::nullopt : std::optional(span);
  }

  bool has(Signals signals, Episode period, Name writer = {}, Name peer = {}) const {
    return find(signals, period, writer, peer).has_value();
  }

  // Returns the first time from `from_us` on at which `writer` logged one of `signals`, or
  // end_of_time.
  std::int64_t next(Signals signals, std::int64_t from_us, Name writer) const {
    const auto span = find(signals, {from_us, end_of_time}, writer);
    return span ? span->from_us : end_of_time;
  }

  template <class Predicate>
  bool any_of(Signal signal, Predicate matches) const {
    const auto bursts = by_signal_.find(signal);
    return bursts != by_signal_.end() && std::ranges::any_of(bursts->second, matches);
  }

  bool has_log(std::string_view member) const {
    return has({Signal::running}, {0, end_of_time}, member);
  }

 private:
  std::map<Signal, std::vector<const Burst*>> by_signal_;
};

// Pass 1: ambiguous messages.

// An etcd stream times out after 5 s without data. A partitioned peer notices that at the same
// time. A paused peer logs nothing until it resumes, and then finds its own streams broken. Returns
// the period of the pause.
std::optional<Episode> find_peer_pause(const Burst& timeout, const BurstIndex& index) {
  const std::int64_t resumed_us =
      index.next({Signal::running}, timeout.from_us - secs(3), timeout.peer);
  const Episode pause{timeout.from_us - secs(5), resumed_us};
  const bool is_pause =
      resumed_us > timeout.from_us + secs(1) &&
      index.has({Signal::running}, {0, timeout.from_us}, timeout.peer) &&
      (index.has(unreachable_signals, {resumed_us, resumed_us + secs(1)}, timeout.peer) ||
       index.has({Signal::stream_replaced}, {resumed_us, resumed_us + secs(1)}, timeout.peer)) &&
      index.has({Signal::peer_connected},
                {resumed_us - secs(1), resumed_us + secs(3)},
                timeout.writer,
                timeout.peer) &&
      !index.has(start_signals, {pause.from_us, resumed_us + secs(5)}, timeout.peer);
  return is_pause ? std::optional(pause) : std::nullopt;
}

// Returns true if a single long delay stalled the whole process, not only its disk or Raft loop.
bool is_own_pause(const Burst& delay, const BurstIndex& index) {
  const Episode stall{delay.from_us - delay.worst_us + secs(1) / 2, delay.from_us - secs(1)};
  if (delay.worst_us < secs(2) || delay.to_us - delay.from_us > secs(1) ||
      index.has({Signal::running}, stall, delay.writer)) {
    return false;
  }
  // A member that waits for its disk keeps its streams alive, and logs the slow fsync.
  return index.has({Signal::peer_silent}, around(delay, 0), {}, delay.writer) ||
         (delay.signal == Signal::late_heartbeat &&
          index.has({Signal::running}, {0, stall.from_us}, delay.writer) &&
          !index.has({Signal::slow_fsync, Signal::expensive_request},
                     around(delay, secs(60)),
                     delay.writer));
}

// Returns true if the peer kept running while connections to it could not be opened. After a
// restart the peer may have another address, so it must have been connected since its last start.
bool is_partition(const Burst& failure, const BurstIndex& index) {
  const Episode period = index
                             .find({Signal::peer_no_route, Signal::peer_silent},
                                   around(failure, secs(30)),
                                   {},
                                   failure.peer)
                             .value_or(Episode{});
  const auto running = index.find({Signal::running}, period, failure.peer);
  const auto start = index.find(start_signals, {0, period.to_us + aftermath_us}, failure.peer);
  return running && running->to_us - running->from_us >= secs(3) &&
         index.has({Signal::running},
                   {period.from_us, (period.from_us + period.to_us) / 2},
                   failure.peer) &&
         !index.has(exit_signals, {period.from_us - aftermath_us, period.to_us}, failure.peer) &&
         (!start ||
          index.has({Signal::peer_connected, Signal::ready},
                    {start->to_us, period.from_us},
                    failure.peer) ||
          index.has({Signal::peer_connected}, {start->to_us, period.from_us}, {}, failure.peer));
}

// Returns true if the peer has refused connections ever since it started, although it is running.
bool listens_elsewhere(const Burst& refusal, const BurstIndex& index) {
  const auto start = index.find(start_signals, {0, refusal.to_us + aftermath_us}, refusal.peer);
  if (!start || refusal.from_us > start->to_us + secs(6)) {
    return false;
  }
  // An etcd member can follow the leader over its outgoing connections alone, and then logs
  // nothing.
  const bool follows_quietly =
      index.has({Signal::ready}, {start->to_us, refusal.to_us - aftermath_us}, refusal.peer) &&
      !index.has({Signal::peer_closed}, {start->to_us, refusal.to_us}, {}, refusal.peer);
  return (follows_quietly ||
          index.has({Signal::running}, {start->to_us + secs(10), refusal.to_us}, refusal.peer)) &&
         !index.has(exit_signals, {start->to_us, refusal.to_us}, refusal.peer) &&
         !index.has({Signal::sealed_start}, {start->to_us, refusal.to_us}, refusal.peer) &&
         !index.has({Signal::slow_restore},
                    {refusal.to_us - aftermath_us, refusal.to_us + aftermath_us},
                    refusal.peer);
}

// Docker and Kubernetes remove the name of a stopped container. Returns true if the peer exited or
// closed its connections just before its name first failed to resolve, and has not run since.
bool name_vanished_with_peer(const Burst& lookup, const BurstIndex& index) {
  const auto connected =
      index.find({Signal::peer_connected}, {0, lookup.from_us}, lookup.writer, lookup.peer);
  const std::int64_t first_us = index
                                    .find({Signal::unresolved_name},
                                          {connected ? connected->to_us : 0, lookup.to_us},
                                          {},
                                          lookup.peer)
                                    .value_or(Episode{})
                                    .from_us;
  const Episode before{first_us - secs(35), first_us + secs(1)};
  return !lookup.peer.empty() &&
         (index.has(exit_signals, before, lookup.peer) ||
          index.has({Signal::peer_closed}, before, {}, lookup.peer)) &&
         !index.has(
             {Signal::running}, {first_us + secs(2), lookup.to_us - aftermath_us}, lookup.peer);
}

// An empty data directory is normal for a new member, and for one that was removed and added again.
bool had_data_before(const Burst& start, const BurstIndex& index) {
  const auto served =
      index.find({Signal::ready, Signal::unsealed}, {1, start.from_us - secs(1)}, start.writer);
  return served && !start.writer.empty() &&
         !index.has({Signal::peer_removed, Signal::self_removed}, {served->from_us, start.from_us});
}

// Returns true if the writer or the peer of `burst` logged an fsync in `period` that was long
// enough to interrupt their communication, or one of unknown length.
bool has_disk_stall(const Burst& burst, Episode period, const BurstIndex& index) {
  return index.any_of(Signal::slow_fsync, [&](const Burst* fsync) {
    return overlaps(*fsync, period) && (fsync->worst_us == 0 || fsync->worst_us >= secs(1)) &&
           (fsync->writer == burst.writer || fsync->writer == burst.peer);
  });
}

// A slow probe looks like a clock difference of up to the probe's timeout.
bool is_delayed_probe(const Burst& drift, const BurstIndex& index) {
  const Episode nearby = around(drift, secs(35));
  const auto reported =
      index.find({Signal::clock_drift}, around(drift, secs(100)), drift.writer, drift.peer);
  const bool persists = reported && reported->to_us - reported->from_us >= secs(55);
  return !persists && drift.worst_us < secs(30) &&
         index.has({Signal::peer_silent,
                    Signal::peer_no_route,
                    Signal::slow_fsync,
                    Signal::late_heartbeat},
                   nearby);
}

// Returns true if the writer has connected, since its last start, to a peer with its own cluster
// ID.
bool has_agreeing_peer(const Burst& mismatch, const BurstIndex& index) {
  const auto start = index.find(start_signals, {0, mismatch.from_us}, mismatch.writer);
  const Episode run{start ? start->to_us : 0, mismatch.to_us};
  return index.any_of(Signal::peer_connected, [&](const Burst* link) {
    return link->writer == mismatch.writer && overlaps(*link, run) &&
           !index.has({Signal::foreign_cluster}, run, link->writer, link->peer);
  });
}

// Returns true if a graftd follower reported having no leader while its leader got no response.
bool is_mutual_silence(const Burst& silence, const BurstIndex& index) {
  const Episode nearby = around(silence, secs(5));
  return index.has({Signal::no_leader}, nearby, silence.peer) &&
         !index.has(start_signals, nearby, silence.peer) &&
         !has_disk_stall(silence, around(silence, aftermath_us), index);
}

// Returns true if the peer regained its leader, lost it again and regained it, while requests to
// the peer kept failing and neither member stalled or restarted.
bool is_lossy_link(const Burst& failure, const BurstIndex& index) {
  const Episode nearby = around(failure, aftermath_us);
  const auto regained = index.find({Signal::ready}, nearby, failure.peer).value_or(Episode{});
  const auto campaigns = index.find({Signal::campaigning}, regained, failure.peer);
  return campaigns && campaigns->to_us - campaigns->from_us >= secs(2) &&
         index.has(unreachable_signals,
                   {nearby.from_us, regained.from_us},
                   failure.writer,
                   failure.peer) &&
         !index.has({Signal::campaigning, Signal::ready}, nearby, failure.writer) &&
         !index.has(start_signals, nearby) &&
         !index.has(
             {Signal::peer_silent, Signal::peer_no_route}, nearby, failure.writer, failure.peer) &&
         !has_disk_stall(failure, nearby, index);
}

// Loopback addresses are right only if the whole cluster uses them.
bool is_stray_loopback_peer(const Burst& refusal, const BurstIndex& index) {
  const std::string_view request =
      std::string_view(refusal.sample).substr(0, refusal.sample.find("dial tcp"));
  return request.find("127.0.0.1:", request.find("raft: ")) != std::string_view::npos &&
         index.has({Signal::campaigning_on_network}, around(refusal, secs(60)), refusal.writer);
}

// Returns true for a single error that the process logged just before it exited with an error code.
bool is_last_error(const Burst& error, const BurstIndex& index) {
  const Episode after{error.to_us, error.to_us + secs(1)};
  return error.level != LineLevel::warning && error.count == 1 &&
         index.has({Signal::error_exit}, after, error.writer) &&
         !index.has({Signal::shutdown, Signal::crashed, Signal::fatal_error},
                    around(error, secs(5)),
                    error.writer);
}

Signal signal_in_context(const Burst& burst, const BurstIndex& index) {
  const bool has_peer = !burst.peer.empty() && burst.peer != burst.writer;
  const auto has = [&](const char* text) { return burst.sample.find(text) != std::string::npos; };
  switch (burst.signal) {
    case Signal::slow_fsync:
    case Signal::late_heartbeat:
      return is_own_pause(burst, index) ? Signal::paused : burst.signal;
    case Signal::peer_no_route:
      return has_peer && is_partition(burst, index) ? Signal::partitioned : burst.signal;
    case Signal::peer_failed:
      return has_peer && is_lossy_link(burst, index) ? Signal::lossy_link : burst.signal;
    case Signal::foreign_cluster:
      return has_peer && has_agreeing_peer(burst, index) ? Signal::foreign_peer : burst.signal;
    case Signal::over_quota:
    case Signal::over_graftd_quota:
      return index.has({Signal::alarm_cleared}, {burst.to_us + 1, end_of_time})
                 ? Signal::quota_recovered
                 : burst.signal;
    case Signal::peer_unresponsive:
      return has_peer && is_mutual_silence(burst, index) ? Signal::partitioned : burst.signal;
    case Signal::peer_refused:
      if (is_stray_loopback_peer(burst, index)) {
        return Signal::loopback_peer;
      }
      return has_peer && listens_elsewhere(burst, index) ? Signal::not_listening : burst.signal;
    case Signal::unresolved_name:
      return name_vanished_with_peer(burst, index) ? Signal::peer_failed : burst.signal;
    case Signal::never_joined:
      return index.has({Signal::peer_added}, {burst.to_us, burst.from_us + secs(60)}, burst.writer)
                 ? Signal::routine
                 : burst.signal;
    case Signal::awaits_cluster:
      return index.has(start_signals, {burst.to_us, burst.from_us + secs(60)}, burst.writer)
                 ? Signal::routine
             : has("cannot resolve") || has("DNS lookup") ? Signal::unresolved_name
             : has(" alert ")                             ? Signal::own_certificate_rejected
                                                          : burst.signal;
    case Signal::empty_start:
      return had_data_before(burst, index) ? burst.signal : Signal::started;
    case Signal::uncataloged:
      return is_last_error(burst, index) ? Signal::fatal_error : burst.signal;
    case Signal::clock_drift:
      return is_delayed_probe(burst, index) ? Signal::uncataloged : burst.signal;
    case Signal::inbound_tls: {
      const bool is_from_peer = index.has({Signal::peer_certificate_expired,
                                           Signal::peer_certificate_invalid,
                                           Signal::own_certificate_rejected,
                                           Signal::inbound_peer_tls},
                                          around(burst, secs(60)));
      const bool peers_fail = index.has({Signal::peer_failed, Signal::no_leader}, around(burst, 0));
      return is_from_peer ? Signal::inbound_peer_tls
             : peers_fail ? Signal::uncataloged
                          : burst.signal;
    }
    default:
      return burst.signal;
  }
}

// Returns the length of the last restore that `restore` reports, or of its part in the log.
std::int64_t restore_duration_us(const Burst& restore, const BurstIndex& index) {
  const auto previous =
      index.find({Signal::slow_restore}, {0, restore.from_us - 1}, restore.writer);
  const Episode period{previous ? previous->to_us + 1 : 1, restore.to_us};
  if (const auto start = index.find({Signal::restore_started}, period, restore.writer)) {
    return restore.to_us - start->to_us;
  }
  return restore.sample.find(" progress") == std::string::npos
             ? 0
             : std::min(restore.to_us - restore.from_us,
                        secs(10) * static_cast<std::int64_t>(restore.count));
}

void resolve_ambiguity(Burst& burst, const BurstIndex& index) {
  const auto pause =
      burst.signal == Signal::peer_silent ? find_peer_pause(burst, index) : std::nullopt;
  if (pause) {
    burst.signal = Signal::paused;
    burst.writer = std::exchange(burst.peer, {});
    burst.from_us = burst.to_us = pause->to_us;
    burst.worst_us = pause->to_us - pause->from_us;
  } else if (burst.signal == Signal::slow_restore) {
    burst.worst_us = restore_duration_us(burst, index);
    burst.from_us = burst.to_us - burst.worst_us;
    burst.signal = burst.worst_us < secs(30) ? Signal::routine : burst.signal;
  } else {
    burst.signal = signal_in_context(burst, index);
  }
}

// Adds a partitioned member's other links to the partition if both of their ends logged timeouts.
void extend_partition(Burst& burst, const BurstIndex& index) {
  const Episode nearby = around(burst, aftermath_us);
  if (is_one_of(burst.signal, {Signal::peer_no_route, Signal::peer_silent}) &&
      index.has({Signal::partitioned}, nearby, {}, burst.writer) &&
      index.has({Signal::partitioned, Signal::peer_no_route, Signal::peer_silent},
                nearby,
                burst.peer,
                burst.writer)) {
    burst.signal = Signal::partitioned;
  }
}

// Pass 2: planned events.

// Returns true for failures that begin with a start or a join and end once the members are up.
bool is_startup_noise(const Burst& burst, const BurstIndex& index) {
  const Episode before{burst.from_us - secs(45), burst.from_us + secs(1)};
  const auto own_start = index.find(
      {Signal::started, Signal::empty_start, Signal::sealed_start}, before, burst.writer);
  const auto start =
      own_start ? own_start : index.find({Signal::peer_added}, before, burst.writer, burst.peer);
  if (!start) {
    return false;
  }
  const std::int64_t peer_start_us = index.next(start_signals, start->to_us, burst.peer);
  const std::int64_t deadline_us =
      (peer_start_us == end_of_time ? start->to_us : peer_start_us) + secs(45);
  auto up =
      index.find({Signal::peer_connected}, {start->to_us, deadline_us}, burst.writer, burst.peer);
  if (!up) {
    up = index.find({Signal::ready, Signal::unsealed}, {start->to_us, deadline_us}, burst.writer);
  }
  return up && burst.to_us <= up->from_us + secs(6);
}

// Returns the period for which `member` was down after its last clean shutdown before `burst`.
std::optional<Episode> find_planned_downtime(const Burst& burst,
                                             BurstIndex::Name member,
                                             const BurstIndex& index) {
  const auto stop =
      index.find({Signal::shutdown, Signal::sealed}, {0, burst.to_us + secs(1)}, member);
  if (!stop) {
    return std::nullopt;
  }
  const Episode down{stop->to_us, index.next(start_signals, stop->to_us + 1, member)};
  return burst.from_us >= down.from_us - aftermath_us && burst.to_us <= down.to_us + aftermath_us
             ? std::optional(down)
             : std::nullopt;
}

// Vault is sealed at every start and shutdown. That is a problem only if it lasts or costs the
// quorum.
bool is_planned_seal(const Burst& seal, const BurstIndex& index) {
  const std::int64_t unsealed_us = index.next({Signal::unsealed}, seal.to_us, seal.writer);
  const Episode sealed{seal.from_us, unsealed_us};
  // Vault's shutdown message has no timestamp, so it has the time of the line before it, or 0.
  const auto stop = index.find({Signal::shutdown}, {0, seal.to_us + aftermath_us}, seal.writer);
  if (seal.signal == Signal::sealed &&
      ((stop &&
        !index.has(
            {Signal::running}, {stop->to_us + 1, seal.from_us - aftermath_us}, seal.writer)) ||
       index.has({Signal::sealed_start}, sealed, seal.writer))) {
    return true;
  }
  if (unsealed_us != end_of_time) {
    const std::int64_t length_us = unsealed_us - seal.from_us;
    return index.has({Signal::uninitialized}, sealed, seal.writer) || length_us < secs(5) ||
           (length_us < secs(60) && !index.has({Signal::quorum_lost, Signal::no_leader}, sealed));
  }
  // Logs that end with a start or a shutdown do not show that the server stayed sealed.
  const bool logs_continue = index.has({Signal::running}, {seal.to_us + secs(5), end_of_time});
  return !logs_continue && (seal.signal == Signal::sealed_start ||
                            (seal.signal == Signal::sealed &&
                             index.has({Signal::unsealed}, {0, seal.from_us}, seal.writer)));
}

Signal unreachable_unless_planned(const Burst& burst, const BurstIndex& index) {
  const bool is_brief = burst.to_us - burst.from_us < aftermath_us;
  if ((burst.signal != Signal::peer_unresponsive && is_startup_noise(burst, index)) ||
      index.has({Signal::peer_removed},
                {burst.from_us - aftermath_us, burst.from_us + secs(1)},
                {},
                burst.peer)) {
    return Signal::routine;
  }
  if (const auto down = find_planned_downtime(burst, burst.peer, index)) {
    const bool is_left_down = down->to_us == end_of_time && burst.to_us > down->from_us + secs(60);
    return is_left_down ? Signal::left_down : Signal::routine;
  }
  // The peer's ID may not be linked to its log, so the time of a shutdown has to suffice.
  const BurstIndex::Name stopped =
      index.has_log(burst.peer) ? BurstIndex::Name(burst.writer) : std::nullopt;
  return is_brief &&
                 index.has({Signal::shutdown}, {burst.from_us - secs(3), burst.from_us}, stopped)
             ? Signal::routine
             : burst.signal;
}

void dismiss_if_planned(Burst& burst, const BurstIndex& index) {
  bool is_planned = false;
  if (is_one_of(burst.signal, unreachable_signals)) {
    burst.signal = unreachable_unless_planned(burst, index);
  } else if (problem_of(burst.signal)->cause == CauseCode::sealed) {
    is_planned = is_planned_seal(burst, index);
  } else if (is_one_of(burst.signal,
                       {Signal::no_leader,
                        Signal::quorum_lost,
                        Signal::request_timeout,
                        Signal::slow_request})) {
    is_planned = is_startup_noise(burst, index) ||
                 index.has({Signal::shutdown, Signal::sealed},
                           {burst.to_us - aftermath_us, burst.from_us + secs(1)});
  } else if (burst.signal == Signal::unresolved_name) {
    is_planned = is_startup_noise(burst, index);
  } else if (is_one_of(burst.signal, {Signal::error_exit, Signal::killed})) {
    // Consul and Nomad exit with code 1 after a signal unless they leave the cluster.
    is_planned = index.has(
        {Signal::shutdown}, {burst.to_us - secs(5), burst.from_us + secs(1)}, burst.writer);
  }
  if (is_planned) {
    burst.signal = Signal::routine;
  }
}

// Pass 3: symptoms.

// A burst that can explain others, with the period in which it has effects.
struct RootCause {
  const Burst* burst = nullptr;
  Episode effect;
  bool stops_member = false;
};

RootCause to_root_cause(const Burst& burst, const BurstIndex& index) {
  RootCause root{&burst, around(burst, burst.peer.empty() ? aftermath_us : 2 * aftermath_us)};
  root.stops_member = burst.level == LineLevel::fatal || is_one_of(burst.signal,
                                                                   {Signal::damaged_file,
                                                                    Signal::log_regressed,
                                                                    Signal::oom_kill,
                                                                    Signal::allocation_failed,
                                                                    Signal::self_removed,
                                                                    Signal::cannot_listen,
                                                                    Signal::unseal_failed,
                                                                    Signal::sealed_start,
                                                                    Signal::sealed,
                                                                    Signal::crashed,
                                                                    Signal::error_exit,
                                                                    Signal::killed,
                                                                    Signal::fatal_error});
  if (root.stops_member) {
    root.effect.to_us =
        index.next({Signal::started, Signal::empty_start, Signal::ready, Signal::unsealed},
                   burst.to_us + 1,
                   burst.writer) +
        aftermath_us;
  }
  return root;
}

// Returns true if `cause` can be the reason for a slow request or a late heartbeat.
bool explains_delay(const Burst& cause, const Burst& delay) {
  if (cause.signal < Signal::expensive_request) {
    return true;
  }
  if (cause.signal < Signal::peer_unresponsive) {
    return cause.writer != delay.writer &&
           is_one_of(
               cause.signal,
               {Signal::expensive_request, Signal::crashed, Signal::error_exit, Signal::killed});
  }
  // The time of a linearizable read includes waiting for a leader.
  return cause.signal < Signal::request_timeout && delay.signal == Signal::slow_request &&
         delay.worst_us >= secs(1) / 2;
}

bool explains(const RootCause& root, const Burst& symptom) {
  const Burst& cause = *root.burst;
  if (!overlaps(symptom, root.effect) || cause.signal == symptom.signal) {
    return false;
  }
  // Whatever stops a member has at least the effects of a stopped process.
  const CauseCode code =
      std::min(problem_of(cause.signal)->cause,
               root.stops_member ? CauseCode::process_stopped : CauseCode::planned);
  if (code == CauseCode::client_certificate || code == CauseCode::clock_skew ||
      code == CauseCode::quota_exceeded || code == CauseCode::expensive_client) {
    return false;
  }
  const bool same_writer = cause.writer == symptom.writer;
  // A brief cause does not explain a symptom that began much earlier or lasted much longer.
  const bool covers = symptom.from_us >= root.effect.from_us - secs(60) &&
                      symptom.to_us <= root.effect.to_us + secs(60);
  if (is_one_of(symptom.signal, unreachable_signals) || symptom.signal == Signal::left_down) {
    // A slow disk delays replies, but it does not break connections.
    return covers && code < CauseCode::peer_unreachable && code != CauseCode::slow_requests &&
           (code != CauseCode::slow_disk || symptom.signal == Signal::peer_failed) &&
           (cause.peer.empty() ? symptom.peer == cause.writer
                               : symptom.peer == cause.peer || (symptom.peer == cause.writer &&
                                                                symptom.writer == cause.peer));
  }
  switch (symptom.signal) {
    case Signal::slow_request:
    case Signal::late_heartbeat:
    case Signal::overloaded:
      return covers && explains_delay(cause, symptom);
    case Signal::quorum_lost:
    case Signal::no_leader:
    case Signal::request_timeout:
      return covers && code < CauseCode::peer_unreachable &&
             (code != CauseCode::slow_requests || symptom.signal == Signal::request_timeout);
    case Signal::crashed:
    case Signal::error_exit:
    case Signal::killed:
    case Signal::fatal_error:
    case Signal::sealed_start:
      return same_writer && (code < CauseCode::sealed || cause.signal == Signal::fatal_error) &&
             (root.stops_member || code == CauseCode::disk_full) &&
             (symptom.signal != Signal::sealed_start || cause.to_us >= symptom.from_us);
    case Signal::remote_disk_full:
      return cause.signal == Signal::no_disk_space;
    case Signal::inbound_peer_tls:
      return code == CauseCode::peer_certificate;
    case Signal::own_certificate_rejected:
      return code == CauseCode::peer_certificate && cause.signal < symptom.signal &&
             cause.peer == symptom.writer;
    case Signal::misdirected:
    case Signal::not_listening:
    case Signal::removed_peer:
      return code < CauseCode::wrong_address && code != problem_of(symptom.signal)->cause;
    case Signal::partitioned:
    case Signal::clock_drift:
      return covers && cause.signal == Signal::paused &&
             (same_writer || cause.writer == symptom.peer);
    default:
      return false;
  }
}

// Returns true for the broken connections that a member finds when it resumes or is removed.
bool is_own_disconnect(const Burst& burst, const BurstIndex& index) {
  return is_one_of(burst.signal, unreachable_signals) &&
         index.has({Signal::paused, Signal::self_removed},
                   {burst.to_us - aftermath_us, burst.from_us + secs(1)},
                   burst.writer);
}

// Marks a removal as over if the member's latest membership change since then is an addition.
void resolve_removal(Burst& burst, const BurstIndex& index) {
  if (!is_one_of(burst.signal, {Signal::self_removed, Signal::removed_peer})) {
    return;
  }
  const std::string member = burst.signal == Signal::self_removed ? burst.writer : burst.peer;
  const auto added =
      index.find({Signal::peer_added}, {burst.to_us - secs(1), end_of_time}, {}, member);
  if (added && !member.empty() &&
      !index.has({Signal::peer_removed}, {added->to_us, end_of_time}, {}, member)) {
    burst.signal = Signal::added_back;
    burst.peer = member;
  }
}

// Applies `rule` to each problem. Every call sees the bursts as they were before the pass.
void run_pass(std::vector<Burst>& bursts, void (*rule)(Burst&, const BurstIndex&)) {
  const std::vector<Burst> before = bursts;
  const BurstIndex index(before);
  for (Burst& burst : bursts) {
    if (problem_of(burst.signal) != nullptr) {
      rule(burst, index);
    }
  }
}

}  // namespace

std::vector<Burst> isolate_root_causes(std::vector<Burst> bursts) {
  run_pass(bursts, resolve_ambiguity);
  run_pass(bursts, extend_partition);
  run_pass(bursts, dismiss_if_planned);
  const BurstIndex index(bursts);
  std::vector<RootCause> roots;
  for (const Burst& burst : bursts) {
    if (burst.signal < Signal::uncataloged) {
      roots.push_back(to_root_cause(burst, index));
    }
  }
  std::vector<Burst> problems;
  for (const Burst& burst : bursts) {
    if (problem_of(burst.signal) != nullptr && !is_own_disconnect(burst, index) &&
        std::ranges::none_of(roots, [&](const RootCause& root) { return explains(root, burst); })) {
      resolve_removal(problems.emplace_back(burst), index);
    }
  }
  return problems;
}

}  // namespace graftd::viz::explain
