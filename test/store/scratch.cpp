#include "test/store/scratch.hpp"

#include "store/data_directory.hpp"

#include <doctest/doctest.h>

#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <stdexcept>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

namespace graftd::test {

namespace {

[[noreturn]] void child_main(const std::function<void()>& work, int stderr_fd) {
  const rlimit no_core{0, 0};
  setrlimit(RLIMIT_CORE, &no_core);
  for (int signal : {SIGABRT, SIGSEGV, SIGTERM, SIGILL, SIGFPE}) {
    std::signal(signal, SIG_DFL);
  }
  dup2(stderr_fd, STDERR_FILENO);
  try {
    work();
  } catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
    _exit(1);
  }
  _exit(0);
}

}  // namespace

// Prefers /dev/shm: no test here can observe whether an fsync reached a disk, and real fsyncs would
// dominate the run time.
ScratchDirectory::ScratchDirectory() {
  const bool in_memory = access("/dev/shm", W_OK) == 0;
  const auto parent = in_memory ? "/dev/shm" : std::filesystem::temp_directory_path();
  std::string path = (parent / "graftd-store-XXXXXX").string();
  if (mkdtemp(path.data()) == nullptr) {
    throw std::runtime_error("no scratch directory");
  }
  path_ = path;
}

ScratchDirectory::~ScratchDirectory() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

std::string read_file_bytes(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

void write_file_bytes(const std::string& path, const std::string& bytes) {
  std::ofstream file(path, std::ios::binary | std::ios::trunc);
  file << bytes;
}

std::map<std::string, std::string> read_files(const std::string& directory) {
  std::map<std::string, std::string> files;
  for (const auto& item : std::filesystem::directory_iterator(directory)) {
    files[item.path().filename()] = read_file_bytes(item.path());
  }
  return files;
}

void replace_files(const std::string& directory, const std::map<std::string, std::string>& files) {
  std::filesystem::remove_all(directory);
  std::filesystem::create_directory(directory);
  for (const auto& [name, bytes] : files) {
    write_file_bytes(directory + "/" + name, bytes);
  }
}

ChildResult run_in_child(const std::function<void()>& work) {
  int stderr_pipe[2];
  REQUIRE(pipe(stderr_pipe) == 0);
  const pid_t child = fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    child_main(work, stderr_pipe[1]);
  }
  close(stderr_pipe[1]);
  ChildResult result;
  char buffer[4096];
  for (ssize_t count = 0; (count = read(stderr_pipe[0], buffer, sizeof buffer)) > 0;) {
    result.stderr_text.append(buffer, static_cast<std::size_t>(count));
  }
  close(stderr_pipe[0]);
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  result.signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
  result.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
  return result;
}

std::string store_error_of(const std::function<void()>& work) {
  try {
    work();
  } catch (const store::StoreError& error) {
    return error.what();
  }
  return {};
}

Entry entry_after(const Position& prev, Term term, std::string payload) {
  const Digest log_hash = next_log_hash(prev.log_hash, term, payload);
  return {prev.index.next(), term, log_hash, std::move(payload)};
}

std::vector<Entry> entries_after(Position prev, Term term, std::size_t count) {
  std::vector<Entry> entries;
  for (std::size_t i = 0; i < count; ++i) {
    const std::string payload = "payload " + std::to_string(prev.index.value + 1);
    entries.push_back(entry_after(prev, term, payload));
    prev = position_of(entries.back());
  }
  return entries;
}

raft::Identity new_identity(const std::string& node) {
  return {.cluster = {"01CLUSTER"},
          .node = {node},
          .storage_id = store::log::random_storage_id(),
          .incarnation = {}};
}

void LogModel::apply(const raft::LogWrite& write) {
  while (write.truncate_from && !entries.empty() && entries.back().index >= *write.truncate_from) {
    entries.pop_back();
  }
  entries.insert(entries.end(), write.entries.begin(), write.entries.end());
  hard_state = write.hard_state.value_or(hard_state);
}

LogModel to_model(const raft::RecoveredLog& recovered) {
  return {recovered.hard_state, recovered.entries};
}

raft::LogWrite random_write(const LogModel& model, Random& random, std::size_t payload_bytes_max) {
  raft::LogWrite write;
  Position last = model.last_position();
  if (!model.entries.empty() && random.below(4) == 0) {
    const std::size_t kept = model.entries.size() - random.below(model.entries.size() % 40 + 1);
    write.truncate_from = Index{kept + 1};
    last = kept == 0 ? Position{} : position_of(model.entries[kept - 1]);
  }
  Term term = std::max(model.hard_state.term, Term{1});
  if (random.below(3) == 0) {
    term = {term.value + random.below(3)};
    write.hard_state = raft::HardState{term, std::nullopt};
    if (random.below(2) == 0) {
      write.hard_state->vote = NodeId{"node" + std::to_string(random.below(5))};
    }
  }
  for (std::size_t i = random.below(30); i > 0; --i) {
    std::string payload(random.below(payload_bytes_max + 1), '\0');
    for (std::size_t offset = 0; offset < payload.size(); offset += 64) {
      const std::uint64_t noise = random.next();
      std::memcpy(&payload[offset], &noise, std::min(sizeof noise, payload.size() - offset));
    }
    write.entries.push_back(entry_after(last, term, std::move(payload)));
    last = position_of(write.entries.back());
  }
  return write;
}

}  // namespace graftd::test
