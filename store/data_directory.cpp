#include "store/data_directory.hpp"

#include "core/text/number.hpp"
#include "store/file.hpp"

#include <fmt/format.h>

#include <arpa/inet.h>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd::store {

namespace {

std::string errno_message(int error) { return std::generic_category().message(error); }

std::string without_trailing_slashes(std::string path) {
  while (path.size() > 1 && path.back() == '/') {
    path.pop_back();
  }
  return path;
}

std::string parent_path(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) {
    return ".";
  }
  return slash == 0 ? "/" : path.substr(0, slash);
}

std::string current_user() { return fmt::format("user {}", geteuid()); }

// Returns the cause of a file system error and its remedy, worded for the operator.
std::string describe_errno(int error) {
  switch (error) {
    case EACCES:
    case EPERM:
      return current_user() +
             " does not have permission; run as its owner, or change its owner and mode";
    case EROFS:
      return "the file system is read-only; mount it writable, or use another directory";
    case ENOSPC:
    case EDQUOT:
      return "the disk is full; free some space or enlarge it";
    case EMFILE:
      return "too many files are open; raise the limit (ulimit -n, or LimitNOFILE)";
    case ELOOP:
      return "it is a symbolic link; use a bind mount instead";
    case ENOTDIR:
      return "it is a file, not a directory; use another path";
    default:
      return errno_message(error) + "; fix the problem or use another directory";
  }
}

[[noreturn]] void throw_io_error(const std::string& path, int error) {
  const std::string message = fmt::format("cannot use {}: {}", path, describe_errno(error));
  if (error == ENOSPC || error == EDQUOT) {
    throw NoSpaceError(message);
  }
  throw StoreError(message);
}

bool means_missing(int error) { return error == ENOENT || error == ENOTDIR; }

// Retries fsync only after EINTR. Any other failure means that data may have been lost.
int fsync_no_eintr(int descriptor) {
  int result = fsync(descriptor);
  while (result != 0 && errno == EINTR) {
    result = fsync(descriptor);
  }
  return result;
}

bool write_all(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(descriptor, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) {
      return false;
    }
    bytes.remove_prefix(written < 0 ? 0 : static_cast<std::size_t>(written));
  }
  return true;
}

std::optional<std::string> read_all(int descriptor, std::size_t bytes_max) {
  std::string bytes;
  if (struct stat info{}; fstat(descriptor, &info) == 0) {
    bytes.reserve(std::min(bytes_max, static_cast<std::size_t>(info.st_size)));
  }
  char buffer[65536];
  while (bytes.size() < bytes_max) {
    const ssize_t bytes_read =
        ::read(descriptor, buffer, std::min(sizeof buffer, bytes_max - bytes.size()));
    if (bytes_read == 0) {
      break;
    }
    if (bytes_read < 0 && errno != EINTR) {
      return std::nullopt;
    }
    bytes.append(buffer, bytes_read < 0 ? 0 : static_cast<std::size_t>(bytes_read));
  }
  return bytes;
}

// A read error is left to the code that opens the file, which may be able to repair it.
std::string read_header(const DataDirectory& directory, const std::string& name) {
  try {
    return directory.read(name, 64).value_or("");
  } catch (const UnreadableFileError&) {
    return "";
  }
}

// Returns the PID that has an flock on the file. See /proc/locks in proc(5).
std::string find_lock_owner(int descriptor) {
  struct stat info{};

  fstat(descriptor, &info);
  std::ifstream locks("/proc/locks");
  for (std::string line, ignored, type, pid, file; std::getline(locks, line);) {
    std::istringstream(line) >> ignored >> type >> ignored >> ignored >> pid >> file;
    if (type == "FLOCK" && file.ends_with(fmt::format(":{}", info.st_ino))) {
      return pid;
    }
  }
  return "(PID unknown)";
}

// Durably creates the directory `path`, and any missing parents with `parent_mode` and then 0755.
// An existing directory is left unchanged.
void create_directories(const std::string& path, mode_t mode, mode_t parent_mode) {
  const std::string parent = parent_path(path);
  int result = mkdir(path.c_str(), mode);
  if (result != 0 && errno == ENOENT && parent != path) {
    create_directories(parent, parent_mode, 0755);
    result = mkdir(path.c_str(), mode);
  }
  if (result == 0) {
    const FileDescriptor parent_fd(open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!parent_fd || fsync_no_eintr(parent_fd.get()) != 0) {
      throw_io_error(path, errno);
    }
  } else if (errno == ENOENT || errno == ENOTDIR) {
    throw StoreError(
        fmt::format("cannot create {}: {} is not a directory; use another path", path, parent));
  } else if (errno != EEXIST) {
    throw_io_error(path, errno);
  }
}

}  // namespace

std::string member_directory(const std::string& data_directory) {
  return without_trailing_slashes(data_directory) + "/member";
}

DataDirectory::DataDirectory(const std::string& path) : path_(without_trailing_slashes(path)) {
  open_or_create();
  if (flock(directory_.get(), LOCK_EX | LOCK_NB) == 0) {
    return;
  }
  if (errno != EWOULDBLOCK) {
    throw_io_error(path_, errno);
  }
  throw StoreError(
      fmt::format("cannot use {}: process {} has locked it; stop that process, or use "
                  "another data directory",
                  path_,
                  find_lock_owner(directory_.get())));
}

void DataDirectory::check_format() const {
  const auto check = [this](std::string_view name, std::int64_t format) {
    // A number below 1 is damage. With the file `members`, so is a higher number in state.db.
    const bool is_damage =
        format < 1 || (format > format_version && name == "state.db" && contains("members"));
    if (format != format_version && !is_damage) {
      throw StoreError(
          fmt::format("{} has format {}, but this version of graftd reads only format {}; use the "
                      "graftd version that wrote it",
                      path_of(name),
                      format,
                      format_version));
    }
  };
  if (const std::string text = read_header(*this, "identity"); text.starts_with(format_prefix)) {
    std::string_view rest = std::string_view(text).substr(format_prefix.size());
    check("identity", take_number<std::int64_t>(rest).value_or(0));
  }
  for (const char* name : {"raft.db", "raft2.db", "state.db"}) {
    // https://www.sqlite.org/fileformat2.html#user_version_number
    const std::string header = read_header(*this, name);
    if (header.size() == 64 && header.starts_with("SQLite format 3")) {
      std::uint32_t big_endian = 0;
      std::memcpy(&big_endian, &header[60], sizeof big_endian);
      check(name, static_cast<std::int32_t>(ntohl(big_endian)));
    }
  }
}

void DataDirectory::open_or_create() {
  create_directories(path_, 0700, 0700);
  directory_ = FileDescriptor(open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (!directory_) {
    struct stat info{};

    const bool is_link =
        errno == ENOTDIR && lstat(path_.c_str(), &info) == 0 && S_ISLNK(info.st_mode);
    throw_io_error(path_, is_link ? ELOOP : errno);
  }
  const std::unique_ptr<char, decltype(&free)> resolved(realpath(path_.c_str(), nullptr), free);
  if (!resolved) {
    throw_io_error(path_, errno);
  }
  real_path_ = resolved.get();

  struct stat opened{};

  if (fstat(directory_.get(), &opened) != 0) {
    throw_io_error(path_, errno);
  }
  device_and_inode_ = {opened.st_dev, opened.st_ino};
}

// A failed chmod is only a warning: a volume may belong to another user and be accessible through a
// group (fsGroup in Kubernetes), and the node has no other place for its data.
std::expected<void, std::string> DataDirectory::restrict_permissions() {
  struct stat info{};

  if (fstat(directory_.get(), &info) != 0) {
    throw_io_error(path_, errno);
  }
  if ((info.st_mode & 077) == 0 || fchmod(directory_.get(), 0700) == 0) {
    return {};
  }
  return std::unexpected(fmt::format(
      "cannot restrict the permissions of {} ({}), so anyone with access to that directory may be "
      "able to read or damage the data; its files are accessible only to {}",
      path_,
      errno_message(errno),
      current_user()));
}

std::uint64_t DataDirectory::free_bytes() const {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(real_path_, error);
  return error || space.capacity == 0 ? UINT64_MAX : space.available;
}

std::string DataDirectory::path_of(std::string_view name) const {
  return fmt::format("{}/{}", path_, name);
}

std::string DataDirectory::real_path_of(std::string_view name) const {
  return fmt::format("{}/{}", real_path_, name);
}

FileDescriptor DataDirectory::open_file(const std::string& name, int flags) const {
  return FileDescriptor(
      openat(directory_.get(), name.c_str(), flags | O_NOFOLLOW | O_CLOEXEC, 0600));
}

FileDescriptor DataDirectory::create_file(const std::string& name, int flags) const {
  FileDescriptor file = open_file(name, flags | O_CREAT);
  if (file) {
    return file;
  }
  const int error = errno;
  if (error == ENOENT) {
    throw NoSpaceError(fmt::format("cannot create {}: its directory is gone", path_of(name)));
  }
  throw_io_error(path_of(name), error);
}

bool DataDirectory::is_displaced() const {
  struct stat named{};

  if (!directory_) {
    return false;
  }
  if (stat(real_path_.c_str(), &named) != 0) {
    return means_missing(errno);
  }
  return std::pair(named.st_dev, named.st_ino) != device_and_inode_;
}

// While a file is open, no other file gets its number.
bool DataDirectory::is_displaced(const std::string& name, std::uint64_t inode) const {
  if (inode == 0) {
    return false;
  }
  const std::uint64_t found = inode_of(name);
  return found == 0 ? means_missing(errno) : found != inode;
}

// Unlike stat(), this asks for no timestamps, which would make the file's next write update them.
// A failure leaves errno set.
std::uint64_t DataDirectory::inode_of(const std::string& name) const {
  struct statx info{};

  if (!directory_ ||
      statx(directory_.get(), name.c_str(), AT_SYMLINK_NOFOLLOW, STATX_INO, &info) != 0) {
    return 0;
  }
  return info.stx_ino;
}

bool DataDirectory::contains(const std::string& name) const {
  struct stat info{};

  if (fstatat(directory_.get(), name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0) {
    return true;
  }
  if (!means_missing(errno)) {
    throw_io_error(path_of(name), errno);
  }
  return false;
}

std::size_t DataDirectory::file_size(const std::string& name) const {
  struct stat info{};

  if (fstatat(directory_.get(), name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0) {
    return 0;
  }
  return static_cast<std::size_t>(info.st_size);
}

std::optional<std::string> DataDirectory::read(const std::string& name,
                                               std::size_t bytes_max) const {
  // O_NONBLOCK keeps the call from hanging if the file is a named pipe.
  const FileDescriptor file = open_file(name, O_RDONLY | O_NONBLOCK);
  if (!file && errno == ENOENT) {
    return std::nullopt;
  }
  std::optional<std::string> bytes;
  if (file) {
    bytes = read_all(file.get(), bytes_max);
  }
  if (!bytes && errno == EIO) {
    throw UnreadableFileError(fmt::format("cannot read {}: {}", path_of(name), errno_message(EIO)));
  }
  if (!bytes) {
    throw_io_error(path_of(name), errno);
  }
  return bytes;
}

std::vector<std::string> DataDirectory::list() const {
  std::vector<std::string> names;
  try {
    for (const auto& entry : std::filesystem::directory_iterator(real_path_)) {
      names.push_back(entry.path().filename());
    }
  } catch (const std::filesystem::filesystem_error& error) {
    throw_io_error(path_, error.code().value());
  }
  return names;
}

std::shared_ptr<File> DataDirectory::open_for_reading(const std::string& name) const {
  FileDescriptor file = open_file(name, O_RDONLY | O_NONBLOCK);
  if (!file) {
    throw_io_error(path_of(name), errno);
  }
  return make_file(std::move(file), path_of(name));
}

std::shared_ptr<File> DataDirectory::create_for_writing(const std::string& name) {
  FileDescriptor file = create_file(name, O_RDWR | O_EXCL);
  if (fsync_no_eintr(file.get()) != 0) {
    throw_io_error(path_of(name), errno);
  }
  sync_directory();
  return make_file(std::move(file), path_of(name));
}

void DataDirectory::create_empty(const std::string& name) { create_for_writing(name); }

void DataDirectory::replace(const std::string& name, std::string_view bytes) {
  const std::string temp_name = name + ".new";
  const FileDescriptor file = create_file(temp_name, O_WRONLY | O_TRUNC);
  if (!write_all(file.get(), bytes) || fsync_no_eintr(file.get()) != 0) {
    throw_io_error(path_of(temp_name), errno);
  }
  rename(temp_name, name);
}

void DataDirectory::rename(const std::string& from, const std::string& to) {
  const int directory_fd = directory_.get();
  if (renameat(directory_fd, from.c_str(), directory_fd, to.c_str()) != 0) {
    if (errno == ENOENT) {
      throw NoSpaceError(fmt::format("cannot rename {}: it was deleted", path_of(from)));
    }
    throw_io_error(path_of(to), errno);
  }
  sync_directory();
}

void DataDirectory::remove(const std::string& name) {
  if (unlinkat(directory_.get(), name.c_str(), 0) == 0) {
    sync_directory();
  } else if (errno != ENOENT) {
    throw_io_error(path_of(name), errno);
  }
}

void DataDirectory::sync_directory() {
  if (fsync_no_eintr(directory_.get()) != 0) {
    throw_io_error(path_, errno);
  }
}

}  // namespace graftd::store
