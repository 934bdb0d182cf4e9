#include "cmd/client/descendants.hpp"

#include "store/file_descriptor.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <fcntl.h>
#include <filesystem>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

namespace graftd::client {
namespace {

struct Parentage {
  pid_t pid = 0;
  pid_t parent = 0;
};

// Parses "PID (NAME) STATE PARENT ..." in `process`/stat, where NAME may contain any character.
// Returns nullopt if the process is gone.
std::optional<Parentage> read_parentage(const std::filesystem::path& process) {
  const store::FileDescriptor file(::open((process / "stat").c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, 256> buffer{};
  const ssize_t size = file ? ::read(file.get(), buffer.data(), buffer.size()) : 0;
  if (size <= 0) {
    return std::nullopt;
  }
  const std::string_view text(buffer.data(), static_cast<std::size_t>(size));
  std::istringstream fields(
      fmt::format("{}{}", text.substr(0, text.find('(')), text.substr(text.rfind(')') + 1)));
  Parentage parentage;
  char state = 0;
  fields >> parentage.pid >> state >> parentage.parent;
  return fields ? std::optional(parentage) : std::nullopt;
}

bool has_child_processes() {
  siginfo_t info{};
  return ::waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

// kill() would hit another process if /proc belongs to an outer PID namespace. The glibc 2.36
// header that declares pidfd_send_signal() cannot be used from C++.
bool signal_process(const std::string& directory, int signal) {
  const store::FileDescriptor process(
      ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return process && ::syscall(SYS_pidfd_send_signal, process.get(), signal, nullptr, 0) == 0;
}

}  // namespace

bool can_signal_descendants() { return signal_process("/proc/self", 0); }

std::vector<pid_t> find_descendants(std::span<const pid_t> spared) {
  const std::optional<Parentage> self = read_parentage("/proc/self");
  if (!self || !has_child_processes()) {
    return {};
  }
  std::map<pid_t, std::vector<pid_t>> children;
  for (const auto& entry : std::filesystem::directory_iterator("/proc")) {
    if (std::isdigit(entry.path().filename().string().front()) == 0) {
      continue;
    }
    const std::optional<Parentage> process = read_parentage(entry.path());
    if (process && !std::ranges::contains(spared, process->pid)) {
      children[process->parent].push_back(process->pid);
    }
  }
  std::vector<pid_t> descendants = std::exchange(children[self->pid], {});
  for (std::size_t i = 0; i < descendants.size(); ++i) {
    const std::vector<pid_t> next = std::exchange(children[descendants[i]], {});
    descendants.insert(descendants.end(), next.begin(), next.end());
  }
  return descendants;
}

std::size_t signal_descendants(int signal, std::span<const pid_t> spared) {
  std::size_t count = 0;
  for (const pid_t pid : find_descendants(spared)) {
    if (signal_process(fmt::format("/proc/{}", pid), signal)) {
      ++count;
    }
  }
  return count;
}

}  // namespace graftd::client
