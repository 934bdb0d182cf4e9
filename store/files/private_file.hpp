#pragma once

#include <cstddef>
#include <cstdio>
#include <string>
#include <string_view>
#include <sys/types.h>

namespace graftd::store {

// Atomically creates or replaces a file, which may hold secrets, such as a backup or a token.
//
// The bytes go to a new temporary file with mode 0600 and an unpredictable name in the same
// directory. commit() renames it, which replaces an existing file or symbolic link instead of
// writing through it. All methods throw std::system_error on I/O errors.
class PrivateFileWriter {
 public:
  static constexpr std::string_view temporary_suffix = ".tmp";

  // Creates the temporary file, PATH.RANDOM.tmp. Does not touch `path`. Throws
  // std::runtime_error if that is a pipe or a device.
  explicit PrivateFileWriter(std::string path);
  // Deletes the temporary file unless commit() has succeeded.
  ~PrivateFileWriter();
  PrivateFileWriter(const PrivateFileWriter&) = delete;
  PrivateFileWriter& operator=(const PrivateFileWriter&) = delete;

  // These set the owner and the permission bits that the file will have.
  void set_owner(uid_t user, gid_t group);
  void set_mode(mode_t mode);

  // Appends `bytes`. Calls fsync after each MiB, because one large fsync at the end would stall the
  // log of a node on the same disk.
  void write(std::string_view bytes);
  // Returns the path of the temporary file, after flushing what was written.
  const std::string& flush();
  // Makes what was written durable.
  void sync();
  // Fsyncs the file and renames it to its final path, or to `path` in the same directory. Call it
  // at most once.
  void commit(const std::string& path = "");
  // Like commit(), but also throws if the new name cannot be made durable.
  void commit_durably();

 private:
  void rename();
  // Returns false, and sets errno, if it fails.
  bool sync_directory() const;
  void check(bool ok) const;

  std::string path_;
  std::string temp_path_;
  std::FILE* file_ = nullptr;
  std::size_t unsynced_bytes_ = 0;
  bool is_committed_ = false;
};

}  // namespace graftd::store
