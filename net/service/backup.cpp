#include "net/service/backup.hpp"

#include "core/base/ensure.hpp"
#include "core/kv/state_machine.hpp"

#include <algorithm>
#include <chrono>
#include <semaphore>
#include <utility>

namespace graftd::service {

namespace {

// Pieces are small because concurrent reads and writes wait while one is assembled.
constexpr std::uint64_t read_bytes_target = 64 << 10;
// The number of keys is limited, because a key has to be traced back through the history,
// change by change.
constexpr std::uint64_t read_keys_max = 500;
// Below the 4 MiB that gRPC clients accept by default.
constexpr std::size_t chunk_bytes_max = 1 << 20;
constexpr Duration request_timeout = std::chrono::seconds(10);
// A backup of gigabytes should outlast a period of overload.
constexpr int retries_max = 300;
constexpr Duration retry_delay = std::chrono::milliseconds(100);
constexpr Duration leader_read_timeout = std::chrono::seconds(2);
// At full speed a backup monopolizes the replica's event loop, so it pauses between two pieces
// while clients write.
constexpr Duration pause_duration = std::chrono::milliseconds(2);
constexpr Duration total_pause_max = std::chrono::seconds(60);

std::counting_semaphore<>& turns() {
  static std::counting_semaphore<> available(2);
  return available;
}

// A backup has no timer. It waits by watching an empty key range, which the replica responds to
// when the timeout expires.
kv::WatchRequest waiting_request() {
  return {.range = {.from = "", .to = ""}, .start_revision = {json_safe_limit}};
}

std::unexpected<replica::ClientResponse> unavailable(std::string message) {
  return std::unexpected(
      replica::ClientResponse{.body = kv::Error{kv::ErrorCode::unavailable, std::move(message)}});
}

}  // namespace

BackupStream::BackupStream(SubmitFunction submit, std::int64_t time_us)
    : submit_(std::move(submit)), manifest_{.time_us = time_us}, pause_budget_(total_pause_max) {}

// The linearizable read brings this member up to date. Without a leader, this member's state is the
// best backup available, so a failure of that read is ignored. The replica rejects the read of the
// leases if that state is only a snapshot from before a restart.
void BackupStream::start(ResultCallback done) {
  has_turn_ = turns().try_acquire();
  if (!has_turn_) {
    ++retries_;
    if (retries_ <= retries_max) {
      return submit_(waiting_request(),
                     retry_delay,
                     [self = shared_from_this(), done](const replica::ClientResponse& result) {
                       if (std::holds_alternative<kv::Error>(result.body)) {
                         return done(std::unexpected(result));
                       }
                       self->start(done);
                     });
    }
    return done(unavailable("this member is sending two other backups; try again later"));
  }
  retries_ = 0;
  on_started_ = std::move(done);
  const kv::RangeRequest barrier{.range = kv::single_key_range(""), .mode = kv::RangeMode::count};
  submit_(barrier,
          leader_read_timeout,
          [self = shared_from_this()](const replica::ClientResponse& result) {
            if (const auto* range = std::get_if<kv::RangeResponse>(&result.body)) {
              self->min_revision_ = range->revision;
            }
            self->submit_step(
                kv::LeasesRequest{
                    .lease = {}, .consistency = kv::ReadConsistency::local, .starts_backup = true},
                &BackupStream::on_leases);
          });
}

// Submits `request` and calls `on_success` if the response is an `Expected`. Any other response
// ends the startup and is passed to the start callback.
template <class Expected>
// NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved.
void BackupStream::submit_step(kv::Request request,
                               void (BackupStream::*on_success)(const Expected&,
                                                                const replica::ClientResponse&)) {
  submit_(std::move(request),
          request_timeout,
          [self = shared_from_this(), on_success](const replica::ClientResponse& result) {
            if (const auto* expected = std::get_if<Expected>(&result.body)) {
              (*self.*on_success)(*expected, result);
            } else {
              std::exchange(self->on_started_, nullptr)(std::unexpected(result));
            }
          });
}

void BackupStream::on_leases(const kv::LeasesResponse& response,
                             const replica::ClientResponse& result) {
  if (response.revision < min_revision_) {
    const ResultCallback done = std::exchange(on_started_, nullptr);
    return done(unavailable("this member is lagging; try another member"));
  }
  pin_ = result.pin;
  last_seen_ = result.revisions;
  manifest_.revisions = result.revisions;
  auth_ = response.auth;
  for (const kv::LeaseStatus& lease : response.leases) {
    manifest_.leases.emplace_back(lease.id, lease.ttl);
  }
  submit_step(kv::StatusRequest{}, &BackupStream::on_status);
}

void BackupStream::on_status(const kv::StatusResponse& status,
                             const replica::ClientResponse& /*result*/) {
  manifest_.cluster = status.cluster;
  alarms_ = status.quota.alarms;
  submit_step(kv::MembersRequest{.consistency = kv::ReadConsistency::local, .committed_only = true},
              &BackupStream::on_members);
}

void BackupStream::on_members(const kv::MembersResponse& response,
                              const replica::ClientResponse& /*result*/) {
  Configuration configuration;
  for (const kv::MemberStatus& status : response.members) {
    configuration.members[status.id] = status.member;
  }
  configuration.unstarted = response.unstarted;
  manifest_.buckets = store::etcd::encode_buckets(auth_, alarms_, configuration);
  writer_.emplace(std::move(manifest_));
  begin_pass();
  watch_for_release();
  measure();
}

// The writer's keys keep the store's values in memory, also while the client reads nothing.
void BackupStream::watch_for_release() {
  const kv::WatchRequest request{.range = {.from = "", .to = ""},
                                 .start_revision = {json_safe_limit},
                                 .is_continuation = true,
                                 .ends_with_store = true};
  submit_(request,
          std::chrono::seconds(1),
          [weak = weak_from_this()](const replica::ClientResponse& result) {
            const std::shared_ptr<BackupStream> self = weak.lock();
            if (self == nullptr || !self->has_turn_) {
              return;
            }
            const auto* error = std::get_if<kv::Error>(&result.body);
            if (error == nullptr) {
              return self->watch_for_release();
            }
            self->failure_ = error->message;
            self->writer_->drop_keys();
            self->unwritten_.clear();
            self->end_turn();
          });
}

void BackupStream::end_turn() {
  pin_.reset();
  if (has_turn_) {
    has_turn_ = false;
    turns().release();
  }
}

// The first pass never pauses, because the client is waiting for its first byte.
void BackupStream::measure() {
  read([self = shared_from_this()](const Result& result) {
    if (result && self->writer_->is_first_pass()) {
      return self->measure();
    }
    std::exchange(self->on_started_, nullptr)(result);
  });
}

void BackupStream::begin_pass() {
  unread_keys_ = writer_->base_revision() ? std::optional(kv::prefix_range("")) : std::nullopt;
  next_revision_ = writer_->first_revision();
}

// After a compaction, the member keeps the history for the backup only up to a limit.
void BackupStream::next_chunk(ChunkCallback on_chunk) {
  ensure(remaining_bytes() > 0, "no chunk of a backup is requested after the last");
  if (output_offset_ < output_.size()) {
    return deliver(on_chunk);
  }
  const auto read_chunk = [self = shared_from_this(), on_chunk = std::move(on_chunk)] {
    self->read([self, on_chunk](const Result& result) {
      self->output_ = self->writer_->take_output();
      self->output_offset_ = 0;
      if (!result) {
        on_chunk(std::unexpected(self->failure_));
      } else {
        self->next_chunk(on_chunk);
      }
    });
  };
  if (!has_concurrent_writes_ || pause_budget_ < pause_duration ||
      last_seen_.compacted != writer_->manifest().revisions.compacted) {
    return read_chunk();
  }
  pause_budget_ -= pause_duration;
  after(pause_duration, read_chunk);
}

void BackupStream::deliver(const ChunkCallback& on_chunk) {
  http::Chunk chunk{.bytes = output_.substr(output_offset_, chunk_bytes_max)};
  output_offset_ += chunk.bytes.size();
  delivered_bytes_ += chunk.bytes.size();
  chunk.last = remaining_bytes() == 0;
  on_chunk(std::move(chunk));
}

void BackupStream::after(Duration delay, std::function<void()> action) {
  submit_(waiting_request(), delay, [action = std::move(action)](const replica::ClientResponse&) {
    action();
  });
}

kv::Request BackupStream::next_request() const {
  if (std::vector<kv::Value> values = writer_->missing_values(); !values.empty()) {
    return kv::ValuesRequest{std::move(values)};
  }
  if (unread_keys_) {
    return kv::RangeRequest{.range = *unread_keys_,
                            .limit = read_keys_max,
                            .consistency = kv::ReadConsistency::local,
                            .paging = kv::Paging::pinned,
                            .loads_values = false,
                            .continue_at = kv::ReadPoint{writer_->base_revision().value()}};
  }
  return kv::WatchRequest{.range = kv::prefix_range(""),
                          // An empty read lets other requests run between the pieces of a revision.
                          .start_revision = is_writing_changes() || next_revision_ > revision()
                                                ? Revision{json_safe_limit}
                                                : next_revision_,
                          .respond_immediately = true,
                          .is_continuation = true,
                          .bytes_max = read_bytes_target,
                          .accepts_parts = true,
                          .resume_at = resume_at_};
}

void BackupStream::read(ResultCallback done) {
  const auto on_response = [self = shared_from_this(),
                            done = std::move(done)](const replica::ClientResponse& result) {
    if (!self->has_turn_) {
      return done(unavailable(self->failure_));
    }
    const auto* error = std::get_if<kv::Error>(&result.body);
    if (error != nullptr && error->code == kv::ErrorCode::busy && self->retries_ < retries_max) {
      ++self->retries_;
      return self->after(retry_delay, [self, done] { self->read(done); });
    }
    self->retries_ = 0;
    self->has_concurrent_writes_ = self->last_seen_.current != result.revisions.current;
    self->last_seen_ = result.revisions;
    const auto* watch = std::get_if<kv::WatchResponse>(&result.body);
    if (const auto* range = std::get_if<kv::RangeResponse>(&result.body)) {
      self->add_keys(range->result);
    } else if (const auto* loaded = std::get_if<kv::ValuesResponse>(&result.body)) {
      self->writer_->add_values(loaded->values);
    } else if (watch == nullptr || !self->add_changes(watch->batch)) {
      self->end_turn();
      if (error != nullptr && error->code == kv::ErrorCode::unavailable) {
        self->failure_ = error->message;
      }
      return done(unavailable(self->failure_));
    }
    done({});
  };
  submit_(next_request(), request_timeout, on_response);
}

void BackupStream::add_keys(const kv::RangeResult& result) {
  for (const kv::KeyValue& kv : result.kvs) {
    writer_->add(kv);
  }
  if (result.more) {
    unread_keys_->from = *kv::single_key_range(result.kvs.back().key).to;
  } else if (writer_->write_keys()) {
    // An empty read lets other requests run before the next piece, and fails if the pin has ended.
    unread_keys_ = {.from = "", .to = ""};
  } else {
    unread_keys_.reset();
  }
}

// Returns false if the two passes differ.
bool BackupStream::add_changes(const kv::WatchBatch& batch) {
  if (!is_writing_changes() && next_revision_ <= revision()) {
    unwritten_.insert(unwritten_.end(), batch.events.begin(), batch.events.end());
    next_revision_ = batch.next_revision;
    resume_at_ = batch.resume_at;
    if (batch.is_part && resume_at_ == 0) {
      std::ranges::stable_sort(unwritten_, {}, &kv::WatchEvent::operation);
    }
  }
  for (std::size_t bytes = 0; is_writing_changes() && bytes < chunk_bytes_max;
       unwritten_.pop_front()) {
    bytes += kv::approximate_bytes(unwritten_.front().key, unwritten_.front().current);
    writer_->add(unwritten_.front());
  }
  if (!unwritten_.empty() || next_revision_ <= revision() || !writer_->missing_values().empty()) {
    return true;
  }
  const bool is_consistent = writer_->end_pass();
  if (writer_->is_finished()) {
    end_turn();
  } else {
    begin_pass();
  }
  return is_consistent;
}

}  // namespace graftd::service
