#include "viz/explain/record_spool.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <stdexcept>
#include <system_error>
#include <type_traits>
#include <unistd.h>
#include <utility>

namespace graftd::viz::foreign {

namespace {

static_assert(std::is_trivially_copyable_v<FactHead>);

[[noreturn]] void fail(const std::string& what) {
  throw std::runtime_error("the parsed logs do not fit in memory, and " + what + ": " +
                           std::system_category().message(errno) +
                           "; free disk space, or set TMPDIR to a directory with enough space");
}

int open_nameless_file() {
  std::error_code ignored;
  std::string path = (std::filesystem::temp_directory_path(ignored) / "graftd-XXXXXX").string();
  const int file = ::mkstemp(path.data());
  if (file < 0) {
    fail("the temporary file " + path + " cannot be created");
  }
  ::unlink(path.c_str());
  return file;
}

void append(std::string& bytes, const Fact& fact) {
  const FactHead& head = fact;
  const std::uint32_t size = static_cast<std::uint32_t>(fact.text.size());
  bytes.append(reinterpret_cast<const char*>(&head), sizeof(head));
  bytes.append(reinterpret_cast<const char*>(&size), sizeof(size));
  bytes += fact.text;
}

}  // namespace

// Stands at one fact of a run.
class FactStore::Cursor {
 public:
  Cursor(const FactStore& store, const Run& run) : store_(&store), run_(&run) {}

  const Fact& fact() const { return fact_; }

  bool next() {
    while (at_ == bytes_.size()) {
      if (block_ == run_->size()) {
        return false;
      }
      bytes_ = store_->read((*run_)[block_++]);
      at_ = 0;
    }
    std::uint32_t size = 0;
    std::memcpy(static_cast<FactHead*>(&fact_), bytes_.data() + at_, sizeof(FactHead));
    std::memcpy(&size, bytes_.data() + at_ + sizeof(FactHead), sizeof(size));
    at_ += sizeof(FactHead) + sizeof(size);
    fact_.text.assign(bytes_, at_, size);
    at_ += size;
    return true;
  }

  void shift(std::int64_t by_us) {
    fact_.told_us += by_us;
    fact_.when.from_us += by_us;
    fact_.when.to_us += by_us;
  }

 private:
  const FactStore* store_;
  const Run* run_;
  std::size_t block_ = 0;
  std::string bytes_;
  std::size_t at_ = 0;
  Fact fact_;
};

FactStore::FactStore(std::size_t memory_bytes_max) : memory_bytes_max_(memory_bytes_max) {}

FactStore::~FactStore() {
  if (file_ >= 0) {
    ::close(file_);
  }
}

std::uint32_t FactStore::begin_run() {
  if (runs_.size() < runs_max) {
    runs_.emplace_back();
  }
  return static_cast<std::uint32_t>(runs_.size() - 1);
}

void FactStore::put(std::uint32_t run, const Fact& fact) {
  Run& blocks = runs_.at(run);
  if (blocks.empty() || blocks.back().size >= block_bytes) {
    if (memory_bytes_ >= memory_bytes_max_) {
      spill();
    }
    blocks.emplace_back();
  }
  Block& block = blocks.back();
  append(block.bytes, fact);
  memory_bytes_ += block.bytes.size() - block.size;
  block.size = block.bytes.size();
}

// All blocks that are full go to the file.
void FactStore::spill() {
  if (file_ < 0) {
    file_ = open_nameless_file();
  }
  for (Run& run : runs_) {
    for (Block& block : run) {
      if (block.bytes.empty() || block.size < block_bytes) {
        continue;
      }
      if (::pwrite(file_, block.bytes.data(), block.size, file_bytes_) !=
          static_cast<ssize_t>(block.size)) {
        fail("the temporary file cannot be written");
      }
      block.at = file_bytes_;
      file_bytes_ += static_cast<std::int64_t>(block.size);
      memory_bytes_ -= block.size;
      block.bytes = std::string();
    }
  }
}

std::string FactStore::read(const Block& block) const {
  if (!block.bytes.empty()) {
    return block.bytes;
  }
  std::string bytes(block.size, '\0');
  if (::pread(file_, bytes.data(), block.size, block.at) != static_cast<ssize_t>(block.size)) {
    fail("the temporary file cannot be read");
  }
  return bytes;
}

void FactStore::each(const std::function<std::int64_t(Key speaker)>& shift_us,
                     const std::function<void(const Fact&)>& take) const {
  std::vector<Cursor> cursors;
  cursors.reserve(runs_.size());
  for (const Run& run : runs_) {
    cursors.emplace_back(*this, run);
  }
  // By time, and at one time in the order of the runs.
  std::vector<std::pair<std::int64_t, std::size_t>> heads;
  const auto advance = [&](std::size_t run) {
    if (cursors[run].next()) {
      cursors[run].shift(shift_us(cursors[run].fact().speaker));
      heads.emplace_back(cursors[run].fact().told_us, run);
      std::push_heap(heads.begin(), heads.end(), std::greater<>());
    }
  };
  for (std::size_t run = 0; run < cursors.size(); ++run) {
    advance(run);
  }
  while (!heads.empty()) {
    std::pop_heap(heads.begin(), heads.end(), std::greater<>());
    const std::size_t run = heads.back().second;
    heads.pop_back();
    take(cursors[run].fact());
    advance(run);
  }
}

bool Repeats::has(const Fact& fact) {
  if (fact.told_us != told_us_) {
    files_.clear();
    told_us_ = fact.told_us;
  }
  std::string said;
  for (const std::uint64_t part : {std::uint64_t{names_->member_of(fact.speaker)},
                                   static_cast<std::uint64_t>(fact.what),
                                   std::uint64_t{fact.choice},
                                   std::uint64_t{fact.other},
                                   fact.term,
                                   fact.a,
                                   fact.b}) {
    said += std::to_string(part) + ' ';
  }
  return files_.try_emplace(said + fact.text, fact.file).first->second != fact.file;
}

}  // namespace graftd::viz::foreign
