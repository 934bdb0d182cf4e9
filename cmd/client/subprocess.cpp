#include "cmd/client/subprocess.hpp"

#include "cmd/cli/output.hpp"
#include "cmd/cli/system_info.hpp"

#include <array>
#include <cerrno>
#include <iostream>
#include <sys/mman.h>
#include <sys/socket.h>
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

// Returns 0 if the other side closed the socket without sending a number.
int receive_number(int socket) {
  int number = 0;
  while (::recv(socket, &number, sizeof number, MSG_WAITALL) < 0 && errno == EINTR) {
  }
  return number;
}

void send_number(int socket, int number) { ::send(socket, &number, sizeof number, MSG_NOSIGNAL); }

// Runs in the child. Waits for the parent's permission, and sends errno if the exec fails.
[[noreturn]] void exec_when_released(int socket, int input, char** arguments, char** environment) {
  if (receive_number(socket) != 0) {
    if (input < 0 || ::dup2(input, STDIN_FILENO) >= 0) {
      ::execvpe(arguments[0], arguments, environment);
    }
    send_number(socket, errno);
  }
  ::_exit(exit_not_found);
}

pid_t report_failure(const Start& start, int error) {
  std::cerr << "graftd client: cannot run " << start.words.front() << ": " << why(error) << "\n";
  return -1;
}

}  // namespace

pid_t start_program(const Start& start) {
  std::vector<std::string> words = start.words;
  std::vector<std::string> variables = environment_with(start.variables);
  std::vector<char*> arguments = pointers_to(words);
  std::vector<char*> environment = pointers_to(variables);
  std::array<int, 2> sockets{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets.data()) != 0) {
    return report_failure(start, errno);
  }
  const auto [parent_end, child_end] = sockets;
  const pid_t child = ::fork();
  if (child == 0) {
    ::close(parent_end);
    exec_when_released(child_end, start.input, arguments.data(), environment.data());
  }
  int error = child < 0 ? errno : 0;
  ::close(child_end);
  if (child > 0) {
    if (start.own_group) {
      ::setpgid(child, child);
    }
    if (start.before_exec) {
      start.before_exec(child);
    }
    send_number(parent_end, 1);
    error = receive_number(parent_end);
  }
  ::close(parent_end);
  if (child > 0 && error != 0) {
    while (::waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
  return error == 0 ? child : report_failure(start, error);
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
