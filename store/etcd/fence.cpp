#include "store/etcd/fence.hpp"

#include <fmt/core.h>

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <unistd.h>

namespace graftd::store::etcd {

namespace files = std::filesystem;

constexpr const char* link_target = "used-by-graftd";
constexpr const char* note_file = "README";

bool has_fence(const std::string& member_directory) {
  std::error_code ignored;
  return files::is_directory(files::path(member_directory) / database_file, ignored);
}

std::string find_file_in_fence(const std::string& member_directory) {
  std::error_code ignored;
  for (const auto& file :
       files::directory_iterator(files::path(member_directory) / database_file, ignored)) {
    if (file.path().filename() != note_file) {
      return file.path();
    }
  }
  return "";
}

// A file that cannot be examined counts, so that reading it reports the reason.
bool has_unfenced_database(const std::string& member_directory) {
  std::error_code ignored;
  return !has_fence(member_directory) &&
         files::status(files::path(member_directory) / database_file, ignored).type() !=
             files::file_type::not_found;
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
    if (!has_fence(snap.parent_path())) {
      files::create_directories(snap / link_target);
      std::ofstream(snap / link_target / note_file)
          << "Keep this. It stops etcd from starting on graftd's data.\n";
      if (files::exists(database)) {
        files::remove(directory.real_path_of(fenced_database_file));
        files::create_hard_link(database, directory.real_path_of(fenced_database_file));
        sync(snap);
      }
      files::remove(snap / "db.new");
      files::create_directory_symlink(link_target, snap / "db.new");
      files::rename(snap / "db.new", database);
    }
    sync(snap);
    sync(snap.parent_path());
  } catch (const files::filesystem_error& error) {
    throw StoreError(fmt::format(
        "cannot replace {} with the link that keeps etcd from starting on graftd's data: {}; "
        "check the owner of that directory and the free space",
        directory.path_of(database_file),
        error.code().message()));
  }
}

// Without -T, mv would move the database into the fence.
std::string unfence_command(const std::string& member_directory) {
  return fmt::format(
      "mv -T {0}/{1} {0}/{2}", member_directory, fenced_database_file, database_file);
}

}  // namespace graftd::store::etcd
