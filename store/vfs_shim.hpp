#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

struct sqlite3_file;

namespace graftd::store {

// What stands between SQLite and one of its files, and decides when bytes are written and synced.
// Only SQLite calls it, and gets its own codes back.
class FileShim {
 public:
  explicit FileShim(sqlite3_file& real) : real_(real) {}

  virtual ~FileShim() = default;

  virtual int write(std::string_view bytes, std::int64_t offset);
  virtual int sync(int flags);
  // Before the file is read, measured, cut, synced or closed; if this fails, so does that.
  virtual int flush();

 private:
  sqlite3_file& real_;
};

using FileShimFactory = std::unique_ptr<FileShim> (*)(sqlite3_file& real);

// The name of a VFS of SQLite: the files of the default one, each behind a layer of this `kind`.
const char* register_shim_vfs(const std::string& kind, FileShimFactory factory);

}  // namespace graftd::store
