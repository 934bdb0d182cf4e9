#include "viz/sources/tail_file.hpp"

#include "test/viz/notice_text.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <stdexcept>
#include <string>
#include <unistd.h>
#include <vector>

// Tests how TailFile follows one file through rotation, truncation and errors.

using namespace graftd::viz::sources;

namespace {

namespace files = std::filesystem;

// A TailFile on a file in a temporary directory. The TailFile is created by the first read(), and
// its log output is collected in `log_text`.
class TailedFile {
 public:
  explicit TailedFile(std::uint64_t backlog_bytes_max = 1 << 20)
      : backlog_bytes_max_(backlog_bytes_max) {
    std::string pattern = (files::temp_directory_path() / "graftd-tail-XXXXXX").string();
    directory_ = ::mkdtemp(pattern.data());
  }

  ~TailedFile() { files::remove_all(directory_); }

  std::string path(const std::string& name = "node0.log") const { return directory_ / name; }

  void write(const std::string& text, std::ios::openmode mode = std::ios::app) const {
    std::ofstream(path(), std::ios::binary | mode) << text;
  }

  // Reads all available lines into `lines` and returns their texts, each followed by "|".
  std::string read(std::int64_t now_us = 0) {
    if (!file_) {
      file_.emplace(path(), backlog_bytes_max_, [this](const graftd::viz::LogNotice& notice) {
        log_text += graftd::viz::notice_text(notice) + "\n";
      });
    }
    lines.clear();
    while (file_->read(now_us, lines)) {
    }
    std::string out;
    for (const TailLine& line : lines) {
      out += line.text + "|";
    }
    return out;
  }

  std::uint64_t generation() const { return file_->generation(); }

  std::string log_text;
  std::vector<TailLine> lines;

 private:
  std::uint64_t backlog_bytes_max_;
  files::path directory_;
  std::optional<TailFile> file_;
};

}  // namespace

TEST_CASE("existing and appended lines are returned once they are complete") {
  TailedFile log;
  log.write("one\ntwo\nthr");
  CHECK(log.read() == "one|two|");
  CHECK(log.lines.at(1).offset == 4);
  CHECK(log.read().empty());
  log.write("ee\n\nfour\n");
  CHECK(log.read() == "three|four|");
  CHECK(log.lines.at(1).offset == 15);
  CHECK(log.log_text.empty());
}

TEST_CASE("a missing file is read once it appears") {
  TailedFile log;
  CHECK(log.read().empty());
  CHECK(log.read().empty());
  CHECK(log.log_text == "waiting for file to appear file=" + log.path() + "\n");
  log.write("one\n");
  CHECK(log.read() == "one|");
  CHECK(log.log_text.ends_with("file appeared file=" + log.path() + "\n"));
}

TEST_CASE("rotation by rename loses no line, even one written late to the old file") {
  TailedFile log;
  log.write("one\n");
  CHECK(log.read(0) == "one|");
  std::ofstream old_file(log.path(), std::ios::app);
  files::rename(log.path(), log.path("node0.log.1"));
  CHECK(log.read(0).empty());
  log.write("three\n");
  CHECK(log.read(0).empty());
  old_file << "two" << std::flush;
  CHECK(log.read(TailFile::rotation_grace_us).empty());  // New data restarts the grace period.
  CHECK(log.read(2 * TailFile::rotation_grace_us).starts_with("two|"));
  CHECK(log.read(2 * TailFile::rotation_grace_us) == "three|");
  CHECK(log.generation() == 1);
  log.write("four\n");
  CHECK(log.read(2 * TailFile::rotation_grace_us) == "four|");
  CHECK(log.log_text.empty());
}

TEST_CASE("a truncated file is read again from the beginning") {
  TailedFile log;
  log.write("one\ntorn");
  CHECK(log.read() == "one|");
  log.write("2\n", std::ios::trunc);
  CHECK(log.read() == "torn|2|");
  CHECK(log.lines.at(1).offset == 0);
  CHECK(log.generation() == 1);
  CHECK(log.log_text == "file was truncated; reading from the beginning file=" + log.path() + "\n");
}

TEST_CASE("a file that was truncated and has grown again is detected by its first bytes") {
  TailedFile log;
  log.write("one\n");
  CHECK(log.read() == "one|");
  log.write("two, and more\n", std::ios::trunc);
  CHECK(log.read() == "two, and more|");
  log.write("three\n");
  CHECK(log.read() == "three|");
  CHECK(log.generation() == 1);
}

TEST_CASE("a file that is deleted and recreated is still followed") {
  TailedFile log;
  log.write("one\n");
  CHECK(log.read() == "one|");
  files::remove(log.path());
  CHECK(log.read(TailFile::rotation_grace_us).empty());
  log.write("two\n");
  CHECK(log.read(TailFile::rotation_grace_us).empty());
  CHECK(log.read(2 * TailFile::rotation_grace_us).empty());
  CHECK(log.read(2 * TailFile::rotation_grace_us) == "two|");
}

TEST_CASE("an overlong line is truncated, is logged once, and does not affect other lines") {
  TailedFile log(4 << 20);
  const std::string huge(TailLineSplitter::line_bytes_max + 70'000, 'x');
  log.write("one\n" + huge + "\ntwo\n" + huge + "\nthree\n");
  log.read();
  REQUIRE(log.lines.size() == 5);
  CHECK(log.lines[1].text.size() == TailLineSplitter::line_bytes_max);
  CHECK(log.lines[1].truncated);
  CHECK(log.lines[2].text == "two");
  CHECK_FALSE(log.lines[2].truncated);
  CHECK(log.lines[2].offset == 4 + huge.size() + 1);
  CHECK(log.lines[4].text == "three");
  CHECK(log.log_text ==
        "truncating long lines file=" + log.path() + " offset=4 limit_bytes=524288\n");
}

TEST_CASE("only the end of a file that exceeds the backlog limit is read") {
  TailedFile log(10);
  log.write("one\ntwo\nthree\nfour\n");
  CHECK(log.read() == "four|");
  CHECK(log.lines.at(0).offset == 14);
  CHECK(log.log_text == "file is larger than the event log; skipping its beginning file=" +
                            log.path() + " offset=9\n");
}

TEST_CASE("opening an unreadable path fails with the reason") {
  TailedFile log;
  const auto open_error = [&](const std::string& path) -> std::string {
    try {
      const TailFile file(path, 1, [](const graftd::viz::LogNotice&) {});
    } catch (const std::runtime_error& error) {
      return error.what();
    }
    return "";
  };
  files::create_directory(log.path());
  CHECK(open_error(log.path()) ==
        "cannot read " + log.path() + ": it is a directory; specify the program's log file");
  files::create_symlink("loop", log.path("loop"));
  CHECK(open_error(log.path("loop")) ==
        "cannot read " + log.path("loop") + ": Too many levels of symbolic links");
}

TEST_CASE("a file that becomes unreadable is retried, and the error is logged once") {
  TailedFile log;
  log.write("one\n");
  CHECK(log.read() == "one|");
  files::remove(log.path());
  files::create_directory(log.path());
  CHECK(log.read(0).empty());
  CHECK(log.read(TailFile::rotation_grace_us).empty());
  CHECK(log.read(TailFile::rotation_grace_us).empty());
  CHECK(log.read(TailFile::rotation_grace_us).empty());
  CHECK(log.log_text == "cannot read file; retrying file=" + log.path() +
                            " error=it is a directory; specify the program's log file\n");
  files::remove(log.path());
  log.write("two\n");
  CHECK(log.read(TailFile::rotation_grace_us) == "two|");
  CHECK(log.log_text.ends_with("file appeared file=" + log.path() + "\n"));
}
