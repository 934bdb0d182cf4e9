#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

struct sqlite3_file;

namespace graftd::store {

// Intercepts the writes and syncs of one file that SQLite has opened. A subclass overrides the
// methods to change when bytes are written and fsynced, and is installed with register_shim_vfs().
// Only SQLite calls the methods, and they return SQLite result codes.
class FileShim {
 public:
  // Creates a shim that forwards to `real`, the file object of the underlying SQLite VFS, and keeps
  // a reference to it. `real` outlives the shim, but is not open yet during construction.
  explicit FileShim(sqlite3_file& real) : real_(real) {}

  virtual ~FileShim() = default;

  // Writes `bytes` at byte `offset` of the file and returns a SQLite result code. The default
  // implementation writes directly to the underlying file.
  virtual int write(std::string_view bytes, std::int64_t offset);
  // Fsyncs the underlying file and returns a SQLite result code. `flags` are SQLITE_SYNC_* flags.
  virtual int sync(int flags);
  // Writes any data that the shim has buffered; by default there is none. Called before the file is
  // read, truncated, synced or closed, or its size is queried. An error code fails that operation
  // too.
  virtual int flush();

 private:
  sqlite3_file& real_;
};

// Creates the FileShim for a file that SQLite is about to open. `real` is the underlying file, and
// `is_wal` is true if the file is a database's write-ahead log.
using FileShimFactory = std::unique_ptr<FileShim> (*)(sqlite3_file& real, bool is_wal);

// Registers a SQLite VFS that opens files through the current default VFS and wraps each in a shim
// from `factory`. Returns the VFS's name, which stays valid until the process exits. `kind`
// identifies the type of shim: a repeated call with the same `kind` and default VFS returns the
// existing VFS.
const char* register_shim_vfs(const std::string& kind, FileShimFactory factory);

}  // namespace graftd::store
