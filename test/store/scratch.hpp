#pragma once

#include "core/raft/effects.hpp"
#include "core/random.hpp"
#include "core/replica/replica.hpp"
#include "store/data_directory.hpp"
#include "store/log/log.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace graftd::test {

inline const NodeId node0{"node0"};

// An empty directory that goes with this object.
class ScratchDirectory {
 public:
  ScratchDirectory();
  ~ScratchDirectory();
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  std::string operator/(const std::string& name) const { return path_ + "/" + name; }

 private:
  std::string path_;
};

std::string read_file_bytes(const std::string& path);
void write_file_bytes(const std::string& path, const std::string& bytes);
// Everything a node keeps there; the lock file holds a pid and is left out.
std::map<std::string, std::string> read_files(const std::string& directory);
void replace_files(const std::string& directory, const std::map<std::string, std::string>& files);

struct ChildResult {
  int signal = 0;
  int exit_code = 0;
  std::string stderr_text;  // its stderr
};

// In a process of its own, which ends without any destructor: like a crash.
ChildResult run_in_child(const std::function<void()>& work);

// The sentence of the StoreError; empty when there was none.
std::string store_error_of(const std::function<void()>& work);

Entry entry_after(const Position& prev, Term term, std::string payload);
std::vector<Entry> entries_after(Position prev, Term term, std::size_t count);

raft::Identity new_identity(const std::string& node);

// What a log must hold after some writes.
struct LogModel {
  raft::HardState hard_state;
  std::vector<Entry> entries;

  Position last_position() const {
    return entries.empty() ? Position{} : position_of(entries.back());
  }

  void apply(const raft::LogWrite& write);
  bool operator==(const LogModel&) const = default;
};

LogModel to_model(const raft::RecoveredLog& recovered);
// Some truncation, some entries, sometimes term and vote: drawn from `random`.
raft::LogWrite random_write(const LogModel& model, Random& random, std::size_t payload_bytes_max);

}  // namespace graftd::test
