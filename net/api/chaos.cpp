#include "net/api/chaos.hpp"

#include "core/entry.hpp"

#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd {

namespace {

namespace json = boost::json;

constexpr Duration delay_max = std::chrono::minutes(10);
constexpr Duration ttl_max = std::chrono::hours(24 * 7);
constexpr double nanoseconds_per_microsecond = 1000.0;
// Every JSON reader keeps numbers up to 2^53 exact.
constexpr std::uint64_t exact_in_json = (std::uint64_t{1} << 53) - 1;

constexpr std::array<std::string_view, 12> known_fields = {"peer",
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

// Reads fields one by one; the first thing wrong is what the user is told.
class FieldReader {
 public:
  explicit FieldReader(const json::object& fields) : fields_(fields) {}

  const std::string& error() const { return error_; }

  bool has(std::string_view name) const { return fields_.contains(name); }

  void refuse(std::string why) {
    if (error_.empty()) {
      error_ = std::move(why);
    }
  }

  std::string text(std::string_view name, std::string_view otherwise) {
    const json::value* value = find(name);
    if (value == nullptr) {
      return std::string(otherwise);
    }
    if (!value->is_string()) {
      refuse(quoted(name) + " must be a string");
      return {};
    }
    return std::string(value->get_string());
  }

  bool truth(std::string_view name) {
    const json::value* value = find(name);
    if (value != nullptr && !value->is_bool()) {
      refuse(quoted(name) + " must be true or false");
    }
    return value != nullptr && value->is_bool() && value->get_bool();
  }

  double share(std::string_view name) {
    const double share = number(name).value_or(0);
    if (share < 0 || share > 1) {
      refuse(quoted(name) + " must be a fraction from 0 to 1; write 5 % as 0.05");
    }
    return share;
  }

  std::optional<Duration> time(std::string_view name, Duration max) {
    const std::optional<double> ns = number(name);
    if (!ns) {
      return std::nullopt;
    }
    const double us = *ns / nanoseconds_per_microsecond;
    if (us < 0 || us > static_cast<double>(max.count())) {
      const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(max).count();
      refuse(quoted(name) + " must be from 0 to " + std::to_string(seconds) +
             " seconds, in nanoseconds");
      return std::nullopt;
    }
    return Duration(static_cast<std::int64_t>(us));
  }

  std::optional<std::uint64_t> whole_number(std::string_view name) {
    const json::value* value = find(name);
    if (value == nullptr) {
      return std::nullopt;
    }
    boost::system::error_code error;
    const auto whole = value->to_number<std::uint64_t>(error);
    if (error) {
      refuse(quoted(name) + " must be a non-negative integer");
    }
    return whole;
  }

 private:
  static std::string quoted(std::string_view name) { return "\"" + std::string(name) + "\""; }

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
      refuse(quoted(name) + " must be a number");
      return std::nullopt;
    }
    return value->to_number<double>();
  }

  const json::object& fields_;
  std::string error_;
};

void refuse_unknown_fields(const json::object& fields, FieldReader& reader) {
  for (const auto& field : fields) {
    const std::string_view name = field.key();
    if (name == "rate_bps") {
      reader.refuse("\"rate_bps\" needs a kernel backend; use graftd chaos rate with --backend tc");
    } else if (std::find(known_fields.begin(), known_fields.end(), name) == known_fields.end()) {
      reader.refuse("a link fault has no field \"" + std::string(name) + "\"");
    }
  }
}

LinkDirection read_direction(FieldReader& reader) {
  const std::string text = reader.text("direction", "both");
  for (const auto direction : {LinkDirection::out, LinkDirection::in, LinkDirection::both}) {
    if (text == name_of(direction)) {
      return direction;
    }
  }
  reader.refuse("\"direction\" must be out, in or both");
  return LinkDirection::both;
}

RpcFilter read_rpc(FieldReader& reader) {
  const std::string text = reader.text("rpc", "any");
  for (const auto rpc : {RpcFilter::any, RpcFilter::append, RpcFilter::vote}) {
    if (text == name_of(rpc)) {
      return rpc;
    }
  }
  reader.refuse("\"rpc\" must be append, vote or any");
  return RpcFilter::any;
}

bool does_something(const LinkFault& fault) {
  return fault.cut || fault.drop > 0 || fault.duplicate > 0 || fault.delay > Duration::zero() ||
         fault.jitter > Duration::zero();
}

void read_effects(FieldReader& reader, LinkFault& fault) {
  fault.cut = reader.truth("cut");
  fault.drop = reader.share("drop");
  fault.duplicate = reader.share("duplicate");
  fault.reorder = reader.share("reorder");
  fault.delay = reader.time("delay_ns", delay_max).value_or(Duration::zero());
  fault.jitter = reader.time("jitter_ns", delay_max).value_or(Duration::zero());
  if (reader.text("mode", "drop") != "drop") {
    reader.refuse("\"mode\" must be drop: an in-process link fault drops messages silently");
  }
  if (reader.has("mode") && !reader.has("drop") && !does_something(fault)) {
    fault.cut = true;
  }
  if (fault.reorder > 0 && fault.delay == Duration::zero()) {
    reader.refuse("\"reorder\" needs a \"delay_ns\": a message can only overtake delayed messages");
  }
  if (!does_something(fault)) {
    reader.refuse("the fault has no effect; set cut, drop, duplicate or delay_ns");
  }
}

json::object to_json(const ActiveLinkFault& active, Instant now) {
  const LinkFault& fault = active.fault;
  json::object out{{"id", active.id},
                   {"kind", kind_of(fault)},
                   {"peer", fault.peer.text},
                   {"direction", name_of(fault.direction)},
                   {"rpc", name_of(fault.rpc)},
                   {"mode", "drop"},
                   {"cut", fault.cut},
                   {"drop", fault.drop},
                   {"duplicate", fault.duplicate},
                   {"reorder", fault.reorder},
                   {"delay_ns", fault.delay.count() * 1000},
                   {"jitter_ns", fault.jitter.count() * 1000},
                   {"seed", fault.seed}};
  if (active.expires) {
    out["ttl_ns"] = std::max(Duration::zero(), *active.expires - now).count() * 1000;
  }
  out["counts"] = {{"seen", active.counts.seen},
                   {"dropped", active.counts.dropped},
                   {"delayed", active.counts.delayed},
                   {"duplicated", active.counts.duplicated}};
  return out;
}

constexpr std::string_view collection = "/chaos";
constexpr std::string_view below = "/chaos/";
constexpr std::string_view links = "/chaos/links/";
constexpr std::size_t id_bytes_max = 64;

bool is_id(std::string_view text) {
  constexpr std::string_view punctuation = "-._";
  return !text.empty() && text.size() <= id_bytes_max &&
         std::all_of(text.begin(), text.end(), [&](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  punctuation.find(c) != std::string_view::npos;
         });
}

HttpResponse method_not_allowed(std::string_view allowed) {
  HttpResponse response = json_error(
      405, "bad_request", "method not allowed; only " + std::string(allowed) + " can be used");
  response.headers.emplace_back("Allow", allowed);
  return response;
}

HttpResponse on_collection(const HttpRequest& request, LinkFaults& faults, Instant now) {
  if (request.method == "GET") {
    json::array active;
    for (const ActiveLinkFault& fault : faults.list()) {
      active.push_back(to_json(fault, now));
    }
    return json_response(200, json::serialize(json::object{{"faults", std::move(active)}}));
  }
  if (request.method == "DELETE") {
    return json_response(200, json::serialize(json::object{{"removed", faults.clear()}}));
  }
  return method_not_allowed("GET, DELETE");
}

HttpResponse put_fault(const std::string& id,
                       const HttpRequest& request,
                       LinkFaults& faults,
                       Instant now) {
  const auto parsed = parse_link_fault(request.body);
  if (const auto* bad = std::get_if<BadLinkFault>(&parsed)) {
    return json_error(400, "bad_request", bad->why);
  }
  if (!faults.put(id, std::get<LinkFault>(parsed), now)) {
    return json_error(429,
                      "busy",
                      "there are " + std::to_string(LinkFaults::faults_max) +
                          " link faults already; remove some with DELETE /chaos/links/ID");
  }
  for (const ActiveLinkFault& active : faults.list()) {
    if (active.id == id) {
      return json_response(200, json::serialize(to_json(active, now)));
    }
  }
  return json_response(200, "{}");
}

HttpResponse on_link(const std::string& id,
                     const HttpRequest& request,
                     LinkFaults& faults,
                     Instant now) {
  if (!is_id(id)) {
    return json_error(400,
                      "bad_request",
                      "the ID of a link fault must be 1 to 64 letters, digits, '-', '.' or '_'");
  }
  if (request.method == "PUT") {
    return put_fault(id, request, faults, now);
  }
  if (request.method != "DELETE") {
    return method_not_allowed("PUT, DELETE");
  }
  if (!faults.remove(id)) {
    return json_error(404, "not_found", "there is no link fault " + id + "; it may have expired");
  }
  return json_response(200, "{\"removed\":1}");
}

}  // namespace

std::variant<LinkFault, BadLinkFault> parse_link_fault(std::string_view text) {
  boost::system::error_code error;
  const json::value document = json::parse(json::string_view(text.data(), text.size()), error);
  if (error || !document.is_object()) {
    return BadLinkFault{"the body must be a JSON object: " +
                        (error ? error.message() : "found another JSON type")};
  }
  FieldReader reader(document.get_object());
  refuse_unknown_fields(document.get_object(), reader);
  LinkFault fault;
  fault.peer.text = reader.text("peer", "");
  if (fault.peer.text.empty()) {
    reader.refuse("\"peer\" is missing; set it to a node ID, or \"*\" for all peers");
  }
  fault.direction = read_direction(reader);
  fault.rpc = read_rpc(reader);
  read_effects(reader, fault);
  fault.ttl = reader.time("ttl_ns", ttl_max);
  if (fault.ttl == Duration::zero()) {
    reader.refuse("\"ttl_ns\" must be more than 0; omit it for a fault that never expires");
  }
  fault.seed = reader.whole_number("seed").value_or(digest_of(text).value & exact_in_json);
  if (!reader.error().empty()) {
    return BadLinkFault{reader.error()};
  }
  return fault;
}

bool is_chaos(std::string_view path) { return path == collection || path.starts_with(below); }

HttpResponse handle_chaos(const HttpRequest& request, LinkFaults& faults, Instant now) {
  const std::string_view path = request.path;
  if (path == collection) {
    return on_collection(request, faults, now);
  }
  if (path.starts_with(links)) {
    return on_link(std::string(path.substr(links.size())), request, faults, now);
  }
  return json_error(
      404, "not_found", "no endpoint at " + request.path + "; use /chaos or /chaos/links/ID");
}

}  // namespace graftd
