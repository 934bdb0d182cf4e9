#include "store/data_directory.hpp"

#include "test/harness/support.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <csignal>
#include <filesystem>
#include <grp.h>
#include <sched.h>
#include <stdexcept>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

// Tests creating, locking and validating a data directory, and its file operations.

using namespace graftd::store;

namespace graftd::test {

namespace {

// Opens the directory and returns the error message, or "" on success.
std::string open_error_at(const std::string& path) {
  return store_error_of([&] { const DataDirectory directory(path); });
}

unsigned mode_of(const std::string& path) {
  struct stat file_stat{};

  REQUIRE(stat(path.c_str(), &file_stat) == 0);
  return file_stat.st_mode & 07777;
}

}  // namespace

TEST_CASE("renaming a deleted file throws the error that allows a retry") {
  const ScratchDirectory scratch;
  DataDirectory directory(scratch / "data");
  directory.create_empty("file.new");
  std::filesystem::remove(scratch / "data/file.new");
  CHECK_THROWS_AS(directory.rename("file.new", "file"), NoSpaceError);
}

TEST_CASE("a missing directory is created with access for its owner only") {
  const ScratchDirectory scratch;
  {
    const DataDirectory directory(scratch / "data//");
    CHECK(directory.path() == scratch / "data");
  }
  CHECK(mode_of(scratch / "data") == 0700);
  CHECK(std::filesystem::is_empty(scratch / "data"));
  CHECK(open_error_at(scratch / "data").empty());
}

TEST_CASE("a second process gets an error that names the holder of the lock") {
  const ScratchDirectory scratch;
  const DataDirectory directory(scratch / "data");
  const std::string message = "cannot use " + (scratch / "data") + ": process " +
                              std::to_string(getpid()) +
                              " has locked it; stop that process, or use another data directory";
  const ChildResult child = run_in_child([&] { const DataDirectory second(scratch / "data"); });
  CHECK(child.exit_code == 1);
  CHECK(child.stderr_text == message + "\n");
  CHECK(open_error_at(scratch / "data") == message);
}

TEST_CASE("the lock is released when its process is killed") {
  const ScratchDirectory scratch;
  const ChildResult child = run_in_child([&] {
    const DataDirectory directory(scratch / "data");
    raise(SIGKILL);
  });
  CHECK(child.signal == SIGKILL);
  CHECK(open_error_at(scratch / "data").empty());
}

TEST_CASE("missing parent directories are created") {
  const ScratchDirectory scratch;
  CHECK(open_error_at(scratch / "a/b/c").empty());
  CHECK(mode_of(scratch / "a/b/c") == 0700);
  CHECK(mode_of(scratch / "a/b") == 0700);
  std::filesystem::create_symlink(scratch / "nowhere/at/all", scratch / "dangling");
  CHECK(open_error_at(scratch / "dangling/data") == "cannot create " + (scratch / "dangling/data") +
                                                        ": " + (scratch / "dangling") +
                                                        " is not a directory; use another path");
}

TEST_CASE("a group-writable volume owned by root is used with a warning") {
  if (geteuid() != 0) {
    test::skip("chown requires root");
    return;
  }
  const ScratchDirectory scratch;
  constexpr gid_t shared_group = 2000;
  const std::string volume = scratch / "volume";
  std::filesystem::create_directory(volume);
  REQUIRE(chown(volume.c_str(), 0, shared_group) == 0);
  chmod(volume.c_str(), 02775);
  chmod((scratch / ".").c_str(), 0755);
  const ChildResult child = run_in_child([&] {
    if (setgroups(1, &shared_group) != 0 || setgid(1000) != 0 || setuid(1000) != 0) {
      _exit(77);
    }
    DataDirectory directory(volume);
    directory.replace("identity", "bytes");
    throw std::runtime_error(directory.restrict_permissions().error_or(""));
  });
  CHECK(child.stderr_text.starts_with("cannot restrict the permissions of " + volume));
  CHECK(mode_of(volume) == 02775);
  CHECK(mode_of(volume + "/identity") == 0600);
}

TEST_CASE("a regular file is rejected as the directory or as its parent") {
  const ScratchDirectory scratch;
  write_file_bytes(scratch / "file", "precious");
  CHECK(open_error_at(scratch / "file") ==
        "cannot use " + (scratch / "file") + ": it is a file, not a directory; use another path");
  CHECK(open_error_at(scratch / "file/data") == "cannot create " + (scratch / "file/data") + ": " +
                                                    (scratch / "file") +
                                                    " is not a directory; use another path");
  CHECK(read_file_bytes(scratch / "file") == "precious");
}

TEST_CASE("symbolic links to the directory or inside it are not followed") {
  const ScratchDirectory scratch;
  std::filesystem::create_directory(scratch / "real");
  std::filesystem::create_symlink(scratch / "real", scratch / "link");
  CHECK(open_error_at(scratch / "link") ==
        "cannot use " + (scratch / "link") + ": it is a symbolic link; use a bind mount instead");
  write_file_bytes(scratch / "victim", "precious");
  std::filesystem::create_symlink(scratch / "victim", scratch / "real/identity.new");
  DataDirectory directory(scratch / "real");
  CHECK_FALSE(store_error_of([&] { directory.replace("identity", "bytes"); }).empty());
  CHECK(read_file_bytes(scratch / "victim") == "precious");
}

TEST_CASE("a symbolic link in a parent path is allowed") {
  const ScratchDirectory scratch;
  std::filesystem::create_directory(scratch / "real");
  std::filesystem::create_symlink(scratch / "real", scratch / "link");
  DataDirectory directory(scratch / "link/data");
  log::LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
  CHECK(std::filesystem::exists(scratch / "real/data/raft.db"));
}

TEST_CASE("the error for a read-only file system names the cause") {
  const ScratchDirectory scratch;
  std::filesystem::create_directory(scratch / "data");
  const std::string path = scratch / "data";
  const ChildResult child = run_in_child([&] {
    if (unshare(CLONE_NEWNS) != 0 ||
        mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0 ||
        mount(path.c_str(), path.c_str(), nullptr, MS_BIND, nullptr) != 0 ||
        mount("none", path.c_str(), nullptr, MS_REMOUNT | MS_BIND | MS_RDONLY, nullptr) != 0) {
      _exit(77);
    }
    DataDirectory(path).replace("file", "bytes");
  });
  if (child.exit_code == 77) {
    test::skip("mount requires CAP_SYS_ADMIN");
    return;
  }
  CHECK(
      child.stderr_text ==
      "cannot use " + path +
          "/file.new: the file system is read-only; mount it writable, or use another directory\n");
}

TEST_CASE("the error for an inaccessible directory names the user who lacks permission") {
  const ScratchDirectory scratch;
  std::filesystem::create_directory(scratch / "data");
  // Root ignores file modes, so a test that runs as root switches to another user.
  const bool is_root = geteuid() == 0;
  const unsigned user = is_root ? 65534 : geteuid();
  chmod((scratch / "data").c_str(), is_root ? 0755 : 0500);
  chmod((scratch / ".").c_str(), 0755);
  const ChildResult child = run_in_child([&] {
    if (is_root && setuid(user) != 0) {
      _exit(77);
    }
    DataDirectory(scratch / "data").replace("file", "bytes");
  });
  CHECK(child.stderr_text ==
        "cannot use " + (scratch / "data/file.new") + ": user " + std::to_string(user) +
            " does not have permission; run as its owner, or change its owner and mode\n");
}

TEST_CASE("an existing directory is made private only on request") {
  const ScratchDirectory scratch;
  std::filesystem::create_directory(scratch / "data");
  chmod((scratch / "data").c_str(), 0777);
  DataDirectory directory(scratch / "data");
  CHECK(mode_of(scratch / "data") == 0777);
  CHECK(directory.restrict_permissions());
  CHECK(mode_of(scratch / "data") == 0700);
}

TEST_CASE("a file is replaced atomically and read up to a size limit") {
  const ScratchDirectory scratch;
  DataDirectory directory(scratch / "data");
  CHECK_FALSE(directory.read("file", 100).has_value());
  directory.replace("file", "first");
  directory.replace("file", "second, longer");
  CHECK(directory.read("file", 100) == "second, longer");
  CHECK(directory.read("file", 6) == "second");
  CHECK_FALSE(directory.contains("file.new"));
  directory.rename("file", "other");
  CHECK_FALSE(directory.contains("file"));
  directory.remove("other");
  directory.remove("other");
  CHECK_FALSE(directory.contains("other"));
}

TEST_CASE("a FIFO in place of a file does not block startup") {
  const ScratchDirectory scratch;
  const DataDirectory directory(scratch / "data");
  REQUIRE(mkfifo((scratch / "data/identity").c_str(), 0600) == 0);
  CHECK(directory.read("identity", 100) == "");
}

}  // namespace graftd::test
