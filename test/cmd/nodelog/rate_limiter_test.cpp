#include "cmd/nodelog/rate_limiter.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <vector>

using namespace graftd;

namespace {

using Lines = std::vector<std::string>;

struct Told {
  Lines lines;
  Pace pace{
      [this](LogLevel, const LogMessage& message) { lines.push_back(format_message(message)); }};

  void tell(const std::string& topic, const std::string& sentence, int second) {
    pace.tell(topic, LogLevel::info, LogMessage{sentence}, at(second));
  }

  static Instant at(int second) { return Instant(std::chrono::seconds(1000 + second)); }
};

}  // namespace

TEST_CASE("the same is said once a minute, and a last time when it is still so") {
  Told told;
  for (int second = 0; second < 59; ++second) {
    told.tell("a", "it burns", second);
    told.pace.look(Told::at(second));
  }
  CHECK(told.lines == Lines{"it burns"});
  told.pace.look(Told::at(60));
  CHECK(told.lines == Lines{"it burns", "it burns suppressed=57"});
  told.pace.look(Told::at(300));
  CHECK(told.lines.size() == 2);
}

TEST_CASE("of what changes all the time a few changes are told at once, and how it ended") {
  Told told;
  for (int i = 0; i < 16; ++i) {
    told.tell("a", std::to_string(i), i);
  }
  told.tell("b", "another topic", 16);
  CHECK(told.lines.size() == Pace::sentences_max + 1);
  CHECK(told.lines.back() == "another topic");
  told.pace.look(Told::at(59));
  CHECK(told.lines.size() == Pace::sentences_max + 1);
  told.pace.look(Told::at(60));
  CHECK(told.lines.back() == "15 delayed=45s suppressed=5");
}

TEST_CASE("at the end nothing is held back") {
  Told told;
  for (int i = 0; i < 12; ++i) {
    told.tell("a", std::to_string(i), 0);
  }
  told.pace.finish();
  CHECK(told.lines.size() == Pace::sentences_max + 1);
  CHECK(told.lines.back() == "11 suppressed=1");
}

TEST_CASE("what was spoken of longest ago is forgotten first") {
  Told told;
  for (std::size_t i = 0; i <= Pace::topics_max; ++i) {
    told.tell(std::to_string(i), "x", static_cast<int>(i) / 10);
  }
  told.lines.clear();
  told.tell("1", "x", 30);
  CHECK(told.lines.empty());
  told.tell("0", "x", 30);
  CHECK(told.lines == Lines{"x"});
}
