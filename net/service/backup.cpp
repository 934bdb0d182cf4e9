#include "net/service/backup.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace graftd::service {

namespace {

// Chunks are small because concurrent reads and writes wait while one is assembled.
constexpr std::uint64_t chunk_bytes_target = 64 << 10;
// The number of keys is limited too, because a key that was written since the backup began has to
// be traced back through the history, change by change.
constexpr std::uint64_t chunk_keys_max = 500;
constexpr Duration request_timeout = std::chrono::seconds(10);
// A backup of gigabytes should outlast a period of overload.
constexpr int chunk_retries_max = 300;
constexpr Duration chunk_retry_delay = std::chrono::milliseconds(100);
constexpr Duration leader_read_timeout = std::chrono::seconds(2);

}  // namespace

// Pausing ends when a quarter of the safety margin is gone: a quarter of the free quota has been
// used, or a quarter of the initial history has been compacted.
bool BackupThrottle::should_pause(const kv::StatusResponse& status) {
  const std::uint64_t compacted = status.revisions.compacted.value;
  const std::uint64_t history_length =
      initial_revisions_.current.value - initial_revisions_.compacted.value;
  const std::uint64_t initial_room =
      initial_quota_.limit_bytes -
      std::min(initial_quota_.limit_bytes, initial_quota_.used_bytes());
  if (status.quota.used_bytes() > initial_quota_.used_bytes() + initial_room / 4 ||
      compacted > initial_revisions_.compacted.value + history_length / 4) {
    pause_budget_ = {};
  }
  const bool has_budget = pause_budget_ >= pause_duration;
  pause_budget_ -= has_budget ? pause_duration : Duration{};
  return has_budget;
}

BackupStream::BackupStream(SubmitFunction submit, std::int64_t time_us)
    : submit_(std::move(submit)) {
  header_.time_us = time_us;
}

// The linearizable read brings this member up to date. Without a leader, this member's state is the
// best backup available, so a failure of that read is ignored. The replica rejects the next read if
// that state is only a snapshot from before a restart.
void BackupStream::start(StartCallback done) {
  on_started_ = std::move(done);
  const kv::RangeRequest barrier{.range = kv::single_key_range(""), .mode = kv::RangeMode::count};
  submit_(barrier,
          leader_read_timeout,
          [self = shared_from_this()](const replica::ClientResponse& result) {
            if (const auto* range = std::get_if<kv::RangeResponse>(&result.body)) {
              self->min_revision_ = range->revision;
            }
            self->submit_step(kv::StatusRequest{}, &BackupStream::fetch_leases);
          });
}

// Submits `request` and calls `on_success` if the response is an `Expected`. Any other response
// ends the startup and is passed to the start callback.
template <class Expected>
// NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved.
void BackupStream::submit_step(kv::Request request,
                               void (BackupStream::*on_success)(const Expected&)) {
  submit_(std::move(request),
          request_timeout,
          [self = shared_from_this(), on_success](const replica::ClientResponse& result) {
            if (const auto* expected = std::get_if<Expected>(&result.body)) {
              self->pin_ = result.pin;
              (*self.*on_success)(*expected);
            } else {
              std::exchange(self->on_started_, nullptr)(result);
            }
          });
}

void BackupStream::fetch_leases(const kv::StatusResponse& status) {
  header_.cluster = status.cluster;
  throttle_.emplace(status);
  submit_step(
      kv::LeasesRequest{
          .lease = {}, .consistency = kv::ReadConsistency::local, .starts_backup = true},
      &BackupStream::write_header);
}

void BackupStream::write_header(const kv::LeasesResponse& response) {
  if (response.revision < min_revision_) {
    const kv::Error error{kv::ErrorCode::unavailable, "this member is lagging; try another member"};
    return std::exchange(on_started_, nullptr)(replica::ClientResponse{.body = error});
  }
  header_.revision = response.revision;
  header_.auth = response.auth;
  last_seen_revision_ = response.revision;
  for (const kv::LeaseStatus& lease : response.leases) {
    header_.leases.emplace_back(lease.id, lease.ttl);
  }
  std::exchange(on_started_, nullptr)(writer_.begin(header_));
}

void BackupStream::next_chunk(ChunkCallback on_chunk) {
  if (!has_concurrent_writes_) {
    return read_chunk(std::move(on_chunk));
  }
  submit_(kv::StatusRequest{},
          request_timeout,
          [self = shared_from_this(), on_chunk](const replica::ClientResponse& result) {
            const auto* status = std::get_if<kv::StatusResponse>(&result.body);
            if (status == nullptr || !self->throttle_->should_pause(*status)) {
              return self->read_chunk(on_chunk);
            }
            self->read_chunk_after(
                BackupThrottle::pause_duration, result.revisions.current, on_chunk);
          });
}

// This class has no timer. It waits by watching an empty key range, which the replica responds to
// when the timeout expires.
void BackupStream::read_chunk_after(Duration delay, Revision current, ChunkCallback on_chunk) {
  submit_(kv::WatchRequest{.range = {.from = "", .to = ""}, .start_revision = current.next()},
          delay,
          [self = shared_from_this(), on_chunk = std::move(on_chunk)](
              const replica::ClientResponse&) { self->read_chunk(on_chunk); });
}

void BackupStream::read_chunk(ChunkCallback on_chunk) {
  kv::RangeRequest request{.range = remaining_, .limit = keys_per_chunk_};
  request.consistency = kv::ReadConsistency::local;
  request.paging = kv::Paging::pinned;
  request.continue_at = kv::ReadPoint{header_.revision};
  submit_(std::move(request),
          request_timeout,
          [self = shared_from_this(),
           on_chunk = std::move(on_chunk)](const replica::ClientResponse& result) {
            const auto* range = std::get_if<kv::RangeResponse>(&result.body);
            const auto* error = std::get_if<kv::Error>(&result.body);
            if (error != nullptr && error->code == kv::ErrorCode::busy &&
                ++self->retries_ <= chunk_retries_max) {
              return self->read_chunk_after(
                  chunk_retry_delay,
                  std::max(self->last_seen_revision_, result.revisions.current),
                  on_chunk);
            }
            if (range == nullptr) {
              self->pin_.reset();
              return on_chunk(std::nullopt);
            }
            self->retries_ = 0;
            self->has_concurrent_writes_ =
                std::exchange(self->last_seen_revision_, result.revisions.current) !=
                result.revisions.current;
            const std::vector<kv::KeyValue>& kvs = range->result.kvs;
            http::Chunk chunk{.bytes = kvs.empty() ? "" : self->writer_.add(kvs)};
            self->keys_per_chunk_ = std::clamp<std::uint64_t>(
                kvs.size() * chunk_bytes_target / std::max<std::size_t>(chunk.bytes.size(), 1),
                1,
                chunk_keys_max);
            if (range->result.more) {
              self->remaining_.from = *kv::single_key_range(kvs.back().key).to;
            } else {
              chunk.bytes += self->writer_.end();
              chunk.last = true;
              self->pin_.reset();
            }
            on_chunk(std::move(chunk));
          });
}

}  // namespace graftd::service
