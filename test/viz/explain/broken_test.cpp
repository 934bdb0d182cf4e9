// Whatever is in a file, it neither ends nor stalls the program.
#include "test/viz/explain/fixture.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

using namespace graftd;
using namespace graftd::test;

namespace {

// Does one thing to a text that happens to logs, or that nobody would think of.
void spoil(std::string& text, std::mt19937& random) {
  const auto any = [&](std::size_t below) {
    return below == 0 ? 0 : std::uniform_int_distribution<std::size_t>(0, below - 1)(random);
  };
  const std::size_t at = any(text.size());
  switch (any(7)) {
    case 0:
      text.resize(at);
      break;
    case 1:
      text.erase(0, at);
      break;
    case 2:
      text.erase(at, any(200));
      break;
    case 3:
      text.insert(at, text.substr(any(text.size()), any(2000)));
      break;
    case 4:
      text.insert(at, std::string(any(64), static_cast<char>(any(256))));
      break;
    case 5:
      for (std::size_t i = 0; i < 20 && !text.empty(); ++i) {
        text[any(text.size())] = static_cast<char>(any(256));
      }
      break;
    default:
      for (std::size_t i = 0; i < 20 && !text.empty(); ++i) {
        constexpr std::string_view marks = "{}[]\":,= \n|\\0";
        text[any(text.size())] = marks[any(marks.size())];
      }
  }
}

std::vector<LogFile> some_logs() {
  std::vector<LogFile> files;
  for (const std::string& run : recorded_runs()) {
    for (LogFile& file : recorded_logs(run)) {
      files.push_back(std::move(file));
    }
  }
  return files;
}

}  // namespace

TEST_CASE("spoiled logs are read to their end, and their lines counted") {
  constexpr int seeds = 300;
  const std::vector<LogFile> logs = some_logs();
  for (int seed = 0; seed < seeds; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(static_cast<std::mt19937::result_type>(seed));
    std::vector<LogFile> files;
    for (int i = 0; i < 3; ++i) {
      files.push_back(logs[random() % logs.size()]);
      for (unsigned times = 1 + random() % 4; times > 0; --times) {
        spoil(files.back().text, random);
      }
    }
    const ReadLogs read = read_logs(files);
    CHECK(read.figures.not_understood <= read.figures.lines);
    CHECK(read.figures.files == 3);
  }
}

TEST_CASE("what is no log is counted, and is nobody's") {
  std::string noise;
  std::mt19937 random(1);
  for (int i = 0; i < 100'000; ++i) {
    noise += static_cast<char>(random() % 256);
  }
  const ReadLogs read = read_logs({{"noise", noise},
                                   {"empty", ""},
                                   {"one line", std::string(3 << 20, 'x')},
                                   {"deep", std::string(100'000, '[')},
                                   {"deeper", "{\"a\":" + std::string(100'000, '{')}});
  CHECK(read.figures.not_understood > 100);
  CHECK(read.figures.last_us == 0);
  CHECK(read.signs.empty());
  CHECK(read.story.incidents.empty());
}

TEST_CASE("a line whose end is missing takes the next one with it, and no other") {
  const std::string whole =
      R"({"level":"info","ts":"2026-12-18T21:17:38.431Z","msg":"3b6b became leader at term 3"})";
  const ReadLogs read =
      read_logs({{"a.log", whole + whole + "\n" + whole.substr(0, 70) + "\n" + whole + "\n"}});
  CHECK(read.figures.lines == 3);
  CHECK(read.figures.not_understood == 1);
  CHECK(read.figures.first_not_understood == "a.log:2");
  CHECK(read.signs.size() == 3);
}
