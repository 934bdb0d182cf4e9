#include "store/log/repair.hpp"

#include "store/database_file.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <utility>

namespace graftd::store::log {

namespace {

constexpr std::array segment_files = {"raft.db", "raft.db-wal", "raft2.db", "raft2.db-wal"};

// Runs `read`, and returns false if it meets damage.
bool try_reading(Remains& remains, const std::function<void()>& read) {
  try {
    read();
    return true;
  } catch (const UnreadableFileError&) {
    remains.has_read_error = true;
    return false;
  } catch (const DamagedFileError&) {
    return false;
  }
}

// Without the `identity` file, either file may have the current segment.
bool identify_by_log(const DataDirectory& directory, Remains& remains, std::uint64_t memory_max) {
  for (const std::uint64_t segment : {0U, 1U}) {
    VerifiedLog log;
    if (try_reading(remains, [&] { read_log(directory, {{}, segment}, log, memory_max); })) {
      remains.owner = {
          .identity = log.identity, .segment = log.current->row.segment, .clean_shutdown = true};
      return true;
    }
  }
  return false;
}

// A file that is already aside dates from before an unfinished repair, and is worth more.
void set_segments_aside(DataDirectory& directory) {
  for (const std::string name : segment_files) {
    if (directory.contains(name) && !directory.contains(name + damaged_suffix)) {
      directory.rename(name, name + damaged_suffix);
    }
    directory.remove(name);
    directory.remove(name + rewritten_suffix);
  }
}

}  // namespace

std::optional<Remains> read_remains(const DataDirectory& directory, std::uint64_t memory_max) {
  Remains remains;
  std::optional<IdentityFile> identity_file;
  try_reading(remains, [&] { identity_file = read_identity_file(directory); });
  if (identity_file) {
    remains.owner = *identity_file;
  } else if (!identify_by_log(directory, remains, memory_max)) {
    return std::nullopt;
  }
  VerifiedLog log;
  remains.is_log_intact = try_reading(remains, [&] {
    read_log(directory, remains.owner, log, memory_max);
    check_against_identity_file(directory, log, remains.owner);
  });
  remains.log = std::move(log.recovered);
  remains.is_synced_file_readable = try_reading(remains, [&] { directory.read(synced_file, 1); });
  try_reading(remains, [&] {
    remains.incarnations = read_incarnations_file(directory, remains.owner.identity);
  });
  return remains;
}

void repair(DataDirectory& directory,
            const Remains& remains,
            Incarnation lost,
            const raft::HardState& hard_state) {
  constexpr std::uint64_t needed_bytes = 1 << 20;
  if (directory.free_bytes() < needed_bytes) {
    throw NoSpaceError("cannot repair " + directory.path() + ": its disk is full; free some space");
  }
  raft::Identity identity = remains.owner.identity;
  identity.incarnations.clear();  // The peers then detect the loss too.
  IncarnationsFile incarnations = remains.incarnations;
  incarnations.lost = std::max({lost, incarnations.lost, identity.incarnation});
  incarnations.damaged = incarnations.lost;
  write_incarnations_file(directory, identity, incarnations);
  directory.replace("identity", encode_identity_file(remains.owner));
  if (!remains.is_log_intact || !remains.is_synced_file_readable) {
    directory.remove(synced_file);
  }
  if (remains.is_log_intact) {
    return;
  }
  set_segments_aside(directory);
  create_database(directory, segment_file(0), Journal::wal, [&](Database& empty) {
    create_tables(empty, identity, {hard_state, {}}, {}, {});
  });
  directory.replace("identity",
                    encode_identity_file({.identity = identity, .clean_shutdown = true}));
}

bool keep_damaged_files(DataDirectory& directory) {
  bool has_any = false;
  for (const std::string name : segment_files) {
    if (directory.contains(name + damaged_suffix)) {
      directory.rename(name + damaged_suffix, name + kept_suffix);
      has_any = true;
    }
  }
  return has_any;
}

void remove_damaged_files(DataDirectory& directory) {
  for (const std::string name : segment_files) {
    directory.remove(name + damaged_suffix);
  }
}

bool is_set_aside(std::string_view name) {
  return std::ranges::any_of(segment_files, [&](const std::string& segment) {
    return name == segment + damaged_suffix || name == segment + kept_suffix;
  });
}

// Without raft.db, the files that have no suffix yet belong to the same log.
bool put_back(DataDirectory& directory, const char* suffix) {
  const auto is_aside = [&](const std::string& name) { return directory.contains(name + suffix); };
  if (std::ranges::none_of(segment_files, is_aside)) {
    return false;
  }
  const bool has_new_log = directory.contains(segment_file(0));
  for (const std::string name : segment_files) {
    if (is_aside(name)) {
      directory.rename(name + suffix, name);
    } else if (has_new_log) {
      directory.remove(name);
    }
  }
  return true;
}

}  // namespace graftd::store::log
