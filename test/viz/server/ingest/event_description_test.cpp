#include "viz/server/ingest/event_description.hpp"

#include "test/viz/fixture.hpp"

#include <boost/json.hpp>
#include <doctest/doctest.h>

#include <string>

// Tests the one-line, human-readable descriptions of events.

using namespace graftd::viz::ingest;
using namespace graftd;
using namespace graftd::test;

namespace {

std::string description_of(const std::string& node,
                           const std::string& type,
                           const std::string& details) {
  const boost::json::value d = boost::json::parse("{" + details + "}");
  return describe_event(d.as_object(),
                        stored_event({.node = node, .seq = 1, .type = type, .term = 1}));
}

}  // namespace

TEST_CASE("client events describe the call and its result") {
  CHECK(description_of("client3", "op.invoke", R"("op":"7","kind":"put","key":"k","val":"v")") ==
        "client3 calls put k = v");
  CHECK(description_of("client3", "op.invoke", R"("op":"8","kind":"get","key":"k")") ==
        "client3 calls get k");
  CHECK(description_of("client3", "op.return", R"("op":"8","status":"ok","val":"v")") ==
        "client3 receives ok = v");
  CHECK(description_of("client3", "op.return", R"("op":"7","status":"unknown")") ==
        "client3 receives unknown");
}

TEST_CASE("read.index describes the leadership check, then names the voters that confirmed it") {
  CHECK(description_of("n1", "read.index", R"("index":9,"acks":[])") ==
        "n1 confirms its leadership for a read at 9");
  CHECK(description_of("n1", "read.index", R"("index":9,"acks":["n2","n3"])") ==
        "n1 may read at 9: n2, n3 confirmed it");
}

TEST_CASE("a missing field is shown as a question mark, and an unknown type by its name") {
  CHECK(description_of("n1", "op.return", "") == "n1 receives ?");
  CHECK(description_of("n1", "read.index", "") == "n1 confirms its leadership for a read at ?");
  CHECK(description_of("n1", "new.thing", "") == "n1 emits new.thing");
}

TEST_CASE("snapshot events are described, and durations have a human-readable precision") {
  CHECK(description_of("n1", "snap.begin", R"("index":9)") == "n1 begins a snapshot up to 9");
  CHECK(description_of("n1", "snap.end", R"("index":9,"us":1234)") ==
        "n1 completes a snapshot up to 9, after 1.2 ms");
  CHECK(description_of("n1", "snap.install", R"("index":9,"from":"n2")") ==
        "n1 installs a snapshot up to 9 from n2");
  CHECK(description_of("n1", "log.compact", R"("to":7)") ==
        "n1 compacts its log up to 7, covered by a snapshot");
  CHECK(description_of("n1", "client.resp", R"("status":"ok","us":245987)") ==
        "n1 responds ok in 246 ms");
  CHECK(description_of("n1", "client.resp", R"("status":"ok","us":40)") ==
        "n1 responds ok in 40 us");
  CHECK(description_of("n1", "client.resp", R"("status":"ok","us":12345678)") ==
        "n1 responds ok in 12 s");
}

TEST_CASE("a request is described with its keys, its client and its outcome") {
  CHECK(description_of(
            "n1",
            "client.req",
            R"("kind":"watch","key":"a/","range_end":"a0","rev":2,"client":"10.0.0.7:5")") ==
        "n1 receives request: watch the keys from a/ to a0 at revision 2, from 10.0.0.7:5");
  CHECK(description_of("n1", "client.req", R"("kind":"list","key":"a","consistency":"local")") ==
        "n1 receives request: get a (serializable)");
  CHECK(
      description_of("n1", "client.req", R"("kind":"list","key":"\u0000","range_end":"\u0000")") ==
      "n1 receives request: list all keys");
  CHECK(description_of("n1", "client.resp", R"("status":"refused","us":40,"error":"compacted")") ==
        "n1 responds refused in 40 us: compacted");
}

TEST_CASE("the end of a lease is described with its cause and its keys") {
  const std::string ending = R"("index":43,"rev":4,"revoked_leases":[255],"keys":[{"key":"lock"}])";
  CHECK(description_of("n1", "txn.apply", ending + R"(,"changed":1,"expired":true)") ==
        "n1 sees that lease 00000000000000ff expired, and deleted lock at revision 4");
  CHECK(description_of("n1", "txn.apply", ending + R"(,"changed":3,"expired":false)") ==
        "n1 sees that lease 00000000000000ff was revoked, and deleted lock and 2 more keys at "
        "revision 4");
  CHECK(description_of("n1", "txn.apply", ending + R"(,"changed":1)") ==
        "n1 sees that lease 00000000000000ff ended, and deleted lock at revision 4");
}

TEST_CASE("AppendEntries and its replies are described by their content, not their kind") {
  CHECK(description_of(
            "n1", "msg.send", R"("to":"n2","kind":"AppendEntries","n":1,"prev_index":9)") ==
        "n1 sends to n2: 1 entry after 9");
  CHECK(description_of(
            "n1", "msg.recv", R"("from":"n2","kind":"AppendEntriesReply","ok":true,"match":9)") ==
        "n1 receives from n2: matches up to 9");
  CHECK(description_of(
            "n1", "msg.recv", R"("from":"n2","kind":"AppendEntriesReply","ok":false,"hint":3)") ==
        "n1 receives from n2: rejects entries, retry from 3");
}

TEST_CASE("a fault's description includes its targets and parameters") {
  const auto fault = [](const std::string& kind, const std::string& params) {
    return description_of(
        "chaos", "fault.begin", "\"kind\":\"" + kind + "\",\"params\":{" + params + "}");
  };
  CHECK(fault("partition", R"("node":"n1","peer":"n2")") ==
        "chaos fault begins: n1 partitioned from n2");
  CHECK(fault("isolate", R"("node":"n1","peer":"*","direction":"both","drop":"1.000000")") ==
        "chaos fault begins: n1 partitioned");
  CHECK(fault("partition", R"("node":"n1","peer":"n2","direction":"in")") ==
        "chaos fault begins: n2 cannot reach n1");
  CHECK(fault("partition", R"("node":"n1","peer":"*","direction":"out")") ==
        "chaos fault begins: n1 cannot reach any peer");
  CHECK(fault("delay", R"("node":"n1","peer":"*","delay_us":"50000","jitter_us":"1500")") ==
        "chaos fault begins: messages of n1 50 ms ± 1.5 ms late");
  CHECK(fault("loss", R"("node":"n1","peer":"n2","direction":"out","drop":"0.3","rpc":"vote")") ==
        "chaos fault begins: votes from n1 to n2 30% lost");
  CHECK(fault("rate", R"("text":"rate 1mbit on eth0")") ==
        "chaos fault begins: rate 1mbit on eth0");
  CHECK(
      description_of("chaos", "fault.end", R"("kind":"kill","params":{"node":"n1","peer":"*"})") ==
      "chaos fault ends: n1 killed");
  CHECK(description_of("n1", "fault.begin", R"("kind":"disk-full","params":{"space":"low"})") ==
        "n1 fault begins: disk of n1 nearly full");
  CHECK(description_of("n1", "fault.end", R"("kind":"delay")") == "n1 fault ends: delay");
}
