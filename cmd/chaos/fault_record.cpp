#include "cmd/chaos/fault_record.hpp"

#include "cmd/chaos/host.hpp"
#include "store/files/file_lock.hpp"
#include "store/files/private_file.hpp"
#include "store/files/read_file.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace graftd::chaos {

// ---- The record directory ----

namespace {

[[noreturn]] void throw_with_advice(const std::system_error& error) {
  const bool is_denied = error.code() == std::errc::permission_denied ||
                         error.code() == std::errc::operation_not_permitted;
  throw Error(
      is_denied ? ExitCode::no_privilege : ExitCode::unsupported,
      fmt::format("{}; faults are recorded there before injection so that they can be undone; run "
                  "as root, or choose another directory with -records",
                  error.what()));
}

[[noreturn]] void throw_io_error(const std::string& operation, const std::filesystem::path& path) {
  const int error = errno;
  throw_with_advice(
      {error, std::generic_category(), fmt::format("cannot {} {}", operation, path.string())});
}

}  // namespace

bool is_valid_id(const std::string& id) {
  return !id.empty() && id.size() <= 32 && std::ranges::all_of(id, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_';
  });
}

void RecordStore::ensure_directory() const {
  std::error_code error;
  std::filesystem::create_directories(directory_.parent_path(), error);
  if (::mkdir(directory_.c_str(), 0700) != 0 && errno != EEXIST) {
    throw_io_error("make", directory_);
  }
}

RecordLock RecordStore::lock() const {
  ensure_directory();
  try {
    return store::lock_file(directory_ / "lock", O_RDWR | O_CREAT);
  } catch (const std::system_error& error) {
    throw_with_advice(error);
  }
}

bool RecordStore::is_forbidden() const {
  return ::access(directory_.c_str(), R_OK) != 0 && errno == EACCES;
}

RecordStore::Contents RecordStore::load() const {
  Contents contents;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory_, error)) {
    if (entry.path().extension() != ".json") {
      continue;
    }
    constexpr std::size_t record_bytes_max = 64 << 20;
    std::optional<FaultRecord> record =
        parse_record(store::read_file(entry.path(), record_bytes_max).value_or(""));
    if (record && path_of(record->fault.id) == entry.path()) {
      contents.records.push_back(std::move(*record));
    } else {
      contents.unreadable.push_back(entry.path().string());
    }
  }
  std::ranges::sort(contents.records, [](const FaultRecord& a, const FaultRecord& b) {
    return a.started_ms != b.started_ms ? a.started_ms < b.started_ms : a.fault.id < b.fault.id;
  });
  std::ranges::sort(contents.unreadable);
  return contents;
}

void RecordStore::write(const FaultRecord& record) const {
  ensure_directory();
  try {
    store::PrivateFileWriter file(path_of(record.fault.id));
    file.write(to_json(record));
    file.commit_durably();
  } catch (const std::system_error& error) {
    throw_with_advice(error);
  }
}

void RecordStore::remove(const std::string& id) const {
  if (::unlink(path_of(id).c_str()) != 0 && errno != ENOENT) {
    throw_io_error("remove", path_of(id));
  }
}

// ---- JSON encoding of records ----

namespace {

namespace json = boost::json;

json::array to_json_array(const std::vector<std::string>& strings) {
  json::array array;
  for (const std::string& text : strings) {
    array.emplace_back(text);
  }
  return array;
}

json::value to_json_value(const PacketSelector& selector) {
  if (!selector.enabled) {
    return nullptr;
  }
  json::array peers;
  for (const Address& peer : selector.peers) {
    peers.emplace_back(format_cidr(peer));
  }
  return peers;
}

json::object to_json_object(const Shaping& shaping) {
  return {{"device", shaping.device},
          {"netem", to_json_array(shaping.netem_args)},
          {"limit", shaping.packets_max},
          {"every_frame", shaping.all_frames},
          {"ipv6", shaping.include_ipv6},
          {"bare", shaping.seed_compatible},
          {"drop_arrivals", shaping.drop_ingress}};
}

json::object to_json_object(const Fault& fault) {
  json::object object = {{"id", fault.id},
                         {"kind", fault.kind},
                         {"to", to_json_value(fault.egress)},
                         {"from", to_json_value(fault.ingress)}};
  if (fault.port) {
    object["port"] = *fault.port;
  }
  if (const auto* shaping = std::get_if<Shaping>(&fault.mechanism)) {
    object["tc"] = to_json_object(*shaping);
  } else {
    const FirewallBlock& block = std::get<FirewallBlock>(fault.mechanism);
    object["cut"] = json::object{{"mode", to_string(block.mode)}};
  }
  return object;
}

// The functions below throw if a field is missing or invalid. parse_record() catches the exception.

std::string get_string(const json::object& object, std::string_view key) {
  return json::value_to<std::string>(object.at(key));
}

std::vector<std::string> get_strings(const json::object& object, std::string_view key) {
  return json::value_to<std::vector<std::string>>(object.at(key));
}

PacketSelector selector_from_json(const json::value& value) {
  PacketSelector selector{.enabled = !value.is_null(), .peers = {}};
  if (selector.enabled) {
    for (const json::value& peer : value.as_array()) {
      selector.peers.push_back(parse_address(json::value_to<std::string>(peer)).value());
    }
  }
  return selector;
}

Shaping shaping_from_json(const json::object& object) {
  return {.device = get_string(object, "device"),
          .netem_args = get_strings(object, "netem"),
          .packets_max = json::value_to<std::uint64_t>(object.at("limit")),
          .all_frames = object.at("every_frame").as_bool(),
          .include_ipv6 = object.at("ipv6").as_bool(),
          .seed_compatible = object.at("bare").as_bool(),
          .drop_ingress = object.at("drop_arrivals").as_bool()};
}

FirewallBlock block_from_json(const json::object& object) {
  FirewallBlock block;
  for (const BlockMode mode : {BlockMode::drop, BlockMode::reject, BlockMode::reset}) {
    if (get_string(object, "mode") == to_string(mode)) {
      block.mode = mode;
    }
  }
  return block;
}

Fault fault_from_json(const json::object& object) {
  Fault fault{.id = get_string(object, "id"),
              .kind = get_string(object, "kind"),
              .egress = selector_from_json(object.at("to")),
              .ingress = selector_from_json(object.at("from")),
              .port = {},
              .mechanism = {}};
  if (const json::value* port = object.if_contains("port")) {
    fault.port = json::value_to<std::uint16_t>(*port);
  }
  if (const json::value* shaping = object.if_contains("tc")) {
    fault.mechanism = shaping_from_json(shaping->as_object());
  } else {
    fault.mechanism = block_from_json(object.at("cut").as_object());
  }
  return fault;
}

FaultRecord record_from_json(const json::object& object) {
  FaultRecord record{.fault = fault_from_json(object.at("fault").as_object()),
                     .network_namespace = json::value_to<std::uint64_t>(object.at("netns")),
                     .started_ms = json::value_to<std::int64_t>(object.at("began_ms")),
                     .expires_ms = {},
                     .owner = {},
                     .commands = get_strings(object, "commands"),
                     .undo_commands = get_strings(object, "undo"),
                     .vizor_url = get_string(object, "vizor")};
  if (const json::value* expires = object.if_contains("expires_ms")) {
    record.expires_ms = json::value_to<std::int64_t>(*expires);
  }
  if (const json::value* pid = object.if_contains("pid")) {
    record.owner = Process{.pid = json::value_to<std::int64_t>(*pid),
                           .start_time = json::value_to<std::uint64_t>(object.at("pid_started"))};
  }
  return record;
}

}  // namespace

std::string to_json(const FaultRecord& record) {
  json::object object = {{"version", 1},
                         {"fault", to_json_object(record.fault)},
                         {"netns", record.network_namespace},
                         {"began_ms", record.started_ms},
                         {"commands", to_json_array(record.commands)},
                         {"undo", to_json_array(record.undo_commands)},
                         {"vizor", record.vizor_url}};
  if (record.expires_ms) {
    object["expires_ms"] = *record.expires_ms;
  }
  if (record.owner) {
    object["pid"] = record.owner->pid;
    object["pid_started"] = record.owner->start_time;
  }
  return json::serialize(object) + "\n";
}

std::optional<FaultRecord> parse_record(const std::string& text) {
  try {
    const json::value value = json::parse(text);
    FaultRecord record = record_from_json(value.as_object());
    return is_valid_id(record.fault.id) ? std::optional<FaultRecord>(std::move(record))
                                        : std::nullopt;
  } catch (const std::exception&) {
    return std::nullopt;
  }
}

}  // namespace graftd::chaos
