#pragma once

#include "core/random.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace graftd::sim {

// As a process sees it, with the way back to what is durable.
struct MemoryFile {
  struct UnsyncedWrite {
    std::size_t offset = 0;
    std::size_t size = 0;
    std::string old_bytes;  // shorter than `size` where the file ended
    bool is_truncation = false;
  };

  std::string bytes;
  std::vector<UnsyncedWrite> unsynced;
  std::size_t synced_size = 0;
  bool name_is_durable = false;

  void write(std::size_t offset, const char* data, std::size_t size);
  void truncate(std::size_t size);
  void sync();
};

// The disk of one simulated server, without directories. What a power cut leaves of the writes that
// were not synced is decided by chance, sector by sector; what a failed sync drops is gone although
// the next one succeeds, as on Linux.
class MemoryDisk {
 public:
  explicit MemoryDisk(std::uint64_t seed) : random_(seed) {}

  MemoryDisk(const MemoryDisk&) = delete;
  MemoryDisk& operator=(const MemoryDisk&) = delete;

  // What the system answers to a call that changes something.
  enum class IoResult : std::uint8_t { ok, no_space, failed };

  using FilePointer = std::shared_ptr<MemoryFile>;

  FilePointer find(const std::string& name) const;
  FilePointer create(const std::string& name);
  IoResult write(MemoryFile& file, std::size_t offset, const char* data, std::size_t size);
  IoResult truncate(MemoryFile& file, std::size_t size);
  IoResult sync(MemoryFile& file);
  // Of names: durable on return.
  IoResult rename(const std::string& from, const std::string& to);
  IoResult remove(const std::string& name);

  // The end comes just before the n-th call from now; what follows will not have happened.
  void crash_at(std::uint64_t call) { calls_until_crash_ = call; }

  bool has_crashed() const { return crash_image_.has_value(); }

  // Now, unless it has come before. From here on all calls fail.
  void crash();

  bool is_dead() const { return dead_; }

  // As it was at its end; whoever holds a file of before holds another one.
  void restart();

  // The n-th call from now fails, and no other; 0 for none.
  void fail_at(std::uint64_t call) { calls_until_failure_ = call; }

  // Since the last start.
  bool has_failed() const { return failed_; }

  // A bit flips in one of the files, or a sector is lost. Not at the end of a WAL: that looks
  // exactly like a crash (docs/internals/storage.md).
  void inject_corruption();

  void set_full(bool full) { full_ = full; }

  bool last_crash_tore_write() const { return tore_write_; }

 private:
  bool should_fail();
  void capture_crash_image();
  std::string bytes_after_power_cut(const MemoryFile& file, bool keep_some);
  std::size_t drop_sectors(std::string& bytes,
                           const MemoryFile::UnsyncedWrite& write,
                           bool keep_some);

  Random random_;
  std::map<std::string, FilePointer> files_;
  std::optional<std::map<std::string, std::string>> crash_image_;
  std::uint64_t calls_until_crash_ = 0;
  std::uint64_t calls_until_failure_ = 0;
  bool failed_ = false;
  bool full_ = false;
  bool dead_ = false;
  bool tore_write_ = false;
};

}  // namespace graftd::sim
