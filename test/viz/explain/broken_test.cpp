// Tests that corrupt or arbitrary input neither crashes nor hangs the log analyzer.
#include "test/viz/explain/fixture.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

using namespace graftd::viz::explain;
using namespace graftd;
using namespace graftd::test;

namespace {

// Applies one random corruption to `text`: truncation, deletion, duplication, or garbage bytes.
void corrupt(std::string& text, std::mt19937& random) {
  const auto random_below = [&](std::size_t limit) {
    return limit == 0 ? 0 : std::uniform_int_distribution<std::size_t>(0, limit - 1)(random);
  };
  const std::size_t at = random_below(text.size());
  switch (random_below(7)) {
    case 0:
      text.resize(at);
      break;
    case 1:
      text.erase(0, at);
      break;
    case 2:
      text.erase(at, random_below(200));
      break;
    case 3:
      text.insert(at, text.substr(random_below(text.size()), random_below(2000)));
      break;
    case 4:
      text.insert(at, std::string(random_below(64), static_cast<char>(random_below(256))));
      break;
    case 5:
      for (std::size_t i = 0; i < 20 && !text.empty(); ++i) {
        text[random_below(text.size())] = static_cast<char>(random_below(256));
      }
      break;
    default:
      for (std::size_t i = 0; i < 20 && !text.empty(); ++i) {
        constexpr std::string_view delimiters = "{}[]\":,= \n|\\0";
        text[random_below(text.size())] = delimiters[random_below(delimiters.size())];
      }
  }
}

std::vector<LogFile> all_recorded_logs() {
  std::vector<LogFile> files;
  for (const std::string& run : recorded_runs()) {
    for (LogFile& file : recorded_logs(run)) {
      files.push_back(std::move(file));
    }
  }
  return files;
}

}  // namespace

TEST_CASE("corrupted logs are read to the end and their lines are counted") {
  constexpr int seeds = 300;
  const std::vector<LogFile> logs = all_recorded_logs();
  for (int seed = 0; seed < seeds; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(static_cast<std::mt19937::result_type>(seed));
    std::vector<LogFile> files;
    for (int i = 0; i < 3; ++i) {
      files.push_back(logs[random() % logs.size()]);
      for (unsigned edits = 1 + random() % 4; edits > 0; --edits) {
        corrupt(files.back().text, random);
      }
    }
    const Analysis analysis = analyze_logs(files);
    CHECK(analysis.stats.unparsed <= analysis.stats.lines);
    CHECK(analysis.stats.files == 3);
  }
}

TEST_CASE("input that is not a log is counted as unparsed and yields no observations") {
  std::string noise;
  std::mt19937 random(1);
  for (int i = 0; i < 100'000; ++i) {
    noise += static_cast<char>(random() % 256);
  }
  const Analysis analysis = analyze_logs({{"noise", noise},
                                          {"empty", ""},
                                          {"one line", std::string(3 << 20, 'x')},
                                          {"deep", std::string(100'000, '[')},
                                          {"deeper", "{\"a\":" + std::string(100'000, '{')}});
  CHECK(analysis.stats.unparsed > 100);
  CHECK(analysis.stats.last_us == 0);
  CHECK(analysis.observations.empty());
  CHECK(analysis.timeline.incidents.empty());
}

TEST_CASE("concatenated JSON lines are split, and a truncated line affects no other line") {
  const std::string line =
      R"({"level":"info","ts":"2026-12-18T21:17:38.431Z","msg":"3b6b became leader at term 3"})";
  const Analysis analysis =
      analyze_logs({{"a.log", line + line + "\n" + line.substr(0, 70) + "\n" + line + "\n"}});
  CHECK(analysis.stats.lines == 3);
  CHECK(analysis.stats.unparsed == 1);
  CHECK(analysis.stats.first_unparsed == "a.log:2");
  CHECK(analysis.observations.size() == 3);
}
