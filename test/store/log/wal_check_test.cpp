#include "store/log/wal_check.hpp"

#include "store/log/log.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <csignal>
#include <filesystem>
#include <functional>

// Tests how recovery distinguishes a torn WAL tail, which is dropped, from WAL corruption.

using namespace graftd::store::log;

namespace graftd::test {

namespace {

constexpr std::size_t frame_bytes = 24 + 4096;
constexpr std::size_t batch_count = 6;
using Files = std::map<std::string, std::string>;

// Returns the files of a killed process: six batches of five entries, all in the WAL.
Files crashed_log(const std::string& path) {
  run_in_child([&] {
    store::DataDirectory directory(path);
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    Position end;
    for (std::size_t i = 0; i < batch_count; ++i) {
      const std::vector<Entry> entries = entries_after(end, {1}, 5);
      log.write({.entries = entries});
      end = position_of(entries.back());
    }
    raise(SIGKILL);
  });
  return read_files(path);
}

// Opens a log that consists of `files` with `wal` as its WAL. On success, sets `entries` and
// returns "". Otherwise checks that no file was changed and returns the error message.
std::string open_with_wal(const std::string& path,
                          Files files,
                          const std::string& wal,
                          std::vector<Entry>& entries) {
  files["raft.db-wal"] = wal;
  replace_files(path, files);
  const std::string message = store_error_of([&] {
    store::DataDirectory directory(path);
    entries = LogStore::open(directory, node0).release_recovered().entries;
  });
  if (!message.empty()) {
    CHECK(read_files(path) == files);
  }
  return message;
}

std::size_t count_frames(const std::string& wal) { return (wal.size() - 32) / frame_bytes; }

}  // namespace

TEST_CASE("a WAL of zeros counts as unused, and any other needs a valid header") {
  CHECK(is_unused_wal(""));
  CHECK(is_unused_wal(std::string(5000, '\0')));
  CHECK_FALSE(is_unused_wal(std::string(5000, '\0') + "x"));
  CHECK(find_wal_corruption("short") == "invalid write-ahead log header");
  CHECK(find_wal_corruption(std::string(5000, 'x')) == "invalid write-ahead log header");
}

TEST_CASE("D4: a torn last transaction is dropped, and all earlier ones are kept") {
  const ScratchDirectory scratch;
  const Files files = crashed_log(scratch / "data");
  const std::string& wal = files.at("raft.db-wal");
  std::vector<Entry> entries;
  CHECK(open_with_wal(scratch / "data", files, wal, entries).empty());
  CHECK(entries == entries_after({}, {1}, batch_count * 5));

  const std::size_t last = wal.size() - 2 * frame_bytes;  // entry page and state page
  for (std::size_t tail_bytes = 0; tail_bytes < 2 * frame_bytes; tail_bytes += 512) {
    const std::string truncated = wal.substr(0, last + tail_bytes);
    CHECK(open_with_wal(scratch / "data", files, truncated, entries).empty());
    CHECK(entries == entries_after({}, {1}, (batch_count - 1) * 5));
    for (std::size_t zeros : {512U, 4096U}) {
      std::string zeroed = wal;
      zeroed.replace(
          last + tail_bytes, zeros, std::min(zeros, wal.size() - last - tail_bytes), '\0');
      CHECK(open_with_wal(scratch / "data", files, zeroed, entries).empty());
      CHECK(entries.size() >= (batch_count - 1) * 5);
    }
  }
}

TEST_CASE("D3: a bit flip in the WAL is detected, except in the last transaction") {
  const ScratchDirectory scratch;
  const Files files = crashed_log(scratch / "data");
  const std::string& wal = files.at("raft.db-wal");
  REQUIRE(count_frames(wal) == 3 + 2 * batch_count);
  Random random(3);
  std::vector<Entry> entries;
  std::size_t rejected = 0;
  // The next test covers the last transaction and the commit frame of the one before it.
  const std::size_t end = 32 + (count_frames(wal) - 3) * frame_bytes;
  for (std::size_t offset = 0; offset < end;
       offset += offset % frame_bytes < 56 ? 3 : 1 + random.below(800)) {
    CAPTURE(offset);
    std::string corrupted = wal;
    corrupted[offset] = static_cast<char>(corrupted[offset] ^ (1 << random.below(8)));
    const std::string message = open_with_wal(scratch / "data", files, corrupted, entries);
    CHECK(message.starts_with((scratch / "data/raft.db-wal") + " is damaged: "));
    rejected += message.empty() ? 0U : 1U;
  }
  CHECK(rejected > 100);
}

TEST_CASE("corruption at the end of the WAL loses only transactions that look torn") {
  const ScratchDirectory scratch;
  const Files files = crashed_log(scratch / "data");
  const std::string& wal = files.at("raft.db-wal");
  const std::size_t begin = 32 + (count_frames(wal) - 3) * frame_bytes;
  std::vector<Entry> entries;
  for (std::size_t offset = begin; offset < wal.size(); offset += 211) {
    CAPTURE(offset);
    std::string corrupted = wal;
    corrupted[offset] = static_cast<char>(corrupted[offset] ^ 0x10);
    const std::size_t kept_min = batch_count - (offset < begin + 24 ? 2 : 1);
    if (open_with_wal(scratch / "data", files, corrupted, entries).empty()) {
      CHECK(entries.size() >= kept_min * 5);
    }
  }
}

TEST_CASE("D14: a missing or empty WAL is an error after a crash, but not after a clean shutdown") {
  const ScratchDirectory scratch;
  const Files crashed = crashed_log(scratch / "data");
  std::vector<Entry> entries;
  const std::string message = open_with_wal(scratch / "data", crashed, "", entries);
  CHECK(message.starts_with((scratch / "data/raft.db-wal") + " is missing or empty"));
  replace_files(scratch / "data", crashed);
  std::filesystem::remove(scratch / "data/raft.db-wal");
  CHECK(store_error_of([&] {
          store::DataDirectory directory(scratch / "data");
          LogStore::open(directory, node0);
        }) == message);

  CHECK(open_with_wal(scratch / "data", crashed, crashed.at("raft.db-wal"), entries).empty());
  std::filesystem::remove(scratch / "data/raft.db-wal");
  store::DataDirectory directory(scratch / "data");
  CHECK(LogStore::open(directory, node0).release_recovered().entries.size() == batch_count * 5);
}

TEST_CASE("leftover frames of an earlier WAL generation are not reported as corruption") {
  const ScratchDirectory scratch;
  const Files crashed = crashed_log(scratch / "data");
  std::vector<Entry> entries;
  for (int i = 0; i < 3; ++i) {
    const ChildResult child = run_in_child([&] {
      store::DataDirectory directory(scratch / "data");
      LogStore log = LogStore::open(directory, node0);
      raise(SIGKILL);
    });
    REQUIRE(child.signal == SIGKILL);
    const std::string wal = read_file_bytes(scratch / "data/raft.db-wal");
    CHECK(wal.size() == crashed.at("raft.db-wal").size());
    CHECK_FALSE(find_wal_corruption(wal).has_value());
  }
}

TEST_CASE("D4: a WAL whose first transaction is torn is emptied before it is reused") {
  const ScratchDirectory scratch;
  const auto crash_after = [&](const std::function<void(LogStore&)>& action) {
    const ChildResult child = run_in_child([&] {
      store::DataDirectory directory(scratch / "data");
      LogStore log = LogStore::exists(directory)
                         ? LogStore::open(directory, node0)
                         : LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
      action(log);
      raise(SIGKILL);
    });
    REQUIRE(child.signal == SIGKILL);
    return read_file_bytes(scratch / "data/raft.db-wal");
  };
  const auto tear = [](std::string wal) {
    wal[32 + 24] = static_cast<char>(wal[32 + 24] ^ 1);
    return wal;
  };
  const std::vector<Entry> entries = entries_after({}, {1}, 2000);
  const std::string wal = crash_after([&](LogStore& log) {
    for (std::uint64_t term = 1; term <= 20; ++term) {
      log.write({.hard_state = raft::HardState{{term}, {}}});
    }
    log.run_maintenance(20);
    log.write({.entries = entries});
  });
  REQUIRE(count_frames(wal) > 20);
  CHECK(lacks_complete_transaction(tear(wal)));
  CHECK_FALSE(lacks_complete_transaction(wal));
  write_file_bytes(scratch / "data/raft.db-wal", tear(wal));
  const std::string next = crash_after([](LogStore&) {});
  CHECK_FALSE(lacks_complete_transaction(next));
  // Simulates a torn write during that start too.
  CHECK_FALSE(find_wal_corruption(tear(next)).has_value());
}

}  // namespace graftd::test
