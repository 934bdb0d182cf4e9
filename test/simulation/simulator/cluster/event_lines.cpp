#include "test/simulation/simulator/cluster/event_lines.hpp"

#include "core/base/overloaded.hpp"
#include "core/event/json_line.hpp"
#include "core/text/json_writer.hpp"

#include <fmt/format.h>

#include <chrono>
#include <utility>

namespace graftd::sim {

namespace {

const std::string cluster_name = "simulated";
const std::string client_name = "client";

struct KeyOperation {
  std::string_view kind;
  std::string key;
  std::optional<std::string> value;
};

std::vector<KeyOperation> to_key_operations(const kv::Request& request) {
  std::vector<KeyOperation> operations;
  if (const auto* put = std::get_if<kv::PutRequest>(&request)) {
    for (const kv::PutOp& pair : put->pairs) {
      operations.push_back({"put", pair.key, pair.value.str()});
    }
  } else if (const auto* del = std::get_if<kv::DeleteRequest>(&request)) {
    operations.push_back({"del", del->key, std::nullopt});
  } else if (const auto* get = std::get_if<kv::GetRequest>(&request);
             get != nullptr && get->consistency == kv::ReadConsistency::linearizable) {
    operations.push_back({"get", get->key, std::nullopt});
  }
  return operations;
}

std::string format_op_id(std::size_t operation, std::size_t key_index) {
  return fmt::format("{}.{}", operation, key_index);
}

event::ClientReturn make_client_return(const std::string& op_id,
                                       const std::optional<kv::Response>& response) {
  event::ClientReturn result{.op = op_id, .status = "unknown", .value = {}};
  if (!response) {
    return result;
  }
  std::visit(Overloaded{
                 [&](const kv::AppliedResponse&) { result.status = "ok"; },
                 [&](const kv::GetResponse& get) {
                   result.status = "ok";
                   result.value = get.value.view();
                 },
                 [&](const kv::NotFound&) { result.status = "missing"; },
                 [&](const kv::Error&) { result.status = "refused"; },
                 [](const auto&) {},
             },
             *response);
  return result;
}

}  // namespace

EventEmitter::EventEmitter(const Scheduler& scheduler, LineCallback on_line, Duration wall_start)
    : scheduler_(scheduler), on_line_(std::move(on_line)), wall_start_(wall_start) {}

void EventEmitter::emit(const std::vector<event::Event>& events, const ToSimTime& to_sim_time) {
  EventLine line;
  for (const event::Event& event : events) {
    line.text.clear();
    event::append_json_line(event, cluster_name, line.text);
    line.text.pop_back();
    line.source = event.node.text;
    line.time = to_sim_time(event.time.mono);
    line.hlc = event.hlc;
    const auto* stat = std::get_if<event::NodeStat>(&event.body);
    line.report = stat != nullptr ? stat->report : "";
    on_line_(line);
  }
}

void EventEmitter::emit_invoke(std::size_t operation, const kv::Request& request) {
  std::size_t key_index = 0;
  for (const KeyOperation& key_operation : to_key_operations(request)) {
    emit_client_event(event::ClientInvoke{.op = format_op_id(operation, key_index++),
                                          .kind = key_operation.kind,
                                          .key = key_operation.key,
                                          .value = key_operation.value});
  }
}

void EventEmitter::emit_return(std::size_t operation,
                               const kv::Request& request,
                               const std::optional<kv::Response>& response) {
  for (std::size_t key_index = 0; key_index < to_key_operations(request).size(); ++key_index) {
    const std::string op_id = format_op_id(operation, key_index);
    emit_client_event(make_client_return(op_id, response));
  }
}

template <typename ClientEvent>
void EventEmitter::emit_client_event(const ClientEvent& client_event) {
  const std::int64_t now_us = (wall_start_ + scheduler_.now()).count();
  EventLine line{.source = client_name,
                 .text = {},
                 .time = scheduler_.now(),
                 .hlc = {.us = now_us, .counter = static_cast<std::uint32_t>(client_seq_ + 1)}};
  event::append_client_event(line.text,
                             {.cluster_id = cluster_name,
                              .client = client_name,
                              .seq = ++client_seq_,
                              .wall_us = now_us,
                              .mono_us = now_us},
                             client_event);
  line.text.pop_back();
  on_line_(line);
}

FaultEmitter::FaultEmitter(const Scheduler& scheduler,
                           EventEmitter::LineCallback emit,
                           Duration wall_start)
    : scheduler_(scheduler), on_line_(std::move(emit)), wall_start_(wall_start) {}

std::uint64_t FaultEmitter::emit_begin(std::string_view kind,
                                       const std::string& node,
                                       std::string_view peer) {
  std::vector<Fault>& links = active_[++last_fault_id_];
  links.push_back({fmt::format("f{}", last_fault_id_), std::string(kind), node, std::string(peer)});
  emit(true, links.back(), scheduler_.now());
  return last_fault_id_;
}

void FaultEmitter::emit_link(std::uint64_t fault_id,
                             const std::string& node,
                             std::string_view peer) {
  std::vector<Fault>& links = active_.at(fault_id);
  links.push_back({fmt::format("f{}.{}", fault_id, links.size() + 1),
                   links.front().kind,
                   node,
                   std::string(peer)});
  emit(true, links.back(), scheduler_.now());
}

void FaultEmitter::emit_end(std::uint64_t fault_id) {
  if (const auto found = active_.extract(fault_id); !found.empty()) {
    for (const Fault& link : found.mapped()) {
      emit(false, link, scheduler_.now());
    }
  }
}

void FaultEmitter::emit_interval(std::string_view kind, const std::string& node, Duration until) {
  const Fault fault{fmt::format("f{}", ++last_fault_id_), std::string(kind), node, "*"};
  emit(true, fault, scheduler_.now());
  emit(false, fault, until);
}

// Each line gets its own incarnation, as the lines of `graftd chaos` do.
void FaultEmitter::emit(bool is_begin, const Fault& fault, Duration time) {
  const Duration wall = wall_start_ + time;
  EventLine line{.source = "chaos", .text = {}, .time = time, .hlc = {.us = wall.count()}};
  event::append_header(line.text,
                       {.cluster_id = cluster_name,
                        .node = line.source,
                        .incarnation = ++line_count_,
                        .seq = 1,
                        .hlc = line.hlc,
                        .wall_us = wall.count(),
                        .type = is_begin ? "fault.begin" : "fault.end",
                        .term = 0,
                        .module = "chaos",
                        .level = "info"});
  line.text += R"({"id":")" + fault.id + R"(","kind":)";
  append_ascii_json_string(line.text, fault.kind);
  line.text += R"(,"params":{"node":)";
  append_ascii_json_string(line.text, fault.node);
  line.text += R"(,"peer":)";
  append_ascii_json_string(line.text, fault.peer);
  line.text += "}}}";
  on_line_(line);
}

}  // namespace graftd::sim
