#include "cmd/vizor/lessons/lesson_runner.hpp"
#include "test/support.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <malloc.h>
#include <string>

// Tests the Raft lessons and LessonRunner on the simulated cluster.

namespace graftd::lessons {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A simulated cluster that has finished bootstrapping, and a lesson runner for it.
struct LessonFixture {
  SmallCluster cluster{std::chrono::hours(480'000),
                       [this](const sim::EventLine& line) { emitted_bytes += line.text.size(); }};
  LessonRunner runner{cluster};
  std::size_t emitted_bytes = 0;

  LessonFixture() { cluster.run_until(SmallCluster::bootstrap_time); }

  // Advances the simulated time by `time`, and polls the runner every 25 ms.
  void advance(Duration time) {
    for (const Duration end = cluster.now() + time; cluster.now() < end;) {
      cluster.run_until(cluster.now() + milliseconds(25));
      runner.poll();
    }
  }

  // Runs `lesson` until it is complete, for at most two minutes. Returns the simulated time that
  // passed.
  Duration run_lesson(const Lesson& lesson) {
    const Duration started = cluster.now();
    runner.begin(lesson);
    while (!runner.is_complete(lesson) && cluster.now() < started + std::chrono::minutes(2)) {
      advance(milliseconds(25));
    }
    return cluster.now() - started;
  }
};

LessonContext make_context(SmallCluster& cluster) {
  const std::size_t leader = cluster.leader().value();
  const kv::StatusResponse status = cluster.status(leader).value();
  return {
      .cluster = cluster, .leader = leader, .term = status.term, .initial_last = status.last_index};
}

// Returns the heap bytes in use, or 0 if the allocator does not report them.
std::size_t bytes_in_use() { return mallinfo2().uordblks; }

}  // namespace

TEST_CASE("the lessons start with a healthy cluster") {
  const LessonFixture fixture;
  CHECK(fixture.cluster.is_healthy());
  CHECK(fixture.emitted_bytes > 0);
}

TEST_CASE("the steps of a lesson complete after the lesson starts, and not before") {
  for (const Lesson& lesson : all_lessons()) {
    CAPTURE(lesson.id);
    LessonFixture fixture;
    const LessonContext context = make_context(fixture.cluster);
    for (int i = 0; i < 100; ++i) {
      fixture.advance(milliseconds(300));
      for (const LessonStep& step : lesson.steps) {
        CAPTURE(step.text);
        CHECK_FALSE(step.is_done(context));
      }
    }
    CHECK(fixture.runner.times(lesson).empty());
    CHECK(fixture.run_lesson(lesson) < seconds(20));
    CHECK(fixture.runner.is_complete(lesson));
  }
}

TEST_CASE("lessons can be run in any order and repeated") {
  LessonFixture fixture;
  for (const char* id : {"member",
                         "election",
                         "lost",
                         "partition",
                         "partition",
                         "write",
                         "member",
                         "member",
                         "lost",
                         "election",
                         "write",
                         "member"}) {
    CAPTURE(id);
    CHECK(fixture.run_lesson(*find_lesson(id)) < seconds(40));
    CHECK(fixture.runner.is_complete(*find_lesson(id)));
  }
}

TEST_CASE("a lesson can be completed after the user has injected other faults") {
  LessonFixture fixture;
  const Lesson& lesson = *find_lesson("election");
  fixture.runner.begin(lesson);
  fixture.advance(milliseconds(100));
  fixture.cluster.restore_all();
  fixture.cluster.partition(0);
  fixture.cluster.pause(1);
  fixture.advance(seconds(20));
  CHECK(fixture.run_lesson(lesson) < seconds(40));
}

TEST_CASE("a write to a partitioned leader ends with an unknown outcome") {
  LessonFixture fixture;
  const std::size_t leader = fixture.cluster.leader().value();
  std::optional<kv::Response> response;
  fixture.cluster.partition(leader);
  fixture.cluster.write(
      leader, {"colour", "red"}, [&](const auto& received) { response = received; });
  fixture.advance(seconds(10));
  REQUIRE(response);
  CHECK(std::holds_alternative<kv::UnknownOutcome>(*response));
}

TEST_CASE("each quiz has one correct answer and an explanation for every answer") {
  for (const Lesson& lesson : all_lessons()) {
    CAPTURE(lesson.id);
    CHECK(lesson.answers.size() >= 2);
    CHECK(lesson.answers.size() <= 3);
    CHECK(std::count_if(lesson.answers.begin(), lesson.answers.end(), [](const QuizAnswer& answer) {
            return answer.is_correct;
          }) == 1);
    for (const QuizAnswer& answer : lesson.answers) {
      CHECK(answer.explanation.size() > 20);
    }
    CHECK(std::count(lesson.text.begin(), lesson.text.end(), '.') +
              std::count(lesson.text.begin(), lesson.text.end(), '?') <=
          3);
  }
}

TEST_CASE("memory use stays constant for hours, even with a partitioned and a stopped node") {
  LessonFixture fixture;
  for (const Lesson& lesson : all_lessons()) {
    fixture.run_lesson(lesson);
  }
  fixture.cluster.partition(0);
  fixture.cluster.stop(1);
  fixture.advance(std::chrono::minutes(10));
  const std::size_t before = bytes_in_use();
  if (before == 0) {
    test::skip("this allocator does not report the bytes in use");
    return;
  }
  fixture.cluster.run_until(fixture.cluster.now() + std::chrono::hours(6));
  CHECK(bytes_in_use() < before + 64 * 1024);
}

}  // namespace graftd::lessons
