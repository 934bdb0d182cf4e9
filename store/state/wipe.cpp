#include "store/state/wipe.hpp"

#include <fmt/core.h>

#include <vector>

namespace graftd::store::state {

namespace {

// This file is moved last, so its presence marks an archive as complete.
constexpr std::string_view last_file = "identity";

std::vector<std::string> existing_store_files(const DataDirectory& directory) {
  std::vector<std::string> files;
  for (const std::string database : {"state.db", "raft.db"}) {
    for (const char* suffix : {"-shm", "-wal", ""}) {
      files.push_back(database + suffix);
    }
  }
  files.emplace_back("incarnations");
  files.emplace_back(last_file);
  std::erase_if(files, [&](const std::string& file) { return !directory.contains(file); });
  return files;
}

// Returns the name of the first archive that does not exist or is incomplete.
std::string next_archive_name(const DataDirectory& directory) {
  std::size_t number = 1;
  const auto archive_name = [&] {
    return std::string(diverged_directory_prefix) + std::to_string(number);
  };
  while (directory.contains(fmt::format("{}/{}", archive_name(), last_file))) {
    ++number;
  }
  return archive_name();
}

}  // namespace

void remove_stores(DataDirectory& directory) {
  for (const std::string& file : existing_store_files(directory)) {
    directory.remove(file);
  }
}

std::string archive_stores(DataDirectory& directory) {
  std::string archive_name = next_archive_name(directory);
  DataDirectory archive(directory.path_of(archive_name));
  for (const std::string& file : existing_store_files(directory)) {
    archive.rename("../" + file, file);
  }
  return archive_name;
}

void resume_archiving(DataDirectory& directory) {
  if (directory.contains(next_archive_name(directory))) {
    archive_stores(directory);
  }
}

}  // namespace graftd::store::state
