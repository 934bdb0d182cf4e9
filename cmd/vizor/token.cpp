#include "cmd/vizor/token.hpp"

#include "cmd/cli/command.hpp"
#include "net/password_hash.hpp"
#include "viz/server/tokens.hpp"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <sstream>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace graftd {
namespace {

// Each step throws std::system_error that names the file.
class OpenFile {
 public:
  OpenFile(std::string path, int flags)
      : path_(std::move(path)), descriptor_(::open(path_.c_str(), flags | O_CLOEXEC, 0644)) {
    require(descriptor_ >= 0);
  }

  ~OpenFile() { ::close(descriptor_); }

  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;

  void lock() const { require(::flock(descriptor_, LOCK_EX) == 0); }

  void sync() const { require(::fsync(descriptor_) == 0); }

  // At once, and so that who could read the other one still can.
  void replace(const std::string& other, const std::string& text) const {
    struct stat before {};

    if (::stat(other.c_str(), &before) == 0) {
      require(::fchown(descriptor_, before.st_uid, before.st_gid) == 0);
      require(::fchmod(descriptor_, before.st_mode & 0777) == 0);
    }
    require(::write(descriptor_, text.data(), text.size()) == std::ssize(text));
    sync();
    require(std::rename(path_.c_str(), other.c_str()) == 0);
  }

 private:
  void require(bool done) const {
    if (!done) {
      throw std::system_error(errno, std::generic_category(), "cannot write to " + path_);
    }
  }

  std::string path_;
  int descriptor_;
};

// Comments stay. `fresh` is empty to revoke.
std::string with_line(const std::string& path, const std::string& name, const std::string& fresh) {
  const std::optional<std::string> text =
      std::filesystem::exists(path) ? viz::read_token_file(path) : "";
  const viz::TokenList list = viz::read_tokens(text.value_or(""));
  if (!text || (list.tokens.empty() && list.unreadable_line > 0)) {
    throw std::runtime_error(path + " is not a readable token file; it was not changed");
  }
  std::istringstream lines(*text);
  std::string kept;
  bool found = false;
  for (std::string line; std::getline(lines, line);) {
    std::string first;
    std::istringstream(line) >> first;
    found = found || first == name;
    kept += first == name ? "" : line + "\n";
  }
  if (!found && fresh.empty()) {
    throw std::runtime_error(path + " has no token named " + name + ", so nothing was revoked");
  }
  return kept + fresh;
}

// One command at a time, or one would bring back what another has revoked.
void write_line(const std::string& file, const std::string& name, const std::string& line) {
  const auto path = std::filesystem::weakly_canonical(std::filesystem::absolute(file));
  const OpenFile folder(path.parent_path(), O_RDONLY | O_DIRECTORY);
  folder.lock();
  const std::string text = with_line(path, name, line);
  const std::string beside = path.string() + ".new";
  ::unlink(beside.c_str());
  OpenFile(beside, O_WRONLY | O_CREAT | O_EXCL).replace(path, text);
  folder.sync();
}

int change_token(const Invocation& call) {
  const std::vector<std::string>& words = call.operands;
  if (words.size() != 3 || (words[2] != "revoke" && !viz::read_right(words[2]))) {
    throw BadUsage(
        "token requires a file, a name and one of view, command, ingest, revoke, for example: "
        "graftd vizor token "
        "vizor-tokens ada view");
  }
  const std::string& name = words[1];
  if (!viz::is_token_name(name)) {
    throw BadUsage(
        "\"" + name +
        "\" is not a valid name; use up to 64 letters, digits, dots, dashes or underscores");
  }
  if (const std::optional<viz::Right> right = viz::read_right(words[2])) {
    const std::string secret = random_secret();
    write_line(words[0], name, viz::line_of({name, *right, sha256(secret)}));
    call.streams.out << secret << "\n";
  } else {
    write_line(words[0], name, "");
  }
  return 0;
}

}  // namespace

void add_token_command(CliCommand& vizor) {
  vizor.add_command(
      {.name = "token",
       .operands = "FILE NAME PERMISSION",
       .summary = "create or revoke a token for the web UI or for sending events",
       .notes =
           {{"Permissions",
             "`view` grants access to the web UI. `command` also allows fault injection and writes "
             "from the UI. `ingest` allows only sending events. `revoke` deletes the token of "
             "NAME; a new token also replaces the old one. The token is printed once, and FILE "
             "stores its hash. A running vizor reloads FILE within a second."}},
       .standalone = true,
       .examples = "graftd vizor token vizor-tokens ada view\n"
                   "graftd vizor token vizor-tokens ada revoke"},
      change_token);
}

}  // namespace graftd
