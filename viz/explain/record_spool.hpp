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

namespace graftd::viz::foreign {

// Facts in runs, each in the order of its times, and all runs merged into one order in the end.
// What does not fit into memory lies in a file without a name.
class FactStore {
 public:
  // Facts of further runs go into the last one, where their order may be wrong.
  static constexpr std::size_t runs_max = 1024;
  static constexpr std::size_t block_bytes = 32 << 10;

  explicit FactStore(std::size_t memory_bytes_max = std::size_t{64} << 20);
  ~FactStore();
  FactStore(const FactStore&) = delete;
  FactStore& operator=(const FactStore&) = delete;

  std::uint32_t begin_run();
  // Throws std::runtime_error when there is no room, neither in memory nor on the disk.
  void put(std::uint32_t run, const Fact& fact);

  // By `told_us`, to which `shift_us(speaker)` is added; also to `when`.
  void each(const std::function<std::int64_t(Key speaker)>& shift_us,
            const std::function<void(const Fact&)>& take) const;

  std::size_t memory_bytes() const { return memory_bytes_; }

 private:
  struct Block {
    std::string bytes;  // empty: in the file
    std::int64_t at = 0;
    std::size_t size = 0;
  };

  using Run = std::vector<Block>;

  class Cursor;

  void spill();
  std::string read(const Block& block) const;

  std::size_t memory_bytes_max_;
  std::size_t memory_bytes_ = 0;
  std::vector<Run> runs_;
  int file_ = -1;
  std::int64_t file_bytes_ = 0;
};

// The same log may be given twice, and pieces of one may overlap: what a member says again at the
// same moment in another file is no news.
class Repeats {
 public:
  explicit Repeats(const Names& names) : names_(&names) {}

  // In the order of `told_us`.
  bool has(const Fact& fact);

 private:
  const Names* names_;
  std::int64_t told_us_ = 0;
  std::map<std::string, std::uint32_t> files_;  // what was told at that moment, and where first
};

}  // namespace graftd::viz::foreign
