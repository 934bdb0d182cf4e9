#include "store/etcd/fence.hpp"

#include "store/etcd/bolt_file.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <unistd.h>

namespace graftd::store::etcd {

namespace files = std::filesystem;

namespace {

constexpr const char* note_file = "README";

// bbolt initializes an empty file, and looks for its two meta pages in any other.
std::string fence_text() {
  constexpr std::size_t bytes = 16 << 10;
  constexpr std::string_view explanation =
      "\nKeep this file. It stops etcd from serving outdated data, or none, from this directory.\n"
      "It has no data, so a copy of it is no backup. Use `etcdctl snapshot save` instead.\n"
      "To move back to etcd, see `graftd export --help`.\n";
  return fmt::format("{}{:{}}\n", fence_header, explanation, bytes - fence_header.size() - 1);
}

}  // namespace

bool is_fence(const std::string& path) {
  std::string header(fence_header.size(), '\0');
  std::error_code ignored;
  return files::is_regular_file(path, ignored) &&
         std::ifstream(path).read(header.data(), std::ssize(header)) && header == fence_header;
}

bool has_fence(const std::string& member_directory) {
  return is_fence(files::path(member_directory) / database_file);
}

// A snapshot is a database, whose size is a multiple of 512, followed by its SHA-256. It does not
// belong to the log beside it.
std::string find_file_in_fence(const std::string& member_directory) {
  const files::path member = member_directory;
  std::error_code ignored;
  if (files::exists(member / "wal" / note_file, ignored) &&
      files::file_size(member / database_file, ignored) % 512 == 32) {
    return member / database_file;
  }
  return "";
}

bool has_unfenced_database(const std::string& member_directory) {
  const std::string database = files::path(member_directory) / database_file;
  const FileDescriptor file(open(database.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (!file && (errno == ENOENT || errno == ENOTDIR)) {
    return false;
  }
  std::string header(fence_header.size(), '\0');
  if (!file || read(file.get(), header.data(), header.size()) < 0) {
    throw StoreError(fmt::format("cannot read {}: {}; check the disk, and the owner of that file",
                                 database,
                                 std::generic_category().message(errno)));
  }
  return header != fence_header;
}

std::optional<std::string> find_fence_damage(const std::string& member_directory) {
  constexpr std::size_t meta_pages_bytes_max = 2 * (64 << 10);
  const std::string path = files::path(member_directory) / database_file;
  const FileDescriptor file(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  // A file of another owner is not damaged. has_unfenced_database() reports it.
  if ((!file && (errno == ENOENT || errno == ENOTDIR || errno == EACCES)) || is_fence(path)) {
    return std::nullopt;
  }
  std::string start(meta_pages_bytes_max, '\0');
  const ssize_t size = file ? read(file.get(), start.data(), start.size()) : -1;
  if (size < 0) {
    return fmt::format("cannot read {}, the fence that keeps etcd from starting: {}",
                       path,
                       std::generic_category().message(errno));
  }
  start.resize(static_cast<std::size_t>(size));
  try {
    const BoltFile database(start);
    return std::nullopt;
  } catch (const CorruptFileError&) {
    return path + ", the fence that keeps etcd from starting, is damaged";
  }
}

void fence(DataDirectory& directory) {
  const files::path database = directory.real_path_of(database_file);
  const files::path snap = database.parent_path();
  const auto sync = [](const files::path& path) {
    const FileDescriptor file(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!file || fsync(file.get()) != 0) {
      throw files::filesystem_error("fsync", path, {errno, std::generic_category()});
    }
  };
  try {
    const files::path wal = snap.parent_path() / "wal";
    files::create_directories(snap);
    files::create_directories(wal);
    if (!files::exists(wal / note_file)) {  // Some tools drop empty directories.
      std::ofstream(wal / note_file)
          << "Keep this directory. Scripts that start etcd test for it.\n";
    }
    if (has_unfenced_database(snap.parent_path())) {
      files::remove(directory.real_path_of(fenced_database_file));
      files::create_hard_link(database, directory.real_path_of(fenced_database_file));
      sync(snap);
    }
    if (!is_fence(database)) {
      files::remove(snap / "db.new");
      directory.replace(database_file, fence_text());
    }
    sync(snap);
    sync(snap.parent_path());
  } catch (const files::filesystem_error& error) {
    throw StoreError(fmt::format(
        "cannot replace {} with the file that keeps etcd from starting on graftd's data: {}; "
        "check the owner of that directory and the free space",
        directory.path_of(database_file),
        error.code().message()));
  }
}

std::string unfence_command(const std::string& member_directory) {
  return fmt::format(
      "mv -T {0}/{1} {0}/{2}", member_directory, fenced_database_file, database_file);
}

}  // namespace graftd::store::etcd
