#pragma once

#include "viz/raft/check/check_files.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::vizor {

// The recording in the files that `vizor check` or `vizor replay` was given.
class RecordingFiles {
 public:
  // Reads the files at `paths`, each of which may be compressed with gzip. "-" is standard input.
  // Requires at least one path.
  // Throws std::runtime_error if a file is unreadable, has a line above the limit, or is not empty
  // but has no event, and if all files are empty. This constructor and recording().for_each_line()
  // also throw when the process is about to run out of memory.
  explicit RecordingFiles(const std::vector<std::string>& paths);

  viz::check::Recording& recording() { return recording_; }

  std::uint64_t events() const { return events_; }

  // Returns one line for each file that also has lines that are not events.
  const std::string& notes() const { return notes_; }

 private:
  void read(const std::string& path);

  viz::check::Recording recording_;
  std::uint64_t events_ = 0;
  std::string notes_;
};

}  // namespace graftd::vizor
