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

// Facts in runs, each in the order of its times, and all runs merged into one order in the end.
// What does not fit into memory lies in a file without a name.
class RecordSpool {
 public:
  // Facts of further runs go into the last one, where their order may be wrong.
  static constexpr std::size_t runs_max = 1024;
  static constexpr std::size_t block_bytes = 32 << 10;

  explicit RecordSpool(std::size_t memory_bytes_max = std::size_t{64} << 20);
  ~RecordSpool();
  RecordSpool(const RecordSpool&) = delete;
  RecordSpool& operator=(const RecordSpool&) = delete;

  std::uint32_t begin_run();
  // Throws std::runtime_error when there is no room, neither in memory nor on the disk.
  void add(std::uint32_t run, const LogRecord& record);

  // By `told_us`, to which `shift_us(speaker)` is added; also to `when`.
  void for_each(const std::function<std::int64_t(MemberKey source)>& shift_us,
                const std::function<void(const LogRecord&)>& callback) const;

  std::size_t memory_bytes() const { return memory_bytes_; }

 private:
  struct Block {
    std::string bytes;  // empty: in the file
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
  int fd_ = -1;
  std::int64_t file_bytes_ = 0;
};

// The same log may be given twice, and pieces of one may overlap: what a member says again at the
// same moment in another file is no news.
class DuplicateFilter {
 public:
  explicit DuplicateFilter(const MemberNames& names) : names_(&names) {}

  // In the order of `told_us`.
  bool is_duplicate(const LogRecord& record);

 private:
  const MemberNames* names_;
  std::int64_t logged_us_ = 0;
  std::map<std::string, std::uint32_t>
      first_file_;  // what was told at that moment, and where first
};

}  // namespace graftd::viz::explain
