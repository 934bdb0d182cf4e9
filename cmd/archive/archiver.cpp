#include "cmd/archive/archiver.hpp"

#include "cmd/archive/base_job.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/logging/log.hpp"
#include "net/etcdclient/watch.hpp"
#include "net/loop/clock.hpp"
#include "net/service/errors.hpp"
#include "net/tls/client_socket.hpp"
#include "store/archive/follower.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <map>
#include <thread>
#include <utility>

namespace graftd::archive {
namespace {

namespace pb = etcdserverpb;
using Clock = std::chrono::steady_clock;
using LeaseStatus = pb::LeaseTimeToLiveResponse;
using store::archive::ArchiveFile;
using store::archive::Change;
using store::archive::Follower;
using store::archive::HistoryBreak;

constexpr const char* lease_method = "Lease/LeaseTimeToLive";
constexpr Duration tick = std::chrono::milliseconds(50);
constexpr Duration read_interval = std::chrono::seconds(1);
// etcd sends nothing while it collects a large response.
constexpr Duration watch_silence_max = std::chrono::minutes(1);
constexpr Duration base_retry_max = std::chrono::minutes(10);
constexpr std::size_t segment_bytes_target = 16 << 20;
// Bases that only save a change of the users take no more room than this.
constexpr double user_base_bytes_per_day = 1 << 30;

struct OtherCluster : std::runtime_error {
  using std::runtime_error::runtime_error;
};

Revision to_revision(std::int64_t number) { return {static_cast<std::uint64_t>(number)}; }

Change to_change(const pb::Event& event) {
  const pb::KeyValue& kv = event.kv();
  if (kv.key().empty() || (event.type() == pb::Event::PUT && kv.version() <= 0)) {
    throw std::runtime_error("the source has sent an event without a key or a version");
  }
  Change change{.key = kv.key(), .version = {.revision = to_revision(kv.mod_revision())}};
  if (event.type() == pb::Event::PUT) {
    change.version.metadata = {to_revision(kv.create_revision()),
                               static_cast<std::uint64_t>(kv.version()),
                               {static_cast<std::uint64_t>(kv.lease())}};
    change.version.value_bytes = kv.value().size();
  }
  const pb::Stamp& stamp = event.stamp();
  change.stamp.time = WallInstant(Duration(stamp.time_us()));
  if (stamp.has_author()) {
    change.stamp.author =
        std::make_shared<Author>(Author{stamp.user().substr(0, Author::field_bytes_max),
                                        stamp.address().substr(0, Author::field_bytes_max),
                                        stamp.is_lease_expiry()});
  }
  return change;
}

// Adds what to do to the errors that a new user meets first. The texts that it looks for are those
// of etcd's API and of the operating system.
std::string with_advice(const std::runtime_error& error, bool may_need_tls) {
  const std::string message = error.what();
  const auto has = [&](std::string_view text) { return message.find(text) != std::string::npos; };
  if (has("permission denied") || has("user name is empty")) {
    return message + "; give the credentials of root with -user, or -cert and -key";
  }
  const bool is_closed = dynamic_cast<const tls::ConnectionClosed*>(&error) != nullptr;
  if (may_need_tls && (is_closed || has("Connection reset"))) {
    return message + "; if the source uses TLS, give -cacert, -cert and -key";
  }
  if (has("No space left")) {
    return message + "; enlarge the disk, or lower -keep or -max-size";
  }
  return message;
}

// What outlasts a connection.
struct Shared {
  const Settings& settings;
  Measurements& measurements;
  const std::atomic<bool>& is_stopping;
  store::archive::Writer writer{settings.directory, settings.retention};
  std::optional<HistoryBreak> history_break{};  // If set, the next connection begins a generation.
  // graftd limits the size of a response, and etcd is slow with fragments.
  bool needs_fragments = false;
  bool is_base_damaged = false;
  bool may_need_tls = !settings.source.certificates;  // Until the source has been followed.
  Clock::time_point next_base_attempt{};
  Duration base_retry = std::chrono::seconds(1);
  std::optional<std::size_t> newest_base{};  // Its position in the files, if the last span has one.

  // Call it after each change to the files.
  void survey() {
    const std::vector<store::archive::Span> spans = find_spans(writer.files());
    const auto span =
        std::find_if(spans.rbegin(), spans.rend(), [](auto& one) { return !one.bases.empty(); });
    const bool has_base = span != spans.rend();
    newest_base.reset();
    if (has_base && span == spans.rbegin()) {
      newest_base = span->bases.back() - writer.files().data();
    }
    measurements.restorable_until_us = has_base ? span->back().time.time_since_epoch().count() : 0;
    measurements.base_time_us = has_base ? span->bases.back()->time.time_since_epoch().count() : 0;
    measurements.revision = has_base ? span->back().to.value : 0;
    measurements.bytes = writer.bytes();
  }

  void report_error(const std::string& text,
                    const HostPort& endpoint,
                    const std::runtime_error& error) {
    ++measurements.errors;
    logging::log_persistent_warning(
        text, {{"endpoint", to_string(endpoint)}, {"error", with_advice(error, may_need_tls)}});
  }
};

// One connection to one member. The methods throw HistoryBreak, OtherCluster or
// std::runtime_error, after which only finish() may be called.
class Session {
 public:
  Session(Shared& shared, const HostPort& endpoint)
      : shared_(shared),
        settings_(shared.settings),
        writer_(shared.writer),
        endpoint_(endpoint),
        connection_(settings_.source, endpoint) {}

  bool is_leader() {
    const auto status =
        connection_.call<pb::StatusResponse>("Maintenance/Status", pb::StatusRequest());
    return status.leader() == status.header().member_id();
  }

  // Returns true if the source has been shown to continue the archive.
  bool has_followed() const { return has_followed_; }

  // Returns when the archiver is stopping.
  void run() {
    begin();
    while (!shared_.is_stopping) {
      receive(Clock::now() + tick);
      look_up_leases();
      if (Clock::now() >= next_read_ || Clock::now() >= next_segment_) {
        read_source();
      }
      check_files();
      if (follower_->is_verified()) {
        if (!has_followed_) {
          has_followed_ = true;
          shared_.may_need_tls = false;
          logging::log_info("following the source",
                            {{"endpoint", to_string(endpoint_)}, {"revision", published_.value}});
        }
        advance_base();
      }
      const auto awaited = base_job_ ? base_job_->awaited_revision() : std::nullopt;
      if (Clock::now() >= next_segment_ || follower_->batch_bytes() >= segment_bytes_target ||
          (awaited && follower_->revision() >= *awaited)) {
        publish();
      }
    }
  }

  // Publishes what has been received, unless that has already failed.
  void finish() {
    if (!follower_) {
      return;
    }
    try {
      for (etcdclient::Client other(settings_.source); !unknown_leases_.empty();) {
        record_ttl(other.call<LeaseStatus>(lease_method, lease_request(0)));
      }
    } catch (const std::runtime_error&) {  // The changes matter more than their TTLs.
    }
    publish();
  }

 private:
  // The times of a generation must be in order, so a step of the clock ends it.
  WallInstant wall_now() {
    const WallInstant now = net::wall_now();
    const Duration offset = now.time_since_epoch() - net::instant_now().time_since_epoch();
    if (std::chrono::abs(offset - clock_offset_.value_or(offset)) > Follower::delay_max) {
      throw HistoryBreak("the archiver's clock was changed");
    }
    clock_offset_ = offset;
    return now;
  }

  pb::ResponseHeader read_revision() {
    pb::RangeRequest request;
    request.set_key("graftd-archive");
    request.set_count_only(true);
    const auto response = connection_.call<pb::RangeResponse>("KV/Range", request);
    if (response.header().revision() < 1) {
      throw std::runtime_error("the source has reported no revision");
    }
    shared_.measurements.source_revision = to_revision(response.header().revision()).value;
    return response.header();
  }

  void check_cluster(std::uint64_t cluster_id) {
    const std::uint64_t archived = writer_.header().cluster_id;
    if (archived == 0 || cluster_id == archived) {
      return;
    }
    if (cluster_id != settings_.accepted_cluster) {
      throw OtherCluster(
          fmt::format("{0} belongs to cluster {1:x}, but {2} is the archive of cluster {3:x}; "
                      "check -endpoints, "
                      "or if that cluster has replaced the archived one, add -accept-cluster {1:x}",
                      to_string(endpoint_),
                      cluster_id,
                      writer_.path(),
                      archived));
    }
    shared_.history_break.emplace(
        fmt::format("cluster {:x} replaced cluster {:x}", cluster_id, archived));
  }

  void begin() {
    const WallInstant time = wall_now();
    const pb::ResponseHeader header = read_revision();
    const Revision revision = to_revision(header.revision());
    writer_.reload();
    check_cluster(header.cluster_id());
    const bool is_new = writer_.files().empty() || shared_.history_break;
    if (is_new) {
      follower_.emplace(revision, time);
    } else {
      follower_.emplace(read_tail(), revision);
    }
    published_ = follower_->revision();
    published_time_ = follower_->time();
    follower_->on_read(revision, time);
    open_watch();
    // A watch that is always refused must not begin a generation at each attempt.
    const auto first = watch_->next(Clock::now() + settings_.source.timeout);
    if (!first || !std::holds_alternative<pb::WatchResponse>(*first)) {
      throw std::runtime_error("the source has not confirmed the watch");
    }
    on_response(std::get<pb::WatchResponse>(*first));
    if (is_new) {
      const HistoryBreak cause = shared_.history_break.value_or(HistoryBreak(""));
      writer_.begin_generation({.cluster_id = header.cluster_id(),
                                .reason = cause.what(),
                                .refutes_previous = cause.refutes_previous},
                               revision,
                               time);
      shared_.history_break.reset();
      shared_.next_base_attempt = {};
    }
    shared_.survey();
  }

  store::archive::Tail read_tail() {
    try {
      store::archive::Archive archive(writer_.path());
      if (archive.spans().back().segments.empty()) {
        throw HistoryBreak("files were missing");
      }
      return store::archive::read_tail(archive);
    } catch (const store::archive::ArchiveError& error) {
      throw HistoryBreak(error.what());
    }
  }

  void open_watch() {
    pb::WatchCreateRequest request;
    request.set_key(std::string(1, '\0'));
    request.set_range_end(std::string(1, '\0'));
    request.set_start_revision(static_cast<std::int64_t>(follower_->watch_start().value));
    request.set_stamps(true);
    request.set_fragment(shared_.needs_fragments);
    watch_.emplace(connection_, request);
  }

  void receive(Clock::time_point deadline) {
    while (follower_->batch_bytes() < segment_bytes_target && Clock::now() < deadline) {
      const std::optional<etcdclient::Watch::Item> item = watch_->next(deadline);
      if (!item) {
        break;
      }
      last_progress_ = Clock::now();
      if (const auto* event = std::get_if<pb::Event>(&*item)) {
        const Change change = to_change(*event);
        if (const LeaseId lease = change.version.metadata.lease;
            lease != LeaseId{} && lease_ttls_.try_emplace(lease).second) {
          unknown_leases_.push_back(lease);
        }
        const std::string_view value = event->kv().value();
        follower_->on_change(change, value.substr(0, change.version.value_bytes), wall_now());
      } else {
        on_response(std::get<pb::WatchResponse>(*item));
      }
    }
    if (!follower_->is_behind()) {
      last_progress_ = Clock::now();
    } else if (Clock::now() - last_progress_ > watch_silence_max) {
      throw std::runtime_error("the watch has stalled");
    }
  }

  void on_response(const pb::WatchResponse& response) {
    if (response.compact_revision() > 0) {
      follower_->on_compacted(to_revision(response.compact_revision()));
      open_watch();
    } else if (response.canceled()) {
      shared_.needs_fragments |=
          response.cancel_reason().find(service::fragment_advice) != std::string::npos;
      throw std::runtime_error("the source has canceled the watch: " + response.cancel_reason());
    } else if (!response.fragment()) {
      follower_->on_response_end();
    }
  }

  // Events do not have the TTL, without which a restored key would never expire.
  void look_up_leases() {
    constexpr std::size_t calls_max = 64;
    while (!unknown_leases_.empty()) {
      // Only the first call of a round renews the token.
      record_ttl(connection_.call<LeaseStatus>(lease_method, lease_request(0)));
      std::vector<grpc::Client::StreamId> calls;
      while (calls.size() < std::min(calls_max, unknown_leases_.size())) {
        calls.push_back(connection_.start(lease_method, lease_request(calls.size())));
      }
      for (const grpc::Client::StreamId call : calls) {
        record_ttl(connection_.finish<LeaseStatus>(call));
      }
    }
  }

  pb::LeaseTimeToLiveRequest lease_request(std::size_t position) const {
    pb::LeaseTimeToLiveRequest request;
    request.set_id(static_cast<std::int64_t>(unknown_leases_[position].value));
    return request;
  }

  // A lease that has ended has no TTL.
  void record_ttl(const LeaseStatus& status) {
    lease_ttls_[unknown_leases_.front()] =
        static_cast<std::uint64_t>(std::max<std::int64_t>(status.grantedttl(), 0));
    unknown_leases_.pop_front();
  }

  // The next connection notices what is missing, and saves a base if necessary.
  void check_files() {
    constexpr int segments_per_listing = 6;
    if (Clock::now() >= next_listing_) {
      next_listing_ = Clock::now() + segments_per_listing * settings_.interval;
      if (store::archive::list_files(writer_.path()).size() != writer_.files().size()) {
        throw std::runtime_error("another program has added or removed files of the archive");
      }
    }
  }

  void read_source() {
    next_read_ = Clock::now() + read_interval;
    const WallInstant time = wall_now();
    follower_->on_read(to_revision(read_revision().revision()), time);
  }

  // A change of the users causes no event. etcd 3.4 cannot report one.
  std::uint64_t read_users_version() {
    try {
      const auto status =
          connection_.call<pb::AuthStatusResponse>("Auth/AuthStatus", pb::AuthRequest());
      return 2 * status.authrevision() + (status.enabled() ? 2 : 1);
    } catch (const grpc::CallError& error) {
      if (error.code != grpc::StatusCode::unimplemented) {
        throw;
      }
      return 0;
    }
  }

  bool is_base_due(std::uint64_t users_version) {
    const std::optional<std::size_t> position = shared_.newest_base;
    if (!position || shared_.is_base_damaged) {
      return true;
    }
    const Duration age = std::chrono::abs(wall_now() - writer_.files()[*position].time);
    const std::uint64_t later_bytes = writer_.bytes(*position + 1);
    const std::uint64_t base_bytes = writer_.bytes(*position) - later_bytes;
    // Only a later base lets segments expire.
    return age >= settings_.base_interval ||
           later_bytes > std::max(base_bytes, settings_.retention.bytes_max / 4) ||
           (users_version != writer_.header().users_version &&
            age >=
                std::chrono::days(1) * (static_cast<double>(base_bytes) / user_base_bytes_per_day));
  }

  void advance_base() {
    try {
      if (base_job_ && base_job_->advance(writer_, published_, base_users_version_)) {
        base_job_.reset();
        shared_.is_base_damaged = false;
        shared_.base_retry = std::chrono::seconds(1);
        shared_.survey();
        logging::log_info("saved a base",
                          {{"file", writer_.files().back().name()},
                           {"size", cli::format_bytes(writer_.bytes(writer_.files().size() - 1))}});
      } else if (!base_job_ && Clock::now() >= shared_.next_base_attempt) {
        shared_.next_base_attempt = Clock::now() + settings_.interval;
        base_users_version_ = read_users_version();
        if (is_base_due(base_users_version_)) {
          base_job_.emplace(writer_, settings_.source, endpoint_, follower_->revision());
        }
      }
    } catch (const HistoryBreak&) {
      throw;
    } catch (const std::runtime_error& error) {
      base_job_.reset();
      shared_.report_error("cannot save a base; retrying", endpoint_, error);
      shared_.next_base_attempt = Clock::now() + shared_.base_retry;
      shared_.base_retry = std::min(2 * shared_.base_retry, base_retry_max);
    }
  }

  // After a failure the batch is gone, so the follower must not continue.
  void publish() {
    next_segment_ = Clock::now() + settings_.interval;
    store::archive::Batch batch = follower_->take();
    if (batch.changes.empty() && follower_->time() == published_time_) {
      return;
    }
    // A lease may have been looked up before the previous segment, in the middle of a revision.
    for (const Change& change : batch.changes) {
      if (const LeaseId lease = change.version.metadata.lease; lease != LeaseId{}) {
        batch.lease_ttls[lease] = (lease_ttls_.contains(lease) ? lease_ttls_ : older_ttls_)[lease];
      }
    }
    older_ttls_ = std::exchange(lease_ttls_, {});
    const std::uint64_t oldest = writer_.files().front().number;
    try {
      writer_.add_segment(batch, follower_->time());
    } catch (const std::runtime_error&) {
      follower_.reset();
      throw;
    }
    published_ = follower_->revision();
    published_time_ = follower_->time();
    shared_.survey();
    if (const auto& first = writer_.files().front(); first.number != oldest) {
      logging::log_info("removed expired files", {{"oldest_file", first.name()}});
    }
  }

  Shared& shared_;
  const Settings& settings_;
  store::archive::Writer& writer_;
  HostPort endpoint_;
  etcdclient::Connection connection_;
  std::optional<Follower> follower_;
  std::optional<etcdclient::Watch> watch_;
  std::optional<BaseJob> base_job_;
  std::uint64_t base_users_version_ = 0;         // As it was before the job began.
  std::map<LeaseId, std::uint64_t> lease_ttls_;  // Of the leases seen since the last segment.
  std::map<LeaseId, std::uint64_t> older_ttls_;
  std::deque<LeaseId> unknown_leases_;
  Revision published_;
  WallInstant published_time_;
  bool has_followed_ = false;
  std::optional<Duration> clock_offset_;
  Clock::time_point next_listing_ = Clock::now();
  Clock::time_point next_read_ = Clock::now();
  Clock::time_point next_segment_ = Clock::now() + settings_.interval;
  Clock::time_point last_progress_ = Clock::now();
};

}  // namespace

// A watch costs the member CPU time, so the archiver passes over the leader once in each round.
void run_archiver(const Settings& settings,
                  Measurements& measurements,
                  const std::atomic<bool>& is_stopping) {
  const std::vector<HostPort>& endpoints = settings.source.endpoints;
  Shared shared{settings, measurements, is_stopping};
  shared.survey();
  shared.is_base_damaged =
      shared.newest_base && !shared.writer.is_intact(shared.writer.files()[*shared.newest_base]);
  std::size_t attempts = 0;  // Since the archiver last followed the source.
  for (std::size_t next = 0; !is_stopping; ++next) {
    const HostPort& endpoint = endpoints[next % endpoints.size()];
    std::optional<Session> session;
    const auto report_failures = [&](const std::function<void()>& action) {
      try {
        action();
      } catch (const HistoryBreak& reason) {
        shared.history_break = reason;
        ++measurements.gaps;
        logging::log_warning("beginning a new generation", {{"reason", reason.what()}});
      } catch (const std::runtime_error& error) {
        if (dynamic_cast<const OtherCluster*>(&error) != nullptr && attempts >= endpoints.size()) {
          throw;
        }
        shared.report_error("cannot follow the source; retrying", endpoint, error);
      }
    };
    ++attempts;
    report_failures([&] {
      session.emplace(shared, endpoint);
      if (attempts > 1 || endpoints.size() == 1 || !session->is_leader()) {
        session->run();
      }
    });
    if (session) {
      report_failures([&] { session->finish(); });
      if (session->has_followed()) {
        attempts = 0;
      }
    }
    session.reset();
    std::this_thread::sleep_for(attempts > endpoints.size() ? read_interval : tick);
  }
}

}  // namespace graftd::archive
