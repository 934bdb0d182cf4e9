#include "net/rest/chaos.hpp"

#include "core/cluster/entry.hpp"

#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::rest {

namespace {

namespace json = boost::json;

constexpr Duration delay_max = std::chrono::minutes(10);
constexpr Duration ttl_max = std::chrono::hours(24 * 7);
constexpr double nanoseconds_per_microsecond = 1000.0;
// Limits a seed to 53 bits, which every JSON parser represents exactly.
constexpr std::uint64_t json_safe_mask = (std::uint64_t{1} << 53) - 1;

constexpr std::array<std::string_view, 12> link_fault_fields = {"peer",
                                                                "direction",
                                                                "rpc",
                                                                "cut",
                                                                "drop",
                                                                "duplicate",
                                                                "reorder",
                                                                "delay_ns",
                                                                "jitter_ns",
                                                                "mode",
                                                                "ttl_ns",
                                                                "seed"};

// Reads the fields of a JSON object and keeps the first error for the client. A null field counts
// as absent, except in has().
class FieldReader {
 public:
  explicit FieldReader(const json::object& fields) : fields_(fields) {}

  const std::expected<void, std::string>& result() const { return result_; }

  bool has(std::string_view name) const { return fields_.contains(name); }

  void reject(std::string message) {
    if (result_) {
      result_ = std::unexpected(std::move(message));
    }
  }

  std::string text(std::string_view name, std::string_view fallback) {
    const json::value* value = find(name);
    if (value == nullptr) {
      return std::string(fallback);
    }
    if (!value->is_string()) {
      reject(quoted(name) + " must be a string");
      return {};
    }
    return std::string(value->get_string());
  }

  bool boolean(std::string_view name) {
    const json::value* value = find(name);
    if (value != nullptr && !value->is_bool()) {
      reject(quoted(name) + " must be true or false");
    }
    return value != nullptr && value->is_bool() && value->get_bool();
  }

  double fraction(std::string_view name) {
    const double value = number(name).value_or(0);
    if (value < 0 || value > 1) {
      reject(quoted(name) + " must be a fraction from 0 to 1; write 5 % as 0.05");
    }
    return value;
  }

  std::optional<Duration> duration(std::string_view name, Duration max) {
    const std::optional<double> ns = number(name);
    if (!ns) {
      return std::nullopt;
    }
    const double us = *ns / nanoseconds_per_microsecond;
    if (us < 0 || us > static_cast<double>(max.count())) {
      const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(max).count();
      reject(fmt::format("{} must be from 0 to {} seconds, in nanoseconds", quoted(name), seconds));
      return std::nullopt;
    }
    return Duration(static_cast<std::int64_t>(us));
  }

  std::optional<std::uint64_t> unsigned_integer(std::string_view name) {
    const json::value* value = find(name);
    if (value == nullptr) {
      return std::nullopt;
    }
    boost::system::error_code error;
    const auto integer = value->to_number<std::uint64_t>(error);
    if (error) {
      reject(quoted(name) + " must be a non-negative integer");
    }
    return integer;
  }

 private:
  static std::string quoted(std::string_view name) { return fmt::format("\"{}\"", name); }

  const json::value* find(std::string_view name) const {
    const json::value* value = fields_.if_contains(name);
    return value == nullptr || value->is_null() ? nullptr : value;
  }

  std::optional<double> number(std::string_view name) {
    const json::value* value = find(name);
    if (value == nullptr) {
      return std::nullopt;
    }
    if (!value->is_number()) {
      reject(quoted(name) + " must be a number");
      return std::nullopt;
    }
    return value->to_number<double>();
  }

  const json::object& fields_;
  std::expected<void, std::string> result_;
};

void reject_unknown_fields(const json::object& fields, FieldReader& reader) {
  for (const auto& field : fields) {
    const std::string_view name = field.key();
    if (name == "rate_bps") {
      reader.reject("\"rate_bps\" needs a kernel backend; use graftd chaos rate with --backend tc");
    } else if (std::find(link_fault_fields.begin(), link_fault_fields.end(), name) ==
               link_fault_fields.end()) {
      reader.reject(fmt::format("a link fault has no field \"{}\"", name));
    }
  }
}

peers::LinkDirection parse_direction(FieldReader& reader) {
  const std::string text = reader.text("direction", "both");
  for (const auto direction :
       {peers::LinkDirection::out, peers::LinkDirection::in, peers::LinkDirection::both}) {
    if (text == peers::name_of(direction)) {
      return direction;
    }
  }
  reader.reject("\"direction\" must be out, in or both");
  return peers::LinkDirection::both;
}

peers::RpcFilter parse_rpc_filter(FieldReader& reader) {
  const std::string text = reader.text("rpc", "any");
  for (const auto rpc : {peers::RpcFilter::any, peers::RpcFilter::append, peers::RpcFilter::vote}) {
    if (text == peers::name_of(rpc)) {
      return rpc;
    }
  }
  reader.reject("\"rpc\" must be append, vote or any");
  return peers::RpcFilter::any;
}

bool has_effect(const peers::LinkFault& fault) {
  return fault.partition || fault.drop > 0 || fault.duplicate > 0 ||
         fault.delay > Duration::zero() || fault.jitter > Duration::zero();
}

// Reads the fields that define what happens to a message, and checks that they are consistent.
void parse_effects(FieldReader& reader, peers::LinkFault& fault) {
  fault.partition = reader.boolean("cut");
  fault.drop = reader.fraction("drop");
  fault.duplicate = reader.fraction("duplicate");
  fault.reorder = reader.fraction("reorder");
  fault.delay = reader.duration("delay_ns", delay_max).value_or(Duration::zero());
  fault.jitter = reader.duration("jitter_ns", delay_max).value_or(Duration::zero());
  if (reader.text("mode", "drop") != "drop") {
    reader.reject("\"mode\" must be drop: an in-process link fault drops messages silently");
  }
  if (reader.has("mode") && !reader.has("drop") && !has_effect(fault)) {
    fault.partition = true;
  }
  if (fault.reorder > 0 && fault.delay == Duration::zero()) {
    reader.reject("\"reorder\" needs a \"delay_ns\": a message can only overtake delayed messages");
  }
  if (!has_effect(fault)) {
    reader.reject("the fault has no effect; set cut, drop, duplicate or delay_ns");
  }
}

json::object to_json(const peers::ActiveLinkFault& active, Instant now) {
  const peers::LinkFault& fault = active.fault;
  json::object out{{"id", active.id},
                   {"kind", peers::fault_kind(fault)},
                   {"peer", fault.peer.text},
                   {"direction", peers::name_of(fault.direction)},
                   {"rpc", peers::name_of(fault.rpc)},
                   {"mode", "drop"},
                   {"cut", fault.partition},
                   {"drop", fault.drop},
                   {"duplicate", fault.duplicate},
                   {"reorder", fault.reorder},
                   {"delay_ns", fault.delay.count() * 1000},
                   {"jitter_ns", fault.jitter.count() * 1000},
                   {"seed", fault.seed}};
  if (active.expires_at) {
    out["ttl_ns"] = std::max(Duration::zero(), *active.expires_at - now).count() * 1000;
  }
  out["counts"] = {{"seen", active.counts.seen},
                   {"dropped", active.counts.dropped},
                   {"delayed", active.counts.delayed},
                   {"duplicated", active.counts.duplicated}};
  return out;
}

json::object to_json(const faults::ActiveClientFault& active, Instant now) {
  json::object out{{"id", active.id},
                   {"fault", faults::words_of(active.fault.kind).name},
                   {"seed", active.fault.seed}};
  if (active.expires_at) {
    out["ttl_ns"] = std::max(Duration::zero(), *active.expires_at - now).count() * 1000;
  }
  out["counts"] = {{"seen", active.schedule.chances()}, {"hit", active.schedule.hits()}};
  return out;
}

// Returns the object in the body of a request, or the error message.
std::expected<json::object, std::string> parse_fault_body(std::string_view text) {
  constexpr std::size_t text_bytes_max = 4096;
  if (text.size() > text_bytes_max) {
    return std::unexpected(fmt::format("the body must be at most {} bytes", text_bytes_max));
  }
  boost::system::error_code error;
  json::value document = json::parse(text, error);
  if (error || !document.is_object()) {
    return std::unexpected("the body must be a JSON object: " +
                           (error ? error.message() : "found another JSON type"));
  }
  return std::move(document.get_object());
}

std::optional<Duration> parse_fault_ttl(FieldReader& reader) {
  const std::optional<Duration> ttl = reader.duration("ttl_ns", ttl_max);
  if (ttl == Duration::zero()) {
    reader.reject("\"ttl_ns\" must be more than 0; omit it for a fault that never expires");
  }
  return ttl;
}

std::uint64_t parse_fault_seed(FieldReader& reader, std::string_view body) {
  return reader.unsigned_integer("seed").value_or(digest_of(body).value & json_safe_mask);
}

std::expected<faults::ClientFault, std::string> parse_client_fault(std::string_view text) {
  const auto fields = parse_fault_body(text);
  if (!fields) {
    return std::unexpected(fields.error());
  }
  FieldReader reader(*fields);
  for (const auto& field : *fields) {
    if (const std::string_view name = field.key();
        name != "fault" && name != "seed" && name != "ttl_ns") {
      reader.reject(fmt::format("a fault toward clients has no field \"{}\"", name));
    }
  }
  const auto kind = faults::find_client_fault(reader.text("fault", ""));
  if (!kind) {
    reader.reject("\"fault\" must be one of " + faults::client_fault_names());
  }
  const std::uint64_t seed = parse_fault_seed(reader, text);
  const std::optional<Duration> ttl = parse_fault_ttl(reader);
  if (!reader.result()) {
    return std::unexpected(reader.result().error());
  }
  return faults::ClientFault{*kind, seed, ttl};
}

constexpr std::string_view chaos_path = "/chaos";
constexpr std::string_view chaos_prefix = "/chaos/";
constexpr std::string_view links_prefix = "/chaos/links/";
constexpr std::string_view clients_prefix = "/chaos/clients/";
constexpr std::size_t fault_id_bytes_max = 64;

bool is_valid_fault_id(std::string_view text) {
  constexpr std::string_view punctuation = "-._";
  return !text.empty() && text.size() <= fault_id_bytes_max &&
         std::all_of(text.begin(), text.end(), [&](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  punctuation.contains(c);
         });
}

http::Response method_not_allowed(std::string_view allowed) {
  http::Response response = http::json_error(
      405, "method_not_allowed", fmt::format("method not allowed; only {} can be used", allowed));
  response.headers.emplace_back("Allow", allowed);
  return response;
}

http::Response handle_all_faults(const http::Request& request,
                                 peers::LinkFaults& links,
                                 faults::ClientFaults& clients,
                                 Instant now) {
  if (request.method == "GET") {
    json::array link_faults;
    for (const peers::ActiveLinkFault& fault : links.list()) {
      link_faults.push_back(to_json(fault, now));
    }
    json::array client_faults;
    for (const auto& [kind, fault] : clients.all()) {
      client_faults.push_back(to_json(fault, now));
    }
    const json::object all{{"faults", link_faults}, {"client_faults", client_faults}};
    return http::json_response(200, json::serialize(all));
  }
  if (request.method == "DELETE") {
    const std::size_t removed = links.clear() + clients.clear();
    return http::json_response(200, json::serialize(json::object{{"removed", removed}}));
  }
  return method_not_allowed("GET, DELETE");
}

http::Response handle_put_fault(const std::string& id,
                                const http::Request& request,
                                peers::LinkFaults& faults,
                                Instant now) {
  const auto parsed = parse_link_fault(request.body);
  if (!parsed) {
    return http::json_error(400, "bad_request", parsed.error().message);
  }
  if (!faults.put(id, *parsed, now)) {
    return http::json_error(
        429,
        "busy",
        fmt::format("there are {} link faults already; remove some with DELETE /chaos/links/ID",
                    peers::LinkFaults::faults_max));
  }
  for (const peers::ActiveLinkFault& active : faults.list()) {
    if (active.id == id) {
      return http::json_response(200, json::serialize(to_json(active, now)));
    }
  }
  return http::json_response(200, "{}");
}

http::Response handle_put_fault(const std::string& id,
                                const http::Request& request,
                                faults::ClientFaults& clients,
                                Instant now) {
  const auto parsed = parse_client_fault(request.body);
  if (!parsed) {
    return http::json_error(400, "bad_request", parsed.error());
  }
  return http::json_response(200, json::serialize(to_json(clients.put(id, *parsed, now), now)));
}

template <class Faults>
http::Response handle_one_fault(const std::string& id,
                                const http::Request& request,
                                Faults& faults,
                                Instant now) {
  if (!is_valid_fault_id(id)) {
    return http::json_error(
        400, "bad_request", "the ID of a fault must be 1 to 64 letters, digits, '-', '.' or '_'");
  }
  if (request.method == "PUT") {
    return handle_put_fault(id, request, faults, now);
  }
  if (request.method != "DELETE") {
    return method_not_allowed("PUT, DELETE");
  }
  if (!faults.remove(id)) {
    return http::json_error(
        404, "not_found", fmt::format("there is no fault {}; it may have expired", id));
  }
  return http::json_response(200, "{\"removed\":1}");
}

}  // namespace

std::expected<peers::LinkFault, LinkFaultError> parse_link_fault(std::string_view text) {
  const auto fields = parse_fault_body(text);
  if (!fields) {
    return std::unexpected(LinkFaultError{fields.error()});
  }
  FieldReader reader(*fields);
  reject_unknown_fields(*fields, reader);
  peers::LinkFault fault;
  fault.peer.text = reader.text("peer", "");
  if (fault.peer.text.empty()) {
    reader.reject("\"peer\" is missing; set it to a node ID, or \"*\" for all peers");
  }
  fault.direction = parse_direction(reader);
  fault.rpc = parse_rpc_filter(reader);
  parse_effects(reader, fault);
  fault.ttl = parse_fault_ttl(reader);
  fault.seed = parse_fault_seed(reader, text);
  if (!reader.result()) {
    return std::unexpected(LinkFaultError{reader.result().error()});
  }
  return fault;
}

bool is_chaos_path(std::string_view path) {
  return path == chaos_path || path.starts_with(chaos_prefix);
}

http::Response handle_chaos(const http::Request& request,
                            peers::LinkFaults& links,
                            faults::ClientFaults& clients,
                            Instant now) {
  const std::string& path = request.path;
  if (path == chaos_path) {
    return handle_all_faults(request, links, clients, now);
  }
  if (path.starts_with(links_prefix)) {
    return handle_one_fault(path.substr(links_prefix.size()), request, links, now);
  }
  if (path.starts_with(clients_prefix)) {
    return handle_one_fault(path.substr(clients_prefix.size()), request, clients, now);
  }
  return http::json_error(
      404,
      "not_found",
      fmt::format("no endpoint at {}; use /chaos, /chaos/links/ID or /chaos/clients/ID", path));
}

}  // namespace graftd::rest
