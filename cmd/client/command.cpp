#include "cmd/client/command.hpp"

#include "cmd/cli/machine.hpp"
#include "cmd/cli/output.hpp"

#include <cerrno>
#include <iostream>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>

extern char** environ;

namespace graftd {
namespace {

std::string why(int error) { return std::generic_category().message(error); }

// The texts have to live as long.
std::vector<char*> pointers_to(std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (std::string& text : texts) {
    pointers.push_back(text.data());
  }
  pointers.push_back(nullptr);
  return pointers;
}

std::vector<std::string> environment_with(const Variables& variables) {
  std::vector<std::string> all;
  for (char** one = environ; *one != nullptr; ++one) {
    all.emplace_back(*one);
  }
  for (const auto& [name, value] : variables) {
    const std::string begin = name + "=";
    std::erase_if(all, [&](const std::string& old) { return old.starts_with(begin); });
    if (value.size() + name.size() + 2 < variable_bytes_max &&
        value.find('\0') == std::string::npos) {
      all.push_back(name + "=" + value);
    }
  }
  return all;
}

}  // namespace

pid_t start_program(const Start& start) {
  std::vector<std::string> arguments = start.words;
  std::vector<std::string> environment = environment_with(start.variables);
  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawnattr_init(&attributes);
  if (start.input >= 0) {
    ::posix_spawn_file_actions_adddup2(&actions, start.input, STDIN_FILENO);
  }
  if (start.own_group) {
    ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
    ::posix_spawnattr_setpgroup(&attributes, 0);
  }
  pid_t child = -1;
  const int error = ::posix_spawnp(&child,
                                   arguments.front().c_str(),
                                   &actions,
                                   &attributes,
                                   pointers_to(arguments).data(),
                                   pointers_to(environment).data());
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  if (error != 0) {
    std::cerr << "graftd client: cannot run " << start.words.front() << ": " << why(error) << "\n";
    return -1;
  }
  return child;
}

int exit_code_of(int status) {
  constexpr int signalled = 128;
  return WIFEXITED(status) ? WEXITSTATUS(status) : signalled + WTERMSIG(status);
}

int run_program(Start start, const std::string& input) {
  start.input = file_of(input);
  if (start.input < 0) {
    std::cerr << "graftd client: cannot buffer the value for the program: " << why(errno) << "\n";
    return exit_not_found;
  }
  const pid_t child = start_program(start);
  ::close(start.input);
  if (child < 0) {
    return exit_not_found;
  }
  int status = 0;
  while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return exit_code_of(status);
}

}  // namespace graftd
