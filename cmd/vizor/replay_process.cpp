#include "cmd/vizor/replay_process.hpp"

#include "cmd/cli/system/subprocess.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "core/text/number.hpp"
#include "store/files/read_file.hpp"
#include "viz/raft/lessons/replay.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <csignal>
#include <cstdint>
#include <cstdio>
#include <expected>
#include <fstream>
#include <iostream>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

// The child writes a line with "@" and the line number before each command, so that the parent
// knows where it died. Its last line is the result or the error. The course's file has the same
// limits and messages (viz/ui/lessons/file).

namespace graftd::vizor {
namespace {

using viz::server::ReplayError;

constexpr unsigned replay_seconds_max = 5;
constexpr rlim_t replay_memory_mib_max = 128;
constexpr rlim_t replay_output_mib_max = 4;
constexpr int exit_bad_line = 3;
constexpr int exit_out_of_memory = 4;

void set_limit(int resource, rlim_t value) {
  const rlimit limit{value, value};
  ::setrlimit(resource, &limit);  // This call fails only if the limit is lower already.
}

void limit_this_process() {
  std::signal(SIGALRM, SIG_DFL);
  std::signal(SIGXFSZ, SIG_DFL);
  ::alarm(replay_seconds_max);
  set_limit(RLIMIT_FSIZE, replay_output_mib_max << 20);
#ifndef GRAFTD_SANITIZED
  set_limit(RLIMIT_DATA, replay_memory_mib_max << 20);
#endif
  ::prctl(PR_SET_DUMPABLE, 0);  // Unlike RLIMIT_CORE, this also covers a piped core dump.
}

// Unlike std::cout, this escapes nothing, and throws if it fails.
void write_line(std::string_view text) {
  fmt::print("{}\n", text);
  std::fflush(stdout);
}

void announce_line(std::size_t line) { write_line(fmt::format("@{}", line)); }

// `last_output` is the last line that the child wrote.
std::string describe_failure(int exit_code, const std::string& last_output) {
  switch (exit_code) {
    case exit_bad_line:
      return last_output;
    case exit_out_of_memory:
      return fmt::format("the scenario needs more than {} MiB of memory; make it smaller",
                         replay_memory_mib_max);
    case cli::signal_exit_base + SIGALRM:
      return fmt::format(
          "the scenario takes longer than {} s to replay; use shorter durations or fewer commands",
          replay_seconds_max);
    case cli::signal_exit_base + SIGXFSZ:
      return fmt::format("the logs and messages of the scenario exceed {} MiB; make it smaller",
                         replay_output_mib_max);
    case cli::signal_exit_base + SIGABRT:
      return fmt::format(
          "a server has stopped in a state that Raft never reaches; check the commands log and "
          "option ({})",
          last_output);
    default:
      return fmt::format("the replay has ended with exit code {} ({})", exit_code, last_output);
  }
}

}  // namespace

viz::server::ReplayOutcome replay_in_child(const std::string& script, const std::stop_token& stop) {
  const int output_fd = cli::make_memfd("");
  if (output_fd < 0) {
    return std::unexpected(
        ReplayError{0, "vizor has run out of file descriptors or memory; try again"});
  }
  const int exit_code = cli::run_program(
      {.argv = {"/proc/self/exe", "__replay"},
       .env_vars = {},
       .inherits = [](std::string_view name) { return !name.starts_with("GRAFTD_"); },
       .output_fd = output_fd,
       .parent_death_signal = SIGKILL},
      script,
      stop);
  std::ifstream output(fmt::format("/proc/self/fd/{}", output_fd));
  ::close(output_fd);
  std::size_t line_number = 0;
  std::string last_output;
  for (std::string line; std::getline(output, line);) {
    if (line.starts_with('@')) {
      line_number = parse_number<std::size_t>(line.substr(1)).value_or(0);
    } else {
      last_output = std::move(line);
    }
  }
  if (exit_code == 0) {
    return last_output;
  }
  return std::unexpected(ReplayError{line_number, describe_failure(exit_code, last_output)});
}

int run_replay_child() {
  limit_this_process();
  try {
    // The parent has limited the script.
    const std::string script = store::read_stream(std::cin, SIZE_MAX).value();
    const boost::json::object result = lessons::replay(script, announce_line);
    write_line(boost::json::serialize(result));
    return 0;
  } catch (const lessons::LineError& error) {
    announce_line(error.line());
    write_line(error.what());
    return exit_bad_line;
  } catch (const std::bad_alloc&) {
    return exit_out_of_memory;
  }
}

}  // namespace graftd::vizor
