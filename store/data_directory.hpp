#pragma once

#include "store/file_descriptor.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The store module holds the building blocks of a node's persistent storage. A node keeps all its
// data in the directory DATA-DIR/member, as etcd does:
//
//   raft.db, raft2.db   the Raft log, term and vote (store/log/log.hpp)
//   state.db            the snapshot of the state machine (store/state/state.hpp)
//   values-NUMBER       its large values (store/state/value_files.hpp)
//
// The SQLite databases are read mainly at startup. The files of this directory are what they have
// in common:
//
//   data_directory.hpp     the locked directory, durable file operations and the exception types
//   file.hpp               an open file that is read and written at offsets
//   input_file.hpp         a backup or a part of an archive, mapped into memory
//   private_file.hpp       atomic creation of such a file
//   sqlite.hpp             RAII wrappers for SQLite, configured to fsync at every commit
//   database_file.hpp      atomic creation of a database and translation of read errors
//   vfs_shim.hpp           a hook between SQLite and its files, used by the next two
//   coalescing_vfs.hpp     combines the small writes of a log commit
//   paced_vfs.hpp          keeps snapshot writes from delaying the fsyncs of the log
//   failed_write.hpp       aborts the process after a failed write
//   heap.hpp               settings and statistics of the memory allocator
//
// All storage code handles errors in the same way:
//
//   * At startup, data that fails verification is left unchanged, and a StoreError gives the
//     operator the cause and the remedy, unless another member can replace it.
//   * Later, a failed write or fsync aborts the process. Linux drops the dirty pages after a failed
//     fsync, so a retry could report success without having written them.
//   * The exception is a write that finds the disk full. It fails before the fsync and is rolled
//     back, so the caller may retry it.
//
// All calls block. The caller provides the threads and decides when to write. See
// docs/internals/storage.md for the file formats and the startup checks.

namespace graftd::store {

class File;

// How far the loading of a database has come. Any thread may read the fields.
struct LoadProgress {
  // Reports that `database`, a string literal, is being loaded until this object is destroyed.
  class Scope {
   public:
    Scope(LoadProgress& progress, const char* database) : progress_(progress) {
      progress_.loaded_bytes = 0;
      progress_.file = database;
    }

    ~Scope() { progress_.file = nullptr; }

    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    LoadProgress& progress_;
  };

  std::atomic<const char*> file = nullptr;  // Null while no database is being loaded.
  std::atomic<std::uint64_t> loaded_bytes = 0;
};

// Returns the directory in which a node with the data directory `data_directory` keeps its files.
std::string member_directory(const std::string& data_directory);

// The format of all files in a data directory, which a change to any of them must increment. It is
// stored as each database's user_version, and in the first line of the file `identity`.
constexpr std::int64_t format_version = 2;

// The text before the number in the file `identity`. No later format may change it.
constexpr std::string_view format_prefix = "graftd data directory, format ";

// The end of every message about stored data that fails verification.
constexpr const char* damage_advice =
    ". Nothing was deleted. The node cannot start, because it may have lost acknowledged writes. "
    "If the other members have a quorum, remove this member, move its data directory aside and add "
    "it again. Otherwise, export another member; if none is undamaged, `graftd export -salvage` "
    "recovers what is intact";

// The directory with the files of one node, which is locked against other processes, by an flock
// on the directory itself, for the lifetime of this object.
//
// Its files get mode 0600. Neither the directory nor a file in it may be a symbolic link. Every
// `name` parameter is relative to the directory. Failures throw StoreError, or its subclass
// NoSpaceError if the disk is full. The file operations are virtual so that tests can replace them.
class DataDirectory {
 public:
  // Opens and locks the directory at `path`, creating it and its parents with mode 0700 if they are
  // missing. Changes nothing in an existing one. Throws StoreError if the directory is inaccessible
  // or is locked by another process.
  explicit DataDirectory(const std::string& path);
  virtual ~DataDirectory() = default;
  DataDirectory(const DataDirectory&) = delete;
  DataDirectory& operator=(const DataDirectory&) = delete;

  // Returns the directory's path as the user gave it, without trailing slashes, for use in
  // messages.
  const std::string& path() const { return path_; }

  // Throws StoreError if a file has another format than `format_version`. Call it before any file
  // is interpreted, so that another format is not mistaken for damage. Requires: no database is
  // open, because closing a file releases the process's POSIX locks on it.
  void check_format() const;

  // Sets the directory's mode to 0700. The error is a warning for the operator.
  std::expected<void, std::string> restrict_permissions();

  // Returns the progress of the thread that is loading the databases.
  LoadProgress& load_progress() const { return load_progress_; }

  // Returns "path()/name", the path of a file in the directory, for use in messages.
  std::string path_of(std::string_view name) const;
  // Returns the absolute path of the file `name`, with the symbolic links in the directory's path
  // resolved. Use it to open a Database, which rejects paths with symbolic links.
  std::string real_path_of(std::string_view name) const;

  // Returns the inode number of the file `name`, or 0 if it is missing or cannot be examined.
  std::uint64_t inode_of(const std::string& name) const;
  // These return true if the directory, or the open file `name` with the number `inode`, is known
  // to have been deleted, moved or replaced, so that the next start would not find what is written
  // now. The stores then behave as on a full disk. A failed stat() proves nothing. Thread-safe.
  bool is_displaced() const;
  bool is_displaced(const std::string& name, std::uint64_t inode) const;

  // Returns true if a file, subdirectory or symbolic link called `name` exists. Throws StoreError
  // if the file system does not tell.
  virtual bool contains(const std::string& name) const;
  // Returns the size of the file `name` in bytes, or 0 if it does not exist or cannot be examined.
  virtual std::size_t file_size(const std::string& name) const;
  // Returns the contents of the file `name`, cut off after `bytes_max` bytes, or nullopt if the
  // file does not exist. Throws StoreError if the file cannot be read.
  virtual std::optional<std::string> read(const std::string& name, std::size_t bytes_max) const;

  // Returns the names of all files and subdirectories.
  virtual std::vector<std::string> list() const;
  // Returns the free space of the disk, or UINT64_MAX if it is unknown.
  virtual std::uint64_t free_bytes() const;
  // Opens the existing file `name`, which cannot be written through the result.
  virtual std::shared_ptr<File> open_for_reading(const std::string& name) const;
  // Like create_empty(), and returns the file open for reading and writing.
  virtual std::shared_ptr<File> create_for_writing(const std::string& name);
  // Creates the empty file `name`; durable on return. Throws StoreError if the file already exists.
  void create_empty(const std::string& name);
  // Atomically creates or replaces the file `name` with the contents `bytes`, by writing "NAME.new"
  // and renaming it. Durable on return.
  virtual void replace(const std::string& name, std::string_view bytes);
  // Renames the file `from` to `to`, replacing any existing file of that name. Durable on return.
  virtual void rename(const std::string& from, const std::string& to);
  // Deletes the file `name` durably. Does nothing if it does not exist.
  virtual void remove(const std::string& name);

 protected:
  // Selects the constructor that does not touch the file system.
  struct InMemoryTag {};

  // For test subclasses that keep their files in memory and override all file operations. Opens and
  // locks nothing.
  DataDirectory(InMemoryTag, std::string path) : path_(path), real_path_(std::move(path)) {}

 private:
  void open_or_create();
  // Opens a file without following a symbolic link. On failure, returns an invalid descriptor and
  // leaves errno set.
  FileDescriptor open_file(const std::string& name, int flags) const;
  FileDescriptor create_file(const std::string& name, int flags) const;
  void sync_directory();

  std::string path_;
  std::string real_path_;
  FileDescriptor directory_;
  std::pair<std::uint64_t, std::uint64_t> device_and_inode_;
  mutable LoadProgress load_progress_;
};

// Thrown when the data directory or a file in it cannot be used, which at startup means that the
// node cannot start. what() is a message for the operator: what is wrong, why, and what to do.
class StoreError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// Thrown when a write fails because the disk or the quota is full, or because someone has deleted
// the new file or its directory. The write has changed no existing data, so it may be retried.
class NoSpaceError : public StoreError {
 public:
  using StoreError::StoreError;
};

// Thrown at startup if the stored data fails verification. The message is `problem` and `advice`.
struct VerificationError : StoreError {
  explicit VerificationError(const std::string& problem_, const char* advice = damage_advice)
      : StoreError(problem_ + advice), problem(problem_) {}

  std::string problem;
};

// Thrown at startup if a file is damaged, or if the device fails to read it. A wrong permission and
// an unknown format are plain StoreErrors.
struct DamagedFileError : VerificationError {
  using VerificationError::VerificationError;
};

// Thrown if the device fails to read a file (EIO). The error may pass.
struct UnreadableFileError : DamagedFileError {
  using DamagedFileError::DamagedFileError;
};

// Thrown instead of loading a snapshot that does not fit in memory.
struct StoreTooLargeError : StoreError {
  explicit StoreTooLargeError(std::uint64_t bytes)
      : StoreError("the keys do not fit in memory"), memory_bytes(bytes) {}

  std::uint64_t memory_bytes;  // About what it needs; see kv::Cost::memory.
};

// Thrown when stored data fails verification. what() names only the defect, for example "entry 7
// does not match its checksum"; at startup it is wrapped in a StoreError that adds the file name
// and advice.
class CorruptionError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

}  // namespace graftd::store
