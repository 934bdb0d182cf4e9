#include "core/replica/pending_requests.hpp"

#include "core/ensure.hpp"
#include "core/replica/request_traits.hpp"

#include <algorithm>

namespace graftd {

Ticket PendingRequests::add(PendingRequest request) {
  const Ticket ticket = ++last_ticket_;
  request.weight = weight_of(request.request);
  bytes_ += request.weight;
  by_deadline_.emplace(request.deadline, ticket);
  add_to_index(ticket, request.phase);
  requests_.emplace(ticket, std::move(request));
  return ticket;
}

PendingRequest PendingRequests::remove(Ticket ticket) {
  const auto found = requests_.find(ticket);
  ensure(found != requests_.end(), "a request is answered once");
  PendingRequest request = std::move(found->second);
  requests_.erase(found);
  bytes_ -= request.weight;
  by_deadline_.erase({request.deadline, ticket});
  remove_from_index(ticket, request.phase);
  return request;
}

std::variant<Put, Delete> PendingRequests::take_write(Ticket ticket) {
  Request& request = requests_.at(ticket).request;
  const bool keep = session_of(request).has_value();
  if (auto* put = std::get_if<PutRequest>(&request)) {
    return keep ? Put{put->pairs} : Put{std::move(put->pairs)};
  }
  auto* del = std::get_if<DeleteRequest>(&request);
  ensure(del != nullptr, "only a write is proposed as one");
  return keep ? Delete{del->key} : Delete{std::move(del->key)};
}

void PendingRequests::set_phase(Ticket ticket, Phase phase) {
  PendingRequest& request = requests_.at(ticket);
  remove_from_index(ticket, request.phase);
  request.phase = std::move(phase);
  add_to_index(ticket, request.phase);
}

void PendingRequests::retry(Ticket ticket) {
  PendingRequest& request = requests_.at(ticket);
  request.maybe_applied = request.maybe_applied || !changes_nothing(request.request);
  set_phase(ticket, phase::Queued{});
}

void PendingRequests::add_to_index(Ticket ticket, const Phase& phase) {
  if (const auto* proposed = std::get_if<phase::Proposed>(&phase)) {
    by_index_.emplace(proposed->index, ticket);
    return;
  }
  if (const auto* reading = std::get_if<phase::Reading>(&phase)) {
    by_read_.emplace(reading->read, ticket);
    return;
  }
  if (const auto* applying = std::get_if<phase::Applying>(&phase)) {
    by_applying_.emplace(applying->index, ticket);
    return;
  }
  by_phase_[phase.index()].insert(ticket);
  if (const auto* forwarded = std::get_if<phase::Forwarded>(&phase)) {
    by_message_.emplace(forwarded->message, ticket);
  }
}

void PendingRequests::remove_from_index(Ticket ticket, const Phase& phase) {
  if (const auto* proposed = std::get_if<phase::Proposed>(&phase)) {
    const auto [from, to] = by_index_.equal_range(proposed->index);
    const auto own = std::find_if(from, to, [&](const auto& at) { return at.second == ticket; });
    ensure(own != to, "what is proposed is listed by its index");
    by_index_.erase(own);
    return;
  }
  if (const auto* reading = std::get_if<phase::Reading>(&phase)) {
    by_read_.erase(reading->read);
    return;
  }
  if (const auto* applying = std::get_if<phase::Applying>(&phase)) {
    by_applying_.erase({applying->index, ticket});
    return;
  }
  by_phase_[phase.index()].erase(ticket);
  if (const auto* forwarded = std::get_if<phase::Forwarded>(&phase)) {
    by_message_.erase(forwarded->message);
  }
}

std::optional<Ticket> PendingRequests::find_forwarded(MessageId message) const {
  const auto found = by_message_.find(message);
  return found == by_message_.end() ? std::nullopt : std::optional(found->second);
}

std::optional<Ticket> PendingRequests::find_read(std::uint64_t read) const {
  const auto found = by_read_.find(read);
  return found == by_read_.end() ? std::nullopt : std::optional(found->second);
}

std::vector<Ticket> PendingRequests::reads() const {
  std::vector<Ticket> tickets;
  for (const auto& [read, ticket] : by_read_) {
    tickets.push_back(ticket);
  }
  return tickets;
}

std::optional<Ticket> PendingRequests::find_proposed(Index index) const {
  const auto [from, to] = by_index_.equal_range(index);
  return from == to ? std::nullopt : std::optional(from->second);
}

std::vector<Ticket> PendingRequests::proposed_up_to(Index index) const {
  std::vector<Ticket> tickets;
  for (auto at = by_index_.begin(); at != by_index_.upper_bound(index); ++at) {
    tickets.push_back(at->second);
  }
  return tickets;
}

std::optional<Ticket> PendingRequests::find_applying(Index index) const {
  const bool is_due = !by_applying_.empty() && by_applying_.begin()->first <= index;
  return is_due ? std::optional(by_applying_.begin()->second) : std::nullopt;
}

std::vector<Ticket> PendingRequests::expired(Instant now) const {
  std::vector<Ticket> tickets;
  for (const auto& [deadline, ticket] : by_deadline_) {
    if (deadline > now) {
      break;
    }
    tickets.push_back(ticket);
  }
  return tickets;
}

std::optional<Instant> PendingRequests::next_deadline() const {
  return by_deadline_.empty() ? std::nullopt : std::optional(by_deadline_.begin()->first);
}

}  // namespace graftd
