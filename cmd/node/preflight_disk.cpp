#include "cmd/node/disk_threads.hpp"
#include "cmd/node/open_store.hpp"
#include "cmd/node/preflight.hpp"
#include "store/data_directory.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <limits>
#include <sys/file.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd {

namespace {

namespace files = std::filesystem;

constexpr std::size_t syncs_max = 200;
constexpr Duration syncs_time_max = std::chrono::seconds(2);
constexpr std::size_t page_bytes = 4096;  // about what a small write adds to the log
// Half of the syncs of a disk that is good for this take less.
constexpr Duration good_sync = std::chrono::milliseconds(10);

// The directory, or the one above it in which it would be made.
std::string nearest_existing(const std::string& path) {
  std::error_code ignored;
  files::path at = files::absolute(path, ignored);
  while (at.has_parent_path() && at != at.root_path() && !files::exists(at, ignored)) {
    at = at.parent_path();
  }
  return at.string();
}

// Of a file that is gone with its descriptor. Some file systems know none without a name.
OpenFile open_nameless(const std::string& directory) {
  OpenFile file(open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  if (!file && errno != EACCES) {
    std::string path = directory + "/graftd-check-XXXXXX";
    file = OpenFile(mkostemp(path.data(), O_CLOEXEC));
    if (file) {
      unlink(path.c_str());
    }
  }
  return file;
}

std::string milliseconds_with_tenths(Duration duration) {
  const auto tenths = duration.count() / 100;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " ms";
}

bool is_in_use(const std::string& directory) {
  const OpenFile lock(open((directory + "/lock").c_str(), O_RDONLY | O_CLOEXEC));
  return lock && flock(lock.descriptor(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

// Opens a directory that is there as the node will, and leaves it as it was. Empty: it can start.
std::string refusal_of(const NodeOptions& options) {
  const files::path path = options.data_directory;
  std::error_code ignored;
  const bool had_lock = files::exists(path / "lock", ignored);
  const files::perms rights = files::status(path, ignored).permissions();
  std::string refusal;
  try {
    DataDirectory directory(path);
    check_store(options, directory);
  } catch (const std::runtime_error& error) {
    refusal = error.what();
  }
  if (!had_lock) {
    files::remove(path / "lock", ignored);
  }
  files::permissions(path, rights, ignored);
  return refusal;
}

Finding judge_space(const std::string& directory, std::uint64_t reserve_bytes) {
  const std::uint64_t left = free_bytes_of(directory);
  if (left == std::numeric_limits<std::uint64_t>::max()) {
    return {Grade::ok, "the file system does not report its free space"};
  }
  const std::string mebibytes = std::to_string(left >> 20) + " MiB";
  if (left < 2 * reserve_bytes) {
    return {left < reserve_bytes ? Grade::error : Grade::warning,
            "the disk has only " + mebibytes + " free, and this node rejects writes below " +
                std::to_string(reserve_bytes >> 20) +
                " MiB; free some space, or lower -disk-reserve"};
  }
  return {Grade::ok, mebibytes + " are free"};
}

}  // namespace

std::string foreign_files_sentence(const std::string& directory) {
  constexpr std::size_t named_max = 3;
  constexpr std::size_t counted_max = 1000;  // of more, nobody wants to wait for the number
  std::error_code failure;
  for (const char* own : {"identity", "raft.db"}) {
    if (files::exists(files::path(directory) / own, failure)) {
      return "";
    }
  }
  failure.clear();
  std::vector<std::string> names;
  for (files::directory_iterator one(directory, failure), end;
       !failure && one != end && names.size() < counted_max;
       one.increment(failure)) {
    const std::string name = one->path().filename().string();
    // A file system has the first, and a node that never became one leaves the second.
    if (name != "lost+found" && name != "lock") {
      names.push_back(name);
    }
  }
  if (names.empty()) {
    return "";
  }
  std::ranges::sort(names);
  const std::size_t named = std::min(names.size(), named_max);
  std::string text = directory + " has no node data yet, but contains other files: ";
  for (std::size_t i = 0; i < named; ++i) {
    text += (i == 0 ? "" : ", ") + names[i];
  }
  if (names.size() > named) {
    text += " and " + std::string(names.size() == counted_max ? "at least " : "") +
            std::to_string(names.size() - named) + " more";
  }
  return text + "; is it the right directory? The node will not modify them";
}

Findings check_directory(const NodeOptions& options) {
  const std::string& path = options.data_directory;
  const std::string existing = nearest_existing(path);
  std::error_code ignored;
  const bool is_there = files::exists(path, ignored);
  if (!files::is_directory(existing, ignored)) {
    return {{Grade::error, existing + " is not a directory; choose another path"}};
  }
  if (access(existing.c_str(), R_OK | W_OK | X_OK) != 0) {
    return {{Grade::error,
             "user " + std::to_string(geteuid()) + " cannot " +
                 (is_there ? "use " + path : "create " + path + " in " + existing) + ": " +
                 std::generic_category().message(errno) +
                 "; run the check as the user that will run the node, or change the owner"}};
  }
  if (is_there && is_in_use(path)) {
    return {{Grade::error, "another process is using " + path + "; is this node already running?"}};
  }
  if (const std::string refusal = is_there ? refusal_of(options) : ""; !refusal.empty()) {
    return {{Grade::error, refusal}};
  }
  if (const std::string foreign = foreign_files_sentence(path); !foreign.empty()) {
    return {{Grade::warning, foreign}, judge_space(existing, options.core.disk_reserve)};
  }
  const char* state = !is_there                                    ? " will be created"
                      : files::exists(path + "/identity", ignored) ? " contains a node's data"
                                                                   : " can be used";
  return {{Grade::ok, path + state}, judge_space(existing, options.core.disk_reserve)};
}

std::optional<std::vector<Duration>> measure_syncs(const std::string& directory,
                                                   std::size_t count_max,
                                                   Duration time_max) {
  using Clock = std::chrono::steady_clock;
  const OpenFile file = open_nameless(directory);
  if (!file) {
    return std::nullopt;
  }
  const std::array<char, page_bytes> page{};
  std::vector<Duration> took;
  const Clock::time_point end = Clock::now() + time_max;
  while (took.size() < count_max && (took.empty() || Clock::now() < end)) {
    const Clock::time_point begin = Clock::now();
    if (write(file.descriptor(), page.data(), page.size()) != ssize_t{page_bytes} ||
        fdatasync(file.descriptor()) != 0) {
      return std::nullopt;
    }
    took.push_back(std::chrono::duration_cast<Duration>(Clock::now() - begin));
  }
  return took;
}

Finding judge_syncs(std::vector<Duration> syncs, Duration election_timeout) {
  std::ranges::sort(syncs);
  const Duration half = syncs[syncs.size() / 2];
  const Duration slowest = syncs.back();
  const std::string measure = "fsync latency over " + std::to_string(syncs.size()) +
                              " writes: p50 " + milliseconds_with_tenths(half) + ", max " +
                              milliseconds_with_tenths(slowest);
  if (half > election_timeout / 2) {
    return {Grade::error,
            measure +
                "; too slow for a leader: use a faster disk, or raise -election-timeout to ten "
                "times this latency"};
  }
  if (half > good_sync || slowest > election_timeout / 2) {
    return {Grade::warning,
            measure + "; every write waits for an fsync, so a dedicated local SSD is recommended"};
  }
  return {Grade::ok, measure};
}

Findings check_disk(const NodeOptions& options) {
  const std::string directory = nearest_existing(options.data_directory);
  std::optional<std::vector<Duration>> syncs = measure_syncs(directory, syncs_max, syncs_time_max);
  if (!syncs) {
    return {{Grade::error,
             "cannot write to " + directory + ": " + std::generic_category().message(errno)}};
  }
  return {judge_syncs(*std::move(syncs), options.core.election_timeout)};
}

}  // namespace graftd
