#include "net/service/backup.hpp"

#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

// Tests how a backup throttles itself to limit its effect on concurrent writes.

using namespace graftd::service;

namespace graftd::test {
namespace {

kv::StatusResponse make_status(std::uint64_t compacted, std::uint64_t history_percent) {
  kv::StatusResponse status;
  status.revisions = Revisions{.current = {500}, .compacted = {compacted}};
  status.quota = {.limit_bytes = 100, .history_bytes = history_percent};
  return status;
}

// A fake replica with an unlimited number of keys. It responds immediately and counts the pauses
// that the backup requests.
struct EndlessStore {
  void submit(const kv::Request& request,
              Duration timeout,
              const std::function<void(const replica::ClientResponse&)>& done) {
    replica::ClientResponse response{.body = kv::WatchResponse{}};
    if (std::holds_alternative<kv::StatusRequest>(request)) {
      response.body = make_status(100, history_percent);
    } else if (std::holds_alternative<kv::LeasesRequest>(request)) {
      response.body = kv::LeasesResponse{.revision = revision};
    } else if (std::holds_alternative<kv::RangeRequest>(request)) {
      const kv::KeyValue kv{"key" + std::to_string(++keys), {}};
      response.body = kv::RangeResponse{.result = {.kvs = {kv}, .more = true}};
    } else if (timeout == BackupThrottle::pause_duration) {
      ++pauses;
    }
    response.revisions.current = revision;
    done(response);
  }

  Revision revision{500};
  std::uint64_t history_percent = 10;
  int keys = 0;
  int pauses = 0;
};

}  // namespace

TEST_CASE("a backup stops pausing permanently when its revision risks being compacted") {
  BackupThrottle throttle(make_status(100, 10));
  CHECK(throttle.should_pause(make_status(200, 32)));
  SUBCASE("the history grows") { CHECK_FALSE(throttle.should_pause(make_status(100, 33))); }
  SUBCASE("compaction advances") { CHECK_FALSE(throttle.should_pause(make_status(201, 10))); }
  CHECK_FALSE(throttle.should_pause(make_status(100, 10)));
}

TEST_CASE("a backup pauses between chunks only while there are concurrent writes") {
  EndlessStore store;
  const auto stream =
      std::make_shared<BackupStream>(std::bind_front(&EndlessStore::submit, &store), 0);
  stream->start([](const auto& result) { REQUIRE(std::holds_alternative<std::string>(result)); });
  const auto pauses_in_three_chunks = [&](bool concurrent_writes) {
    int received = 0;
    for (int i = 0; i < 3; ++i) {
      store.revision = concurrent_writes ? store.revision.next() : store.revision;
      stream->next_chunk(
          [&](const std::optional<http::Chunk>& chunk) { received += chunk ? 1 : 0; });
    }
    CHECK(received == 3);
    return std::exchange(store.pauses, 0);
  };
  CHECK(pauses_in_three_chunks(false) == 0);
  CHECK(pauses_in_three_chunks(true) == 2);  // The first chunk only detects the writes.
  CHECK(pauses_in_three_chunks(false) == 1);
  store.history_percent = 50;
  CHECK(pauses_in_three_chunks(true) == 0);
}

TEST_CASE("the total pause time of a backup is limited") {
  const kv::StatusResponse idle = make_status(100, 10);
  BackupThrottle throttle(idle);
  Duration total_pause{};
  while (total_pause <= BackupThrottle::total_pause_max && throttle.should_pause(idle)) {
    total_pause += BackupThrottle::pause_duration;
  }
  CHECK(total_pause == BackupThrottle::total_pause_max);
}

TEST_CASE("a backup retries a chunk after overload, and keeps its pin until the last chunk") {
  std::weak_ptr<const Revision> pin;
  int rejections = 0;
  const auto submit = [&](const kv::Request& request,
                          Duration /*timeout*/,
                          const std::function<void(const replica::ClientResponse&)>& done) {
    replica::ClientResponse response{.body = kv::WatchResponse{}};
    const auto* range = std::get_if<kv::RangeRequest>(&request);
    if (std::holds_alternative<kv::StatusRequest>(request)) {
      response.body = kv::StatusResponse{};
    } else if (const auto* leases = std::get_if<kv::LeasesRequest>(&request)) {
      CHECK(leases->starts_backup);
      response.body = kv::LeasesResponse{.revision = {500}};
      pin = response.pin = std::make_shared<const Revision>(Revision{500});
    } else if (range != nullptr && range->continue_at) {
      CHECK(range->continue_at->revision == Revision{500});
      CHECK_FALSE(pin.expired());
      response.body = ++rejections <= 3 ? kv::Response(kv::Error{kv::ErrorCode::busy, "overload"})
                                        : kv::Response(kv::RangeResponse{});
    }
    done(response);
  };
  const auto stream = std::make_shared<BackupStream>(submit, 0);
  stream->start([](const auto& result) { REQUIRE(std::holds_alternative<std::string>(result)); });
  bool is_complete = false;
  stream->next_chunk(
      [&](const std::optional<http::Chunk>& chunk) { is_complete = chunk && chunk->last; });
  CHECK(is_complete);
  CHECK(pin.expired());
}

}  // namespace graftd::test
