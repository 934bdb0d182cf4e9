#include "store/coalescing_vfs.hpp"

#include "store/vfs_shim.hpp"

#include <sqlite3.h>

#include <cstddef>
#include <memory>
#include <string>

namespace graftd::store {

namespace {

// Must stay below 128 KiB, the limit on one write in SQLite's default VFS.
constexpr std::size_t buffer_bytes_max = 64 << 10;

class CoalescingFile : public FileShim {
 public:
  using FileShim::FileShim;

  int write(std::string_view bytes, std::int64_t offset) override {
    const bool is_contiguous = offset == offset_ + std::ssize(buffer_);
    if (!is_contiguous || buffer_.size() + bytes.size() > buffer_bytes_max) {
      if (const int code = flush(); code != SQLITE_OK) {
        return code;
      }
      offset_ = offset;
    }
    buffer_ += bytes;
    return SQLITE_OK;
  }

  // A failed write is discarded and not retried, because its transaction or checkpoint fails too.
  int flush() override {
    const int code = buffer_.empty() ? SQLITE_OK : FileShim::write(buffer_, offset_);
    buffer_.clear();
    return code;
  }

 private:
  std::string buffer_;
  std::int64_t offset_ = 0;
};

// The database file is written page by page. Linux caches a large write in one large folio, and
// from then on counts the whole folio as dirty and as written whenever one of its pages changes.
// The scattered pages of a checkpoint would count up to 16 times.
std::unique_ptr<FileShim> make_coalescing_shim(sqlite3_file& real, bool is_wal) {
  if (is_wal) {
    return std::make_unique<CoalescingFile>(real);
  }
  return std::make_unique<FileShim>(real);
}

}  // namespace

const char* coalescing_vfs() { return register_shim_vfs("gathered", make_coalescing_shim); }

}  // namespace graftd::store
