#include "cmd/vizor/token.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "net/auth/password_hash.hpp"
#include "net/encoding/text.hpp"
#include "store/files/file_lock.hpp"
#include "store/files/private_file.hpp"
#include "viz/server/tokens.hpp"

#include <fmt/format.h>

#include <fcntl.h>
#include <filesystem>
#include <sstream>
#include <sys/stat.h>

namespace graftd::vizor {
namespace {

// Keeps the owner and the mode of an existing file, so that a vizor that could read the old file
// can read the new one.
void replace_token_file(const std::string& path, const std::string& text) {
  store::PrivateFileWriter file(path);
  struct stat old{};

  if (::stat(path.c_str(), &old) == 0) {
    file.set_owner(old.st_uid, old.st_gid);
    file.set_mode(old.st_mode & 0777);
  } else {
    const mode_t mask = ::umask(0);  // There is no other way to read it.
    ::umask(mask);
    file.set_mode(0644 & ~mask);
  }
  file.write(text);
  file.commit_durably();
}

// Returns the content of the token file without the token `name` and with `new_line` appended.
// Other lines, including comments, are kept. An empty `new_line` revokes the token.
std::string replace_token_line(const std::string& path,
                               const std::string& name,
                               const std::string& new_line) {
  const std::optional<std::string> text =
      std::filesystem::exists(path) ? viz::server::read_token_file(path) : "";
  const viz::server::TokenList list = viz::server::parse_tokens(text.value_or(""));
  if (!list.is_text && list.tokens.empty()) {
    throw std::runtime_error(fmt::format("{} was not changed: it {}", path, net::not_text_error));
  }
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
  const store::FileDescriptor lock = store::lock_file(path.parent_path(), O_RDONLY | O_DIRECTORY);
  replace_token_file(path, replace_token_line(path, name, line));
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
