#include "net/rest/probes.hpp"

#include "test/net/rest/fixture.hpp"

#include <doctest/doctest.h>

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

// Tests /livez, /readyz and /health against a scripted replica.

namespace graftd::test {

namespace {

// A healthy follower whose reads wait until the test completes them.
struct ProbedNode {
  void start(const std::string& target) {
    prober.handle(parse_call(make_request("GET", target)),
                  loop_stall,
                  status.service,
                  [this](const http::Response& response) {
                    responses.push_back(std::to_string(response.status) + " " + response.body);
                  });
  }

  void complete_reads() {
    for (const auto& done : std::exchange(reads, {})) {
      done({.body = read_result});
    }
  }

  // Returns the status and the body of the response.
  std::string get(const std::string& target) {
    start(target);
    complete_reads();
    return std::exchange(responses, {}).at(0);
  }

  using Done = std::function<void(const replica::ClientResponse&)>;

  kv::StatusResponse status;
  kv::Response read_result = kv::NotFound{};
  Duration loop_stall{};
  std::vector<Done> reads;
  std::vector<std::string> responses;
  rest::Prober prober{[this](const kv::Request& request, Duration, const Done& done) {
    std::holds_alternative<kv::StatusRequest>(request) ? done({.body = status})
                                                       : reads.push_back(done);
  }};
};

}  // namespace

TEST_CASE_FIXTURE(ProbedNode, "the probes of a healthy node have etcd's bodies") {
  CHECK(get("/livez?unknown") == "200 ok\n");
  CHECK(get("/readyz") == "200 ok\n");
  CHECK(get("/health") == R"(200 {"health":"true","reason":""})");
  CHECK(get("/livez?verbose") == "200 [+]serializable_read ok\nok\n");
  CHECK(get("/readyz?verbose&exclude=data_corruption&exclude=non_learner&exclude=unknown") ==
        "200 [+]serializable_read ok\n[+]linearizable_read ok\nok\n");
  status.service = assess_service({.disk_space = DiskSpace::low});
  CHECK(get("/readyz?verbose")
            .ends_with("\nwarning: this member, or a voter that it needs for a quorum, cannot "
                       "write: it has no disk space, or its files were deleted\nok\n"));
}

TEST_CASE_FIXTURE(ProbedNode, "a node that cannot write is ready, but not healthy") {
  SUBCASE("full disk") {
    status.service = assess_service({.disk_space = DiskSpace::low});
    CHECK(get("/health") == "503 {\"health\":\"false\",\"reason\":\"DISK FULL\"}\n");
  }
  SUBCASE("frozen disk") {
    status.service = assess_service({.is_disk_stalled = true});
    CHECK(get("/health") == "503 {\"health\":\"false\",\"reason\":\"DISK STALLED\"}\n");
  }
  CHECK(get("/readyz") == "200 ok\n");
  CHECK(get("/health?exclude=NOSPACE&serializable=true").starts_with("200"));
}

TEST_CASE_FIXTURE(ProbedNode, "a recovering node is live, but passes no check of local reads") {
  status.service = assess_service({.has_recovered = false});
  CHECK(get("/livez") == "200 ok\n");
  for (const char* target : {"/readyz", "/readyz/serializable_read", "/health?serializable=true"}) {
    const std::string response = get(target);
    CHECK(response.starts_with("503"));
    CHECK(response.find("this member is recovering") != std::string::npos);
  }
}

TEST_CASE_FIXTURE(ProbedNode, "/readyz needs a caught-up voter that is in contact with a leader") {
  const std::vector<ServiceFacts> unready = {{.leader_contact = LeaderContact::absent},
                                             {.leader_contact = LeaderContact::lost},
                                             {.membership = ServiceFacts::Membership::learner},
                                             {.membership = ServiceFacts::Membership::none},
                                             {.is_caught_up = false}};
  std::set<std::string> reasons;
  for (const ServiceFacts& facts : unready) {
    status.service = assess_service(facts);
    CHECK(reasons.insert(get("/readyz")).first->starts_with("503 "));
    CHECK(get("/readyz?exclude=linearizable_read&exclude=non_learner") == "200 ok\n");
    CHECK(get("/health?serializable=true").starts_with("200 "));
    CHECK(get("/livez") == "200 ok\n");
  }
  CHECK(reasons.size() == 5);
}

TEST_CASE_FIXTURE(ProbedNode, "/health accepts a learner but needs a leader and a read") {
  status.service = {ServiceState::learner};
  CHECK(get("/readyz/non_learner") == "503 [-]non_learner failed: not supported for learner\n\n");
  CHECK(get("/health").starts_with("200 "));
  read_result = kv::UnknownOutcome{};
  CHECK(get("/health").starts_with(R"(503 {"health":"false","reason":"RANGE ERROR:)"));
  CHECK(get("/readyz/linearizable_read").starts_with("503 "));
  status.service.add(ServiceState::no_leader);
  CHECK(get("/health").starts_with(R"(503 {"health":"false","reason":"RAFT NO LEADER"})"));
}

TEST_CASE_FIXTURE(ProbedNode,
                  "in every state, a member is live and its probes give the state's reason") {
  for (const ServiceState state : all_service_states()) {
    CAPTURE(name_of(state));
    status.service = {state};
    CHECK(get("/livez") == "200 ok\n");
    CHECK(get("/readyz?verbose").find(reason_for(state)) != std::string::npos);
    CHECK(get("/health?verbose").find(R"("service":")" + std::string(name_of(state))) !=
          std::string::npos);
    if (!status.service.is_serving()) {
      CHECK(get("/readyz").starts_with("503 "));
    }
  }
}

TEST_CASE_FIXTURE(ProbedNode, "a reload does not fail the liveness form of /health") {
  status.service = assess_service({.condition = Condition::reloading, .is_store_open = false});
  CHECK(get("/health?serializable=true").starts_with("200 "));
  CHECK(get("/health").starts_with("503 "));
}

TEST_CASE_FIXTURE(ProbedNode, "every probe fails if the event loop hangs") {
  loop_stall = std::chrono::seconds(61);
  for (const char* target : {"/livez", "/readyz", "/health?serializable=true"}) {
    CHECK(get(target).starts_with("503 "));
    CHECK(get(target).find("has made no progress for 61 s; restart it") != std::string::npos);
  }
}

TEST_CASE_FIXTURE(ProbedNode, "concurrent probes share a read that began after they arrived") {
  for (int count = 0; count < 100; ++count) {
    start("/readyz");
  }
  complete_reads();
  CHECK(responses.size() == 1);
  CHECK(reads.size() == 1);
  complete_reads();
  CHECK(responses.size() == 100);
}

}  // namespace graftd::test
