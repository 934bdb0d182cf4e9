#include "store/throttled_vfs.hpp"

#include "store/vfs_shim.hpp"

#include <sqlite3.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <thread>

namespace graftd {

namespace {

using std::chrono::nanoseconds;
using std::chrono::steady_clock;

// Of this thread, while it is unhurried. SQLite hands no word to a VFS with what it writes.
thread_local nanoseconds rest_left{};

class PacedFile : public FileLayer {
 public:
  using FileLayer::FileLayer;

  int write(std::string_view bytes, std::int64_t offset) override {
    const int code = FileLayer::write(bytes, offset);
    if (code != SQLITE_OK) {
      return code;
    }
    unsynced_ += std::ssize(bytes);
    written_ += std::ssize(bytes);
    return unsynced_ < step() ? SQLITE_OK : sync_step();
  }

  int sync(int flags) override {
    unsynced_ = 0;
    written_ = 0;
    return FileLayer::sync(flags);
  }

 private:
  std::int64_t step() const {
    constexpr std::int64_t usual = 4 * 1024 * 1024;
    const std::int64_t beyond = std::max<std::int64_t>(0, written_ - usual);
    return std::min<std::int64_t>(paced_bytes + beyond / 8, paced_bytes_max);
  }

  int sync_step() {
    const auto begun = steady_clock::now();
    unsynced_ = 0;
    const int code = FileLayer::sync(SQLITE_SYNC_NORMAL | SQLITE_SYNC_DATAONLY);
    const nanoseconds took = steady_clock::now() - begun;
    const nanoseconds rest = std::min(took * Unhurried::rest_factor, rest_left);
    if (code == SQLITE_OK && rest > nanoseconds::zero()) {
      rest_left -= rest;
      std::this_thread::sleep_for(rest);
    }
    return code;
  }

  std::int64_t unsynced_ = 0;
  std::int64_t written_ = 0;  // since SQLite itself has synced it
};

}  // namespace

Unhurried::Unhurried(nanoseconds at_most) : _at_most(at_most) { rest_left = at_most; }

Unhurried::~Unhurried() { rest_left = nanoseconds::zero(); }

nanoseconds Unhurried::rested() const { return _at_most - rest_left; }

const char* paced_files() {
  return layered_files("paced", [](sqlite3_file& real) -> std::unique_ptr<FileLayer> {
    return std::make_unique<PacedFile>(real);
  });
}

}  // namespace graftd
