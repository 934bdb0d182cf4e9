#pragma once

#include "store/file.hpp"
#include "store/state/tables.hpp"

namespace graftd::store::state {

// Rereads an open state.db in steps, between which it may be written. Not thread-safe.
class DatabaseScrub {
 public:
  // `tables` must outlive this object. Destroying it releases SQLite's lock on the file.
  DatabaseScrub(const DataDirectory& directory, Tables& tables);

  // Verifies about the next `bytes`, and returns true at the end of a pass. A pass covers the
  // blocks of `generation` before the `next_block` at its start. Throws CorruptionError or
  // SqliteError.
  bool step(std::uint64_t generation, std::uint64_t next_block, std::int64_t bytes);

 private:
  struct Pass {
    std::uint64_t end_block = 0;
    std::uint64_t next_block = 0;
    std::uint64_t last_generation = 0;
    std::string last_record{};
  };

  void verify_structure();

  Tables& tables_;
  const std::shared_ptr<File> file_;

  std::optional<Pass> pass_;
};

}  // namespace graftd::store::state
