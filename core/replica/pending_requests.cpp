#include "core/replica/pending_requests.hpp"

#include "core/ensure.hpp"
#include "core/overloaded.hpp"

#include <algorithm>

namespace graftd {

Ticket PendingRequests::add(WaitingRequest request) {
  const Ticket ticket = ++last_;
  request.weight = weight_of(request.request);
  bytes_ += request.weight;
  by_deadline_.emplace(request.deadline, ticket);
  enlist(ticket, request.phase);
  requests_.emplace(ticket, std::move(request));
  return ticket;
}

WaitingRequest PendingRequests::take(Ticket ticket) {
  const auto found = requests_.find(ticket);
  ensure(found != requests_.end(), "a request is answered once");
  WaitingRequest request = std::move(found->second);
  requests_.erase(found);
  bytes_ -= request.weight;
  by_deadline_.erase({request.deadline, ticket});
  delist(ticket, request.phase);
  return request;
}

std::variant<Put, Delete> PendingRequests::hand_out_write(Ticket ticket) {
  Request& request = requests_.at(ticket).request;
  const bool again = session_of(request).has_value();
  if (auto* put = std::get_if<PutRequest>(&request)) {
    return again ? Put{put->pairs} : Put{std::move(put->pairs)};
  }
  auto* del = std::get_if<DeleteRequest>(&request);
  ensure(del != nullptr, "only a write is proposed as one");
  return again ? Delete{del->key} : Delete{std::move(del->key)};
}

void PendingRequests::move_to(Ticket ticket, Phase phase) {
  WaitingRequest& request = requests_.at(ticket);
  delist(ticket, request.phase);
  request.phase = std::move(phase);
  enlist(ticket, request.phase);
}

void PendingRequests::try_again(Ticket ticket) {
  WaitingRequest& request = requests_.at(ticket);
  request.may_be_done = request.may_be_done || !changes_nothing(request.request);
  move_to(ticket, phase::Queued{});
}

void PendingRequests::enlist(Ticket ticket, const Phase& phase) {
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

void PendingRequests::delist(Ticket ticket, const Phase& phase) {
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

std::optional<Ticket> PendingRequests::forwarded_with(MessageId message) const {
  const auto found = by_message_.find(message);
  return found == by_message_.end() ? std::nullopt : std::optional(found->second);
}

std::optional<Ticket> PendingRequests::reading(std::uint64_t read) const {
  const auto found = by_read_.find(read);
  return found == by_read_.end() ? std::nullopt : std::optional(found->second);
}

std::vector<Ticket> PendingRequests::reading() const {
  std::vector<Ticket> tickets;
  for (const auto& [read, ticket] : by_read_) {
    tickets.push_back(ticket);
  }
  return tickets;
}

std::optional<Ticket> PendingRequests::proposed_at(Index index) const {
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

std::optional<Ticket> PendingRequests::applying_up_to(Index index) const {
  const bool is_due = !by_applying_.empty() && by_applying_.begin()->first <= index;
  return is_due ? std::optional(by_applying_.begin()->second) : std::nullopt;
}

std::vector<Ticket> PendingRequests::overdue(Instant now) const {
  std::vector<Ticket> tickets;
  for (const auto& [deadline, ticket] : by_deadline_) {
    if (deadline > now) {
      break;
    }
    tickets.push_back(ticket);
  }
  return tickets;
}

std::optional<Instant> PendingRequests::deadline() const {
  return by_deadline_.empty() ? std::nullopt : std::optional(by_deadline_.begin()->first);
}

std::optional<SessionKey> session_of(const Request& request) {
  return std::visit(overloaded{
                        [](const PutRequest& it) { return it.session; },
                        [](const DeleteRequest& it) { return it.session; },
                        [](const TransactionRequest& it) { return it.session; },
                        [](const auto&) { return std::optional<SessionKey>(); },
                    },
                    request);
}

bool may_be_repeated(const Request& request) {
  return changes_nothing(request) || session_of(request).has_value() ||
         std::holds_alternative<RemoveRequest>(request) ||
         std::holds_alternative<PromoteRequest>(request) ||
         std::holds_alternative<JoinRequest>(request);
}

bool is_write(const Request& request) {
  return std::holds_alternative<PutRequest>(request) ||
         std::holds_alternative<DeleteRequest>(request) ||
         std::holds_alternative<TransactionRequest>(request);
}

bool changes_nothing(const Request& request) {
  return std::holds_alternative<GetRequest>(request) ||
         std::holds_alternative<ListRequest>(request) ||
         std::holds_alternative<WatchRequest>(request) ||
         std::holds_alternative<RenewRequest>(request) ||
         std::holds_alternative<LeasesRequest>(request) ||
         std::holds_alternative<MembersRequest>(request) ||
         std::holds_alternative<StatusRequest>(request);
}

bool ForwardedRequests::take(const NodeId& from, DirectoryId directory, MessageId message) {
  Sender& known = sender(from, directory);
  if (message.incarnation < known.incarnation) {
    return false;
  }
  if (message.incarnation > known.incarnation) {
    known.incarnation = message.incarnation;
    known.forgotten = 0;
    known.taken.clear();
  }
  if (message.number <= known.forgotten || !known.taken.insert(message.number).second) {
    return false;
  }
  if (known.taken.size() > remembered_max) {
    known.forgotten = *known.taken.begin();
    known.taken.erase(known.taken.begin());
  }
  return true;
}

ForwardedRequests::Sender& ForwardedRequests::sender(const NodeId& from, DirectoryId directory) {
  const auto [found, added] = senders_.try_emplace({from, directory});
  found->second.heard = ++messages_;
  if (senders_.size() > senders_max) {
    senders_.erase(
        std::ranges::min_element(senders_, {}, [](const auto& item) { return item.second.heard; }));
  }
  return found->second;
}

}  // namespace graftd
