#include "viz/explain/record_spool.hpp"

#include <fmt/core.h>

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

namespace graftd::viz::explain {

namespace {

static_assert(std::is_trivially_copyable_v<RecordHeader>);

[[noreturn]] void throw_spool_error(const std::string& message) {
  throw std::runtime_error(
      fmt::format("the parsed logs do not fit in memory, and {}: {}; free disk space, or set "
                  "TMPDIR to a directory with enough space",
                  message,
                  std::system_category().message(errno)));
}

int open_temp_file() {
  std::error_code ignored;
  std::string path = (std::filesystem::temp_directory_path(ignored) / "graftd-XXXXXX").string();
  const int fd = ::mkstemp(path.data());
  if (fd < 0) {
    throw_spool_error(fmt::format("the temporary file {} cannot be created", path));
  }
  ::unlink(path.c_str());
  return fd;
}

void append_record(std::string& bytes, const LogRecord& record) {
  const RecordHeader& header = record;
  const std::uint32_t size = static_cast<std::uint32_t>(record.text.size());
  bytes.append(reinterpret_cast<const char*>(&header), sizeof(header));
  bytes.append(reinterpret_cast<const char*>(&size), sizeof(size));
  bytes += record.text;
}

}  // namespace

// Reads the records of one run in order. Call next() before the first record().
class RecordSpool::Cursor {
 public:
  Cursor(const RecordSpool& spool, const Run& run) : spool_(&spool), run_(&run) {}

  const LogRecord& record() const { return record_; }

  bool next() {
    while (pos_ == bytes_.size()) {
      if (block_ == run_->size()) {
        return false;
      }
      bytes_ = spool_->read_block((*run_)[block_++]);
      pos_ = 0;
    }
    std::uint32_t size = 0;
    std::memcpy(static_cast<RecordHeader*>(&record_), bytes_.data() + pos_, sizeof(RecordHeader));
    std::memcpy(&size, bytes_.data() + pos_ + sizeof(RecordHeader), sizeof(size));
    pos_ += sizeof(RecordHeader) + sizeof(size);
    record_.text.assign(bytes_, pos_, size);
    pos_ += size;
    return true;
  }

  void shift(std::int64_t delta_us) {
    record_.logged_us += delta_us;
    record_.when.from_us += delta_us;
    record_.when.to_us += delta_us;
  }

 private:
  const RecordSpool* spool_;
  const Run* run_;
  std::size_t block_ = 0;
  std::string bytes_;
  std::size_t pos_ = 0;
  LogRecord record_;
};

RecordSpool::RecordSpool(std::size_t memory_bytes_max) : memory_bytes_max_(memory_bytes_max) {}

RecordSpool::~RecordSpool() {
  if (fd_ >= 0) {
    ::close(fd_);
  }
}

std::uint32_t RecordSpool::begin_run() {
  if (runs_.size() < runs_max) {
    runs_.emplace_back();
  }
  return static_cast<std::uint32_t>(runs_.size() - 1);
}

void RecordSpool::add(std::uint32_t run, const LogRecord& record) {
  Run& blocks = runs_.at(run);
  if (blocks.empty() || blocks.back().size >= block_bytes) {
    if (memory_bytes_ >= memory_bytes_max_) {
      spill();
    }
    blocks.emplace_back();
  }
  Block& block = blocks.back();
  append_record(block.bytes, record);
  memory_bytes_ += block.bytes.size() - block.size;
  block.size = block.bytes.size();
}

// Moves all full blocks to the temporary file.
void RecordSpool::spill() {
  if (fd_ < 0) {
    fd_ = open_temp_file();
  }
  for (Run& run : runs_) {
    for (Block& block : run) {
      if (block.bytes.empty() || block.size < block_bytes) {
        continue;
      }
      if (::pwrite(fd_, block.bytes.data(), block.size, file_bytes_) !=
          static_cast<ssize_t>(block.size)) {
        throw_spool_error("the temporary file cannot be written");
      }
      block.file_offset = file_bytes_;
      file_bytes_ += static_cast<std::int64_t>(block.size);
      memory_bytes_ -= block.size;
      std::string().swap(block.bytes);  // Assignment would keep the capacity.
    }
  }
}

std::string RecordSpool::read_block(const Block& block) const {
  if (!block.bytes.empty()) {
    return block.bytes;
  }
  std::string bytes(block.size, '\0');
  if (::pread(fd_, bytes.data(), block.size, block.file_offset) !=
      static_cast<ssize_t>(block.size)) {
    throw_spool_error("the temporary file cannot be read");
  }
  return bytes;
}

void RecordSpool::for_each(const std::function<std::int64_t(MemberKey source)>& shift_us,
                           const std::function<void(const LogRecord&)>& callback) const {
  std::vector<Cursor> cursors;
  cursors.reserve(runs_.size());
  for (const Run& run : runs_) {
    cursors.emplace_back(*this, run);
  }
  // A min-heap of (logged_us, run), so that equal times are ordered by run.
  std::vector<std::pair<std::int64_t, std::size_t>> heap;
  const auto advance = [&](std::size_t run) {
    if (cursors[run].next()) {
      cursors[run].shift(shift_us(cursors[run].record().source));
      heap.emplace_back(cursors[run].record().logged_us, run);
      std::push_heap(heap.begin(), heap.end(), std::greater<>());
    }
  };
  for (std::size_t run = 0; run < cursors.size(); ++run) {
    advance(run);
  }
  while (!heap.empty()) {
    std::pop_heap(heap.begin(), heap.end(), std::greater<>());
    const std::size_t run = heap.back().second;
    heap.pop_back();
    callback(cursors[run].record());
    advance(run);
  }
}

bool DuplicateFilter::is_duplicate(const LogRecord& record) {
  if (record.logged_us != logged_us_) {
    first_file_.clear();
    logged_us_ = record.logged_us;
  }
  std::string key;
  for (const std::uint64_t field : {std::uint64_t{names_->resolve(record.source)},
                                    static_cast<std::uint64_t>(record.kind),
                                    std::uint64_t{record.subtype},
                                    std::uint64_t{record.peer},
                                    record.term,
                                    record.arg1,
                                    record.arg2}) {
    key += fmt::format("{} ", field);
  }
  return first_file_.try_emplace(key + record.text, record.file_index).first->second !=
         record.file_index;
}

}  // namespace graftd::viz::explain
