#include "net/etcd/gateway.hpp"

#include "core/kv/backup.hpp"
#include "net/base64.hpp"
#include "net/etcd/methods.hpp"
#include "test/net/etcd/node.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <doctest/doctest.h>

#include <array>
#include <set>
#include <string>
#include <vector>

using namespace graftd;
using namespace graftd::test;

namespace {

// Without the header, which has numbers of this cluster.
std::string told(const HttpResponse& response) {
  boost::json::value body = boost::json::parse(response.body);
  body.as_object().erase("header");
  return boost::json::serialize(body);
}

std::string error_of(const HttpResponse& response) {
  const boost::json::value body = boost::json::parse(response.body);
  return std::to_string(response.status) + " " + std::string(body.at("error").as_string());
}

}  // namespace

TEST_CASE("a key is written and read in etcd's words") {
  EtcdNode node;
  CHECK(told(node.ask("/kv/put", R"({"key":"YQ==","value":"MQ=="})")) == "{}");
  const HttpResponse read = node.ask("/kv/range", R"({"key":"YQ=="})");
  CHECK(read.status == 200);
  CHECK(read.body.find(R"("value":"MQ==")") != std::string::npos);
  CHECK(read.body.find(R"("count":"1")") != std::string::npos);
  CHECK(told(node.ask("/kv/range", R"({"key":"YQ==","count_only":true})")) == R"({"count":"1"})");
  CHECK(told(node.ask("/kv/deleterange", R"({"key":"YQ=="})")) == R"({"deleted":"1"})");
}

TEST_CASE("a put is a transaction only if it has options") {
  EtcdNode node;
  const auto is_transaction = [&](const std::string& options) {
    REQUIRE(node.ask("/kv/put", R"({"key":"YQ==","value":"MQ==")" + options + "}").status == 200);
    return std::holds_alternative<TransactionRequest>(node.requests.back());
  };
  CHECK_FALSE(is_transaction(""));
  CHECK(is_transaction(R"(,"prev_kv":true)"));
  CHECK(node.ask("/kv/range", R"({"key":"YQ=="})").body.find(R"("version":"2")") !=
        std::string::npos);
}

TEST_CASE("keys are sorted and sifted before they are cut") {
  EtcdNode node;
  for (const char* pair : {R"({"key":"YQ==","value":"Mw=="})",
                           R"({"key":"Yg==","value":"MQ=="})",
                           R"({"key":"Yw==","value":"Mg=="})"}) {
    node.ask("/kv/put", pair);
  }
  const auto first_by = [&](const std::string& options) {
    const HttpResponse answer =
        node.ask("/kv/range", R"({"key":"YQ==","range_end":"AA==","limit":1,)" + options + "}");
    return std::string(boost::json::parse(answer.body).at("kvs").at(0).at("key").as_string());
  };
  CHECK(first_by(R"("sort_target":"VALUE","sort_order":"ASCEND")") == "Yg==");
  CHECK(first_by(R"("sort_target":"VALUE","sort_order":"DESCEND")") == "YQ==");
  CHECK(first_by(R"("sort_order":"DESCEND")") == "Yw==");
}

TEST_CASE("what cannot be done is refused with the words that clients know") {
  EtcdNode node;
  const std::vector<std::array<std::string, 3>> rows = {
      {"/kv/put", "{}", "400 etcdserver: key is not provided"},
      {"/kv/put",
       R"({"key":"YQ==","ignore_value":true,"value":"MQ=="})",
       "400 etcdserver: value is provided"},
      {"/kv/put", R"({"key":"YQ==","ignore_value":true})", "400 etcdserver: key not found"},
      {"/kv/put", R"({"key":"YQ==","lease":"9"})", "404 etcdserver: requested lease not found"},
      {"/kv/put",
       R"({"key":"YQ==","value":")" + std::string(400, 'A') + "\"}",
       "400 etcdserver: request is too large"},
      {"/kv/range",
       R"({"key":"YQ==","revision":"99"})",
       "400 etcdserver: mvcc: required revision is a future revision"},
      {"/kv/txn",
       R"({"success":[{"request_put":{"key":"YQ=="}},{"request_delete_range":{"key":"YQ=="}}]})",
       "400 etcdserver: duplicate key given in txn request"},
      {"/lease/grant", R"({"TTL":"9000000001"})", "400 etcdserver: too large lease TTL"},
      {"/lease/revoke", R"({"ID":"9"})", "404 etcdserver: requested lease not found"},
      {"/auth/authenticate", "{}", "400 etcdserver: authentication is not enabled"}};
  for (const std::array<std::string, 3>& row : rows) {
    CAPTURE(row[1]);
    CHECK(error_of(node.ask(row[0], row[1])) == row[2]);
  }
  for (const char* wrong : {"{", "[]", R"({"key":"a"})", R"({"key":"YQ==","sort_order":7})"}) {
    CAPTURE(wrong);
    CHECK(node.ask("/kv/range", wrong).status == 400);
  }
  CHECK(node.ask("/kv/nothing", "{}").status == 404);
}

TEST_CASE("a transaction that reads more than can be told says so, also from within another") {
  EtcdNode node;
  for (int key = 0; key < 300; ++key) {
    node.ask("/kv/put",
             R"({"key":")" + encode_base64(std::to_string(key)) + R"(","value":")" +
                 encode_base64(std::string(100, 'x')) + "\"}");
  }
  const auto reading_all = [](int times) {
    std::string reads;
    for (int read = 0; read < times; ++read) {
      reads += R"(,{"request_range":{"key":"AA==","range_end":"AA=="}})";
    }
    return R"({"success":[)" + reads.substr(1) + "]}";
  };
  const auto within = [](const std::string& inner) {
    return R"({"success":[{"request_txn":)" + inner + "}]}";
  };
  CHECK(node.ask("/kv/txn", within(reading_all(2))).status == 200);
  for (const std::string& body : {reading_all(100), within(reading_all(100))}) {
    CHECK(error_of(node.ask("/kv/txn", body)).find("larger than 4 MiB") != std::string::npos);
  }
}

TEST_CASE("a watch begins with what it is told it has missed, and goes on") {
  EtcdNode node;
  const HttpResponse put = node.ask("/kv/put", R"({"key":"YQ==","value":"MQ=="})");
  const std::string revision(boost::json::parse(put.body).at("header").at("revision").as_string());
  const HttpResponse watch = node.ask(
      "/watch", R"({"create_request":{"key":"YQ==","start_revision":")" + revision + "\"}}");
  REQUIRE(watch.more);
  CHECK(node.more(watch).find(R"("created":true)") != std::string::npos);
  const std::string first = node.more(watch);
  CHECK(first.find(R"("value":"MQ==")") != std::string::npos);
  CHECK(first.ends_with("}\n"));
  CHECK(node.more(watch).empty());
}

TEST_CASE("requests of one watch are answered in their order") {
  EtcdNode node;
  const HttpResponse watch =
      node.ask("/watch",
               R"({"create_request":{"key":"YQ==","watch_id":"7"}})"
               R"({"create_request":{"key":"Yg==","watch_id":"7"}})"
               R"({"progress_request":{}}{"cancel_request":{"watch_id":"7"}})");
  CHECK(node.more(watch).find(R"("watch_id":"7","created":true)") != std::string::npos);
  CHECK(node.more(watch).find("duplicate watch ID") != std::string::npos);
  CHECK(node.more(watch).find(R"("watch_id":"-1")") != std::string::npos);
  CHECK(node.more(watch).find(R"("watch_id":"7","canceled":true)") != std::string::npos);
}

TEST_CASE("each sign of life has an answer, and then the answer ends") {
  EtcdNode node;
  node.ask("/lease/grant", R"({"ID":"7","TTL":"60"})");
  const HttpResponse alive = node.ask("/lease/keepalive", R"({"ID":"7"}{"ID":"8"})");
  CHECK(alive.body.find(R"("ID":"7","TTL":"60")") != std::string::npos);
  const std::string gone = node.more(alive);
  CHECK(gone.find(R"("ID":"8")") != std::string::npos);
  CHECK(gone.find("TTL") == std::string::npos);
}

TEST_CASE("a lock goes to the one who waits for it, and to no other") {
  EtcdNode node;
  for (const char* lease : {R"({"ID":"7","TTL":"60"})", R"({"ID":"8","TTL":"60"})"}) {
    node.ask("/lease/grant", lease);
  }
  const HttpResponse first = node.ask("/lock/lock", R"({"name":"bA==","lease":"7"})");
  CHECK(told(first) == R"({"key":"bC83"})");  // l/7
  HttpResponse second;
  node.begin("/lock/lock", R"({"name":"bA==","lease":"8"})", second);
  CHECK(second.status == 0);
  node.ask("/lock/unlock", R"({"key":"bC83"})");
  CHECK(told(second) == R"({"key":"bC84"})");
}

TEST_CASE("who leaves while it waits for a lock makes room for the next") {
  EtcdNode node;
  for (const char* lease : {R"({"ID":"7","TTL":"60"})", R"({"ID":"8","TTL":"60"})"}) {
    node.ask("/lease/grant", lease);
  }
  node.ask("/lock/lock", R"({"name":"bA==","lease":"7"})");
  HttpResponse second;
  node.begin("/lock/lock", R"({"name":"bA==","lease":"8"})", second);
  CHECK(node.ask("/kv/range", R"({"key":"bC84"})").body.find("kvs") != std::string::npos);
  node.leave();
  CHECK(node.ask("/kv/range", R"({"key":"bC84"})").body.find("kvs") == std::string::npos);
  CHECK(second.status == 0);
}

TEST_CASE("an election has one leader, who alone speaks for it") {
  EtcdNode node;
  CHECK(error_of(node.ask("/election/leader", R"({"name":"ZQ=="})")) == "500 election: no leader");
  const HttpResponse won = node.ask("/election/campaign", R"({"name":"ZQ==","value":"bWU="})");
  const std::string leader = boost::json::serialize(boost::json::parse(won.body).at("leader"));
  const std::string as_leader = R"({"value":"dXM=","leader":)" + leader + "}";
  CHECK(node.ask("/election/proclaim", as_leader).status == 200);
  CHECK(node.ask("/election/leader", R"({"name":"ZQ=="})").body.find("dXM=") != std::string::npos);
  const HttpResponse seen = node.ask("/election/observe", R"({"name":"ZQ=="})");
  CHECK(node.more(seen).find("dXM=") != std::string::npos);
  CHECK(node.ask("/election/resign", as_leader).status == 200);
  CHECK(error_of(node.ask("/election/proclaim", as_leader)) == "500 election: not leader");
}

TEST_CASE("a snapshot is a backup of a size that etcd's clients take") {
  EtcdNode node;
  node.ask("/kv/put", R"({"key":"YQ==","value":"MQ=="})");
  const HttpResponse saved = node.ask("/maintenance/snapshot", "{}");
  std::string file;
  for (std::string piece = saved.body; !piece.empty(); piece = node.more(saved)) {
    const boost::json::value blob = boost::json::parse(piece).at("result").at("blob");
    file += decode_base64(std::string(blob.as_string())).value();
  }
  CHECK(file.size() % 512 == 32);
  BackupReader reader;
  std::uint64_t keys = 0;
  const auto count = [&](const BackupPart& part) {
    const auto* cells = std::get_if<std::vector<Cell>>(&part);
    keys += cells != nullptr ? cells->size() : 0;
  };
  CHECK(!reader.read(file, count));
  CHECK(!reader.finish());
  CHECK(keys == 1);
}

TEST_CASE("a method with one request and a stream of responses ignores further requests") {
  EtcdNode node;
  const auto count_responses = [&](const std::string& body) {
    const HttpResponse snapshot = node.ask("/maintenance/snapshot", body);
    int responses = 1;
    while (!node.more(snapshot).empty()) {
      ++responses;
    }
    return responses;
  };
  CHECK(count_responses("{}{}") == count_responses("{}"));

  node.ask("/election/campaign", R"({"name":"ZQ==","value":"bWU="})");
  const HttpResponse observe = node.ask("/election/observe", R"({"name":"ZQ=="}{"name":"Zg=="})");
  CHECK(node.more(observe).find("bWU=") != std::string::npos);
}

TEST_CASE("a body is split into JSON objects, and the first invalid one is reported") {
  EtcdNode node;
  const std::string valid = R"( {"key":"YQ==","unknown":"}\"{"} )";
  const std::string deep = R"({"a":)" + std::string(32, '[') + std::string(32, ']') + "}";
  const std::vector<std::array<std::string, 3>> rows = {
      {"/kv/range", " \n", "400 etcdserver: key is not provided"},
      {"/kv/range", R"({"key":)", "400 invalid JSON: incomplete JSON"},
      {"/kv/range", deep, "400 invalid JSON: too deep"},
      {"/kv/range", valid + "x", "400 the body is not a JSON object"},
      {"/kv/range", R"({"key":"YQ"}{)", "400 invalid request: a bytes field is not valid base64"},
      {"/lease/keepalive", R"({"ID":"7"} {"ID"})", "400 invalid JSON: syntax error"}};
  for (const std::array<std::string, 3>& row : rows) {
    CAPTURE(row[1]);
    CHECK(error_of(node.ask(row[0], row[1])) == row[2]);
  }
  CHECK(node.ask("/kv/range", valid + "{broken").status == 200);
}

TEST_CASE("no two methods have one name or one path") {
  std::set<std::string_view> names;
  for (const EtcdMethod& method : etcd_methods()) {
    CHECK(names.insert(method.name).second);
    for (const std::string_view path : {method.path, method.also}) {
      CHECK((path.empty() || names.insert(path).second));
    }
  }
}
