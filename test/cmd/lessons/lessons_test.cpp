#include "cmd/lessons/course.hpp"
#include "test/support.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <malloc.h>
#include <string>

namespace graftd::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct Class {
  SmallCluster cluster{std::chrono::hours(480'000),
                       [this](const ToldLine& line) { told += line.text.size(); }};
  Course course{cluster};
  std::size_t told = 0;

  Class() { cluster.run_until(SmallCluster::founding); }

  void wait(Duration time) {
    for (const Duration end = cluster.now() + time; cluster.now() < end;) {
      cluster.run_until(cluster.now() + milliseconds(25));
      course.look();
    }
  }

  // How long it took.
  Duration go_through(const Lesson& lesson) {
    const Duration begun = cluster.now();
    course.begin(lesson);
    while (!course.passed(lesson) && cluster.now() < begun + std::chrono::minutes(2)) {
      wait(milliseconds(25));
    }
    return cluster.now() - begun;
  }
};

Scene scene_of(SmallCluster& cluster) {
  const std::size_t leader = cluster.leader().value();
  const StatusReport status = cluster.status(leader).value();
  return {.cluster = cluster,
          .leader = leader,
          .term = status.term,
          .before = {status.last, status.last_term, status.chain}};
}

std::size_t bytes_in_use() { return mallinfo2().uordblks; }

}  // namespace

TEST_CASE("lessons begin with a cluster that is well") {
  const Class room;
  CHECK(room.cluster.is_well());
  CHECK(room.told > 0);
}

TEST_CASE("what a lesson has to show follows from its deed, and from nothing else") {
  for (const Lesson& lesson : all_lessons()) {
    CAPTURE(lesson.id);
    Class room;
    const Scene scene = scene_of(room.cluster);
    for (int i = 0; i < 100; ++i) {
      room.wait(milliseconds(300));
      for (const Step& step : lesson.steps) {
        CAPTURE(step.text);
        CHECK_FALSE(step.seen(scene));
      }
    }
    CHECK(room.course.seen(lesson) == 0);
    CHECK(room.go_through(lesson) < seconds(20));
    CHECK(room.course.passed(lesson));
  }
}

TEST_CASE("lessons can be gone through in any order and again") {
  Class room;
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
    CHECK(room.go_through(*find_lesson(id)) < seconds(40));
    CHECK(room.course.passed(*find_lesson(id)));
  }
}

TEST_CASE("a lesson gets over what the learner does besides") {
  Class room;
  const Lesson& lesson = *find_lesson("election");
  room.course.begin(lesson);
  room.wait(milliseconds(100));
  room.cluster.mend_all();
  room.cluster.cut_off(0);
  room.cluster.pause(1);
  room.wait(seconds(20));
  CHECK(room.go_through(lesson) < seconds(40));
}

TEST_CASE("who wrote what is thrown away is told that the outcome is not known") {
  Class room;
  const std::size_t leader = room.cluster.leader().value();
  std::optional<Outcome> outcome;
  room.cluster.cut_off(leader);
  room.cluster.write(leader, {"colour", "red"}, [&](const auto& told) { outcome = told; });
  room.wait(seconds(10));
  REQUIRE(outcome);
  CHECK(std::holds_alternative<Unknown>(*outcome));
}

TEST_CASE("each question has one right answer, and a reason for every one") {
  for (const Lesson& lesson : all_lessons()) {
    CAPTURE(lesson.id);
    CHECK(lesson.replies.size() >= 2);
    CHECK(lesson.replies.size() <= 3);
    CHECK(std::count_if(lesson.replies.begin(), lesson.replies.end(), [](const Reply& it) {
            return it.right;
          }) == 1);
    for (const Reply& reply : lesson.replies) {
      CHECK(reply.why.size() > 20);
    }
    CHECK(std::count(lesson.text.begin(), lesson.text.end(), '.') +
              std::count(lesson.text.begin(), lesson.text.end(), '?') <=
          3);
  }
}

TEST_CASE("the cluster needs no more memory after hours, also with a node cut off or down") {
  Class room;
  for (const Lesson& lesson : all_lessons()) {
    room.go_through(lesson);
  }
  room.cluster.cut_off(0);
  room.cluster.stop(1);
  room.wait(std::chrono::minutes(10));
  const std::size_t before = bytes_in_use();
  if (before == 0) {
    test::skip("this allocator does not report the bytes in use");
    return;
  }
  room.cluster.run_until(room.cluster.now() + std::chrono::hours(6));
  CHECK(bytes_in_use() < before + 64 * 1024);
}

}  // namespace graftd::sim
