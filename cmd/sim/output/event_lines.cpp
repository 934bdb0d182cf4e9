#include "cmd/sim/output/event_lines.hpp"

#include "core/event/json_line.hpp"
#include "core/json_writer.hpp"
#include "core/overloaded.hpp"

#include <chrono>
#include <utility>

namespace graftd::sim {

namespace {

const std::string run_name = "simulated";
const std::string client_name = "client";

struct KeyOperation {
  std::string_view kind;
  std::string key;
  std::optional<std::string> value;
};

std::vector<KeyOperation> operations_of(const Request& request) {
  std::vector<KeyOperation> operations;
  if (const auto* put = std::get_if<PutRequest>(&request)) {
    for (const KeyValue& pair : put->pairs) {
      operations.push_back({"put", pair.key, pair.value});
    }
  } else if (const auto* del = std::get_if<DeleteRequest>(&request)) {
    operations.push_back({"del", del->key, std::nullopt});
  } else if (const auto* get = std::get_if<GetRequest>(&request);
             get != nullptr && get->level == ReadLevel::linearizable) {
    operations.push_back({"get", get->key, std::nullopt});
  }
  return operations;
}

std::string operation_name(std::size_t operation, std::size_t part) {
  return std::to_string(operation) + "." + std::to_string(part);
}

ClientReturn result_of(const std::string& name, const std::optional<Outcome>& outcome) {
  ClientReturn result{.op = name, .status = "unknown", .value = {}};
  if (!outcome) {
    return result;
  }
  std::visit(overloaded{
                 [&](const Applied&) { result.status = "ok"; },
                 [&](const Found& it) {
                   result.status = "ok";
                   result.value = it.value;
                 },
                 [&](const Missing&) { result.status = "missing"; },
                 [&](const Refused&) { result.status = "refused"; },
                 [](const auto&) {},
             },
             *outcome);
  return result;
}

}  // namespace

EventLines::EventLines(const Schedule& schedule, Tell tell, Duration clocks_start)
    : schedule_(schedule), tell_(std::move(tell)), clocks_start_(clocks_start) {}

void EventLines::tells(const std::vector<Event>& events, const TimeOf& time_of) {
  ToldLine line;
  for (const Event& event : events) {
    line.text.clear();
    append_event_line(event, run_name, line.text);
    line.text.pop_back();
    line.source = event.node.text;
    line.at = time_of(event.at.mono);
    line.stamp = event.hlc;
    tell_(line);
  }
}

void EventLines::called(std::size_t operation, const Request& request) {
  std::size_t part = 0;
  for (const KeyOperation& one : operations_of(request)) {
    client_line(ClientCall{.op = operation_name(operation, part++),
                           .kind = one.kind,
                           .key = one.key,
                           .value = one.value});
  }
}

void EventLines::returned(std::size_t operation,
                          const Request& request,
                          const std::optional<Outcome>& outcome) {
  for (std::size_t part = 0; part < operations_of(request).size(); ++part) {
    const std::string name = operation_name(operation, part);
    client_line(result_of(name, outcome));
  }
}

template <typename Said>
void EventLines::client_line(const Said& said) {
  const std::int64_t now_us = (clocks_start_ + schedule_.now()).count();
  ToldLine line{.source = client_name,
                .text = {},
                .at = schedule_.now(),
                .stamp = {.us = now_us, .counter = static_cast<std::uint32_t>(client_lines_ + 1)}};
  append_client_event(line.text,
                      {.run = run_name,
                       .client = client_name,
                       .number = ++client_lines_,
                       .wall_us = now_us,
                       .mono_us = now_us},
                      said);
  line.text.pop_back();
  tell_(line);
}

FaultLines::FaultLines(const Schedule& schedule, EventLines::Tell tell, Duration clocks_start)
    : schedule_(schedule), tell_(std::move(tell)), clocks_start_(clocks_start) {}

std::uint64_t FaultLines::begins(std::string_view kind,
                                 const std::string& node,
                                 std::string_view peer) {
  const auto [fault, added] =
      in_force_.emplace(++begun_, Fault{std::string(kind), node, std::string(peer)});
  tell(true, fault->first, fault->second, schedule_.now());
  return fault->first;
}

void FaultLines::ends(std::uint64_t fault) {
  if (const auto found = in_force_.extract(fault); !found.empty()) {
    tell(false, fault, found.mapped(), schedule_.now());
  }
}

void FaultLines::lasts(std::string_view kind, const std::string& node, Duration until) {
  const Fault fault{std::string(kind), node, "*"};
  tell(true, ++begun_, fault, schedule_.now());
  tell(false, begun_, fault, until);
}

// Each line is an incarnation of its own, as those of `graftd chaos` are.
void FaultLines::tell(bool begins, std::uint64_t number, const Fault& fault, Duration at) {
  const Duration wall = clocks_start_ + at;
  ToldLine line{.source = "chaos", .text = {}, .at = at, .stamp = {.us = wall.count()}};
  append_event_head(line.text,
                    {.run = run_name,
                     .node = line.source,
                     .incarnation = ++lines_,
                     .seq = 1,
                     .hlc = line.stamp,
                     .wall_us = wall.count(),
                     .type = begins ? "fault.begin" : "fault.end",
                     .term = 0,
                     .module = "chaos",
                     .level = "info"});
  line.text += R"({"id":"f)" + std::to_string(number) + R"(","kind":)";
  append_ascii(line.text, fault.kind);
  line.text += R"(,"params":{"node":)";
  append_ascii(line.text, fault.node);
  line.text += R"(,"peer":)";
  append_ascii(line.text, fault.peer);
  line.text += "}}}";
  tell_(line);
}

}  // namespace graftd::sim
