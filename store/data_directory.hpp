#pragma once

#include <cstddef>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::store {

// A file descriptor that is closed with its owner.
class FileDescriptor {
 public:
  explicit FileDescriptor(int get = -1) : descriptor_(get) {}

  ~FileDescriptor();
  FileDescriptor(FileDescriptor&& other) noexcept;
  FileDescriptor& operator=(FileDescriptor&& other) noexcept;

  explicit operator bool() const { return descriptor_ >= 0; }

  int get() const { return descriptor_; }

 private:
  int descriptor_;
};

// What a data directory keeps of a node that has begun anew in it, with a number behind it.
constexpr std::string_view diverged_directory_prefix = "diverged-";

// The directory of one node: nobody else reads it (0700 where that can be had, files 0600), no
// other process uses it while this object lives (the file `lock` names the owner), and no symbolic
// link leads out of it. Every refusal is a StoreError. What touches the file system can be replaced
// by a test.
class DataDirectory {
 public:
  // Makes the directory, and those above it, if there is none.
  explicit DataDirectory(const std::string& path);
  virtual ~DataDirectory() = default;
  DataDirectory(const DataDirectory&) = delete;
  DataDirectory& operator=(const DataDirectory&) = delete;

  // As the user wrote it, for sentences.
  const std::string& path() const { return path_; }

  // What people should know of it; empty: nothing.
  const std::string& warning() const { return warning_; }

  // For sentences, too.
  std::string path_of(std::string_view name) const;
  // Without symbolic links, for SQLite.
  std::string real_path_of(std::string_view name) const;

  virtual bool contains(const std::string& name) const;
  virtual std::size_t file_size(const std::string& name) const;
  // Nothing when there is no such file. At most `bytes_max` bytes are read.
  virtual std::optional<std::string> read(const std::string& name, std::size_t bytes_max) const;

  // All of these are durable on return.
  virtual void create_empty(const std::string& name);
  virtual void replace(const std::string& name, std::string_view bytes);
  virtual void rename(const std::string& from, const std::string& to);
  virtual void remove(const std::string& name);

 protected:
  struct InMemoryTag {};

  // Of files that are not in a file system.
  DataDirectory(InMemoryTag, std::string path) : path_(path), real_path_(std::move(path)) {}

 private:
  void open_or_create();
  void acquire_lock();
  void restrict_permissions();
  bool is_empty_or_initialized() const;
  FileDescriptor open_file(const std::string& name, int flags) const;
  void sync_directory();

  std::string path_;
  std::string real_path_;
  std::string warning_;
  FileDescriptor directory_;
  FileDescriptor lock_;
};

// The node cannot start with this data directory. what() is one sentence for the user: what is
// wrong, why, and what to do.
class StoreError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// There was no space for what was to be written, and all is as before.
class NoSpaceError : public StoreError {
 public:
  using StoreError::StoreError;
};

// What was found wrong with stored data: "entry 7 does not match its checksum".
class CorruptionError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// A format of another graftd.
class UnsupportedFormatError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

}  // namespace graftd::store
