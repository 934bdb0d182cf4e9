#include "net/faults/client_faults.hpp"

#include "core/cluster/entry.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

namespace graftd::faults {
namespace {

constexpr const char* event_kind = "clients";

}  // namespace

std::optional<ClientFaultKind> find_client_fault(std::string_view name) {
  const auto* found = std::ranges::find(client_fault_kinds, name, &ClientFaultWords::name);
  return found == client_fault_kinds.end() ? std::nullopt : std::optional(found->kind);
}

std::string client_fault_names() {
  const auto names = client_fault_kinds | std::views::transform(&ClientFaultWords::name);
  return fmt::to_string(fmt::join(names, ", "));
}

ClientFaults::ClientFaults(const NodeId& node) : salt_(digest_of(node.text).value) {}

template <class Predicate>
std::size_t ClientFaults::end_if(Predicate has_ended) {
  return std::erase_if(faults_, [&](const auto& entry) {
    if (!has_ended(entry.second)) {
      return false;
    }
    events_.emplace_back(event::FaultEnd{.id = entry.second.id, .kind = event_kind});
    return true;
  });
}

const ActiveClientFault& ClientFaults::put(const std::string& id,
                                           const ClientFault& fault,
                                           Instant now) {
  end_if(
      [&](const ActiveClientFault& old) { return old.id == id || old.fault.kind == fault.kind; });
  const ClientFaultWords& words = words_of(fault.kind);
  event::FaultBegin begin{
      .id = id,
      .kind = event_kind,
      .params = {{"fault", std::string(words.name)},
                 {"text", fmt::format("for etcd clients, {}", words.description)},
                 {"seed", std::to_string(fault.seed)}}};
  ActiveClientFault active{id, fault, std::nullopt, Schedule(fault.seed, salt_)};
  if (fault.ttl) {
    active.expires_at = now + *fault.ttl;
    begin.params.emplace_back("ttl_us", std::to_string(fault.ttl->count()));
  }
  events_.emplace_back(std::move(begin));
  return faults_.emplace(fault.kind, std::move(active)).first->second;
}

bool ClientFaults::remove(const std::string& id) {
  return end_if([&](const ActiveClientFault& active) { return active.id == id; }) > 0;
}

std::size_t ClientFaults::clear() {
  return end_if([](const ActiveClientFault& /*active*/) { return true; });
}

void ClientFaults::expire(Instant now) {
  end_if([&](const ActiveClientFault& active) {
    return active.expires_at && *active.expires_at <= now;
  });
}

Instant ClientFaults::next_expiry() const {
  Instant next = Instant::max();
  for (const ActiveClientFault& active : faults_ | std::views::values) {
    next = std::min(next, active.expires_at.value_or(Instant::max()));
  }
  return next;
}

ActiveClientFault* ClientFaults::find(ClientFaultKind kind) {
  const auto found = faults_.find(kind);
  return found == faults_.end() ? nullptr : &found->second;
}

std::vector<event::Body> ClientFaults::take_events() { return std::exchange(events_, {}); }

}  // namespace graftd::faults
