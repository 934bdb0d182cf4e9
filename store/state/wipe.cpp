#include "store/state/wipe.hpp"

#include <vector>

namespace graftd {

namespace {

constexpr std::string_view last_file = "identity";

std::vector<std::string> files_of(const DataDirectory& directory) {
  std::vector<std::string> files;
  for (const std::string database : {"state.db", "raft.db"}) {
    for (const char* suffix : {"-shm", "-wal", ""}) {
      files.push_back(database + suffix);
    }
  }
  files.emplace_back("incarnations");
  files.emplace_back(last_file);
  std::erase_if(files, [&](const std::string& file) { return !directory.holds(file); });
  return files;
}

// The first that is free, or was not filled to the end.
std::string folder_in(const DataDirectory& directory) {
  std::size_t number = 1;
  const auto folder = [&] { return std::string(folder_set_aside) + std::to_string(number); };
  while (directory.holds(folder() + "/" + std::string(last_file))) {
    ++number;
  }
  return folder();
}

}  // namespace

void remove_stores(DataDirectory& directory) {
  for (const std::string& file : files_of(directory)) {
    directory.remove(file);
  }
}

std::string set_aside_stores(DataDirectory& directory) {
  std::string folder = folder_in(directory);
  DataDirectory kept(directory.path_of(folder));
  for (const std::string& file : files_of(directory)) {
    kept.rename("../" + file, file);
  }
  return folder;
}

void finish_setting_aside(DataDirectory& directory) {
  if (directory.holds(folder_in(directory))) {
    set_aside_stores(directory);
  }
}

}  // namespace graftd
