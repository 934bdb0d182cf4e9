#include "net/service/backup.hpp"

#include "store/etcd/snapshot_file.hpp"
#include "test/core/replica/server.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <deque>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

// Tests backups of a replica that keeps serving, and how they limit their effect on its writes.

using namespace graftd::service;

namespace graftd::test {
namespace {

// Runs one backup of a single-node cluster. A pause is counted and ends immediately.
class BackupRun {
 public:
  BackupRun() { server_.elect(); }

  // Executes `request` on the replica.
  replica::ClientResponse call(kv::Request request) {
    const Timestamps now = replica::after_start(std::chrono::seconds(3));
    replica::Effects out =
        server_.step(now, replica::client_request(++last_id_, std::move(request)));
    for (int tick = 0; tick < 1000 && out.responses.empty(); ++tick) {
      out = server_.step(now, replica::Tick{});
    }
    return out.responses.at(0);
  }

  // Writes the keys from "k`first`" on in one revision, in descending order.
  void put(int first, int count, std::size_t value_bytes) {
    kv::TxnRequest request;
    for (int i = first + count; i-- > first;) {
      request.txn.then_ops.emplace_back(
          kv::PutOp{"k" + std::to_string(i), std::string(value_bytes, 'v')});
    }
    REQUIRE(std::holds_alternative<kv::TxnResponse>(call(request).body));
  }

  void compact() {
    REQUIRE_FALSE(std::holds_alternative<kv::Error>(call(kv::CompactRequest{}).body));
  }

  // Returns false if the backup could not start.
  bool start() {
    bool has_started = false;
    stream_->start([&](const BackupStream::Result& result) { has_started = result.has_value(); });
    run_pending();
    return has_started;
  }

  // Appends the next chunk to `file`. Returns false if that fails.
  bool read_chunk() {
    std::expected<http::Chunk, std::string> chunk = std::unexpected("no chunk was delivered");
    stream_->next_chunk(
        [&](std::expected<http::Chunk, std::string> next) { chunk = std::move(next); });
    run_pending();
    if (chunk) {
      file += chunk->bytes;
      CHECK(chunk->last == (stream_->remaining_bytes() == 0));
      CHECK(chunk->bytes.size() <= 1 << 20);
    }
    return chunk.has_value();
  }

  // Reads the remaining chunks, and returns the store that the file contains.
  kv::StateMachine finish() {
    while (stream_->remaining_bytes() > 0) {
      REQUIRE(read_chunk());
    }
    return store::etcd::SnapshotFile(file, store::etcd::SnapshotFile::Checksum::require)
        .load(std::nullopt);
  }

  std::function<void()> before_read = [] {};  // Runs before each read of keys or changes.
  int rejections = 0;                         // The number of further reads that fail as busy.
  int pauses = 0;
  std::function<void(const replica::ClientResponse&)> on_release;
  std::weak_ptr<const Revision> pin;
  std::string file;

 private:
  using Callback = std::function<void(const replica::ClientResponse&)>;

  replica::ClientResponse respond(const kv::Request& request) {
    const auto* range = std::get_if<kv::RangeRequest>(&request);
    const auto* watch = std::get_if<kv::WatchRequest>(&request);
    if (watch != nullptr && !watch->respond_immediately) {
      ++pauses;
      return {.body = kv::WatchResponse{}};
    }
    if (watch != nullptr || (range != nullptr && range->continue_at)) {
      if (rejections > 0) {
        --rejections;
        return {.body = kv::Error{kv::ErrorCode::busy, "overload"}};
      }
      before_read();
    }
    replica::ClientResponse response = call(request);
    pin = std::holds_alternative<kv::LeasesRequest>(request) ? response.pin : pin;
    return response;
  }

  void run_pending() {
    for (; !pending_.empty(); pending_.pop_front()) {
      pending_.front().second(respond(pending_.front().first));
    }
  }

  replica::TestServer server_{replica::bootstrap({"n0"}, replica::voter_at("h:1"))};
  std::uint64_t last_id_ = 0;
  std::deque<std::pair<kv::Request, Callback>> pending_;
  std::shared_ptr<BackupStream> stream_ = std::make_shared<BackupStream>(
      [this](kv::Request request, Duration /*timeout*/, Callback done) {
        const auto* watch = std::get_if<kv::WatchRequest>(&request);
        if (watch != nullptr && watch->ends_with_store) {
          on_release = std::move(done);
        } else {
          pending_.emplace_back(std::move(request), std::move(done));
        }
      },
      0);
};

// Leaves 100 keys before the compacted revision 4 and 40 changes after it, each with 20 KB.
void fill_for_backup(BackupRun& run) {
  for (int first : {0, 50}) {
    run.put(first, 50, 20'000);
  }
  run.put(200, 1, 1);
  run.compact();
  for (int key = 80; key < 120; ++key) {
    run.put(key, 1, 20'001);
  }
}

}  // namespace

TEST_CASE("a backup is not affected by the writes and compactions during it") {
  BackupRun idle;
  fill_for_backup(idle);
  REQUIRE(idle.start());
  const kv::StateMachine store = idle.finish();
  CHECK(store.revisions() == Revisions{{44}, {4}});
  CHECK(store.size() == 121);
  CHECK(store.history().size() == 41);

  BackupRun busy;
  fill_for_backup(busy);
  int key = 0;
  busy.before_read = [&] {
    busy.put(key = (key + 37) % 130, 1, 1);
    busy.compact();
  };
  REQUIRE(busy.start());
  busy.finish();
  CHECK((busy.file == idle.file));
}

TEST_CASE("a revision that is read in parts keeps its watch order") {
  BackupRun run;
  constexpr int key_count = kv::watch_part_events_max + 100;
  for (int first = 0; first < key_count; first += 100) {
    run.put(first, 100, 1);
  }
  kv::TxnRequest request;
  request.txn.then_ops = {kv::PutOp{"z", ""},
                          kv::DeleteRangeOp{{"k2", "l"}},
                          kv::DeleteRangeOp{{"k", "k2"}},
                          kv::PutOp{"a", ""}};
  const Revision revision = run.call(request).revisions.current;
  REQUIRE(run.start());
  const kv::WatchBatch batch = run.finish().watch_events(kv::prefix_range(""), revision, false);
  REQUIRE(batch.events.size() == 4202);
  CHECK(batch.events[0].key == "z");
  CHECK(batch.events[1].key == "k2");
  CHECK(batch.events[4200].key == "k1999");
  CHECK(batch.events[4201].key == "a");
}

TEST_CASE("a backup pauses only while there are concurrent writes, and until a compaction") {
  BackupRun run;
  fill_for_backup(run);
  const auto write = [&] { run.put(300, 1, 1); };
  run.before_read = write;
  REQUIRE(run.start());
  CHECK(run.pauses == 0);
  const auto pauses_in_three_chunks = [&](const std::function<void()>& before_read) {
    run.before_read = before_read;
    for (int i = 0; i < 3; ++i) {
      REQUIRE(run.read_chunk());
    }
    return std::exchange(run.pauses, 0);
  };
  CHECK(pauses_in_three_chunks([] {}) == 1);  // The first read notices that the writes have ended.
  CHECK(pauses_in_three_chunks([] {}) == 0);
  CHECK(pauses_in_three_chunks(write) >= 2);
  run.compact();
  CHECK(pauses_in_three_chunks(write) == 1);
  CHECK(pauses_in_three_chunks(write) == 0);
}

TEST_CASE("a backup retries a read after overload, and keeps its pin until the last read") {
  BackupRun run;
  fill_for_backup(run);
  run.before_read = [&] { CHECK_FALSE(run.pin.expired()); };
  run.rejections = 3;
  REQUIRE(run.start());
  run.rejections = 3;
  CHECK(run.finish().size() == 121);
  CHECK(run.pauses == 6);
  CHECK(run.pin.expired());
}

TEST_CASE("a backup fails and releases its pin if the overload lasts") {
  BackupRun run;
  SUBCASE("in the first pass") {
    run.rejections = 1000;
    CHECK_FALSE(run.start());
  }
  SUBCASE("in the second pass") {
    REQUIRE(run.start());
    run.rejections = 1000;
    CHECK_FALSE(run.read_chunk());
  }
  CHECK(run.pin.expired());
}

TEST_CASE("a stalled backup lets go of a store that is being replaced") {
  BackupRun run;
  fill_for_backup(run);
  REQUIRE(run.start());
  run.on_release({.body = kv::Error{kv::ErrorCode::unavailable, "loading"}});
  CHECK(run.pin.expired());
  CHECK_FALSE(run.read_chunk());
}

}  // namespace graftd::test
