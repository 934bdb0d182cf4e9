#include "store/database_file.hpp"

#include "store/data_directory.hpp"

#include <fmt/core.h>

namespace graftd::store {

void create_database(DataDirectory& directory,
                     const std::string& name,
                     const std::function<void(Database&)>& initialize) {
  const std::string temp_name = name + ".new";
  for (const char* suffix : {"", "-wal", "-journal"}) {
    directory.remove(temp_name + suffix);
  }
  directory.create_empty(temp_name);
  try {
    Database database(directory.real_path_of(temp_name), Database::OpenMode::create);
    initialize(database);
    database.checkpoint_and_truncate_wal();
  } catch (const SqliteError& error) {
    throw StoreError(
        fmt::format("cannot write {}: {}; free space or repair the disk, and start again",
                    directory.path_of(temp_name),
                    error.what()));
  }
  directory.remove(temp_name + "-wal");
  directory.remove(name + "-wal");
  directory.rename(temp_name, name);
}

bool has_valid_header(std::string_view header) {
  return header.size() == 100 && header.starts_with(std::string_view("SQLite format 3\0", 16)) &&
         header.substr(16, 4) == std::string_view("\x10\x00\x02\x02", 4);
}

void with_read_errors_translated(
    const DataDirectory& directory,
    const std::string& name,
    const std::function<void()>& read,
    const std::function<void(const std::string& problem)>& on_corruption) {
  try {
    read();
  } catch (const CorruptionError& error) {
    on_corruption("is damaged: " + std::string(error.what()));
  } catch (const UnsupportedFormatError& error) {
    throw StoreError(fmt::format(
        "{} {}; use the graftd version that wrote it", directory.path_of(name), error.what()));
  } catch (const SqliteError& error) {
    if (error.is_busy()) {
      throw StoreError(
          directory.path_of(name) +
          " is open in another program; close that program (sqlite3, for example) and start again");
    }
    if (error.is_corruption()) {
      on_corruption("is damaged: " + std::string(error.what()));
    }
    throw StoreError(fmt::format("cannot read {}: {}; fix the problem and start again",
                                 directory.path_of(name),
                                 error.what()));
  }
}

void check_page_integrity(Database& database) {
  if (const auto problem = database.quick_check()) {
    throw CorruptionError(*problem);
  }
}

}  // namespace graftd::store
