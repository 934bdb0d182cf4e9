#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::explain {

// Stores LogRecords and replays them in time order, like an external merge sort. The caller appends
// records to runs, each of which must be ordered by `logged_us`, and for_each() merges the runs.
// Records that exceed the memory limit are spilled to an unlinked temporary file. Not thread-safe.
class RecordSpool {
 public:
  // Maximum number of runs (time-ordered sequences of records). Beyond this limit, begin_run()
  // returns the last run again, so its records may be replayed out of order.
  static constexpr std::size_t runs_max = 1024;
  // A run is stored in blocks, and a block is closed when it reaches this size. Only closed blocks
  // are spilled to the temporary file.
  static constexpr std::size_t block_bytes = 32 << 10;

  // Creates an empty spool that spills its full blocks to a temporary file whenever the records in
  // memory reach `memory_bytes_max`. The file is created on the first spill.
  explicit RecordSpool(std::size_t memory_bytes_max = std::size_t{64} << 20);
  // Closes the temporary file, if any, which frees its disk space.
  ~RecordSpool();
  RecordSpool(const RecordSpool&) = delete;
  RecordSpool& operator=(const RecordSpool&) = delete;

  // Starts a new run, a sequence of records in time order, and returns its number for add(). If
  // runs_max runs already exist, starts none and returns the number of the newest run.
  std::uint32_t begin_run();
  // Appends a copy of `record` to `run`, a result of begin_run(). Throws std::runtime_error if
  // records must be spilled and the temporary file cannot be created or written.
  void add(std::uint32_t run, const LogRecord& record);

  // Merges all runs and calls `callback` for each record, in the order of `logged_us` and, for
  // equal times, of the runs. Each record's `logged_us` and `when` are first shifted by
  // `shift_us(record.source)` to correct for clock skew; the stored records do not change. Throws
  // std::runtime_error if the temporary file cannot be read.
  void for_each(const std::function<std::int64_t(MemberKey source)>& shift_us,
                const std::function<void(const LogRecord&)>& callback) const;

  // Returns the encoded size of the records that have not been spilled to the temporary file.
  std::size_t memory_bytes() const { return memory_bytes_; }

 private:
  struct Block {
    std::string bytes;  // Empty if the block has been spilled to the file.
    std::int64_t file_offset = 0;
    std::size_t size = 0;
  };

  using Run = std::vector<Block>;

  class Cursor;

  void spill();
  std::string read_block(const Block& block) const;

  std::size_t memory_bytes_max_;
  std::size_t memory_bytes_ = 0;
  std::vector<Run> runs_;
  int fd_ = -1;  // The temporary file, or -1 before the first spill.
  std::int64_t file_bytes_ = 0;
};

// Detects records that occur in more than one file, because a log was passed twice or its excerpts
// overlap. Repeated records within one file are not duplicates. Not thread-safe.
class DuplicateFilter {
 public:
  // Creates a filter that uses `names` to recognize when two records come from the same cluster
  // member. `names` must outlive this object.
  explicit DuplicateFilter(const MemberNames& names) : names_(&names) {}

  // Returns true if a record with the same member, `logged_us` and content was first seen in a
  // different file. Requires: records are passed in the order of `logged_us`.
  bool is_duplicate(const LogRecord& record);

 private:
  const MemberNames* names_;
  std::int64_t logged_us_ = 0;
  // Maps the content of each record logged at logged_us_ to the first file that contained it.
  std::map<std::string, std::uint32_t> first_file_;
};

}  // namespace graftd::viz::explain
