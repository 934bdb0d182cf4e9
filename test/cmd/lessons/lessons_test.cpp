#include "cmd/lessons/course.hpp"
#include "test/support.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <malloc.h>
#include <string>

namespace graftd::lessons {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct LessonFixture {
  SmallCluster cluster{std::chrono::hours(480'000),
                       [this](const sim::EventLine& line) { emitted_bytes += line.text.size(); }};
  LessonRunner runner{cluster};
  std::size_t emitted_bytes = 0;

  LessonFixture() { cluster.run_until(SmallCluster::bootstrap_time); }

  void advance(Duration time) {
    for (const Duration end = cluster.now() + time; cluster.now() < end;) {
      cluster.run_until(cluster.now() + milliseconds(25));
      runner.poll();
    }
  }

  // How long it took.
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
  return {.cluster = cluster,
          .leader = leader,
          .term = status.term,
          .initial_last = {status.last_index, status.last_term, status.log_hash}};
}

std::size_t bytes_in_use() { return mallinfo2().uordblks; }

}  // namespace

TEST_CASE("lessons begin with a cluster that is well") {
  const LessonFixture fixture;
  CHECK(fixture.cluster.is_healthy());
  CHECK(fixture.emitted_bytes > 0);
}

TEST_CASE("what a lesson has to show follows from its deed, and from nothing else") {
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
    CHECK(fixture.runner.completed_steps(lesson) == 0);
    CHECK(fixture.run_lesson(lesson) < seconds(20));
    CHECK(fixture.runner.is_complete(lesson));
  }
}

TEST_CASE("lessons can be gone through in any order and again") {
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

TEST_CASE("a lesson gets over what the learner does besides") {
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

TEST_CASE("who wrote what is thrown away is told that the outcome is not known") {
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

TEST_CASE("each question has one right answer, and a reason for every one") {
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

TEST_CASE("the cluster needs no more memory after hours, also with a node cut off or down") {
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
