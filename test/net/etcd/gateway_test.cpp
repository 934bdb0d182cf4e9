#include "net/etcd/gateway.hpp"

#include "net/encoding/base64.hpp"
#include "net/etcd/methods.hpp"
#include "net/etcd/request_limits.hpp"
#include "store/etcd/snapshot_file.hpp"
#include "test/net/etcd/node.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <doctest/doctest.h>

#include <array>
#include <set>
#include <string>
#include <vector>

// Tests the etcd v3 API through its JSON gateway, against a single-node replica.

using namespace graftd::etcd;
using namespace graftd;
using namespace graftd::test;

namespace {

// Returns the JSON body without its "header" field, whose IDs and revision depend on the cluster.
std::string body_without_header(const http::Response& response) {
  boost::json::value body = boost::json::parse(response.body);
  body.as_object().erase("header");
  return boost::json::serialize(body);
}

// Returns the HTTP status and the error message as "STATUS message".
std::string error_text(const http::Response& response) {
  const boost::json::value body = boost::json::parse(response.body);
  return std::to_string(response.status) + " " + std::string(body.at("error").as_string());
}

}  // namespace

TEST_CASE("a key is written, read and deleted through the etcd API") {
  EtcdNode node;
  CHECK(body_without_header(node.call("/kv/put", R"({"key":"YQ==","value":"MQ=="})")) == "{}");
  const http::Response read = node.call("/kv/range", R"({"key":"YQ=="})");
  CHECK(read.status == 200);
  CHECK(read.body.find(R"("value":"MQ==")") != std::string::npos);
  CHECK(read.body.find(R"("count":"1")") != std::string::npos);
  CHECK(body_without_header(node.call("/kv/range", R"({"key":"YQ==","count_only":true})")) ==
        R"({"count":"1"})");
  CHECK(body_without_header(node.call("/kv/deleterange", R"({"key":"YQ=="})")) ==
        R"({"deleted":"1"})");
}

TEST_CASE("every method of the gateway refuses a condition in a header") {
  EtcdNode node;
  const std::size_t requests_before = node.requests.size();
  for (const Method& method : all_methods()) {
    if (method.path.empty()) {
      continue;
    }
    for (const char* header : {"if-match", "if-none-match", "if-unmodified-since"}) {
      INFO(std::string(method.path), " with ", std::string(header));
      const http::Response response = node.call(method.path, R"({"key":"YQ=="})", {{header, "*"}});
      REQUIRE(response.status == 400);
      CHECK(response.body.contains("If-Match"));
    }
  }
  CHECK(node.requests.size() == requests_before);
}

TEST_CASE("a put is a transaction only if it has options") {
  EtcdNode node;
  const auto is_transaction = [&](const std::string& options) {
    REQUIRE(node.call("/kv/put", R"({"key":"YQ==","value":"MQ==")" + options + "}").status == 200);
    return std::holds_alternative<kv::TxnRequest>(node.requests.back());
  };
  CHECK_FALSE(is_transaction(""));
  CHECK(is_transaction(R"(,"prev_kv":true)"));
  CHECK(node.call("/kv/range", R"({"key":"YQ=="})").body.find(R"("version":"2")") !=
        std::string::npos);
}

TEST_CASE("a range is sorted before its limit is applied") {
  EtcdNode node;
  for (const char* pair : {R"({"key":"YQ==","value":"Mw=="})",
                           R"({"key":"Yg==","value":"MQ=="})",
                           R"({"key":"Yw==","value":"Mg=="})"}) {
    node.call("/kv/put", pair);
  }
  const auto first_by = [&](const std::string& options) {
    const http::Response response =
        node.call("/kv/range", R"({"key":"YQ==","range_end":"AA==","limit":1,)" + options + "}");
    return std::string(boost::json::parse(response.body).at("kvs").at(0).at("key").as_string());
  };
  CHECK(first_by(R"("sort_target":"VALUE","sort_order":"ASCEND")") == "Yg==");
  CHECK(first_by(R"("sort_target":"VALUE","sort_order":"DESCEND")") == "YQ==");
  CHECK(first_by(R"("sort_order":"DESCEND")") == "Yw==");
}

TEST_CASE("invalid requests are rejected with etcd's error messages") {
  EtcdNode node;
  const std::vector<std::array<std::string, 3>> rows = {
      {"/kv/put", "{}", "400 etcdserver: key is not provided"},
      {"/kv/put",
       R"({"key":"YQ==","ignore_value":true,"value":"MQ=="})",
       "400 etcdserver: value is provided"},
      {"/kv/put", R"({"key":"YQ==","ignore_value":true})", "400 etcdserver: key not found"},
      {"/kv/put", R"({"key":"YQ==","lease":"9"})", "404 etcdserver: requested lease not found"},
      {"/kv/put",
       R"({"key":"YQ==","value":")" + std::string(2 << 20, 'A') + "\"}",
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
    CHECK(error_text(node.call(row[0], row[1])) == row[2]);
  }
  for (const char* body : {"{", "[]", R"({"key":"a"})", R"({"key":"YQ==","sort_order":7})"}) {
    CAPTURE(body);
    CHECK(node.call("/kv/range", body).status == 400);
  }
  CHECK(node.call("/kv/nothing", "{}").status == 404);
}

TEST_CASE("a put may overlap a delete without an upper bound, and both are in the history") {
  EtcdNode node;
  const std::string put = R"({"request_put":{"key":"Yg==","value":"MQ=="}})";
  const std::string del = R"({"request_delete_range":{"key":"YQ==","range_end":"AA=="}})";
  const auto exists_after = [&](const std::string& first, const std::string& second) {
    REQUIRE(node.call("/kv/txn", R"({"success":[)" + first + "," + second + "]}").status == 200);
    return node.call("/kv/range", R"({"key":"Yg=="})").body.find("MQ==") != std::string::npos;
  };
  CHECK_FALSE(exists_after(put, del));
  CHECK(exists_after(del, put));
  CHECK(exists_after(del, put));
  const http::Response watch =
      node.call("/watch", R"({"create_request":{"key":"Yg==","start_revision":"1"}})");
  node.next_chunk(watch);
  const boost::json::value response = boost::json::parse(node.next_chunk(watch));
  std::string types;
  for (const boost::json::value& event : response.at("result").at("events").as_array()) {
    types += event.as_object().contains("type") ? "D" : "P";
  }
  CHECK(types == "PDPDP");
}

TEST_CASE("the key size limit applies to every key and range end") {
  EtcdNode node;
  const std::vector<std::array<std::string, 3>> rows = {
      {"/kv/range", R"({"key":)", "}"},
      {"/kv/range", R"({"key":"YQ==","range_end":)", "}"},
      {"/kv/deleterange", R"({"key":)", "}"},
      {"/kv/txn", R"({"compare":[{"key":"YQ==","range_end":)", "}]}"},
      {"/kv/txn", R"({"failure":[{"request_txn":{"success":[{"request_range":{"key":)", "}}]}}]}"},
      {"/lock/lock", R"({"name":)", "}"},
      {"/lock/unlock", R"({"key":)", "}"},
      {"/election/leader", R"({"name":)", "}"},
      {"/election/resign", R"({"leader":{"key":)", "}}"},
      {"/auth/role/grant", R"({"name":"r","perm":{"key":)", "}}"}};
  const auto key_of_size = [](std::size_t size) {
    return '"' + net::encode_base64(std::string(size, 'k')) + '"';
  };
  for (const std::array<std::string, 3>& row : rows) {
    CAPTURE(row[1]);
    CHECK(error_text(node.call(row[0], row[1] + key_of_size(2 << 20) + row[2])) ==
          "400 etcdserver: request is too large");
  }
  // As in etcd, a read may be larger than a write.
  CHECK(node.call("/kv/range", R"({"range_end":"AA==","key":)" + key_of_size(1900 << 10) + "}")
            .status == 200);
}

TEST_CASE("a transaction returns more than 4 MiB, even when nested") {
  EtcdNode node;
  for (int key = 0; key < 300; ++key) {
    node.call("/kv/put",
              R"({"key":")" + net::encode_base64(std::to_string(key)) + R"(","value":")" +
                  net::encode_base64(std::string(100, 'x')) + "\"}");
  }
  const auto read_all_txn = [](int times) {
    std::string reads;
    for (int read = 0; read < times; ++read) {
      reads += R"(,{"request_range":{"key":"AA==","range_end":"AA=="}})";
    }
    return R"({"success":[)" + reads.substr(1) + "]}";
  };
  const auto nested = [](const std::string& inner) {
    return R"({"success":[{"request_txn":)" + inner + "}]}";
  };
  CHECK(node.call("/kv/txn", nested(read_all_txn(2))).status == 200);
  for (const std::string& body : {read_all_txn(100), nested(read_all_txn(100))}) {
    CHECK(node.call("/kv/txn", body).status == 200);
  }
}

TEST_CASE("a watch replays the events from its start revision and then waits") {
  EtcdNode node;
  const http::Response put = node.call("/kv/put", R"({"key":"YQ==","value":"MQ=="})");
  const std::string revision(boost::json::parse(put.body).at("header").at("revision").as_string());
  const http::Response watch = node.call(
      "/watch", R"({"create_request":{"key":"YQ==","start_revision":")" + revision + "\"}}");
  REQUIRE(watch.next_chunk);
  CHECK(node.next_chunk(watch).find(R"("created":true)") != std::string::npos);
  const std::string first = node.next_chunk(watch);
  CHECK(first.find(R"("value":"MQ==")") != std::string::npos);
  CHECK(first.ends_with("}\n"));
  CHECK(node.next_chunk(watch).empty());
}

TEST_CASE("the requests of one watch stream get their responses in order") {
  EtcdNode node;
  const http::Response watch =
      node.call("/watch",
                R"({"create_request":{"key":"YQ==","watch_id":"7"}})"
                R"({"create_request":{"key":"Yg==","watch_id":"7"}})"
                R"({"progress_request":{}}{"cancel_request":{"watch_id":"7"}})");
  CHECK(node.next_chunk(watch).find(R"("watch_id":"7","created":true)") != std::string::npos);
  CHECK(node.next_chunk(watch).find("duplicate watch ID") != std::string::npos);
  CHECK(node.next_chunk(watch).find(R"("watch_id":"-1")") != std::string::npos);
  CHECK(node.next_chunk(watch).find(R"("watch_id":"7","canceled":true)") != std::string::npos);
}

TEST_CASE("each keep-alive gets a response, without a TTL if the lease is unknown") {
  EtcdNode node;
  node.call("/lease/grant", R"({"ID":"7","TTL":"60"})");
  const http::Response alive = node.call("/lease/keepalive", R"({"ID":"7"}{"ID":"8"})");
  CHECK(alive.body.find(R"("ID":"7","TTL":"60")") != std::string::npos);
  const std::string not_found = node.next_chunk(alive);
  CHECK(not_found.find(R"("ID":"8")") != std::string::npos);
  CHECK(not_found.find("TTL") == std::string::npos);
}

TEST_CASE("a lock passes to the waiting client only when its holder unlocks it") {
  EtcdNode node;
  for (const char* lease : {R"({"ID":"7","TTL":"60"})", R"({"ID":"8","TTL":"60"})"}) {
    node.call("/lease/grant", lease);
  }
  const http::Response first = node.call("/lock/lock", R"({"name":"bA==","lease":"7"})");
  CHECK(body_without_header(first) == R"({"key":"bC83"})");  // The key is "l/7" in base64.
  http::Response second;
  node.start_call("/lock/lock", R"({"name":"bA==","lease":"8"})", second);
  CHECK(second.status == 0);
  node.call("/lock/unlock", R"({"key":"bC83"})");
  CHECK(body_without_header(second) == R"({"key":"bC84"})");
}

TEST_CASE("an election has one leader although its candidates fill several pages") {
  EtcdNode node;
  for (const char* lease : {"7", "8"}) {
    node.call("/lease/grant", std::string(R"({"TTL":"60","ID":")") + lease + "\"}");
  }
  REQUIRE(node.call("/election/campaign", R"({"name":"bA==","lease":"8"})").status == 200);
  // These candidates are newer than the leader "l/8", and sort before it.
  for (int batch = 0; batch < 5; ++batch) {
    kv::PutRequest put;
    for (int n = 0; n < 900; ++n) {
      put.pairs.push_back({"l/1" + std::to_string(1000 * batch + n), std::string(1000, 'v')});
    }
    node.submit_directly(put, [](const replica::ClientResponse&) {});
  }
  node.run_pending();
  const http::Response leader = node.call("/election/leader", R"({"name":"bA=="})");
  CHECK(boost::json::parse(leader.body).at("kv").at("key").as_string() == "bC84");
  http::Response second;
  node.start_call("/election/campaign", R"({"name":"bA==","lease":"7"})", second);
  node.call("/kv/deleterange", R"({"key":"bC8x","range_end":"bC8y"})");
  CHECK(second.status == 0);
  node.call("/lease/revoke", R"({"ID":"8"})");
  CHECK(second.status == 200);
}

TEST_CASE("a client that disconnects while waiting for a lock is removed from the queue") {
  EtcdNode node;
  for (const char* lease : {R"({"ID":"7","TTL":"60"})", R"({"ID":"8","TTL":"60"})"}) {
    node.call("/lease/grant", lease);
  }
  node.call("/lock/lock", R"({"name":"bA==","lease":"7"})");
  http::Response second;
  node.start_call("/lock/lock", R"({"name":"bA==","lease":"8"})", second);
  CHECK(node.call("/kv/range", R"({"key":"bC84"})").body.find("kvs") != std::string::npos);
  node.disconnect();
  CHECK(node.call("/kv/range", R"({"key":"bC84"})").body.find("kvs") == std::string::npos);
  CHECK(second.status == 0);
}

TEST_CASE("a lock call that is canceled during its put deletes its key, unless it is retried") {
  EtcdNode node;
  node.call("/lease/grant", R"({"ID":"7","TTL":"60"})");
  node.requests.clear();
  http::Request request;
  request.method = "POST";
  request.path = "/v3/lock/lock";
  request.body = R"({"name":"bA==","lease":"7"})";
  request.account = std::make_shared<net::ClientBudget>()->open_account("127.0.0.1:1", {});
  // Dropping the deferred response disconnects the client before the replica has run.
  etcd::handle_gateway_request(node.context(), request, [](const http::Response& response) {
    response.deferred([](const http::Response&) {});
  });
  bool is_retried = false;
  SUBCASE("no retry") {
    node.run_pending();
    CHECK(node.requests.size() == 2);  // The put and the delete.
  }
  SUBCASE("a retry with the same lease") {
    is_retried = true;
    CHECK(node.call("/lock/lock", request.body).status == 200);
  }
  const std::string range = node.call("/kv/range", R"({"key":"bC83"})").body;
  CHECK((range.find("kvs") != std::string::npos) == is_retried);
}

TEST_CASE("only the current leader of an election can proclaim") {
  EtcdNode node;
  CHECK(error_text(node.call("/election/leader", R"({"name":"ZQ=="})")) ==
        "500 election: no leader");
  const http::Response won = node.call("/election/campaign", R"({"name":"ZQ==","value":"bWU="})");
  const std::string leader = boost::json::serialize(boost::json::parse(won.body).at("leader"));
  const std::string as_leader = R"({"value":"dXM=","leader":)" + leader + "}";
  CHECK(node.call("/election/proclaim", as_leader).status == 200);
  CHECK(node.call("/election/leader", R"({"name":"ZQ=="})").body.find("dXM=") != std::string::npos);
  const http::Response observe = node.call("/election/observe", R"({"name":"ZQ=="})");
  CHECK(node.next_chunk(observe).find("dXM=") != std::string::npos);
  CHECK(node.call("/election/resign", as_leader).status == 200);
  CHECK(error_text(node.call("/election/proclaim", as_leader)) == "500 election: not leader");
}

TEST_CASE("a snapshot is a backup that ends with its checksum") {
  EtcdNode node;
  node.call("/kv/put", R"({"key":"YQ==","value":"MQ=="})");
  const http::Response saved = node.call("/maintenance/snapshot", "{}");
  std::string file;
  for (std::string chunk = saved.body; !chunk.empty(); chunk = node.next_chunk(saved)) {
    const boost::json::value blob = boost::json::parse(chunk).at("result").at("blob");
    file += net::decode_base64(std::string(blob.as_string())).value();
  }
  CHECK(store::etcd::SnapshotFile(file, store::etcd::SnapshotFile::Checksum::require)
            .summary()
            .key_count == 1);
}

TEST_CASE("a snapshot ends although the transport asks for more from within each write") {
  EtcdNode node;
  for (int i = 0; i < 4; ++i) {
    node.call("/kv/put", R"({"key":"YQ==","value":")" + std::string(200'000, 'A') + R"("})");
  }
  const http::Response snapshot = node.call("/maintenance/snapshot", "{}");
  std::vector<http::Chunk> chunks;
  const http::ChunkWriter write_chunk = [&](http::Chunk chunk) {
    if (!chunks.emplace_back(std::move(chunk)).last) {
      snapshot.next_chunk(write_chunk);
    }
  };
  snapshot.next_chunk(write_chunk);
  node.run_pending();
  REQUIRE(chunks.size() > 1);
  CHECK(chunks.back().last);
  CHECK(chunks.back().bytes.empty());  // An error would be reported here.
}

TEST_CASE("a method with one request and a stream of responses ignores further requests") {
  EtcdNode node;
  const auto count_responses = [&](const std::string& body) {
    const http::Response snapshot = node.call("/maintenance/snapshot", body);
    int responses = 1;
    while (!node.next_chunk(snapshot).empty()) {
      ++responses;
    }
    return responses;
  };
  CHECK(count_responses("{}{}") == count_responses("{}"));

  node.call("/election/campaign", R"({"name":"ZQ==","value":"bWU="})");
  const http::Response observe =
      node.call("/election/observe", R"({"name":"ZQ=="}{"name":"Zg=="})");
  CHECK(node.next_chunk(observe).find("bWU=") != std::string::npos);
}

TEST_CASE("a body is split into JSON objects, and the first invalid one is reported") {
  EtcdNode node;
  const std::string valid = R"( {"key":"YQ==","unknown":"}\"{"} )";
  const std::size_t depth = 2 * std::size_t{message_depth_max};
  const std::string deep = R"({"a":)" + std::string(depth, '[') + std::string(depth, ']') + "}";
  const std::vector<std::array<std::string, 3>> rows = {
      {"/kv/range", " \n", "400 etcdserver: key is not provided"},
      {"/kv/range", R"({"key":)", "400 invalid JSON: incomplete JSON"},
      {"/kv/range", deep, "400 invalid JSON: too deep"},
      {"/kv/range", valid + "x", "400 the body is not a JSON object"},
      {"/kv/range", R"({"key":"Y!"}{)", "400 invalid request: a bytes field is not valid base64"},
      {"/lease/keepalive", R"({"ID":"7"} {"ID"})", "400 invalid JSON: syntax error"}};
  for (const std::array<std::string, 3>& row : rows) {
    CAPTURE(row[1]);
    CHECK(error_text(node.call(row[0], row[1])) == row[2]);
  }
  CHECK(node.call("/kv/range", valid + "{broken").status == 200);
}

TEST_CASE("no two methods share a name or a path") {
  std::set<std::string_view> names;
  for (const Method& method : all_methods()) {
    CHECK(names.insert(method.name).second);
    for (const std::string_view path : {method.path, method.alias_path}) {
      CHECK((path.empty() || names.insert(path).second));
    }
  }
}
