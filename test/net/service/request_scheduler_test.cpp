#include "net/service/request_scheduler.hpp"

#include <boost/asio/io_context.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

// Tests the order in which requests reach the replica, and how many do at a time.

namespace graftd::service {

namespace {

// A scheduler whose replica responds on demand. Reading a key that starts with "large" is estimated
// at 4 MiB, and one that starts with "large scan" is read as a range.
class SchedulerFixture {
 public:
  using Account = std::shared_ptr<net::ClientAccount>;

  Account connect(const std::string& user) {
    Account account = budget_->open_account("10.0.0.1:1", [](net::Resource) {});
    account->identify(user, net::Trust::user);
    return account;
  }

  static kv::Request request_for(const std::string& key) {
    if (key.starts_with("large scan")) {
      return kv::RangeRequest{.range = kv::prefix_range(key)};
    }
    if (key == "write") {
      return kv::PutRequest{{{key, "v"}}};
    }
    if (key == "keep-alive") {
      return kv::KeepAliveRequest{{{1}}};
    }
    return kv::GetRequest{key};
  }

  void read(const Account& account,
            const std::string& key,
            auth::RequestPurpose purpose = auth::RequestPurpose::ordinary,
            net::Outbox* responses = nullptr) {
    scheduler_.schedule({request_for(key),
                         now + std::chrono::seconds(5),
                         {.op_id = {},
                          .account = account,
                          .purpose = purpose,
                          .client_deadline = client_deadline,
                          .encoding = encoding},
                         [this, key](const replica::ClientResponse& response) {
                           if (std::holds_alternative<kv::Error>(response.body)) {
                             rejected.push_back(key);
                           }
                         },
                         responses});
  }

  void respond_to_oldest() {
    const ResponseSink done = std::move(in_progress.front());
    in_progress.pop_front();
    done({.body = kv::NotFound{}});
  }

  void respond_to_newest() {
    const ResponseSink done = std::move(in_progress.back());
    in_progress.pop_back();
    done({.body = kv::NotFound{}});
  }

  // Ends the reads in progress, whose responses have memory reserved.
  void respond_to_all() {
    while (!in_progress.empty()) {
      respond_to_oldest();
    }
    loop.restart();
    loop.poll();
  }

  std::size_t memory_used() const { return budget_->stats().used.memory; }

  Instant now{};
  Instant client_deadline{};
  auth::ResponseEncoding encoding = auth::ResponseEncoding::binary;
  boost::asio::io_context loop;
  std::vector<std::string> started;
  std::vector<std::string> rejected;
  std::deque<ResponseSink> in_progress;

 private:
  static std::string key_of(const kv::Request& request) {
    if (std::holds_alternative<kv::KeepAliveRequest>(request)) {
      return "keep-alive";
    }
    if (std::holds_alternative<kv::PutRequest>(request)) {
      return "write";
    }
    const auto* range = std::get_if<kv::RangeRequest>(&request);
    return range != nullptr ? range->range.from : std::get<kv::GetRequest>(request).key;
  }

  RequestScheduler::Callbacks callbacks() {
    return {.now = [this] { return now; },
            .estimate_response_bytes = [](const kv::Request& request) -> std::uint64_t {
              return key_of(request).starts_with("large") ? 4 << 20 : 0;
            },
            .start_request =
                [this](kv::Request&& request, Instant, auth::RequestOrigin&&, ResponseSink&& done) {
                  started.push_back(key_of(request));
                  in_progress.push_back(std::move(done));
                }};
  }

  std::shared_ptr<net::ClientBudget> budget_ = std::make_shared<net::ClientBudget>();
  net::Mailbox mailbox_{loop};
  RequestScheduler scheduler_{loop, mailbox_, lane_limits({}), callbacks()};
};

}  // namespace

TEST_CASE_FIXTURE(SchedulerFixture, "a JSON response reserves memory for its escaped form") {
  const Account ann = connect("ann");
  const std::size_t idle = memory_used();
  read(ann, "large");
  CHECK(memory_used() - idle == 4U << 20U);
  respond_to_all();
  encoding = auth::ResponseEncoding::json;
  read(ann, "large");
  CHECK(memory_used() - idle > 8U << 20U);
  respond_to_all();
  CHECK(memory_used() == idle);
}

TEST_CASE_FIXTURE(SchedulerFixture, "a small request does not wait for large ones") {
  const Account ann = connect("ann");
  for (int i = 0; i < 100; ++i) {
    read(ann, "large");
  }
  read(ann, "small");
  CHECK(started == std::vector<std::string>{"large", "large", "small"});
  CHECK(memory_used() > 0);
  while (started.size() < 101) {
    REQUIRE(in_progress.size() <= 3);
    if (in_progress.empty()) {
      REQUIRE(loop.run_one() == 1);
    } else {
      respond_to_oldest();
    }
  }
  respond_to_all();
  CHECK(memory_used() == 0);
}

TEST_CASE_FIXTURE(SchedulerFixture, "users take turns, however many connections they have") {
  for (const std::string user : {"x", "y", "z"}) {  // With ann, they take all shares of the lane.
    read(connect(user), user);
  }
  for (int connection = 0; connection < 100; ++connection) {
    const Account ann = connect("ann");
    for (int i = 0; i < 50; ++i) {
      read(ann, "ann");
    }
  }
  read(connect("bob"), "bob");
  CHECK(started.size() == 1024);
  respond_to_newest();
  respond_to_newest();
  CHECK(started.back() == "bob");
}

TEST_CASE_FIXTURE(SchedulerFixture, "a keep-alive does not wait for its client's other requests") {
  const Account ann = connect("ann");
  for (int i = 0; i < 2000; ++i) {
    read(ann, "small");
  }
  read(ann, "keep-alive");
  CHECK(started.back() == "keep-alive");
}

TEST_CASE_FIXTURE(SchedulerFixture,
                  "a queue that advances holds requests for their clients' time") {
  const Account ann = connect("ann");
  client_deadline = now + std::chrono::seconds(10);
  for (int i = 0; i < 1024 + 10; ++i) {
    read(ann, "small");
  }
  for (int round = 0; round < 3; ++round) {
    now += std::chrono::seconds(3);
    respond_to_oldest();
  }
  CHECK(started.size() == 1024 + 3);
  CHECK(rejected.empty());
  now += std::chrono::seconds(3);
  respond_to_oldest();
  CHECK(rejected.size() == 7);
}

TEST_CASE_FIXTURE(SchedulerFixture, "a read waits behind long reads, but not for a lost quorum") {
  const Account ann = connect("ann");
  client_deadline = now + std::chrono::hours(1);
  for (int i = 0; i < 5; ++i) {
    read(ann, "large scan");
  }
  now += std::chrono::minutes(5);
  loop.run_one();
  CHECK(rejected.empty());
  in_progress.front()({.body = kv::Error{kv::ErrorCode::quorum_timeout, ""}});
  loop.run();
  CHECK(started.size() == 2);
  CHECK(rejected.size() == 4);
}

TEST_CASE_FIXTURE(SchedulerFixture, "reads wait for the responses of other clients to be sent") {
  std::vector<net::Charge> unsent(100);
  for (net::Charge& charge : unsent) {
    const Account other = connect("ann");
    charge = other->charge(net::MemoryUse::response, other->budget().options().limits.memory / 120);
  }
  read(connect("ann"), "large");
  read(connect("ann"), "large page", auth::RequestPurpose::next_page);
  CHECK(started.empty());
  read(connect("ann"), "large sort", auth::RequestPurpose::urgent_page);
  unsent.clear();
  loop.run();
  CHECK(started == std::vector<std::string>{"large sort", "large page", "large"});
}

TEST_CASE_FIXTURE(SchedulerFixture,
                  "reads have a guaranteed share if waiting would release no memory") {
  const Account ann = connect("ann");
  const net::Charge parsed_requests =
      ann->charge(net::Resource::memory, ann->budget().options().limits.memory / 10 * 9);
  const net::Charge unsent =
      ann->charge(net::MemoryUse::response, ann->budget().guaranteed_bytes());
  read(ann, "large first");
  read(ann, "large second");
  CHECK(started == std::vector<std::string>{"large first"});
}

TEST_CASE_FIXTURE(SchedulerFixture, "a burst of writes outlasts a pause of slow disks") {
  const Account ann = connect("ann");
  client_deadline = now + std::chrono::minutes(2);
  for (int i = 0; i < 1024 + 10; ++i) {
    read(ann, "write");
  }
  respond_to_oldest();
  now += std::chrono::seconds(20);
  const ResponseSink fail = std::exchange(in_progress.back(), [](const auto&) {});
  fail({.body = kv::UnknownOutcome{"timed out"}});
  CHECK(started.size() == 1024 + 2);
  CHECK(rejected.empty());
}

TEST_CASE_FIXTURE(SchedulerFixture, "the next page of a read does not wait for new reads") {
  const Account ann = connect("ann");
  for (int i = 0; i < 5; ++i) {
    read(ann, "large");
  }
  read(ann, "large page", auth::RequestPurpose::next_page);
  CHECK(started.back() == "large page");
}

TEST_CASE_FIXTURE(SchedulerFixture, "a user's scans delay neither other requests nor other users") {
  const Account ann = connect("ann");
  for (int i = 0; i < 5; ++i) {
    read(ann, "large scan");
  }
  read(ann, "large");
  read(connect("bob"), "large scan of bob");
  CHECK(started ==
        std::vector<std::string>{"large scan", "large scan", "large", "large scan of bob"});
}

TEST_CASE_FIXTURE(SchedulerFixture,
                  "a user who has filled the lane of writes leaves room for others") {
  const Account ann = connect("ann");
  const Account bob = connect("bob");
  for (int i = 0; i < 2000; ++i) {
    read(ann, "write");
  }
  REQUIRE(started.size() == 1024);
  for (int i = 0; i < 300; ++i) {
    read(bob, "small");
  }
  CHECK(std::ranges::count(started, "small") == 256);

  // The waiting requests get that room too, although none of ann's has ended.
  while (in_progress.size() > 1024) {
    respond_to_newest();
  }
  CHECK(std::ranges::count(started, "small") == 300);
  CHECK(std::ranges::count(started, "write") == 1024);
}

TEST_CASE_FIXTURE(SchedulerFixture, "any number of users take turns beside one who fills a lane") {
  const Account ann = connect("ann");
  for (int i = 0; i < 5; ++i) {
    read(ann, "large");
  }
  for (int i = 0; i < 10; ++i) {
    read(connect("user " + std::to_string(i)), "large of another");
  }
  while (std::ranges::count(started, "large of another") < 10) {
    REQUIRE(in_progress.size() == 5);  // Two of ann, and one each of three others.
    respond_to_newest();
    const std::size_t before = started.size();
    while (started.size() == before) {
      REQUIRE(loop.run_one() == 1);
    }
  }
  CHECK(std::ranges::count(started, "large") == 2);
  ann->close();
  respond_to_all();
}

TEST_CASE_FIXTURE(SchedulerFixture, "a large response keeps its place until its thread is done") {
  boost::asio::io_context worker_loop;
  net::Mailbox mailbox(worker_loop);
  net::Outbox responses(loop, mailbox);
  const Account ann = connect("ann");
  for (int i = 0; i < 3; ++i) {
    read(ann, "large", auth::RequestPurpose::ordinary, &responses);
  }
  respond_to_oldest();
  loop.run_one();
  CHECK(started.size() == 2);
  worker_loop.poll();
  loop.run();
  CHECK(started.size() == 3);
}

TEST_CASE_FIXTURE(SchedulerFixture, "the event loop runs between a large response and the next") {
  const Account ann = connect("ann");
  for (int i = 0; i < 3; ++i) {
    read(ann, "large");
  }
  respond_to_oldest();
  CHECK(started.size() == 2);
  loop.run();
  CHECK(started.size() == 3);
}

TEST_CASE_FIXTURE(SchedulerFixture, "a client that does not read its responses has to wait") {
  const Account ann = connect("ann");
  net::Charge unread =
      ann->charge(net::MemoryUse::response, ann->budget().options().limits.memory / 8 * 7);
  read(ann, "large of ann");
  read(connect("bob"), "large of bob");
  loop.run_one();
  CHECK(started == std::vector<std::string>{"large of bob"});
  unread.reset();
  loop.run();
  CHECK(started.back() == "large of ann");
}

TEST_CASE_FIXTURE(SchedulerFixture, "a waiting request ends with its connection or its deadline") {
  const Account ann = connect("ann");
  const Account closed = connect("ann");
  read(ann, "large");
  read(ann, "large");
  read(ann, "large of the open");
  read(closed, "large of the closed");
  read(closed, "large cleanup", auth::RequestPurpose::cleanup);
  closed->close();
  loop.run_one();
  CHECK(rejected == std::vector<std::string>{"large of the closed"});
  now += std::chrono::seconds(5);
  loop.run();
  CHECK(rejected.size() == 3);
  CHECK(started.size() == 2);
  respond_to_all();
  CHECK(memory_used() == 0);
}

}  // namespace graftd::service
