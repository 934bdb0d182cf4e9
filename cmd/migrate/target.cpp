#include "cmd/migrate/target.hpp"

#include "net/base64.hpp"

#include <boost/json.hpp>

#include <stdexcept>
#include <utility>
#include <variant>

namespace graftd {
namespace {

namespace json = boost::json;

// A transaction of both programs has no more.
constexpr std::size_t operations_max = 128;
constexpr std::size_t batch_bytes_max = 512 << 10;

std::size_t size_of(const std::string& base64) {
  return decode_base64(base64).value_or(base64).size();
}

[[noreturn]] void refuse(const HttpResponse& told) {
  throw std::runtime_error("the target cluster rejected a request: " + told.body);
}

bool is_done(const HttpResponse& told) { return told.status / 100 == 2; }

}  // namespace

std::string key_after(const std::string& key) {
  return encode_base64(decode_base64(key).value_or(key) + '\0');
}

MigrationTarget::MigrationTarget(Caller& caller) : caller_(caller) {
  const CallAnswer answer = caller_.ask("GET", "/v1/status", "", "", Effect::read);
  const auto* status = std::get_if<HttpResponse>(&answer);
  if (status == nullptr || !is_done(*status)) {
    throw std::runtime_error("cannot get the status of a node at -endpoints; nothing was copied");
  }
  const json::value limits = json::parse(status->body).at("limits");
  key_bytes_max_ = limits.at("key_bytes_max").to_number<std::size_t>();
  value_bytes_max_ = limits.at("value_bytes_max").to_number<std::size_t>();
}

bool MigrationTarget::put(const EtcdPair& pair) {
  if (size_of(pair.key) > key_bytes_max_) {
    return false;
  }
  if (size_of(pair.value) > value_bytes_max_) {
    erase(pair.key);  // what it was before would be taken for what it is
    return false;
  }
  json::object put = {{"key", pair.key}, {"value", pair.value}};
  if (!pair.lease.empty()) {
    put["lease"] = pair.lease;
  }
  json::object operation;
  operation["request_put"] = std::move(put);
  add(pair.key, std::move(operation), pair.value.size());
  return true;
}

void MigrationTarget::erase(const std::string& key) {
  json::object operation;
  operation["request_delete_range"] = json::object{{"key", key}};
  add(key, std::move(operation), 0);
}

void MigrationTarget::flush() {
  if (operations_.empty()) {
    return;
  }
  json::object transaction;
  transaction["success"] = std::exchange(operations_, {});
  ask("/v3/kv/txn", transaction);
  keys_.clear();
  bytes_ = 0;
}

bool MigrationTarget::has_room(std::size_t count) const {
  return operations_.size() + count <= operations_max;
}

void MigrationTarget::add(const std::string& key, json::object operation, std::size_t bytes) {
  if (!has_room(1) || holds(key) || bytes_ + bytes > batch_bytes_max) {
    flush();
  }
  operations_.emplace_back(std::move(operation));
  keys_.insert(key);
  bytes_ += key.size() + bytes;
}

std::vector<std::string> MigrationTarget::keys(const std::string& from, const std::string& to) {
  constexpr int keys_max = 1000;
  const json::object told = ask("/v3/kv/range",
                                {{"key", from.empty() ? etcd_zero : from},
                                 {"range_end", to.empty() ? etcd_zero : to},
                                 {"limit", keys_max},
                                 {"keys_only", true}});
  std::vector<std::string> keys;
  if (const json::value* pairs = told.if_contains("kvs")) {
    for (const json::value& pair : pairs->as_array()) {
      keys.emplace_back(pair.at("key").as_string());
    }
  }
  return keys;
}

void MigrationTarget::grant(const std::string& lease, std::int64_t seconds) {
  constexpr unsigned failed_precondition = 412;  // it exists
  const HttpResponse told =
      call("/v3/lease/grant", {{"ID", lease}, {"TTL", std::to_string(seconds)}});
  if (!is_done(told) && told.status != failed_precondition) {
    refuse(told);
  }
}

// Nobody else writes these keys yet, so that asking twice does no harm.
HttpResponse MigrationTarget::call(const std::string& path, const json::object& body) {
  CallAnswer answer = caller_.ask("POST", path, "", json::serialize(body), Effect::read);
  if (const auto* nobody = std::get_if<NoAnswer>(&answer)) {
    throw std::runtime_error("no response from the target cluster: " + nobody->message);
  }
  return std::get<HttpResponse>(std::move(answer));
}

json::object MigrationTarget::ask(const std::string& path, const json::object& body) {
  const HttpResponse told = call(path, body);
  if (!is_done(told)) {
    refuse(told);
  }
  return json::parse(told.body).as_object();
}

}  // namespace graftd
