#include "cmd/migrate/target.hpp"

#include "net/base64.hpp"

#include <boost/json.hpp>

#include <stdexcept>
#include <utility>
#include <variant>

namespace graftd::migrate {
namespace {

namespace json = boost::json;

// The default limit on the operations of a transaction, in both etcd and graftd.
constexpr std::size_t operations_max = 128;
constexpr std::size_t batch_bytes_max = 512 << 10;

std::size_t decoded_size(const std::string& base64) {
  return net::decode_base64(base64).value_or(base64).size();
}

[[noreturn]] void throw_rejected(const http::Response& response) {
  throw std::runtime_error("the target cluster rejected a request: " + response.body);
}

bool is_success(const http::Response& response) { return response.status / 100 == 2; }

}  // namespace

std::string key_after(const std::string& key) {
  return net::encode_base64(net::decode_base64(key).value_or(key) + '\0');
}

Target::Target(cli::ClusterClient& cluster) : cluster_(cluster) {
  const cli::CallResult result = cluster_.call("GET", "/v1/status", "", "", cli::RequestKind::read);
  const auto* status = std::get_if<http::Response>(&result);
  if (status == nullptr || !is_success(*status)) {
    throw std::runtime_error("cannot get the status of a node at -endpoints; nothing was copied");
  }
  const json::value limits = json::parse(status->body).at("limits");
  request_bytes_max_ = limits.at("request_bytes_max").to_number<std::size_t>();
}

bool Target::put(const KeyValue& kv) {
  // In a transaction, the tags and lengths of a put take up to 20 bytes, and its lease another 11.
  const std::size_t bytes_without_value = decoded_size(kv.key) + (kv.lease.empty() ? 20 : 31);
  if (bytes_without_value > request_bytes_max_) {
    return false;
  }
  if (bytes_without_value + decoded_size(kv.value) > request_bytes_max_) {
    delete_key(kv.key);  // Otherwise the previous value would look current.
    return false;
  }
  json::object put = {{"key", kv.key}, {"value", kv.value}};
  if (!kv.lease.empty()) {
    put["lease"] = kv.lease;
  }
  json::object operation;
  operation["request_put"] = std::move(put);
  add(kv.key, std::move(operation), kv.key.size() + kv.value.size());
  return true;
}

void Target::delete_key(const std::string& key) {
  json::object operation;
  operation["request_delete_range"] = json::object{{"key", key}};
  add(key, std::move(operation), key.size());
}

void Target::flush() {
  if (operations_.empty()) {
    return;
  }
  json::object txn;
  txn["success"] = std::exchange(operations_, {});
  call_checked("/v3/kv/txn", txn);
  buffered_keys_.clear();
  buffered_bytes_ = 0;
}

bool Target::has_capacity(std::size_t count) const {
  return operations_.size() + count <= operations_max;
}

void Target::add(const std::string& key, json::object operation, std::size_t bytes) {
  if (!has_capacity(1) || is_buffered(key) ||
      buffered_bytes_ + bytes > std::min(batch_bytes_max, request_bytes_max_ / 2)) {
    flush();
  }
  operations_.emplace_back(std::move(operation));
  buffered_keys_.insert(key);
  buffered_bytes_ += key.size() + bytes;
}

std::vector<std::string> Target::list_keys(const std::string& start_key,
                                           const std::string& end_key) {
  constexpr int keys_max = 1000;
  const json::object response =
      call_checked("/v3/kv/range",
                   {{"key", start_key.empty() ? zero_byte_base64 : start_key},
                    {"range_end", end_key.empty() ? zero_byte_base64 : end_key},
                    {"limit", keys_max},
                    {"keys_only", true}});
  std::vector<std::string> keys;
  if (const json::value* kvs = response.if_contains("kvs")) {
    for (const json::value& kv : kvs->as_array()) {
      keys.emplace_back(kv.at("key").as_string());
    }
  }
  return keys;
}

void Target::grant(const std::string& lease, std::int64_t ttl_seconds) {
  constexpr unsigned failed_precondition = 412;  // The lease already exists.
  const http::Response response =
      call("/v3/lease/grant", {{"ID", lease}, {"TTL", std::to_string(ttl_seconds)}});
  if (!is_success(response) && response.status != failed_precondition) {
    throw_rejected(response);
  }
}

// Writes are sent as RequestKind::read so that they are retried. Repeating one is harmless, because
// no other client writes these keys yet.
http::Response Target::call(const std::string& path, const json::object& body) {
  cli::CallResult result =
      cluster_.call("POST", path, "", json::serialize(body), cli::RequestKind::read);
  if (const auto* unavailable = std::get_if<cli::Unavailable>(&result)) {
    throw std::runtime_error("no response from the target cluster: " + unavailable->message);
  }
  return std::get<http::Response>(std::move(result));
}

json::object Target::call_checked(const std::string& path, const json::object& body) {
  const http::Response response = call(path, body);
  if (!is_success(response)) {
    throw_rejected(response);
  }
  return json::parse(response.body).as_object();
}

}  // namespace graftd::migrate
