#include "cmd/vizor/token.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "net/auth/password_hash.hpp"
#include "viz/server/tokens.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <sstream>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace graftd::vizor {
namespace {

// An open file that is closed on destruction. Every failure throws a std::system_error that names
// the file.
class OpenFile {
 public:
  OpenFile(std::string path, int flags)
      : path_(std::move(path)), fd_(::open(path_.c_str(), flags | O_CLOEXEC, 0644)) {
    require(fd_ >= 0);
  }

  ~OpenFile() { ::close(fd_); }

  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;

  void lock() const { require(::flock(fd_, LOCK_EX) == 0); }

  void sync() const { require(::fsync(fd_) == 0); }

  // Writes `text` to this file, fsyncs it and atomically renames it to `target`. Copies the owner
  // and mode of an existing `target`, so that a vizor that could read the old file can read the new
  // one.
  void replace(const std::string& target, const std::string& text) const {
    struct stat target_stat{};

    if (::stat(target.c_str(), &target_stat) == 0) {
      require(::fchown(fd_, target_stat.st_uid, target_stat.st_gid) == 0);
      require(::fchmod(fd_, target_stat.st_mode & 0777) == 0);
    }
    require(::write(fd_, text.data(), text.size()) == std::ssize(text));
    sync();
    require(std::rename(path_.c_str(), target.c_str()) == 0);
  }

 private:
  void require(bool ok) const {
    if (!ok) {
      throw std::system_error(errno, std::generic_category(), "cannot write to " + path_);
    }
  }

  std::string path_;
  int fd_;
};

// Returns the content of the token file without the token `name` and with `new_line` appended.
// Other lines, including comments, are kept. An empty `new_line` revokes the token.
std::string replace_token_line(const std::string& path,
                               const std::string& name,
                               const std::string& new_line) {
  const std::optional<std::string> text =
      std::filesystem::exists(path) ? viz::server::read_token_file(path) : "";
  const viz::server::TokenList list = viz::server::parse_tokens(text.value_or(""));
  if (!text || (list.tokens.empty() && list.first_invalid_line > 0)) {
    throw std::runtime_error(path + " is not a readable token file; it was not changed");
  }
  std::istringstream lines(*text);
  std::string kept;
  bool found = false;
  for (std::string line; std::getline(lines, line);) {
    std::string line_name;
    std::istringstream(line) >> line_name;
    found = found || line_name == name;
    kept += line_name == name ? "" : line + "\n";
  }
  if (!found && new_line.empty()) {
    throw std::runtime_error(
        fmt::format("{} has no token named {}, so nothing was revoked", path, name));
  }
  return kept + new_line;
}

// Replaces the token `name` in `file` with `line`. Locks the directory, because a concurrent update
// could otherwise restore a token that has just been revoked.
void update_token_file(const std::string& file, const std::string& name, const std::string& line) {
  const auto path = std::filesystem::weakly_canonical(std::filesystem::absolute(file));
  const OpenFile directory(path.parent_path(), O_RDONLY | O_DIRECTORY);
  directory.lock();
  const std::string text = replace_token_line(path, name, line);
  const std::string temp_path = path.string() + ".new";
  ::unlink(temp_path.c_str());
  OpenFile(temp_path, O_WRONLY | O_CREAT | O_EXCL).replace(path, text);
  directory.sync();
}

int run_token_command(const cli::Invocation& invocation) {
  const std::vector<std::string>& operands = invocation.operands;
  if (operands.size() != 3 ||
      (operands[2] != "revoke" && !viz::server::parse_permission(operands[2]))) {
    throw cli::UsageError(
        "token requires a file, a name and one of view, command, ingest, revoke, for example: "
        "graftd vizor token "
        "vizor-tokens ada view");
  }
  const std::string& name = operands[1];
  if (!viz::server::is_valid_token_name(name)) {
    throw cli::UsageError(fmt::format(
        "\"{}\" is not a valid name; use up to 64 letters, digits, dots, dashes or underscores",
        name));
  }
  if (const std::optional<viz::server::Permission> permission =
          viz::server::parse_permission(operands[2])) {
    const std::string secret = net::random_secret();
    update_token_file(operands[0],
                      name,
                      viz::server::format_token_line({name, *permission, net::sha256(secret)}));
    invocation.streams.out << secret << "\n";
  } else {
    update_token_file(operands[0], name, "");
  }
  return 0;
}

}  // namespace

void add_token_command(cli::Command& vizor) {
  vizor.add_command(
      {.name = "token",
       .operands = "FILE NAME PERMISSION",
       .summary = "create or revoke a token for the web UI or for sending events",
       .sections =
           {{"Permissions",
             "`view` grants access to the web UI. `command` also allows fault injection and writes "
             "from the UI. `ingest` allows only sending events. `revoke` deletes the token of "
             "NAME; a new token also replaces the old one. The token is printed once, and FILE "
             "stores its hash. A running vizor reloads FILE within a second."}},
       .standalone = true,
       .examples = "graftd vizor token vizor-tokens ada view\n"
                   "graftd vizor token vizor-tokens ada revoke"},
      run_token_command);
}

}  // namespace graftd::vizor
