#pragma once

#include "core/kv/mvcc/value.hpp"
#include "core/replica/base/damage_found.hpp"
#include "store/file.hpp"
#include "store/paced_vfs.hpp"
#include "store/sqlite.hpp"
#include "store/values/file_cell.hpp"

#include <deque>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

// The append-only files `values-NUMBER`, which hold the bytes of large values and nothing else. The
// blocks in state.db have the location, size and hash of each, and state.db is the only commit
// point: bytes are fsynced before a block refers to them, and a file is deleted only after no block
// does. What a crash leaves in between is unreferenced, and is removed at the next start.
//
// Each transaction pads the file to a page, so a torn write cannot damage an earlier one. A process
// appends only to files that it has created.

namespace graftd::store::state {

// Thrown when a running store finds damage, which the replica must be informed of.
struct DamageError : std::runtime_error {
  DamageError(integrity::Fault fault, const std::string& description)
      : std::runtime_error(description), damage{fault, description} {}

  replica::DamageFound damage;
};

// Returns true if `name` is that of a value file.
bool is_value_file(std::string_view name);

struct ValueLocation {
  std::uint64_t file = 0;
  std::uint64_t offset = 0;

  auto operator<=>(const ValueLocation&) const = default;
};

// Identifies a row of the `block` table.
struct BlockId {
  std::uint64_t generation = 0;
  std::uint64_t number = 0;
};

// The value files of one directory. Keeps each file open, and a copy of each kv::Value that a block
// refers to, through which it redirects the readers when the bytes move. Methods throw StoreError.
// Not thread-safe.
class ValueFiles {
 public:
  // The size at which a file is complete. It grows with the store beyond 256 such files, so that
  // the number of descriptors hardly does.
  static constexpr std::uint64_t file_bytes_min = 16 << 20;

  // `directory` must outlive this object.
  explicit ValueFiles(DataDirectory& directory);

  // ---- Startup ----

  // Points `value`, which `block` lists at `location`, to its file. If that is missing, the
  // value cannot be loaded.
  void adopt(BlockId block, ValueLocation location, const kv::Value& value);
  // Deletes the files from which nothing was adopted. Call it after the last adopt().
  void delete_orphans();

  // ---- Received snapshots ----

  // Frees the records of those values of `generation` that no reader holds. Their files stay until
  // keep_only() releases them, but their blocks can no longer be changed.
  void forget_values(std::uint64_t generation);
  // Takes over the files that `loaded` has adopted, in place of those with the same numbers.
  void take_over(ValueFiles&& loaded);

  // ---- Transactions ----

  // Writes the bytes of `loaded`, a copy of `value`, for `block`. Requires:
  // all blocks of a transaction have the same generation.
  ValueLocation append(BlockId block, const kv::Value& value, const kv::Value& loaded);
  // Returns a location for a `value` that cannot be read now, and writes nothing. That is the
  // location of the version whose value it has kept, or else one in a file that does not exist.
  ValueLocation refer(BlockId block, const kv::Value& value);

  // Declares that `block` no longer refers to `location`, and returns the value that is there.
  kv::Value release(std::uint64_t block, ValueLocation location);
  // Fsyncs the appended bytes, commits `transaction`, and evicts the values to their new places.
  void commit(Transaction& transaction);
  // Undoes all calls since the last commit, and frees their space.
  void roll_back();

  // ---- Damage ----

  // A rewrite of state.db lists the same values in new blocks. Between these two calls, reclaim()
  // assigns `value` to `block` and returns its location, unless it must be appended. The end
  // releases all other values in the current transaction.
  void begin_rewrite();
  std::optional<ValueLocation> reclaim(std::uint64_t block, const kv::Value& value);
  void end_rewrite();

  // The values to copy to new locations, by the number of their block.
  using Move = std::map<std::uint64_t, std::set<ValueLocation>>;

  // Returns the move that saves the `restored` values. Nothing more is appended to their files.
  Move find_restored(std::span<const kv::Value> restored);

  struct ScrubResult {
    bool is_complete = false;     // The pass has ended.
    std::string problem{};        // Empty if the disk has returned the right bytes.
    bool has_unreadable = false;  // Their cells say which values those are.
    Move endangered{};            // These survive in the page cache, or the error has passed.
  };

  // Reads about the next `bytes` from the disk itself.
  ScrubResult scrub(std::uint64_t bytes);
  // Returns the path of an open file that was deleted or replaced, if there is one.
  std::optional<std::string> find_displaced_file() const;

  // Returns true if `bytes` can be written, and leave some space for the log.
  bool has_room(std::uint64_t bytes) const;

  // ---- Collection ----

  // Chooses the file of `generation` with the fewest live bytes among those of which at least
  // `garbage_percent` is garbage and the tiny ones of earlier processes, and returns about 1 MiB of
  // its values. Nothing more is appended to it. Returns no values if the disk lacks room for all.
  Move find_sparse_file(std::uint64_t generation, std::uint64_t garbage_percent);
  // Releases all values of the other generations, without a transaction.
  void keep_only(std::uint64_t generation);
  // Deletes one file that no block refers to, or frees the space of one deleted file that readers
  // keep open. Returns false if there is none.
  bool delete_unused_file();

  struct Usage {
    std::uint64_t values = 0;
    std::uint64_t file_bytes = 0;
    std::uint64_t garbage_bytes = 0;  // The part of `file_bytes` that has been released.
    std::uint64_t deleted_bytes = 0;  // In deleted files that are still open.
  };

  Usage usage() const;

 private:
  struct Reference {
    static constexpr std::uint64_t released = UINT64_MAX;
    static constexpr std::uint64_t unclaimed = UINT64_MAX - 1;

    std::uint64_t offset = 0;
    std::uint64_t block = 0;  // Or `released`, for a value that only readers still need.
    kv::Value value;
  };

  struct OpenFile {
    std::shared_ptr<File> file;
    std::uint64_t inode = 0;
    std::uint64_t generation = 0;
    std::uint64_t size = 0;  // Including what the current transaction has appended.
    std::uint64_t committed_size = 0;
    std::uint64_t size_max = 0;  // Values are appended until the file has reached this size.
    std::uint64_t garbage_bytes = 0;
    std::uint64_t live_values = 0;
    std::deque<Reference>
        references{};  // Sorted by offset. After refer(), several can have the same one.

    // Forgets the released values that no reader holds.
    void prune();
  };

  struct Release {
    OpenFile* open = nullptr;
    Reference* reference = nullptr;
    std::uint64_t block = 0;  // For a rollback.
  };

  std::uint64_t choose_file(std::uint64_t generation);
  void write_buffer();
  void finish_appending();
  bool shrink(OpenFile& deleted);
  void release(OpenFile& open, Reference& reference);
  ScrubResult scrub_run(std::uint64_t number, const std::vector<Reference>& run);

  DataDirectory& directory_;
  std::map<std::uint64_t, OpenFile> files_;  // By number.
  std::uint64_t last_number_ = 0;
  std::list<OpenFile> deleted_;
  bool is_rewriting_ = false;
  ValueLocation next_scrubbed_;
  std::uint64_t last_scrubbed_file_ = 0;  // Of the current pass, or 0.

  // The current transaction.
  std::optional<std::uint64_t> appending_to_;
  std::string buffer_;  // The unwritten end of that file.
  SyncPacer pacer_;
  std::vector<std::pair<std::uint64_t, Reference>> appended_;  // With the number of the file.
  std::vector<Release> released_;
};

}  // namespace graftd::store::state
