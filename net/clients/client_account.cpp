#include "net/clients/client_account.hpp"

#include "core/base/ensure.hpp"
#include "core/text/json_writer.hpp"
#include "net/clients/client_budget.hpp"
#include "net/clients/request_cost.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <mutex>
#include <poll.h>

namespace graftd::net {

namespace {

using accounting::counter_of;

// One host usually controls a whole IPv6 /64 (RFC 4291 §2.5.1).
std::string address_of(std::string_view remote) {
  std::string host(remote.substr(0, remote.rfind(':')));
  if (!host.starts_with('[')) {
    return host;
  }
  host = host.substr(1, host.find_first_of("%]") - 1);
  in6_addr address{};
  if (::inet_pton(AF_INET6, host.c_str(), &address) != 1) {
    return host;
  }
  std::array<char, INET6_ADDRSTRLEN> text{};
  std::fill_n(&address.s6_addr[8], 8, 0);
  return fmt::format("{}/64", ::inet_ntop(AF_INET6, &address, text.data(), text.size()));
}

}  // namespace

// ---- Charge ----

Charge::Charge(Charge&& other) noexcept
    : account_(std::move(other.account_)),
      counter_(other.counter_),
      amount_(std::exchange(other.amount_, 0)) {}

Charge& Charge::operator=(Charge&& other) noexcept {
  if (this != &other) {
    reset();
    account_ = std::move(other.account_);
    counter_ = other.counter_;
    amount_ = std::exchange(other.amount_, 0);
  }
  return *this;
}

void Charge::resize(std::size_t amount) {
  if (account_ == nullptr || amount == amount_) {
    return;
  }
  const std::size_t previous = std::exchange(amount_, amount);
  if (amount > previous) {
    account_->grow(counter_, amount - previous);
  } else {
    account_->consumer_.holdings.add(counter_, -static_cast<std::int64_t>(previous - amount));
  }
}

void Charge::reset() {
  if (account_ != nullptr) {
    resize(0);
    account_.reset();
  }
}

// ---- Turn ----

void Turn::Leave::operator()(Place* place) const {
  const std::unique_ptr<Place> owner(place);  // Keeps the budget alive until after the unlock.
  const std::lock_guard lock(place->budget->mutex_);
  place->budget->waiters_.leave(place->use, place->ticket);
}

// ---- ClientAccount ----

ClientAccount::ClientAccount(std::shared_ptr<ClientBudget> budget,
                             std::string_view remote,
                             Trust trust)
    : budget_(std::move(budget)),
      remote_(remote),
      consumer_(budget_->ledger_, address_of(remote), trust, budget_->options_.now()) {
  // The name has the whole IPv6 address instead of its network.
  const std::string_view host =
      address().ends_with("/64") ? remote.substr(1, remote.rfind(']') - 1) : address();
  consumer_.name = std::make_shared<ClientName>("", host, "");
  const std::lock_guard lock(budget_->mutex_);
  budget_->tree_.link(consumer_);
  consumer_.holdings.add(counter_of(Resource::connections), 1);
}

ClientAccount::~ClientAccount() {
  close();
  ensure(consumer_.holdings.empty(), "an account holds nothing once its charges are gone");
  const std::lock_guard lock(budget_->mutex_);
  budget_->tree_.unlink(consumer_);
}

void ClientAccount::name_user(std::string_view user) {
  if (truncate_utf8(user, Author::field_bytes_max) != consumer_.name->user) {
    const std::lock_guard lock(budget_->mutex_);
    consumer_.name =
        std::make_shared<ClientName>(user, consumer_.name->address, consumer_.name->user_agent);
  }
}

void ClientAccount::name_user_agent(std::string_view user_agent) {
  if (consumer_.name->user_agent.empty() && !user_agent.empty()) {
    const std::lock_guard lock(budget_->mutex_);
    consumer_.name =
        std::make_shared<ClientName>(consumer_.name->user, consumer_.name->address, user_agent);
  }
}

// The previous callback is destroyed after the unlock, since its captures may hold an account.
void ClientAccount::on_evicted(EvictCallback callback) {
  const std::lock_guard lock(budget_->mutex_);
  consumer_.on_evicted.swap(callback);
  if (consumer_.is_evicted && !consumer_.is_closed && consumer_.on_evicted) {
    // The previous owner may no longer have the socket.
    consumer_.on_evicted(Resource::connections);
  }
}

void ClientAccount::identify(std::string_view user, Trust trust) {
  const bool is_first_user = consumer_.user.empty() && !user.empty();
  if (trust == Trust::anonymous || stays_anonymous_ ||
      (trust <= consumer_.trust && !is_first_user)) {
    return;
  }
  const std::lock_guard lock(budget_->mutex_);
  if (consumer_.is_evicted) {
    return;
  }
  const bool was_anonymous = consumer_.trust == Trust::anonymous;
  budget_->tree_.unlink(consumer_);
  consumer_.trust = std::max(trust, consumer_.trust.load());
  if (is_first_user) {
    consumer_.user = user;
    user_id_ = std::hash<std::string_view>{}(user);
  }
  budget_->tree_.link(consumer_);
  if (!was_anonymous) {
    return;
  }
  for (std::size_t counter = 0; counter < accounting::counter_count; ++counter) {
    consumer_.holdings.move_counter(counter, accounting::authenticated_sum);
  }
  if (consumer_.is_closed) {
    return;
  }
  if (const auto placed = budget_->admission_.place_connection(consumer_); !placed) {
    budget_->evictor_.evict(consumer_, placed.error());
  }
}

bool ClientAccount::admit_again() {
  const std::lock_guard lock(budget_->mutex_);
  const auto placed = budget_->admission_.place_connection(consumer_);
  if (!placed) {
    budget_->shortages_.record_refusal(consumer_, placed.error());
  }
  return placed.has_value();
}

void ClientAccount::set_idle(bool is_idle) {
  constexpr auto busy = accounting::Clock::time_point::max();
  const bool was_idle = consumer_.idle_since.load(std::memory_order_relaxed) != busy;
  if (is_idle != was_idle) {
    consumer_.idle_since.store(is_idle ? budget_->options_.now() : busy, std::memory_order_relaxed);
  }
}

void ClientAccount::grow(std::size_t counter, std::size_t amount) {
  consumer_.holdings.add(counter, static_cast<std::int64_t>(amount));
  if (counter == accounting::memory_counter || accounting::is_memory_use(counter)) {
    budget_->enforce_memory_limit();
  }
}

Charge ClientAccount::charge(Resource resource, std::size_t amount) {
  grow(counter_of(resource), amount);
  return {shared_from_this(), counter_of(resource), amount};
}

Charge ClientAccount::charge(MemoryUse use, std::size_t bytes) {
  grow(counter_of(use), bytes);
  return {shared_from_this(), counter_of(use), bytes};
}

bool ClientAccount::admit(Resource resource, std::size_t amount) {
  if (consumer_.is_evicted) {
    return false;
  }
  if (budget_->admission_.is_uncontended(consumer_.sum(), resource, amount)) {
    return true;
  }
  if (consumer_.trust == Trust::anonymous && !budget_->options_.requires_credentials()) {
    identify("", Trust::user);  // Authentication was disabled after the client connected.
  }
  const std::lock_guard lock(budget_->mutex_);
  return budget_->admission_.admit(consumer_, resource, amount);
}

Charge ClientAccount::try_charge(Resource resource, std::size_t amount) {
  return admit(resource, amount) ? charge(resource, amount) : Charge();
}

bool ClientAccount::can_allocate(std::size_t bytes) { return admit(Resource::memory, bytes); }

// Under contention, the memory is counted before the unlock, so that a guarantee is used only once.
bool ClientAccount::reserve(MemoryUse use, std::size_t bytes, Turn& turn) {
  if (consumer_.is_evicted) {
    return false;
  }
  std::unique_lock lock(budget_->mutex_, std::defer_lock);
  if (consumer_.trust != Trust::anonymous &&
      (budget_->waiters_.exist(use) || !budget_->memory_.is_plentiful(use, bytes))) {
    lock.lock();
    accounting::Ticket ticket = turn.place_ ? turn.place_->ticket : accounting::Ticket{};
    if (!budget_->waiters_.take_turn(consumer_, use, bytes, ticket)) {
      if (!turn.place_) {
        turn.place_.reset(new Turn::Place{budget_, use, ticket});
      }
      return false;
    }
  }
  consumer_.holdings.add(counter_of(use), static_cast<std::int64_t>(bytes));
  return true;
}

Charge ClientAccount::try_reserve(MemoryUse use, std::size_t bytes, Turn& turn) {
  ensure(use != MemoryUse::lasting, "only memory that is released by itself is waited for");
  // A short response passes the waiters, so it must not occupy their guaranteed share.
  if (use == MemoryUse::response && bytes <= short_response_memory_max && !consumer_.is_evicted &&
      budget_->memory_.fits(bytes, accounting::large_percent)) {
    return charge(Resource::memory, bytes);
  }
  if (!reserve(use, bytes, turn)) {
    return {};
  }
  budget_->enforce_memory_limit();
  return {shared_from_this(), counter_of(use), bytes};
}

bool ClientAccount::can_keep_stream() {
  if (budget_->memory_.has_lasting_room(accounting::watch_percent) ||
      consumer_.holdings.read(counter_of(MemoryUse::lasting)) <=
          accounting::modest_amounts.memory) {
    return true;
  }
  const std::lock_guard lock(budget_->mutex_);
  return budget_->admission_.admit_lasting_stream(consumer_);
}

// An operation of three fields and seven bytes exists as a message, in two copies of the request,
// in the list of its keys, and as a result.
Charge ClientAccount::try_charge_fields(std::size_t fields) {
  constexpr std::size_t bytes_per_field = 384;
  constexpr std::size_t uncharged_max = 16;
  return fields <= uncharged_max ? Charge(shared_from_this(), counter_of(Resource::memory), 0)
                                 : try_charge(Resource::memory, fields * bytes_per_field);
}

Charge ClientAccount::charge_shared(std::size_t bytes) {
  grow(accounting::shared_counter, bytes);
  return {shared_from_this(), accounting::shared_counter, bytes};
}

Charge ClientAccount::count_short_responses(std::size_t bytes) {
  grow(accounting::short_counter, bytes);
  return {shared_from_this(), accounting::short_counter, bytes};
}

std::string ClientAccount::user() const {
  const std::lock_guard lock(budget_->mutex_);
  return consumer_.user;
}

bool ClientAccount::has_requests() const {
  return consumer_.holdings.read(counter_of(Resource::requests)) > 0;
}

// The watches that wait to assemble a large revision are not among the waiters, and may need most
// of the memory.
bool ClientAccount::holds_up_others() const {
  const auto is_awaited = [this](MemoryUse use) {
    return consumer_.holdings.read(counter_of(use)) > 0 && budget_->waiters_.exist(use);
  };
  const std::size_t responses = consumer_.holdings.read(counter_of(MemoryUse::response)) +
                                consumer_.holdings.read(accounting::shared_counter);
  if (responses > budget_->options_.limits.memory / ClientBudget::reserve_divisor) {
    return true;
  }
  return is_awaited(MemoryUse::upload) || is_awaited(MemoryUse::request) ||
         (responses > small_request_bytes_max && budget_->waiters_.exist(MemoryUse::response)) ||
         (consumer_.holdings.held(accounting::work_measure) > accounting::modest_amounts.memory &&
          !budget_->memory_.fits(0, accounting::watch_percent));
}

// If the socket has just been closed and its descriptor reused, either result is harmless.
bool ClientAccount::is_abandoned() const {
  pollfd socket{.fd = socket_fd_, .events = POLLRDHUP, .revents = 0};
  const bool has_hung_up = ::poll(&socket, 1, 0) > 0;
  const std::lock_guard lock(budget_->mutex_);
  return has_hung_up || consumer_.is_closed;
}

void ClientAccount::close() {
  EvictCallback callback;  // Destroyed after the unlock.
  const std::lock_guard lock(budget_->mutex_);
  if (!consumer_.is_closed.exchange(true)) {
    consumer_.on_evicted.swap(callback);
    consumer_.holdings.add(counter_of(Resource::connections), -1);
  }
}

std::string ClientAccount::describe_refusal(Resource resource) const {
  return budget_->shortages_.describe_refusal(consumer_, resource);
}

}  // namespace graftd::net
