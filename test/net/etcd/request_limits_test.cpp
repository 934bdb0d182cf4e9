#include "net/etcd/request_limits.hpp"

#include "core/base/bytes.hpp"
#include "net/encoding/base64.hpp"
#include "net/etcd/json.hpp"
#include "net/etcd/methods.hpp"
#include "net/service/overload.hpp"

#include <doctest/doctest.h>

#include <expected>
#include <google/protobuf/util/json_util.h>
#include <string>

// Tests the limits on parsing etcd requests, and the conversion between JSON and protobuf.

namespace graftd::etcd {

namespace {

namespace pb = etcdserverpb;

const std::string too_many_operations = "etcdserver: too many operations in txn request";
const std::string too_large = "etcdserver: request is too large";

std::string repeat_text(const std::string& text, std::size_t times) {
  std::string result;
  for (std::size_t i = 0; i < times; ++i) {
    result += text;
  }
  return result;
}

// Returns a length-delimited protobuf field.
std::string wire_field(std::uint64_t number, const std::string& content) {
  std::string bytes;
  ByteWriter out(bytes);
  out.varint(number << 3 | 2);
  out.text(content);
  return bytes;
}

std::shared_ptr<net::ClientAccount> make_account(std::size_t memory_bytes = 1 << 30) {
  return std::make_shared<net::ClientBudget>(service::budget_for_memory(memory_bytes))
      ->open_account("127.0.0.1:1", {});
}

std::expected<void, grpc::Status> decode_binary(const std::string& bytes, ProtoMessage& request) {
  net::Charge memory;
  return decode_request(bytes, Options(), *make_account(), memory, request);
}

template <class Request>
std::string binary_error(const std::string& bytes) {
  Request request;
  return decode_binary(bytes, request).error_or(grpc::Status{}).message;
}

// Returns the first request of `body` as JSON, or the error message.
std::string reencode_json(std::string_view path, const std::string& body) {
  net::Charge memory;
  const auto parsed =
      parse_json_requests(body, *find_method_by_path(path), Options(), *make_account(), memory);
  return parsed ? to_json(*parsed->front()) : parsed.error().message;
}

}  // namespace

TEST_CASE("a protobuf request with too many fields is rejected before it is parsed") {
  const std::string empty_operations = repeat_text(wire_field(2, ""), 100'000);
  pb::TxnRequest request;
  CHECK(decode_binary(empty_operations, request).error().message == too_many_operations);
  CHECK(request.success_size() == 0);
  CHECK(binary_error<pb::TxnRequest>(wire_field(2, wire_field(4, empty_operations))) ==
        too_many_operations);
  CHECK(binary_error<pb::PutRequest>(repeat_text(wire_field(15, ""), 100'000)) == too_large);
  const std::string packed_filters = wire_field(5, std::string(100'000, '\0'));
  CHECK(binary_error<pb::WatchRequest>(wire_field(1, packed_filters)) == too_large);
  CHECK(binary_error<pb::AuthUserRequest>(wire_field(1, std::string(5000, 'n'))) == too_large);
}

TEST_CASE("the largest valid transaction passes the limit on fields") {
  pb::RangeRequest range;
  range.set_key("a");
  range.set_range_end("b");
  std::string fields = range.SerializeAsString();
  for (char number = 3; number <= 13; ++number) {
    fields += {static_cast<char>(number << 3), 1};
  }
  CHECK(binary_error<pb::TxnRequest>(repeat_text(wire_field(2, wire_field(1, fields)), 1000)) ==
        "");
}

TEST_CASE("transactions may be nested as deeply and widely as in etcd") {
  const auto nested = [](const std::string& txn) { return wire_field(2, wire_field(4, txn)); };
  std::string deep;
  for (int depth = 0; depth < 128; ++depth) {
    deep = nested(deep);
    CHECK(binary_error<pb::TxnRequest>(deep) == "");
  }
  const std::string reads = repeat_text(wire_field(2, wire_field(1, wire_field(1, "a"))), 64);
  CHECK(binary_error<pb::TxnRequest>(repeat_text(nested(repeat_text(nested(reads), 32)), 32)) ==
        "");
}

TEST_CASE("the memory for a nested transaction is reserved before it is parsed") {
  const std::string reads = repeat_text(wire_field(2, wire_field(1, wire_field(1, "a"))), 100);
  const std::string txn = repeat_text(wire_field(2, wire_field(4, reads)), 100);
  pb::TxnRequest first;
  pb::TxnRequest second;
  const auto account = make_account(20 << 20);
  net::Charge held;
  net::Charge refused;
  REQUIRE(decode_request(txn, Options(), *account, held, first));
  CHECK(held.amount() > 3 * first.SpaceUsedLong());
  CHECK(decode_request(txn, Options(), *account, refused, second).error().code ==
        grpc::StatusCode::resource_exhausted);
  CHECK(second.success_size() == 0);
  const auto json = parse_json_requests(
      to_json(first), *find_method_by_path("/kv/txn"), Options(), *account, refused);
  CHECK(json.error().code == grpc::StatusCode::resource_exhausted);
}

TEST_CASE("large unknown fields are accepted and dropped") {
  pb::RangeRequest request;
  CHECK(decode_binary(wire_field(1, "a") + wire_field(99, std::string(1 << 20, 'x')), request));
  CHECK(request.ByteSizeLong() == 3);
}

TEST_CASE("a JSON body with too many values or requests is rejected") {
  CHECK(reencode_json("/watch", repeat_text("{}", 1 << 20)) == too_large);
  CHECK(reencode_json("/watch", repeat_text("{}", json_requests_max)) == "{}");
  CHECK(reencode_json("/watch", repeat_text("{}", json_requests_max + 1))
            .starts_with("the body has more than"));
  CHECK(reencode_json("/kv/txn", R"({"success":[)" + repeat_text("{},", 100'000) + "{}]}") ==
        too_many_operations);
  CHECK(reencode_json("/kv/put", R"({"x":"\\","y":[)" + repeat_text("0,", 100'000) + "0]}") ==
        too_large);
  CHECK(reencode_json("/kv/put", R"({"x":"\")" + std::string(100'000, ',') + "\"}") == "{}");
  CHECK(reencode_json("/kv/put", R"({"value":")" + std::string(4 << 20, 'A') + "\"}") == too_large);
}

TEST_CASE("JSON is converted as by protobuf's own converter") {
  const std::vector<std::pair<std::string_view, std::string>> rows = {
      {"/kv/range", R"({"key":"YQ==","rangeEnd":"AA==","limit":7,"revision":"-3","x":[{}]})"},
      {"/kv/range", R"({"sort_order":"DESCEND","sort_target":2,"keys_only":true,"limit":null})"},
      {"/kv/range", R"({"sort_order":"SIDEWAYS","count_only":"true","limit":1e3})"},
      {"/kv/txn",
       R"({"compare":[{"key":"YQ==","target":"MOD","mod_revision":0}],)"
       R"("success":[{"requestPut":{"key":"YQ==","value":""}},{"request_txn":{}}],"failure":[]})"},
      {"/watch", R"({"create_request":{"key":"/+8=","filters":["NOPUT",1]}})"},
      {"/lease/grant", R"({"TTL":30,"ID":"9223372036854775807"})"},
      {"/cluster/member/remove", R"({"ID":18446744073709551615})"},
      {"/cluster/member/add", R"({"peerURLs":["http://a:1","b\"\n"]})"}};
  google::protobuf::util::JsonParseOptions parse_options;
  parse_options.ignore_unknown_fields = true;
  google::protobuf::util::JsonPrintOptions print_options;
  print_options.preserve_proto_field_names = true;
  for (const auto& [path, body] : rows) {
    const std::unique_ptr<ProtoMessage> message(
        find_method_by_path(path)->request_prototype().New());
    std::string expected;
    REQUIRE(google::protobuf::util::JsonStringToMessage(body, message.get(), parse_options).ok());
    REQUIRE(google::protobuf::util::MessageToJsonString(*message, &expected, print_options).ok());
    CHECK(reencode_json(path, body) == expected);
  }
}

TEST_CASE("an error about a JSON value names the field and does not quote the value") {
  const std::string text(3000, 'x');
  for (const std::string& body : {R"({"limit":")" + text + "\"}",
                                  R"({"keys_only":")" + text + "\"}",
                                  std::string(R"({"limit":1.5})"),
                                  std::string(R"({"limit":"9223372036854775808"})"),
                                  std::string(R"({"key":7})")}) {
    const std::string error = reencode_json("/kv/range", body);
    CHECK(error.starts_with("invalid request: the field"));
    CHECK(error.size() < 100);
  }
  CHECK(reencode_json("/watch", R"({"create_request":{},"cancel_request":{}})")
            .starts_with("invalid request: the field"));
}

TEST_CASE("the gateway accepts base64 without padding and with the URL-safe alphabet") {
  CHECK(reencode_json("/kv/put", R"({"key":"YQ","value":"-_8"})") ==
        R"({"key":"YQ==","value":"+/8="})");
  for (const char* text : {"Y", "YQ=", "Y Q", "YQ==YQ"}) {
    CHECK_FALSE(net::decode_lenient_base64(text));
  }
}

TEST_CASE("only padded standard base64 is decoded") {
  CHECK(net::decode_base64("") == "");
  CHECK(net::decode_base64("YWI=") == "ab");
  for (const char* text : {"YQ", "YQ=", "YR==", "====", "    ", "YQ==YQ==", "-_8=", " YQ="}) {
    CHECK_FALSE(net::decode_base64(text));
  }
}

}  // namespace graftd::etcd
