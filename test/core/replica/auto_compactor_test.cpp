#include "core/replica/quota/auto_compactor.hpp"

#include "core/replica/quota/quota_monitor.hpp"
#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests automatic compaction of the MVCC history, and the log lines of the quota.

namespace graftd::replica {

namespace {

// A leader that has written one key ten times, and so is at revision 11.
struct AutoCompactorFixture : MemberFixture {
  AutoCompactorFixture() {
    elect();
    write(10);
  }

  void write(int count) {
    for (int i = 0; i < count; ++i) {
      execute(kv::Put{{{"k", "v"}}});
    }
  }

  // Runs the compactor and the monitor once and applies their proposals, if any. History from
  // `keep_from` on is pinned.
  void run(Revision keep_from = {json_safe_limit}) {
    compactor.advance(ctx, keep_from);
    monitor.advance(ctx);
    commit();
  }

  void set_quota(std::uint64_t bytes) {
    Configuration configuration = raft.state().configuration();
    configuration.members.begin()->second.quota_bytes = bytes;
    raft.propose_configuration(ctx, configuration, "update");
    commit();
  }

  // Returns the number of log lines so far whose message contains `text`.
  std::ptrdiff_t count_logged(std::string_view text) const {
    return std::ranges::count_if(out.events, [&](const event::Event& logged) {
      const auto* line = std::get_if<event::LogLine>(&logged.body);
      return line != nullptr && line->message.find(text) != std::string::npos;
    });
  }

  const kv::History& history = state.store().history();
  AutoCompactor compactor{options, raft, state};
  QuotaMonitor monitor{raft, state, compactor, recorder};
};

}  // namespace

TEST_CASE_FIXTURE(AutoCompactorFixture, "history is compacted only when it is old enough") {
  CHECK(options.history_retention > 10min);  // What kube-apiserver expects.
  run();
  wait(options.history_retention - 1s);
  write(5);
  run();
  CHECK(history.compacted() == Revision{});
  wait(1s);
  run();
  CHECK(history.compacted() == Revision{11});
  wait(options.history_retention);
  run();
  CHECK(history.compacted() == Revision{16});
}

TEST_CASE_FIXTURE(AutoCompactorFixture, "a restarted member keeps the history for a full period") {
  run();
  wait(options.history_retention);
  AutoCompactor restarted{options, raft, state};
  restarted.advance(ctx, {json_safe_limit});
  commit();
  CHECK(history.compacted() == Revision{});
}

TEST_CASE_FIXTURE(AutoCompactorFixture, "with an interval, compaction waits for its end") {
  options.history_retention = {};
  options.history_revisions = 3;
  options.compaction_interval = 5min;
  run();
  CHECK(history.compacted() == Revision{});
  wait(5min);
  run();
  write(5);
  wait(4min);
  run();
  CHECK(history.compacted() == Revision{8});
  wait(1min);
  run();
  CHECK(history.compacted() == Revision{13});
}

TEST_CASE_FIXTURE(AutoCompactorFixture, "automatic compaction can be turned off") {
  options.history_retention = {};
  run();
  wait(1000h);
  run();
  CHECK(history.compacted() == Revision{});
}

TEST_CASE_FIXTURE(AutoCompactorFixture,
                  "history is compacted by revisions, and freed when it is not pinned") {
  options.history_retention = {};
  options.history_revisions = 3;
  run();
  CHECK(history.compacted() == Revision{8});
  run({2});
  CHECK(history.size() == 10);
  run();
  CHECK(history.size() == 4);
}

TEST_CASE_FIXTURE(AutoCompactorFixture, "a nearly full store and forced compactions are logged") {
  set_quota(2000);
  run();
  CHECK(count_logged("80%") == 1);
  CHECK(count_logged("forced a compaction") == 0);
  for (int i = 0; i < 20; ++i) {
    write(1);
    run();
  }
  CHECK(count_logged("forced a compaction") == 1);
}

TEST_CASE_FIXTURE(AutoCompactorFixture, "an alarm below 90 percent clears in an idle cluster") {
  set_quota(10'000);
  CHECK(error_code(execute(kv::Put{{{"large", std::string(20'000, 'v')}}}).response) ==
        kv::ErrorCode::quota_exceeded);
  run();
  CHECK(state.store().quota().status().alarms.has(kv::AlarmType::no_space));
  wait(5s);
  run();
  CHECK(!state.store().quota().status().alarms.has(kv::AlarmType::no_space));
}

}  // namespace graftd::replica
