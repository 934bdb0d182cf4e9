#include "core/replica/replica_loop.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

// Tests the order in which Loop executes a replica's effects, in particular around disk writes.

namespace graftd::replica {

namespace {

// A replica with callbacks that record the executed effects in order. A log write completes only
// when the test calls Loop::on_log_written().
class LoopHarness {
 public:
  explicit LoopHarness(event::TraceLevel trace = event::TraceLevel::core)
      : replica_(
            {{"c"}, {"n0"}, {1}, {1}}, make_options(trace), make_recovered(), timestamps_at(0)) {}

  Callbacks callbacks() {
    return {.now = [this] { return timestamps_at(now_ms_); },
            .write_log = [this](const raft::LogWrite&) { log_ += "write "; },
            .send =
                [this](const raft::Message& message) {
                  log_ += std::string(raft::kind_name(message.body)) + " ";
                },
            .respond =
                [this](const ClientResponse&) {
                  log_ += "answer ";
                  if (const auto callback = std::exchange(on_response_, nullptr)) {
                    callback();
                  }
                },
            .emit = [this](const std::vector<event::Event>&) { log_ += "tell "; },
            .schedule_flush = [this] { flush_scheduled_ = true; },
            .schedule_tick = [this](Instant at) { tick_at_ = at; }};
  }

  static Options make_options(event::TraceLevel trace) {
    Options options;
    options.trace = trace;
    return options;
  }

  // Returns a log with two voters, so that an election requires messages.
  static RecoveredState make_recovered() {
    RecoveredState recovered = bootstrap({"n0"}, {MemberRole::voter, "h:1", "h:2", {1}, false});
    Configuration configuration;
    configuration.members[{"n0"}] = {MemberRole::voter, "h:1", "h:2", {1}, false};
    configuration.members[{"n1"}] = {MemberRole::voter, "h:3", "h:4", {2}, false};
    recovered.entries[0].payload = kv::encode_command(kv::ChangeConfiguration{configuration});
    recovered.entries[0].log_hash = next_log_hash({}, {1}, recovered.entries[0].payload);
    return recovered;
  }

  static Timestamps timestamps_at(std::int64_t ms) {
    return {Instant(std::chrono::milliseconds(ms)), WallInstant(std::chrono::milliseconds(ms))};
  }

  // Returns and clears the space-separated record of effects. "tell" stands for emitted events and
  // "answer" for a client response.
  std::string drain_log() { return std::exchange(log_, ""); }

  // Fires the election timer, delivers the votes of n1, and commits the leader's first entry.
  void become_leader(Loop& loop);

  Replica replica_;
  std::int64_t now_ms_ = 0;
  bool flush_scheduled_ = false;
  Instant tick_at_;
  std::string log_;
  std::function<void()> on_response_;
};

raft::Message from_peer(raft::MessageBody body, Term term) {
  return {{"n1"}, {"n0"}, {{1}, 1}, {}, term, std::move(body)};
}

void LoopHarness::become_leader(Loop& loop) {
  now_ms_ = 10'000;
  loop.tick();
  loop.flush();
  loop.step(raft::ReceivedMessage{from_peer(
      raft::VoteReply{.pre_vote = true, .granted = true, .last_index = {1}, .last_term = {1}},
      {1})});
  loop.flush();
  loop.on_log_written(Duration(1));
  loop.step(raft::ReceivedMessage{from_peer(
      raft::VoteReply{.pre_vote = false, .granted = true, .last_index = {1}, .last_term = {1}},
      {2})});
  loop.flush();
  loop.on_log_written(Duration(1));
  loop.step(
      raft::ReceivedMessage{from_peer(raft::AppendReply{.accepted = true, .match = {1}}, {2})});
  loop.flush();
  loop.step(
      raft::ReceivedMessage{from_peer(raft::AppendReply{.accepted = true, .match = {2}}, {2})});
  loop.flush();
  drain_log();
}

}  // namespace

TEST_CASE("V1: a vote is sent only after it is durable, and its events are emitted after that") {
  LoopHarness harness;
  Loop loop(harness.replica_, harness.callbacks());
  loop.step(raft::ReceivedMessage{from_peer(raft::VoteRequest{false, false, {9}, {9}}, {9})});
  CHECK(harness.flush_scheduled_);
  CHECK(harness.drain_log().empty());
  loop.flush();
  CHECK(harness.drain_log() == "write ");
  loop.on_log_written(Duration(5));
  CHECK(harness.drain_log() == "RequestVoteReply tell ");
}

TEST_CASE("inputs that arrive during a log write wait for their own write, in order") {
  LoopHarness harness;
  Loop loop(harness.replica_, harness.callbacks());
  loop.step(raft::ReceivedMessage{from_peer(raft::VoteRequest{false, false, {9}, {9}}, {9})});
  loop.flush();
  CHECK(harness.drain_log() == "write ");
  loop.step(raft::ReceivedMessage{from_peer(raft::VoteRequest{false, false, {9}, {9}}, {10})});
  loop.flush();
  CHECK(harness.drain_log().empty());
  loop.on_log_written(Duration(5));
  CHECK(harness.drain_log() == "RequestVoteReply tell write ");
  loop.on_log_written(Duration(5));
  CHECK(harness.drain_log() == "RequestVoteReply tell ");
}

TEST_CASE("G6: a response that does not depend on the disk does not wait for a log write") {
  LoopHarness harness;
  Loop loop(harness.replica_, harness.callbacks());
  loop.step(raft::ReceivedMessage{from_peer(raft::VoteRequest{false, false, {9}, {9}}, {9})});
  loop.flush();
  harness.drain_log();
  loop.step(ClientRequest{{1}, kv::StatusRequest{}, Instant::max(), ""});
  loop.flush();
  CHECK(harness.drain_log() == "answer ");
}

TEST_CASE("D8: events buffered while the disk is full are limited, and the rest become a gap") {
  LoopHarness harness;
  std::vector<event::Event> emitted;
  Callbacks callbacks = harness.callbacks();
  callbacks.emit = [&](std::vector<event::Event> events) {
    emitted.insert(emitted.end(), events.begin(), events.end());
  };
  Loop loop(harness.replica_, std::move(callbacks));
  loop.step(raft::ReceivedMessage{from_peer(raft::VoteRequest{false, false, {9}, {9}}, {9})});
  loop.flush();
  constexpr std::uint64_t event_count = 70'000;
  for (std::uint64_t i = 0; i < event_count; ++i) {
    loop.step(ExternalEvent{event::NodeStop{.reason = "no", .error = ""}});
  }
  loop.on_log_written(Duration(5));
  loop.flush();
  CHECK(emitted.size() > 65'000);
  CHECK(emitted.size() < event_count);
  const auto* gap = std::get_if<event::TraceGap>(&emitted.back().body);
  REQUIRE(gap != nullptr);
  CHECK(gap->from == emitted[emitted.size() - 2].seq + 1);
  CHECK(gap->to == emitted.back().seq - 1);
}

TEST_CASE("the tick is scheduled for the replica's deadline and rescheduled when that changes") {
  LoopHarness harness;
  Loop loop(harness.replica_, harness.callbacks());
  CHECK(harness.tick_at_ == harness.replica_.deadline());
  harness.now_ms_ =
      std::chrono::duration_cast<std::chrono::milliseconds>(harness.tick_at_.time_since_epoch())
          .count() +
      1;
  loop.tick();
  loop.flush();
  CHECK(harness.drain_log().starts_with("PreVote "));
  CHECK(harness.tick_at_ == harness.replica_.deadline());
  CHECK(harness.tick_at_ > LoopHarness::timestamps_at(harness.now_ms_).mono);
}

TEST_CASE("a request submitted from a response callback also gets a response") {
  LoopHarness harness;
  Loop loop(harness.replica_, harness.callbacks());
  const auto submit = [&](std::uint64_t id) {
    loop.step(ClientRequest{{id}, kv::StatusRequest{}, Instant::max(), ""});
  };
  harness.on_response_ = [&] { submit(2); };
  submit(1);
  loop.flush();
  CHECK(harness.drain_log() == "answer ");
  CHECK(harness.flush_scheduled_);
  loop.flush();
  CHECK(harness.drain_log() == "answer ");
}

TEST_CASE("the writes and reads of one batch reach a peer in one message") {
  LoopHarness harness;
  std::vector<raft::AppendRequest> sent;
  Callbacks callbacks = harness.callbacks();
  callbacks.send = [&](const raft::Message& message) {
    sent.push_back(std::get<raft::AppendRequest>(message.body));
  };
  {
    Loop election_loop(harness.replica_, harness.callbacks());
    harness.become_leader(election_loop);
  }
  Loop loop(harness.replica_, std::move(callbacks));
  const auto submit = [&](std::uint64_t id, kv::Request request) {
    loop.step(ClientRequest{{id}, std::move(request), Instant::max(), ""});
  };
  submit(1, kv::PutRequest{{{"k", "1"}}});
  submit(2, kv::GetRequest{"k"});
  submit(3, kv::PutRequest{{{"k", "2"}}});
  submit(4, kv::GetRequest{"k"});
  CHECK(harness.flush_scheduled_);
  CHECK(sent.empty());
  loop.flush();
  REQUIRE(sent.size() == 1);
  CHECK(sent[0].entries.size() == 2);
  CHECK(sent[0].round == 1);
}

TEST_CASE("a read by itself schedules a flush and starts a heartbeat round") {
  LoopHarness harness;
  Loop loop(harness.replica_, harness.callbacks());
  harness.become_leader(loop);
  harness.flush_scheduled_ = false;
  loop.step(ClientRequest{{1}, kv::GetRequest{"k"}, Instant::max(), ""});
  CHECK(harness.flush_scheduled_);
  loop.flush();
  CHECK(harness.drain_log() == "AppendEntries ");
}

TEST_CASE("a message sent at the end of a batch has the batch's request as its cause") {
  LoopHarness harness(event::TraceLevel::full);
  std::vector<event::Event> emitted;
  Callbacks callbacks = harness.callbacks();
  callbacks.emit = [&](std::vector<event::Event> events) {
    std::ranges::move(events, back_inserter(emitted));
  };
  Loop loop(harness.replica_, std::move(callbacks));
  harness.become_leader(loop);
  loop.step(ClientRequest{{1}, kv::PutRequest{{{"k", "1"}}}, Instant::max(), ""});
  loop.flush();
  loop.on_log_written(Duration(1));
  for (const kv::Request& request :
       {kv::Request(kv::GetRequest{"k"}), kv::Request(kv::PutRequest{{{"k", "2"}}})}) {
    emitted.clear();
    loop.step(ClientRequest{{2}, request, Instant::max(), ""});
    loop.flush();
    if (loop.is_writing()) {
      loop.on_log_written(Duration(1));
    }
    REQUIRE(event::describe(emitted.front().body).type == "client.req");
    const auto sent = std::ranges::find(emitted, "msg.send", [](const event::Event& event) {
      return event::describe(event.body).type;
    });
    REQUIRE(sent != emitted.end());
    CHECK(sent->cause == emitted.front().seq);
  }
}

}  // namespace graftd::replica
