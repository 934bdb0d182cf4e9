#include "store/database_file.hpp"

#include "store/data_directory.hpp"

#include <fmt/format.h>

namespace graftd::store {

void create_database(DataDirectory& directory,
                     const std::string& name,
                     Journal journal,
                     const std::function<void(Database&)>& initialize) {
  const std::string temp_name = name + ".new";
  const auto remove_temp_files = [&] {
    for (const char* suffix : {"", "-wal", "-journal"}) {
      directory.remove(temp_name + suffix);
    }
  };
  remove_temp_files();
  directory.create_empty(temp_name);
  try {
    Database database(directory.real_path_of(temp_name), journal);
    initialize(database);
    database.checkpoint_and_truncate_wal();
  } catch (const SqliteError& error) {
    const std::string message =
        fmt::format("cannot write {}: {}; correct the cause, and start again",
                    directory.path_of(temp_name),
                    error.what());
    if (error.is_no_space()) {
      remove_temp_files();
      throw NoSpaceError(message);
    }
    throw StoreError(message);
  }
  for (const char* suffix : {"-wal", "-journal"}) {
    directory.remove(temp_name + suffix);
    directory.remove(name + suffix);
  }
  directory.rename(temp_name, name);
}

// https://www.sqlite.org/fileformat2.html#the_database_header
bool has_valid_header(std::string_view header, Journal journal) {
  const char version = journal == Journal::wal ? 2 : 1;
  return header.size() == 100 && header.starts_with(std::string_view("SQLite format 3\0", 16)) &&
         header.substr(16, 4) ==
             std::string{static_cast<char>(page_bytes(journal) >> 8), 0, version, version};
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
  } catch (const SqliteError& error) {
    if (error.is_busy()) {
      throw StoreError(
          directory.path_of(name) +
          " is open in another program; close that program (sqlite3, for example) and start again");
    }
    if (error.is_unreadable()) {
      throw UnreadableFileError(
          fmt::format("cannot read {}: {}", directory.path_of(name), error.what()));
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
  if (const auto intact = database.verify_pages(); !intact) {
    throw CorruptionError(intact.error());
  }
}

// SQLite reads the payload fractions, the schema format and the text encoding only when it opens a
// file. The main file of a reused segment can have zeros in place of the last two and of the
// format.
void verify_header(Database& database, Journal journal) {
  const std::string header = database.read_header();
  const auto is_at_most = [&](std::size_t offset, char limit) {
    return header.substr(offset, 4) <= std::string{0, 0, 0, limit};
  };
  if (!has_valid_header(header, journal) || header.substr(20, 4) != std::string{0, 64, 32, 32} ||
      !is_at_most(44, 4) || !is_at_most(56, 1) || !is_at_most(60, format_version)) {
    throw CorruptionError("invalid database header");
  }
}

}  // namespace graftd::store
