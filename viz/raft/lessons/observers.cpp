#include "viz/raft/lessons/observers.hpp"

#include "core/base/overloaded.hpp"
#include "core/event/json_line.hpp"
#include "viz/json_value.hpp"
#include "viz/raft/lessons/state.hpp"
#include "viz/raft/lessons/wording.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::lessons {

namespace {

using boost::json::object;
using scenarios::Loss;
using scenarios::Packet;

constexpr std::size_t diagram_items_max = 600;
constexpr std::size_t calls_shown_max = 20;

const std::string checked_cluster = "scenario";

}  // namespace

// ---- Diagram ----

boost::json::array Diagram::to_json() const {
  boost::json::array items;
  for (const auto& [node, role] : roles_before_items_) {
    items.push_back(role);
  }
  items.insert(items.end(), items_.begin(), items_.end());
  return items;
}

void Diagram::add(object item) {
  item["round"] = round_;
  items_.push_back(std::move(item));
  if (items_.size() <= diagram_items_max) {
    return;
  }
  const object& oldest = items_.front();
  if (viz::get_string(oldest, "type") == "role") {
    roles_before_items_[std::string(viz::get_string(oldest, "node"))] = oldest;
  }
  items_.pop_front();
}

void Diagram::set_role(const NodeId& id, Role role) {
  add({{"type", "role"}, {"node", id.text}, {"term", role.term.value}, {"role", role.name}});
  roles_[id] = std::move(role);
}

void Diagram::on_event(const event::Event& event) {
  const bool is_first_start = !roles_.contains(event.node);
  if (const auto* change = std::get_if<event::RoleChange>(&event.body)) {
    set_role(event.node, {event.term, std::string(name_of(change->to))});
  } else if (std::holds_alternative<event::NodeStart>(event.body) ||
             std::holds_alternative<event::TermChange>(event.body)) {
    set_role(event.node, {event.term, "follower"});
  }
  if (const std::string label = label_event(event); !label.empty() && !is_first_start) {
    add({{"type", "mark"},
         {"node", event.node.text},
         {"label", label},
         {"is_bad", std::holds_alternative<event::LogTruncate>(event.body)}});
  }
}

// Returns true if the message repeats an earlier one of the shown step.
bool Diagram::replace_repetition(const Packet& packet) {
  const raft::MessageBody& body = packet.message.body;
  const bool is_append = std::holds_alternative<raft::AppendRequest>(body) ||
                         std::holds_alternative<raft::AppendReply>(body);
  if (round_ == 0 || !is_append || packet.is_copy) {
    return false;
  }
  const auto [latest, is_first] = repetitions_.emplace(digest_of_content(packet.message), 0);
  if (is_first) {
    return false;
  }
  const std::uint64_t replaced = std::exchange(latest->second, packet.number);
  if (replaced != 0) {
    std::erase_if(items_,
                  [&](const object& item) { return viz::get_uint(item, "message") == replaced; });
  }
  return true;
}

void Diagram::on_send(const Packet& packet) {
  const MessageWording wording = word_message(packet.message);
  const bool is_repeated = replace_repetition(packet);
  about_sent_.push_back({{"type", "send"},
                         {"message", packet.number},
                         {"from", packet.message.from.text},
                         {"to", packet.message.to.text},
                         {"kind", raft::kind_name(packet.message.body)},
                         {"label", packet.is_copy ? "copy" : wording.label},
                         {"is_repeated", is_repeated}});
  if (wording.is_positive) {
    about_sent_.back()["is_positive"] = *wording.is_positive;
  }
}

void Diagram::on_delivery(const Packet& packet) {
  on_idle();
  add({{"type", "arrival"}, {"message", packet.number}});
}

void Diagram::on_loss(const Packet& packet, Loss) {
  about_sent_.push_back({{"type", "loss"}, {"message", packet.number}});
}

void Diagram::on_crash(const NodeId& id) {
  set_role(id, {roles_[id].term, "down"});
  add({{"type", "mark"}, {"node", id.text}, {"label", "crashes"}, {"is_bad", true}});
}

void Diagram::on_idle() {
  for (object& item : std::exchange(about_sent_, {})) {
    add(std::move(item));
  }
}

// ---- ClientLog ----

boost::json::array ClientLog::to_json() const {
  boost::json::array calls;
  const std::size_t hidden = calls_.size() - std::min(calls_.size(), calls_shown_max);
  for (auto call = std::next(calls_.begin(), static_cast<long>(hidden)); call != calls_.end();
       ++call) {
    calls.push_back(object{{"request", viz::string_value(word_request(call->second.request))},
                           {"node", call->second.node.text},
                           {"result", viz::string_value(call->second.result)},
                           {"reason", viz::string_value(call->second.reason)},
                           {"is_stale", call->second.is_stale}});
    if (call->second.is_lost) {
      calls.back().as_object()["is_lost"] = true;
    }
  }
  return calls;
}

bool ClientLog::breaks_linearizability(kv::RequestId request_id) const {
  const Call& call = calls_.at(request_id);
  const auto* get = std::get_if<kv::GetRequest>(&call.request);
  return call.is_stale && get != nullptr && get->consistency == kv::ReadConsistency::linearizable;
}

void ClientLog::on_event(const event::Event& event) {
  if (std::holds_alternative<event::NodeStart>(event.body)) {
    down_.erase(event.node);
  }
}

void ClientLog::on_request(const NodeId& id, kv::RequestId request_id, const kv::Request& request) {
  Call& call = calls_[request_id];
  call = {request, id};
  if (const auto* get = std::get_if<kv::GetRequest>(&request)) {
    call.acknowledged = acknowledged_[get->key];
  }
  if (std::holds_alternative<kv::DeleteRequest>(request) ||
      std::holds_alternative<kv::TxnRequest>(request)) {
    has_deleted_ = true;
  }
  if (down_.contains(id)) {
    call.result = "refused";
    call.reason = id.text + " is down";
  }
}

bool ClientLog::is_stale(const Call& call, const kv::Response& response) const {
  if (const auto* found = std::get_if<kv::GetResponse>(&response)) {
    return found->mod_revision < call.acknowledged.revision &&
           found->value.view() != call.acknowledged.value;
  }
  return std::holds_alternative<kv::NotFound>(response) &&
         call.acknowledged.revision != Revision{} && !has_deleted_;
}

void ClientLog::on_response(kv::RequestId request_id, const kv::Response& response) {
  Call& call = calls_[request_id];
  ResponseWording wording = word_response(call.request, response);
  call.result = std::move(wording.result);
  call.reason = std::move(wording.reason);
  call.is_stale = is_stale(call, response);
  digest_ += static_cast<std::uint32_t>(digest_of(call.result, {request_id.value}).value);
  const auto* put = std::get_if<kv::PutRequest>(&call.request);
  const auto* applied = std::get_if<kv::AppliedResponse>(&response);
  if (put != nullptr && applied != nullptr) {
    const kv::PutOp& pair = put->pairs.front();
    if (Write& latest = acknowledged_[pair.key]; latest.revision < applied->revision) {
      latest = {applied->revision, std::string(pair.value.view())};
    }
  }
}

void ClientLog::on_crash(const NodeId& id) {
  down_.insert(id);
  for (auto& [request_id, call] : calls_) {
    if (call.node == id && call.result.empty()) {
      call.result = "unknown";
      call.reason = id.text + " crashed before it responded";
    }
  }
}

// ---- Removals ----

void Removals::on_event(const event::Event& event) {
  const auto* change = std::get_if<event::ConfigurationChange>(&event.body);
  if (change == nullptr || change->phase != "committed" || change->index <= index_) {
    return;
  }
  for (const auto& [id, member] : members_.members) {
    removed_.insert(id);
  }
  index_ = change->index;
  members_ = change->configuration;
  std::erase_if(removed_, [&](const NodeId& id) { return members_.contains(id); });
}

// ---- InvariantChecks ----

boost::json::array InvariantChecks::finish() {
  checker_.finish();
  boost::json::array results;
  for (const viz::check::Property& property : checker_.properties()) {
    const auto& findings = property.report.findings();
    const auto violation = std::ranges::find(findings, true, &viz::check::Finding::violated);
    results.push_back(object{
        {"title", property.title},
        {"verdict", viz::check::name_of(property.report.verdict())},
        {"violation", viz::string_value(violation == findings.end() ? "" : violation->message)}});
  }
  return results;
}

// The checker decides on linearizability only at the end of a stream, so a second checker gets the
// clients' events so far.
bool InvariantChecks::is_broken(std::string_view title) {
  const auto& properties = checker_.properties();
  const auto property = std::ranges::find(properties, title, &viz::check::Property::title);
  if (!property->checks_clients) {
    checker_.tick(0);
    return property->report.violations() > 0;
  }
  if (has_unchecked_read_) {
    has_unchecked_read_ = false;
    viz::check::Checker clients(/*recorded=*/true);
    for (const viz::Event& event : client_history_) {
      clients.add(event, 0);
    }
    clients.finish();
    is_history_broken_ = clients.verdict() == viz::check::Verdict::violated;
  }
  return is_history_broken_;
}

void InvariantChecks::on_event(const event::Event& event) {
  std::string line;
  event::append_json_line(event, checked_cluster, line);
  if (std::optional<viz::Event> parsed = viz::parse_event_text(line)) {
    checker_.add(*std::move(parsed), 0);
  }
}

// Many steps of a scenario take no time, so the client's clock counts its own events instead.
template <class ClientEvent>
void InvariantChecks::add_client_event(const ClientEvent& client_event) {
  ++client_events_;
  const auto now_us = static_cast<std::int64_t>(client_events_);
  std::string line;
  event::append_client_event(line,
                             {.cluster_id = checked_cluster,
                              .client = "the client",
                              .seq = client_events_,
                              .wall_us = now_us,
                              .mono_us = now_us},
                             client_event);
  if (std::optional<viz::Event> event = viz::parse_event_text(line)) {
    client_history_.push_back(*event);
    checker_.add(*std::move(event), 0);
  }
}

// The checker allows for clients that it does not see, and so would excuse a stale read that finds
// no key. A delete before the key's first write tells the checker that the key was absent.
void InvariantChecks::declare_absent(const std::string& key) {
  const std::string op = "absent " + key;
  add_client_event(event::ClientInvoke{op, "del", key, std::nullopt});
  add_client_event(event::ClientReturn{.op = op, .status = "ok", .value = {}});
}

void InvariantChecks::on_request(const NodeId&,
                                 kv::RequestId request_id,
                                 const kv::Request& request) {
  const std::string op = std::to_string(request_id.value);
  const auto* put = std::get_if<kv::PutRequest>(&request);
  const auto* del = std::get_if<kv::DeleteRequest>(&request);
  const auto* get = std::get_if<kv::GetRequest>(&request);
  if (put != nullptr) {
    const kv::PutOp& pair = put->pairs.front();
    if (used_keys_.insert(pair.key).second && is_rule_missing_) {
      declare_absent(pair.key);
    }
    add_client_event(event::ClientInvoke{op, "put", pair.key, pair.value.view()});
  } else if (del != nullptr) {
    add_client_event(event::ClientInvoke{op, "del", del->key, std::nullopt});
  } else if (get != nullptr && get->consistency == kv::ReadConsistency::linearizable) {
    add_client_event(event::ClientInvoke{op, "get", get->key, std::nullopt});
  } else {
    return;
  }
  // A retry in a session succeeds without writing again, so its outcome is left unknown.
  const bool may_be_retry = (put != nullptr && put->session) || (del != nullptr && del->session);
  if (!may_be_retry) {
    open_operations_.insert(request_id);
  }
}

void InvariantChecks::on_response(kv::RequestId request_id, const kv::Response& response) {
  if (open_operations_.erase(request_id) == 0) {
    return;
  }
  const std::string op = std::to_string(request_id.value);
  event::ClientReturn result{.op = op, .status = "unknown", .value = {}};
  std::visit(Overloaded{[&](const kv::AppliedResponse&) { result.status = "ok"; },
                        [&](const kv::GetResponse& get) {
                          result.status = "ok";
                          result.value = get.value.view();
                        },
                        [&](const kv::NotFound&) { result.status = "missing"; },
                        [&](const kv::Error&) { result.status = "refused"; },
                        [](const auto&) {}},
             response);
  has_unchecked_read_ = has_unchecked_read_ || result.value || result.status == "missing";
  add_client_event(result);
}

}  // namespace graftd::lessons
