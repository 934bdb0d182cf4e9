#include "net/clients/client_budget.hpp"

#include "core/base/ensure.hpp"
#include "core/text/json_writer.hpp"
#include "net/clients/request_cost.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <arpa/inet.h>
#include <poll.h>
#include <tuple>
#include <vector>

namespace graftd::net {

namespace {

constexpr std::array<std::size_t ResourceAmounts::*, resource_count> resource_fields = {
    &ResourceAmounts::memory,
    &ResourceAmounts::connections,
    &ResourceAmounts::streams,
    &ResourceAmounts::watches,
    &ResourceAmounts::requests,
    &ResourceAmounts::request_bytes};

// The lines of the table in the header, in percent of the memory limit.
constexpr std::size_t watch_percent = 77;  // 1,500 with client certificates, under 512 MiB.
constexpr std::size_t large_percent = 82;  // Also for connections.
constexpr std::size_t waiting_percent = 85;
constexpr std::size_t small_percent = 90;

// Large uploads and requests together take at most this part of the memory. More of them would
// only wait for the disk, in the room that waiting input needs.
constexpr std::size_t request_divisor = 3;

// A little is at most this part of a limit: the guaranteed share, what an administrator always
// gets, and what an eviction releases in addition, so that the accounts are seldom compared.
constexpr std::size_t little_divisor = 32;

// How long a large request or response waits before it evicts a much larger user.
constexpr std::chrono::seconds eviction_delay{2};

// What an ordinary connection holds while it makes a small request. A connection within these
// amounts is not a victim because of its size alone.
constexpr ResourceAmounts modest_amounts{.memory = 256 << 10,
                                         .connections = 1,
                                         .streams = 8,
                                         .watches = 0,
                                         .requests = 2,
                                         .request_bytes = 16 << 10};

constexpr std::size_t counter_of(Resource resource) { return static_cast<std::size_t>(resource); }

constexpr std::size_t counter_of(MemoryUse use) {
  return resource_count + static_cast<std::size_t>(use);
}

constexpr std::size_t memory_counter = counter_of(Resource::memory);
constexpr std::size_t shared_counter = resource_count + memory_use_count;
constexpr std::size_t short_counter = shared_counter + 1;
constexpr std::size_t work_measure = resource_count;  // The last item of budget_tree::Amounts.
constexpr int sum_bits = 2;
constexpr std::int64_t sum_mask = (1 << sum_bits) - 1;

constexpr bool is_memory_use(std::size_t counter) {
  return counter >= resource_count && counter < shared_counter;
}

// Requests end by themselves, and closing their connection would not end them sooner.
constexpr bool is_released_by_eviction(Resource resource) {
  return resource != Resource::requests && resource != Resource::request_bytes;
}

// Returns true if ClientBudgetOptions::flag raises the limit of `resource`.
constexpr bool grows_with_memory(Resource resource) {
  return is_released_by_eviction(resource) && resource != Resource::connections;
}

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

void add_child(budget_tree::Tally& parent, const budget_tree::Amounts& child) {
  for (std::size_t measure = 0; measure < child.size(); ++measure) {
    parent.held[measure] += child[measure];
    parent.largest_child[measure] = std::max(parent.largest_child[measure], child[measure]);
  }
}

// Requires: `children` is not empty.
template <class Node>
Node& largest_node(std::map<std::string, Node, std::less<>>& children, std::size_t measure) {
  return std::ranges::max_element(
             children, {}, [measure](const auto& child) { return child.second.held[measure]; })
      ->second;
}

std::string describe_amount(Resource resource, std::size_t limit) {
  switch (resource) {
    case Resource::memory:
      return fmt::format("{} MiB of memory", limit >> 20);
    case Resource::request_bytes:
      return fmt::format("{} MiB of requests in progress", limit >> 20);
    case Resource::requests:
      return fmt::format("{} requests in progress", limit);
    case Resource::connections:
    case Resource::streams:
    case Resource::watches:
      break;
  }
  return fmt::format("{} {}", limit, name_of(resource));
}

}  // namespace

std::string_view name_of(Resource resource) {
  constexpr std::array<std::string_view, resource_count> names = {
      "memory", "connections", "streams", "watches", "requests", "request_bytes"};
  return names.at(counter_of(resource));
}

std::size_t& ResourceAmounts::operator[](Resource resource) {
  return this->*resource_fields[counter_of(resource)];
}

std::size_t ResourceAmounts::operator[](Resource resource) const {
  return this->*resource_fields[counter_of(resource)];
}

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
    account_->add(counter_, -static_cast<std::int64_t>(previous - amount));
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
  const std::unique_ptr<Place> owner(place);  // It keeps the budget alive until after the unlock.
  const std::lock_guard lock(place->budget->mutex_);
  ClientBudget::Waiters& waiters = place->budget->waiters_for(place->use);
  waiters.line.leave(place->number);
  waiters.exist = !waiters.line.empty();
}

// ---- ClientAccount ----

ClientAccount::ClientAccount(std::shared_ptr<ClientBudget> budget,
                             std::string_view remote,
                             Trust trust)
    : budget_(std::move(budget)),
      address_(address_of(remote)),
      remote_(remote),
      trust_(trust),
      opened_at_(budget_->options_.now()) {
  // The name has the whole IPv6 address instead of its network.
  name_ = std::make_shared<ClientName>(
      "", address_.ends_with("/64") ? remote.substr(1, remote.rfind(']') - 1) : address_, "");
  for (std::atomic<std::int64_t>& counter : held_) {
    counter = ClientBudget::sum_of(*this);
  }
  const std::lock_guard lock(budget_->mutex_);
  budget_->link(*this);
  add(counter_of(Resource::connections), 1);
}

void ClientAccount::name_user(std::string_view user) {
  if (truncate_utf8(user, Author::field_bytes_max) != name_->user) {
    const std::lock_guard lock(budget_->mutex_);
    name_ = std::make_shared<ClientName>(user, name_->address, name_->user_agent);
  }
}

void ClientAccount::name_user_agent(std::string_view user_agent) {
  if (name_->user_agent.empty() && !user_agent.empty()) {
    const std::lock_guard lock(budget_->mutex_);
    name_ = std::make_shared<ClientName>(name_->user, name_->address, user_agent);
  }
}

ClientAccount::~ClientAccount() {
  close();
  for (const std::atomic<std::int64_t>& counter : held_) {
    ensure(counter >> sum_bits == 0, "an account holds nothing once its charges are gone");
  }
  const std::lock_guard lock(budget_->mutex_);
  budget_->unlink(*this);
}

void ClientAccount::add(std::size_t counter, std::int64_t delta) {
  const std::int64_t previous =
      held_[counter].fetch_add(delta * (sum_mask + 1), std::memory_order_relaxed);
  ensure((previous >> sum_bits) + delta >= 0, "an account releases no more than it holds");
  const auto sum = static_cast<std::size_t>(previous & sum_mask);
  budget_->sums_[sum][counter].fetch_add(delta, std::memory_order_relaxed);
  if (is_memory_use(counter)) {
    add(memory_counter, delta);
  }
}

void ClientAccount::grow(std::size_t counter, std::size_t amount) {
  add(counter, static_cast<std::int64_t>(amount));
  if (counter == memory_counter || is_memory_use(counter)) {
    budget_->enforce_memory_limit();
  }
}

std::size_t ClientAccount::read(std::size_t counter) const {
  const std::int64_t value = held_[counter].load(std::memory_order_relaxed);
  const bool counts = (value & sum_mask) != ClientBudget::evicted_sum;
  return counts ? static_cast<std::size_t>(value >> sum_bits) : 0;
}

std::size_t ClientAccount::held(std::size_t measure) const {
  if (measure == work_measure) {
    return read(counter_of(MemoryUse::upload)) + read(counter_of(MemoryUse::request)) +
           read(counter_of(MemoryUse::response)) + read(shared_counter);
  }
  return read(measure) + (measure == memory_counter ? read(shared_counter) : 0);
}

// The previous callback is destroyed after the unlock, since its captures may hold an account.
void ClientAccount::on_evicted(EvictCallback callback) {
  const std::lock_guard lock(budget_->mutex_);
  on_evicted_.swap(callback);
  if (is_evicted_ && !is_closed_ && on_evicted_) {
    on_evicted_(Resource::connections);  // The previous owner may no longer have the socket.
  }
}

void ClientAccount::identify(std::string_view user, Trust trust) {
  const bool is_first_user = user_.empty() && !user.empty();
  if (trust == Trust::anonymous || stays_anonymous_ || (trust <= trust_ && !is_first_user)) {
    return;
  }
  const std::lock_guard lock(budget_->mutex_);
  if (is_evicted_) {
    return;
  }
  const bool was_anonymous = trust_ == Trust::anonymous;
  budget_->unlink(*this);
  trust_ = std::max(trust, trust_.load());
  if (is_first_user) {
    user_ = user;
    user_id_ = std::hash<std::string_view>{}(user);
  }
  budget_->link(*this);
  if (!was_anonymous) {
    return;
  }
  for (std::size_t counter = 0; counter < counter_count; ++counter) {
    budget_->move_counter(*this, counter, ClientBudget::authenticated_sum);
  }
  if (is_closed_) {
    return;
  }
  if (const std::optional<Resource> scarce = budget_->admit_connection(*this)) {
    budget_->evict(*this, *scarce);
  }
}

bool ClientAccount::admit_again() {
  const std::lock_guard lock(budget_->mutex_);
  const std::optional<Resource> scarce = budget_->admit_connection(*this);
  if (scarce) {
    budget_->record_refusal(*this, *scarce);
  }
  return !scarce;
}

void ClientAccount::set_idle(bool is_idle) {
  const bool was_idle = idle_since_.load(std::memory_order_relaxed) != Clock::time_point::max();
  if (is_idle != was_idle) {
    idle_since_.store(is_idle ? budget_->options_.now() : Clock::time_point::max(),
                      std::memory_order_relaxed);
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

Charge ClientAccount::try_charge(Resource resource, std::size_t amount) {
  return budget_->admit(*this, resource, amount) ? charge(resource, amount) : Charge();
}

bool ClientAccount::can_allocate(std::size_t bytes) {
  return budget_->admit(*this, Resource::memory, bytes);
}

Charge ClientAccount::try_reserve(MemoryUse use, std::size_t bytes, Turn& turn) {
  ensure(use != MemoryUse::lasting, "only memory that is released by itself is waited for");
  // A short response passes the waiters, so it must not occupy their guaranteed share.
  if (use == MemoryUse::response && bytes <= short_response_memory_max && !is_evicted_ &&
      budget_->fits(bytes, large_percent)) {
    return charge(Resource::memory, bytes);
  }
  if (!budget_->reserve(*this, use, bytes, turn)) {
    return {};
  }
  budget_->enforce_memory_limit();
  return {shared_from_this(), counter_of(use), bytes};
}

bool ClientAccount::can_keep_stream() {
  if (budget_->has_lasting_room(watch_percent) ||
      read(counter_of(MemoryUse::lasting)) <= modest_amounts.memory) {
    return true;
  }
  const std::lock_guard lock(budget_->mutex_);
  if (budget_->admit_lasting(*this, watch_percent)) {
    return true;
  }
  budget_->record_refusal(*this, Resource::memory);
  return false;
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
  grow(shared_counter, bytes);
  return {shared_from_this(), shared_counter, bytes};
}

Charge ClientAccount::count_short_responses(std::size_t bytes) {
  grow(short_counter, bytes);
  return {shared_from_this(), short_counter, bytes};
}

std::string ClientAccount::user() const {
  const std::lock_guard lock(budget_->mutex_);
  return user_;
}

bool ClientAccount::has_requests() const { return read(counter_of(Resource::requests)) > 0; }

// The watches that wait to assemble a large revision are not among the waiters, and may need most
// of the memory.
bool ClientAccount::holds_up_others() const {
  const auto is_awaited = [this](MemoryUse use) {
    return read(counter_of(use)) > 0 && budget_->waiters_for(use).exist;
  };
  const std::size_t responses = read(counter_of(MemoryUse::response)) + read(shared_counter);
  if (responses > budget_->options_.limits.memory / ClientBudget::reserve_divisor) {
    return true;
  }
  return is_awaited(MemoryUse::upload) || is_awaited(MemoryUse::request) ||
         (responses > small_request_bytes_max && budget_->waiters_for(MemoryUse::response).exist) ||
         (held(work_measure) > modest_amounts.memory && !budget_->fits(0, watch_percent));
}

// If the socket has just been closed and its descriptor reused, either result is harmless.
bool ClientAccount::is_abandoned() const {
  pollfd socket{.fd = socket_fd_, .events = POLLRDHUP, .revents = 0};
  const bool has_hung_up = ::poll(&socket, 1, 0) > 0;
  const std::lock_guard lock(budget_->mutex_);
  return has_hung_up || is_closed_;
}

void ClientAccount::close() {
  EvictCallback callback;  // Destroyed after the unlock.
  const std::lock_guard lock(budget_->mutex_);
  if (!is_closed_.exchange(true)) {
    on_evicted_.swap(callback);
    add(counter_of(Resource::connections), -1);
  }
}

std::string ClientAccount::describe_refusal(Resource resource) const {
  const std::string limit = budget_->describe_limit(ClientBudget::sum_of(*this), resource);
  if (trust_ == Trust::anonymous) {
    return fmt::format(
        "clients without credentials have reached their limit of {}; authenticate "
        "first, or try again later",
        limit);
  }
  const std::string& flag = budget_->options_.flag;
  const bool is_adjustable = !flag.empty() && grows_with_memory(resource);
  const std::string advice = is_adjustable ? ", or raise " + flag : "";
  if (resource == Resource::watches && !budget_->has_lasting_room(watch_percent)) {
    return "there is no memory for more watches; try again later" + advice;
  }
  return fmt::format("clients have reached the limit of {}; try again later{}", limit, advice);
}

// ---- ClientBudget ----

std::shared_ptr<ClientAccount> ClientBudget::open_account(std::string_view remote,
                                                          ClientAccount::EvictCallback on_evicted) {
  const bool is_anonymous = options_.requires_credentials && options_.requires_credentials();
  auto account = std::make_shared<ClientAccount>(
      shared_from_this(), remote, is_anonymous ? Trust::anonymous : Trust::user);
  const std::lock_guard lock(mutex_);
  account->on_evicted_ = std::move(on_evicted);
  if (account->is_evicted_) {
    return nullptr;
  }
  if (const std::optional<Resource> scarce = admit_connection(*account)) {
    record_refusal(*account, *scarce);
    return nullptr;
  }
  return account;
}

std::shared_ptr<ClientAccount> ClientBudget::open_anonymous_account(
    std::string_view remote, ClientAccount::EvictCallback on_evicted) {
  auto account = std::make_shared<ClientAccount>(shared_from_this(), remote, Trust::anonymous);
  account->stays_anonymous_ = true;
  account->on_evicted(std::move(on_evicted));
  const std::lock_guard lock(mutex_);
  admit_connection(*account);
  return account;
}

SharedOutput ClientBudget::share(std::string bytes) {
  class CountedBytes {
   public:
    CountedBytes(std::shared_ptr<ClientBudget> budget, std::string&& content)
        : budget_(std::move(budget)), bytes_(std::move(content)) {
      sum() += size();
    }

    ~CountedBytes() { sum() -= size(); }

    CountedBytes(const CountedBytes&) = delete;
    CountedBytes& operator=(const CountedBytes&) = delete;

    const std::string& bytes() const { return bytes_; }

   private:
    std::atomic<std::int64_t>& sum() { return budget_->sums_[authenticated_sum][memory_counter]; }

    std::int64_t size() const {
      return static_cast<std::int64_t>(bytes_.capacity() + sizeof(*this));
    }

    const std::shared_ptr<ClientBudget> budget_;
    const std::string bytes_;
  };

  const auto counted = std::make_shared<CountedBytes>(shared_from_this(), std::move(bytes));
  enforce_memory_limit();
  return {counted, &counted->bytes()};
}

std::size_t ClientBudget::watch_memory_max() const { return percent_of_memory(watch_percent); }

std::size_t ClientBudget::response_memory_max() const { return percent_of_memory(large_percent); }

std::size_t ClientBudget::guaranteed_bytes() const {
  return options_.limits.memory / little_divisor;
}

bool ClientBudget::has_free_memory(std::size_t bytes) const { return fits(bytes, waiting_percent); }

ClientBudgetStats ClientBudget::stats() const {
  const std::lock_guard lock(mutex_);
  ClientBudgetStats result{
      .used = {}, .anonymous_used = {}, .evictions = evictions_, .refusals = refusals_};
  for (std::size_t counter = 0; counter < resource_count; ++counter) {
    const auto resource = static_cast<Resource>(counter);
    result.used[resource] = used(authenticated_sum, resource) + used(evicted_sum, resource);
    result.anonymous_used[resource] = used(anonymous_sum, resource);
  }
  return result;
}

std::string ClientBudget::largest_consumer(Resource resource, bool is_anonymous) const {
  const std::lock_guard lock(mutex_);
  std::map<std::string_view, std::size_t> held;
  std::size_t total = 0;
  const ClientName* largest = nullptr;
  for (const auto& [user_name, user] :
       pools_[is_anonymous ? anonymous_sum : authenticated_sum].users) {
    for (const auto& [address_name, address] : user.addresses) {
      for (const ClientAccount* account : address.accounts) {
        const std::size_t amount = account->held(counter_of(resource));
        total += amount;
        std::size_t& sum = held[account->name_->id];
        sum += amount;
        if (largest == nullptr || sum > held[largest->id]) {
          largest = account->name_.get();
        }
      }
    }
  }
  return total == 0
             ? ""
             : fmt::format("{}, with {}%", largest->describe(), 100 * held[largest->id] / total);
}

ClientBudget::Sum ClientBudget::sum_of(const ClientAccount& account) {
  return account.trust_.load(std::memory_order_relaxed) == Trust::anonymous ? anonymous_sum
                                                                            : authenticated_sum;
}

std::size_t ClientBudget::used(Sum sum, std::size_t counter) const {
  const std::int64_t value = sums_[sum][counter].load(std::memory_order_relaxed);
  return static_cast<std::size_t>(std::max<std::int64_t>(value, 0));
}

std::size_t ClientBudget::used(Sum sum, Resource resource) const {
  return used(sum, counter_of(resource));
}

std::size_t ClientBudget::limit(Sum sum, Resource resource) const {
  if (sum != anonymous_sum) {
    return options_.limits[resource];
  }
  if (resource != Resource::memory) {
    return options_.anonymous_limits[resource];
  }
  const std::size_t taken = std::min(used(authenticated_sum, resource), options_.limits.memory);
  return options_.anonymous_limits.memory + options_.limits.memory - taken;
}

// The operator has configured the memory of all connections together.
std::string ClientBudget::describe_limit(Sum sum, Resource resource) const {
  const bool includes_reserve = sum == authenticated_sum && resource == Resource::memory;
  const std::size_t reserve = includes_reserve ? options_.anonymous_limits.memory : 0;
  return describe_amount(resource, limit(sum, resource) + reserve);
}

std::size_t ClientBudget::percent_of_memory(std::size_t percent) const {
  return options_.limits.memory * percent / 100;
}

bool ClientBudget::fits(std::size_t bytes, std::size_t percent) const {
  return used(authenticated_sum, Resource::memory) + bytes <= percent_of_memory(percent);
}

// What only the guarantee has allowed must not cause refusals.
bool ClientBudget::fits_small_call(std::size_t bytes) const {
  return used(authenticated_sum, Resource::memory) + bytes <=
         percent_of_memory(small_percent) + overdraft();
}

std::size_t ClientBudget::overdraft() const {
  std::size_t bytes = 0;
  for (std::size_t use = 0; use < waiters_.size(); ++use) {
    bytes += std::min(waiters_[use].overdraft.load(), in_progress(static_cast<MemoryUse>(use)));
  }
  return bytes;
}

bool ClientBudget::has_lasting_room(std::size_t percent) const {
  return used(authenticated_sum, counter_of(MemoryUse::lasting)) <= percent_of_memory(percent);
}

// Closing an evicted connection can take longer than it takes to fill its memory again, so work
// that can wait does so until that memory is free.
bool ClientBudget::is_plentiful(MemoryUse use, std::size_t bytes) const {
  const bool is_within_share =
      use == MemoryUse::response ||
      large_input_bytes() + bytes <= options_.limits.memory / request_divisor;
  return is_within_share && fits(used(evicted_sum, Resource::memory) + bytes, large_percent);
}

// Shared output counts by its references, because a cache may keep the rest of it indefinitely.
std::size_t ClientBudget::in_progress(MemoryUse use) const {
  const std::size_t shared =
      use == MemoryUse::response ? used(authenticated_sum, shared_counter) : 0;
  return used(authenticated_sum, counter_of(use)) + shared;
}

// Short responses can keep the memory filled up to their line, but not beyond it. Beyond that line
// they count too, because the guarantee would otherwise admit them without end.
std::size_t ClientBudget::ahead_of_oldest(MemoryUse use) const {
  const std::size_t bytes = in_progress(use);
  if (use != MemoryUse::response || !fits(0, large_percent)) {
    return bytes;
  }
  return bytes - std::min(bytes, used(authenticated_sum, short_counter));
}

std::size_t ClientBudget::large_input_bytes() const {
  return in_progress(MemoryUse::upload) + in_progress(MemoryUse::request);
}

// ---- Admission ----

// An anonymous connection gets memory at the expense of older ones; see enforce_memory_limit().
bool ClientBudget::admit(ClientAccount& account, Resource resource, std::size_t amount) {
  const auto is_uncontended = [&] {
    const Sum sum = sum_of(account);
    if (resource == Resource::memory) {
      return sum == anonymous_sum ? amount <= limit(sum, resource) : fits(amount, waiting_percent);
    }
    return used(sum, resource) + amount <= limit(sum, resource) &&
           (resource != Resource::watches || has_lasting_room(watch_percent));
  };
  if (account.is_evicted_) {
    return false;
  }
  if (is_uncontended()) {
    return true;
  }
  if (account.trust_ == Trust::anonymous && !options_.requires_credentials()) {
    account.identify("", Trust::user);  // Authentication was disabled after the client connected.
  }
  const std::lock_guard lock(mutex_);
  if ((resource == Resource::memory && !admit_to_memory(account, amount)) ||
      (resource == Resource::watches && !admit_lasting(account, watch_percent))) {
    record_refusal(account, Resource::memory);
    return false;
  }
  if (resource != Resource::memory && !admit_to_count(account, resource, amount)) {
    record_refusal(account, resource);
    return false;
  }
  return true;
}

bool ClientBudget::admit_to_memory(ClientAccount& account, std::size_t bytes) {
  if (account.trust_ == Trust::anonymous) {
    return false;
  }
  if (fits(bytes, waiting_percent) || is_small_admin(account, Resource::memory, bytes)) {
    return true;
  }
  const Competitor competitor =
      find_competitor(account, memory_counter, std::max(bytes, guaranteed_bytes()));
  if (competitor == Competitor::other_user) {
    return fits_small_call(bytes) || make_room(account, bytes);
  }
  const bool is_modest = account.held(memory_counter) <= modest_amounts.memory;
  return bytes <= small_request_bytes_max && (is_modest || competitor == Competitor::same_user) &&
         fits_small_call(bytes);
}

bool ClientBudget::make_room(const ClientAccount& account, std::size_t bytes) {
  const std::size_t wanted = used(authenticated_sum, Resource::memory) + bytes;
  const std::size_t excess = wanted - std::min(wanted, percent_of_memory(small_percent));
  return evict_largest(authenticated_sum, &account, Resource::memory, excess + guaranteed_bytes());
}

bool ClientBudget::admit_lasting(ClientAccount& account, std::size_t percent) {
  if (account.trust_ == Trust::anonymous || has_lasting_room(percent) ||
      is_small_admin(account, Resource::memory, 0)) {
    return true;
  }
  if (find_competitor(account, memory_counter, guaranteed_bytes()) != Competitor::other_user) {
    return false;
  }
  return has_lasting_room(large_percent) || make_room(account, 0);
}

// The reserve has two halves, so that a user's new connections cannot use up that for other users.
bool ClientBudget::admit_to_count(ClientAccount& account, Resource resource, std::size_t amount) {
  const Sum sum = sum_of(account);
  const std::size_t maximum = limit(sum, resource);
  const std::size_t wanted = used(sum, resource) + amount;
  if (wanted <= maximum || is_small_admin(account, resource, amount)) {
    return true;
  }
  const std::size_t measure = counter_of(resource);
  const bool is_modest_anonymous =
      sum == anonymous_sum && account.held(measure) + amount <= modest_amounts[resource];
  const Competitor competitor =
      is_modest_anonymous ? Competitor::other_user : find_competitor(account, measure, amount);
  const std::size_t reserve = maximum / reserve_divisor;
  if (competitor != Competitor::other_user) {
    return competitor == Competitor::same_user && wanted <= maximum + reserve / 2;
  }
  if (wanted <= maximum + reserve) {
    return true;
  }
  if (!is_released_by_eviction(resource)) {
    const std::size_t all_modest = limit(sum, Resource::connections) * modest_amounts[resource];
    return is_modest_anonymous && wanted <= all_modest;
  }
  return evict_largest(
      sum, &account, resource, wanted - maximum - reserve + maximum / little_divisor);
}

std::optional<Resource> ClientBudget::admit_connection(ClientAccount& account) {
  const Sum sum = sum_of(account);
  const bool has_place = used(sum, Resource::connections) <= limit(sum, Resource::connections) ||
                         replace_connection(account);
  if (!has_place) {
    return Resource::connections;
  }
  if (sum == anonymous_sum) {
    return std::nullopt;
  }
  const bool has_memory =
      admit_to_memory(account, 0) &&
      (admit_lasting(account, large_percent) || replace_idle_connection(account, Resource::memory));
  return has_memory ? std::nullopt : std::optional(Resource::memory);
}

bool ClientBudget::replace_connection(ClientAccount& account) {
  constexpr Resource scarce = Resource::connections;
  const Sum sum = sum_of(account);
  // Evicting several connections at once spreads the cost of comparing all of them.
  constexpr std::size_t connections_per_eviction = 1024;
  const std::size_t needed = 1 + limit(sum, scarce) / connections_per_eviction;
  if (sum == anonymous_sum) {
    evict_largest(sum, &account, scarce, needed);
    return true;
  }
  if (find_competitor(account, counter_of(scarce), 0) == Competitor::other_user) {
    return evict_largest(sum, &account, scarce, needed);
  }
  if (replace_idle_connection(account, scarce)) {
    return true;
  }
  if (!is_small_admin(account, scarce, 0)) {
    return false;
  }
  evict_largest(sum, &account, scarce, 1);
  return true;
}

bool ClientBudget::replace_idle_connection(const ClientAccount& account, Resource scarce) {
  ClientAccount* idlest = nullptr;
  Clock::time_point idle_since = options_.now() - options_.idle_eviction_after;
  for (const auto& [name, address] : account.user_node_->addresses) {
    for (ClientAccount* other : address.accounts) {
      if (other != &account && !other->is_gone() && other->idle_since_.load() <= idle_since) {
        idlest = other;
        idle_since = other->idle_since_;
      }
    }
  }
  if (idlest != nullptr) {
    evict(*idlest, scarce);
  }
  return idlest != nullptr;
}

// ---- Waiting ----

// Under contention, the memory is counted before the unlock, so that a guarantee is used only once.
bool ClientBudget::reserve(ClientAccount& account, MemoryUse use, std::size_t bytes, Turn& turn) {
  if (account.is_evicted_) {
    return false;
  }
  std::unique_lock lock(mutex_, std::defer_lock);
  if (account.trust_ != Trust::anonymous && (waiters_for(use).exist || !is_plentiful(use, bytes))) {
    lock.lock();
    if (!take_turn(account, use, bytes, turn)) {
      return false;
    }
  }
  account.add(counter_of(use), static_cast<std::int64_t>(bytes));
  return true;
}

bool ClientBudget::take_turn(ClientAccount& account, MemoryUse use, std::size_t bytes, Turn& turn) {
  Waiters& waiters = waiters_for(use);
  const Clock::time_point now = options_.now();
  const std::size_t ahead = waiters.line.bytes_ahead(turn.place_ ? turn.place_->number : 0, now);
  waiters.exist = !waiters.line.empty();
  if (is_plentiful(use, ahead + bytes)) {
    return true;
  }
  if (ahead == 0 && ahead_of_oldest(use) <= guaranteed_bytes()) {
    waiters.overdraft = bytes;
    return true;
  }
  if (in_progress(use) + ahead + bytes <= guaranteed_bytes() ||
      may_overtake(account, use, bytes, turn)) {
    return true;
  }
  if (!turn.place_) {
    turn.place_.reset(new Turn::Place{shared_from_this(), use, waiters.line.take_number(), now});
    record_refusal(account, Resource::memory);
  }
  waiters.line.wait(turn.place_->number, bytes, now);
  waiters.exist = true;
  return false;
}

// Work is compared apart from the rest, so that a user with many watches does not wait for the slow
// transfers of a user without any.
bool ClientBudget::may_overtake(ClientAccount& account,
                                MemoryUse use,
                                std::size_t bytes,
                                const Turn& turn) {
  if (is_small_admin(account, Resource::memory, bytes)) {
    return true;
  }
  const std::size_t margin = std::max(bytes, guaranteed_bytes());
  const Competitor by_memory = find_competitor(account, memory_counter, margin);
  const Competitor competitor = std::max(by_memory, find_competitor(account, work_measure, margin));
  if (competitor == Competitor::none) {
    return false;
  }
  if (competitor == Competitor::same_user) {
    // More requests would take the room for the input of those that wait.
    const std::size_t requests_max = options_.limits.memory / request_divisor + guaranteed_bytes();
    return fits(bytes, waiting_percent) &&
           (use == MemoryUse::response || large_input_bytes() <= requests_max);
  }
  if (fits_small_call(bytes)) {
    return true;
  }
  const bool has_waited = turn.place_ && options_.now() - turn.place_->since >= eviction_delay;
  return has_waited && by_memory == Competitor::other_user && make_room(account, bytes);
}

// ---- Comparing consumers ----

bool ClientBudget::is_small_admin(const ClientAccount& account,
                                  Resource resource,
                                  std::size_t amount) {
  if (account.trust_ != Trust::admin) {
    return false;
  }
  tally(authenticated_sum, /*force=*/false);
  const std::size_t measure = counter_of(resource);
  const std::size_t held = std::max(account.user_node_->held[measure], account.held(measure));
  return held + amount <=
         std::max(options_.limits[resource] / little_divisor, modest_amounts[resource]);
}

// The factor keeps two consumers of similar size from evicting each other in turns.
ClientBudget::Competitor ClientBudget::find_competitor(const ClientAccount& account,
                                                       std::size_t measure,
                                                       std::size_t amount) {
  const Sum sum = sum_of(account);
  tally(sum, /*force=*/false);
  const std::size_t own = account.held(measure);
  const auto has_larger_child = [&](const budget_tree::Tally& parent, std::size_t tallied) {
    return parent.largest_child[measure] > 2 * (std::max(tallied, own) + amount);
  };
  if (has_larger_child(pools_[sum], account.user_node_->held[measure])) {
    return Competitor::other_user;
  }
  if (has_larger_child(*account.user_node_, account.address_node_->held[measure]) ||
      has_larger_child(*account.address_node_, own)) {
    return Competitor::same_user;
  }
  return Competitor::none;
}

// ---- Eviction ----

// All connections can receive a TLS record at the same moment, which they hold until their turn.
// Evicted connections are about to release the shared output that they reference.
std::size_t ClientBudget::tolerated_excess() const {
  constexpr std::size_t read_buffer_bytes = 40 << 10;
  const std::size_t read_buffers =
      std::min(used(authenticated_sum, Resource::connections) * read_buffer_bytes,
               options_.limits.memory / reserve_divisor);
  return read_buffers + overdraft() + used(evicted_sum, shared_counter);
}

void ClientBudget::enforce_memory_limit() {
  for (const Sum sum : {anonymous_sum, authenticated_sum}) {
    const std::size_t maximum = limit(sum, Resource::memory);
    if (used(sum, Resource::memory) <= maximum) {
      continue;
    }
    const std::lock_guard lock(mutex_);
    const std::size_t ceiling = maximum + (sum == authenticated_sum ? tolerated_excess() : 0);
    if (const std::size_t total = used(sum, Resource::memory); total > ceiling) {
      evict_largest(sum, nullptr, Resource::memory, total - ceiling + maximum / little_divisor);
    }
  }
}

bool ClientBudget::evict_largest(Sum sum,
                                 const ClientAccount* spared,
                                 Resource resource,
                                 std::size_t needed) {
  ensure(is_released_by_eviction(resource), "an eviction releases the scarce resource");
  budget_tree::Pool& pool = pools_[sum];
  if (pool.users.empty() || options_.now() < pool.next_eviction_at) {
    return false;
  }
  tally(sum, /*force=*/true);
  const std::size_t measure = counter_of(resource);
  if (spared != nullptr) {  // It cannot be evicted, so it must not attract the choice.
    const std::size_t own = std::min(spared->held(measure), spared->address_node_->held[measure]);
    spared->address_node_->held[measure] -= own;
    spared->user_node_->held[measure] -= own;
  }
  budget_tree::User& user = largest_node(pool.users, measure);
  std::size_t total = 0;
  while (total < needed) {
    budget_tree::Address& address = largest_node(user.addresses, measure);
    const std::size_t released = evict_from(address, spared, resource, needed - total);
    if (released == 0) {
      break;  // The largest consumer has nothing left to release. Others must not pay for it.
    }
    address.held[measure] -= std::min(released, address.held[measure]);
    total += released;
  }
  if (total == 0) {
    pool.next_eviction_at = pool.tally_expires_at;
  }
  pool.tally_expires_at = {};
  return total > 0;
}

std::size_t ClientBudget::evict_from(budget_tree::Address& address,
                                     const ClientAccount* spared,
                                     Resource resource,
                                     std::size_t needed) {
  // The greatest rank is evicted first. Large consumers go by size. Of the others, anonymous
  // connections go oldest first; authenticated ones go idlest first, and then newest first, which
  // keeps established watches.
  using Rank = std::tuple<std::size_t, Clock::duration, Clock::duration>;
  std::vector<std::pair<Rank, ClientAccount*>> candidates;
  for (ClientAccount* account : address.accounts) {
    const std::size_t amount = account->held(counter_of(resource));
    if (account != spared && amount > 0) {
      const Clock::duration opened = account->opened_at_.time_since_epoch();
      const Clock::duration since = account->trust_ == Trust::anonymous
                                        ? opened
                                        : account->idle_since_.load().time_since_epoch();
      candidates.emplace_back(Rank{amount > modest_amounts[resource] ? amount : 0, -since, opened},
                              account);
    }
  }
  const auto by_rank = [](const auto& a, const auto& b) { return a.first < b.first; };
  std::ranges::make_heap(candidates, by_rank);
  std::size_t released = 0;
  for (; released < needed && !candidates.empty(); candidates.pop_back()) {
    std::ranges::pop_heap(candidates, by_rank);
    released += candidates.back().second->held(counter_of(resource));
    evict(*candidates.back().second, resource);
  }
  return released;
}

void ClientBudget::evict(ClientAccount& account, Resource scarce) {
  ensure(!account.is_evicted_, "a connection is evicted at most once");
  account.is_evicted_ = true;
  for (std::size_t counter = 0; counter < ClientAccount::counter_count; ++counter) {
    if (counter >= resource_count || is_released_by_eviction(static_cast<Resource>(counter))) {
      move_counter(account, counter, evicted_sum);
    }
  }
  if (account.is_closed_) {
    return;  // The client has left by itself, so there is no disconnection to make or to report.
  }
  ++evictions_[scarce];
  log_shortage(account, scarce, "disconnected", next_eviction_log_at_[counter_of(scarce)]);
  if (account.on_evicted_) {
    account.on_evicted_(scarce);
  }
}

void ClientBudget::record_refusal(const ClientAccount& account, Resource scarce) {
  ++refusals_[scarce];
  log_shortage(account, scarce, "delayed or refused", next_refusal_log_at_[counter_of(scarce)]);
}

void ClientBudget::log_shortage(const ClientAccount& account,
                                Resource scarce,
                                std::string_view consequence,
                                Clock::time_point& next_log_at) {
  const Clock::time_point now = options_.now();
  if (!options_.logger || now < next_log_at) {
    return;
  }
  next_log_at = now + std::chrono::minutes(1);
  const bool is_adjustable =
      account.trust_ != Trust::anonymous && !options_.flag.empty() && grows_with_memory(scarce);
  const char* clients =
      account.trust_ == Trust::anonymous ? "clients without credentials" : "clients";
  const std::string consumer = account.user_.empty()
                                   ? account.address_
                                   : fmt::format("user {} at {}", account.user_, account.address_);
  const std::string advice = is_adjustable ? "; to allow more, raise " + options_.flag : "";
  options_.logger(
      fmt::format("{} have reached the limit of {}, so {} was {}; {} refusals and {} "
                  "disconnections so far{}",
                  clients,
                  describe_limit(sum_of(account), scarce),
                  consumer,
                  consequence,
                  refusals_[scarce],
                  evictions_[scarce],
                  advice));
}

// ---- The tree of accounts ----

void ClientBudget::link(ClientAccount& account) {
  account.user_node_ = &pools_[sum_of(account)].users[account.user_];
  account.address_node_ = &account.user_node_->addresses[account.address_];
  std::list<ClientAccount*>& accounts = account.address_node_->accounts;
  account.position_ = accounts.insert(accounts.end(), &account);
}

void ClientBudget::unlink(ClientAccount& account) {
  account.address_node_->accounts.erase(account.position_);
  if (account.address_node_->accounts.empty()) {
    account.user_node_->addresses.erase(account.address_);
  }
  if (account.user_node_->addresses.empty()) {
    pools_[sum_of(account)].users.erase(account.user_);
  }
}

void ClientBudget::move_counter(ClientAccount& account, std::size_t counter, Sum to) {
  std::int64_t value = account.held_[counter];
  while (!account.held_[counter].compare_exchange_weak(value, (value & ~sum_mask) | to)) {
  }
  sums_[static_cast<std::size_t>(value & sum_mask)][counter] -= value >> sum_bits;
  sums_[to][counter] += value >> sum_bits;
}

void ClientBudget::tally(Sum sum, bool force) {
  budget_tree::Pool& pool = pools_[sum];
  const Clock::time_point now = options_.now();
  if (!force && now < pool.tally_expires_at) {
    return;
  }
  std::size_t accounts = 0;
  static_cast<budget_tree::Tally&>(pool) = {};
  for (auto& [user_name, user] : pool.users) {
    static_cast<budget_tree::Tally&>(user) = {};
    for (auto& [address_name, address] : user.addresses) {
      static_cast<budget_tree::Tally&>(address) = {};
      for (const ClientAccount* account : address.accounts) {
        budget_tree::Amounts amounts{};
        for (std::size_t measure = 0; measure < amounts.size(); ++measure) {
          amounts[measure] = account->held(measure);
        }
        add_child(address, amounts);
      }
      accounts += address.accounts.size();
      add_child(user, address.held);
    }
    add_child(pool, user.held);
  }
  // With many accounts, the tally is reused for about twenty times as long as it took to compute.
  constexpr std::size_t accounts_always_tallied = 64;
  const std::size_t lifetime_us = accounts > accounts_always_tallied ? 2 * accounts : 0;
  pool.tally_expires_at = now + std::chrono::microseconds(lifetime_us);
}

}  // namespace graftd::net
