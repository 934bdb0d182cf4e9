#include "store/coalescing_vfs.hpp"

#include "store/vfs_shim.hpp"

#include <sqlite3.h>

#include <cstddef>
#include <memory>
#include <string>

namespace graftd {

namespace {

// SQLite's own files take less than 128 KiB at a time.
constexpr std::size_t gathered_bytes_max = 64 << 10;

class GatheredFile : public FileLayer {
 public:
  using FileLayer::FileLayer;

  int write(std::string_view bytes, std::int64_t offset) override {
    const bool follows = offset == offset_ + std::ssize(gathered_);
    if (!follows || gathered_.size() + bytes.size() > gathered_bytes_max) {
      if (const int code = settle(); code != SQLITE_OK) {
        return code;
      }
      offset_ = offset;
    }
    gathered_ += bytes;
    return SQLITE_OK;
  }

  // What failed is not tried again: its transaction or checkpoint has failed with it.
  int settle() override {
    const int code = gathered_.empty() ? SQLITE_OK : FileLayer::write(gathered_, offset_);
    gathered_.clear();
    return code;
  }

 private:
  std::string gathered_;
  std::int64_t offset_ = 0;
};

}  // namespace

const char* gathered_files() {
  return layered_files("gathered", [](sqlite3_file& real) -> std::unique_ptr<FileLayer> {
    return std::make_unique<GatheredFile>(real);
  });
}

}  // namespace graftd
