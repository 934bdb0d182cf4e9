#include "net/clients/client_budget.hpp"

#include "core/ensure.hpp"
#include "core/json_writer.hpp"

#include <fmt/core.h>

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

constexpr std::size_t shared_counter = resource_count;
constexpr int sum_bits = 2;
constexpr std::int64_t sum_mask = (1 << sum_bits) - 1;

// What an ordinary connection holds while it makes a small request. A connection within these
// amounts is never throttled, and is not a victim because of its size alone.
constexpr ResourceAmounts modest_amounts{.memory = 256 << 10,
                                         .connections = 1,
                                         .streams = 8,
                                         .watches = 0,
                                         .requests = 2,
                                         .request_bytes = 16 << 10};

constexpr std::size_t latecomers_max = 16;
// An ordinary watch takes between half of this and all of it.
constexpr std::size_t watch_bytes_typical = 1024;

constexpr std::chrono::milliseconds throttle_pause{100};
constexpr std::chrono::milliseconds throttle_resume{2};

constexpr std::size_t counter_of(Resource resource) { return static_cast<std::size_t>(resource); }

// Requests end by themselves, and closing their connection would not end them sooner.
constexpr bool is_released_by_eviction(Resource resource) {
  return resource != Resource::requests && resource != Resource::request_bytes;
}

// Returns true if ClientBudgetOptions::flag raises the limit of `resource`.
constexpr bool grows_with_memory(Resource resource) {
  return is_released_by_eviction(resource) && resource != Resource::connections;
}

// Returns the amount up to which try_charge() serves every client.
constexpr std::size_t uncontended_amount(Resource resource, std::size_t limit) {
  return resource == Resource::memory ? limit - limit / 8 : limit;
}

// The margin keeps two consumers of similar size from evicting each other in turns. Memory has no
// reserve beyond its limit, so its margin is smaller.
constexpr bool is_clearly_larger(Resource resource, std::size_t other, std::size_t own) {
  return other > own + (resource == Resource::memory ? own / 4 : own);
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

void add_child(budget_tree::Tally& parent, const ResourceAmounts& child) {
  for (const auto field : resource_fields) {
    parent.held.*field += child.*field;
    parent.largest_child.*field = std::max(parent.largest_child.*field, child.*field);
  }
}

// Requires: `children` is not empty.
template <class Node>
Node& largest_node(std::map<std::string, Node, std::less<>>& children, Resource resource) {
  return std::ranges::max_element(
             children, {}, [resource](const auto& child) { return child.second.held[resource]; })
      ->second;
}

std::string describe_limit(Resource resource, std::size_t limit) {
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

// ---- ClientAccount ----

ClientAccount::ClientAccount(std::shared_ptr<ClientBudget> budget,
                             std::string_view remote,
                             Trust trust)
    : budget_(std::move(budget)), address_(address_of(remote)), trust_(trust) {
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

// The other two shares are buffers, which need not grow.
ConnectionShares ClientAccount::shares() const {
  ConnectionShares shares = budget_->options_.connection_shares;
  shares.small_call_bytes = budget_->scaled(shares.small_call_bytes);
  shares.large_call_bytes = budget_->scaled(shares.large_call_bytes);
  shares.large_watch_bytes = budget_->scaled(shares.large_watch_bytes);
  shares.watch_response_bytes = budget_->scaled(shares.watch_response_bytes);
  return shares;
}

std::int64_t ClientAccount::add(std::size_t counter, std::int64_t delta) {
  const std::int64_t previous =
      held_[counter].fetch_add(delta * (sum_mask + 1), std::memory_order_relaxed);
  ensure((previous >> sum_bits) + delta >= 0, "an account releases no more than it holds");
  const auto sum = static_cast<std::size_t>(previous & sum_mask);
  return budget_->sums_[sum][counter].fetch_add(delta, std::memory_order_relaxed) + delta;
}

void ClientAccount::grow(std::size_t counter, std::size_t amount) {
  const std::int64_t total = add(counter, static_cast<std::int64_t>(amount));
  const ClientBudget::Sum sum = ClientBudget::sum_of(*this);
  const auto resource = static_cast<Resource>(counter);
  if (counter != shared_counter &&
      total > static_cast<std::int64_t>(budget_->limit(sum, resource))) {
    budget_->enforce(sum, resource);
  }
}

std::size_t ClientAccount::held(Resource resource) const {
  const auto read = [this](std::size_t counter) {
    const std::int64_t value = held_[counter].load(std::memory_order_relaxed);
    const bool counts = (value & sum_mask) != ClientBudget::evicted_sum;
    return counts ? static_cast<std::size_t>(value >> sum_bits) : 0;
  };
  return read(counter_of(resource)) + (resource == Resource::memory ? read(shared_counter) : 0);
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
  if (trust == Trust::anonymous || (trust <= trust_ && !is_first_user)) {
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
  if (was_anonymous) {
    for (std::size_t counter = 0; counter < counter_count; ++counter) {
      budget_->move_counter(*this, counter, ClientBudget::authenticated_sum);
    }
  }
  if (is_closed_) {
    return;
  }
  if (!budget_->admit_to_memory(*this)) {
    budget_->evict(*this, Resource::memory);
  } else if (was_anonymous && !budget_->admit_connection(*this)) {
    budget_->evict(*this, Resource::connections);
  }
}

void ClientAccount::set_idle(bool is_idle) {
  const bool was_idle = idle_since_.load(std::memory_order_relaxed) != Clock::time_point::max();
  if (is_idle != was_idle) {
    idle_since_.store(is_idle ? Clock::now() : Clock::time_point::max(), std::memory_order_relaxed);
  }
}

Charge ClientAccount::charge(Resource resource, std::size_t amount) {
  grow(counter_of(resource), amount);
  return {shared_from_this(), counter_of(resource), amount};
}

Charge ClientAccount::try_charge(Resource resource, std::size_t amount) {
  if (resource == Resource::watches && !budget_->admit_watch(*this)) {
    return {};
  }
  const ClientBudget::Sum sum = ClientBudget::sum_of(*this);
  const bool is_plentiful = budget_->used(sum, resource) + amount <=
                            uncontended_amount(resource, budget_->limit(sum, resource));
  if (is_evicted_ || (!is_plentiful && !budget_->admit(*this, resource, amount))) {
    return {};
  }
  add(counter_of(resource), static_cast<std::int64_t>(amount));
  return {shared_from_this(), counter_of(resource), amount};
}

bool ClientAccount::has_room_for(std::size_t bytes) {
  return trust_ == Trust::anonymous || budget_->has_room_for(*this, bytes);
}

bool ClientAccount::can_allocate(std::size_t bytes) {
  if (has_room_for(bytes)) {
    return static_cast<bool>(try_charge(Resource::memory, bytes));
  }
  const std::lock_guard lock(budget_->mutex_);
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

std::string ClientAccount::user() const {
  const std::lock_guard lock(budget_->mutex_);
  return user_;
}

bool ClientAccount::holds_too_much_memory() {
  const ClientBudget::Sum sum = ClientBudget::sum_of(*this);
  const std::size_t limit = budget_->limit(sum, Resource::memory);
  return budget_->used(sum, Resource::memory) > limit - limit / 4 &&
         held(Resource::memory) > modest_amounts.memory && budget_->is_among_largest(*this);
}

bool ClientAccount::is_throttled() {
  if (is_evicted_) {
    return true;
  }
  if (!holds_too_much_memory()) {
    return false;
  }
  const Clock::time_point now = Clock::now();
  if (resumed_until_ < paused_until_ && now >= paused_until_) {
    resumed_until_ = now + throttle_resume;
  } else if (resumed_until_ >= paused_until_ && now >= resumed_until_) {
    paused_until_ = now + throttle_pause;
  }
  return now < paused_until_;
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
    budget_->latecomers_.remove(this);
  }
}

std::string ClientAccount::describe_refusal(Resource resource) const {
  const std::string limit =
      describe_limit(resource, budget_->limit(ClientBudget::sum_of(*this), resource));
  if (trust_ == Trust::anonymous) {
    return fmt::format(
        "clients without credentials have reached their limit of {}; authenticate "
        "first, or try again later",
        limit);
  }
  const std::string& flag = budget_->options_.flag;
  const bool is_adjustable = !flag.empty() && grows_with_memory(resource);
  const std::string advice = is_adjustable ? ", or raise " + flag : "";
  if (resource == Resource::watches && budget_->is_crowded()) {
    return "there is no memory for more watches; try again later" + advice;
  }
  return fmt::format(
      "clients have reached the limit of {}, and this client is among the largest "
      "consumers; try again later{}",
      limit,
      advice);
}

// ---- ClientBudget ----

std::shared_ptr<ClientAccount> ClientBudget::open_account(std::string_view remote,
                                                          ClientAccount::EvictCallback on_evicted) {
  const bool is_anonymous = options_.requires_credentials && options_.requires_credentials();
  auto account = std::make_shared<ClientAccount>(
      shared_from_this(), remote, is_anonymous ? Trust::anonymous : Trust::user);
  const std::lock_guard lock(mutex_);
  account->on_evicted_ = std::move(on_evicted);
  if (!account->is_evicted_ && !admit_to_memory(*account)) {
    record_refusal(*account, Resource::memory);
    return nullptr;
  }
  if (account->is_evicted_ || !admit_connection(*account)) {
    record_refusal(*account, Resource::connections);
    return nullptr;
  }
  return account;
}

std::shared_ptr<ClientAccount> ClientBudget::open_anonymous_account(
    std::string_view remote, ClientAccount::EvictCallback on_evicted) {
  auto account = std::make_shared<ClientAccount>(shared_from_this(), remote, Trust::anonymous);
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
    std::atomic<std::int64_t>& sum() {
      return budget_->sums_[authenticated_sum][counter_of(Resource::memory)];
    }

    std::int64_t size() const {
      return static_cast<std::int64_t>(bytes_.capacity() + sizeof(*this));
    }

    const std::shared_ptr<ClientBudget> budget_;
    const std::string bytes_;
  };

  const auto counted = std::make_shared<CountedBytes>(shared_from_this(), std::move(bytes));
  if (used(authenticated_sum, Resource::memory) > limit(authenticated_sum, Resource::memory)) {
    enforce(authenticated_sum, Resource::memory);
  }
  return {counted, &counted->bytes()};
}

void ClientBudget::set_spare_memory(std::size_t bytes) {
  const std::size_t previous = spare_memory_;
  if (bytes == previous) {
    return;
  }
  spare_memory_ = bytes;
  if (bytes < previous && is_crowded()) {
    evict_crowd();
    enforce(authenticated_sum, Resource::memory);
  }
}

ResourceAmounts ClientBudget::limits() const {
  ResourceAmounts result;
  for (std::size_t counter = 0; counter < resource_count; ++counter) {
    const auto resource = static_cast<Resource>(counter);
    result[resource] = limit(authenticated_sum, resource);
  }
  return result;
}

// The difference is room for the requests of the admitted clients.
std::size_t ClientBudget::admission_limit() const {
  const std::size_t maximum = limit(authenticated_sum, Resource::memory);
  return uncontended_amount(Resource::memory, maximum) - options_.limits.memory / 8;
}

bool ClientBudget::is_nearly_full() const {
  const std::size_t margin = options_.limits.memory / 16;
  return used(authenticated_sum, Resource::memory) + margin >=
         limit(authenticated_sum, Resource::memory);
}

bool ClientBudget::has_much_unsent_output() {
  const std::lock_guard lock(mutex_);
  tally(authenticated_sum, false);
  return pools_[authenticated_sum].unsent_bytes > options_.limits.memory / 32;
}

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
        const std::size_t amount = account->held(resource);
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

std::size_t ClientBudget::used(Sum sum, Resource resource) const {
  const std::int64_t value = sums_[sum][counter_of(resource)].load(std::memory_order_relaxed);
  return static_cast<std::size_t>(std::max<std::int64_t>(value, 0));
}

std::size_t ClientBudget::limit(Sum sum, Resource resource) const {
  if (sum == anonymous_sum) {
    return options_.anonymous_limits[resource];
  }
  const std::size_t guaranteed = options_.limits[resource];
  if (resource == Resource::memory) {
    return guaranteed + spare_memory_;
  }
  // The memory should run out first, because at this limit newcomers displace older watchers.
  if (resource == Resource::watches) {
    return guaranteed + 4 * (scaled(guaranteed) - guaranteed);
  }
  return grows_with_memory(resource) ? scaled(guaranteed) : guaranteed;
}

std::size_t ClientBudget::scaled(std::size_t amount) const {
  const double per_byte = static_cast<double>(amount) / static_cast<double>(options_.limits.memory);
  return amount + static_cast<std::size_t>(per_byte * static_cast<double>(spare_memory_));
}

bool ClientBudget::is_crowded() const {
  return used(authenticated_sum, Resource::memory) > admission_limit();
}

// ---- Decisions under contention ----

bool ClientBudget::admit(ClientAccount& account, Resource resource, std::size_t amount) {
  if (account.trust_ == Trust::anonymous && !options_.requires_credentials()) {
    account.identify("", Trust::user);  // Authentication was disabled after the client connected.
  }
  const std::lock_guard lock(mutex_);
  const Sum sum = sum_of(account);
  const std::size_t maximum = limit(sum, resource);
  const std::size_t wanted = used(sum, resource) + amount;
  if (wanted <= uncontended_amount(resource, maximum)) {
    return true;
  }
  Rival rival = find_rival(account, resource, amount);
  const bool is_modest = account.held(resource) + amount <= modest_amounts[resource];
  const bool is_small_admin =
      account.trust_ == Trust::admin && account.user_node_->held[resource] + amount <= maximum / 16;
  if (is_small_admin || (is_modest && (resource == Resource::memory || sum == anonymous_sum))) {
    rival = Rival::user;
  }
  // Each level has a reserve of its own, so that a user's new connections cannot use up the reserve
  // for other users.
  constexpr std::array<std::size_t, 4> reserve_quarters = {0, 1, 2, 4};
  const std::size_t quarters =
      resource == Resource::memory ? 0 : reserve_quarters.at(static_cast<std::size_t>(rival));
  const std::size_t ceiling = maximum + maximum * quarters / (4 * reserve_divisor);
  bool is_admitted = rival != Rival::none && wanted <= ceiling;
  if (rival != Rival::none && !is_admitted && amount <= maximum) {
    is_admitted =
        is_released_by_eviction(resource)
            ? evict_rivals(sum, &account, rival, resource, wanted - ceiling + maximum / 64)
            : is_modest && sum == anonymous_sum && wanted <= 4 * maximum;
  }
  if (!is_admitted && !is_small_admin) {
    record_refusal(account, resource);
  }
  return is_admitted || is_small_admin;
}

bool ClientBudget::has_room_for(const ClientAccount& account, std::size_t bytes) {
  constexpr std::chrono::seconds patience{2};
  const std::size_t maximum = limit(authenticated_sum, Resource::memory);
  const std::size_t total = used(authenticated_sum, Resource::memory);
  const std::size_t uncontended = uncontended_amount(Resource::memory, maximum);
  const bool is_full = total > uncontended + maximum / 32;
  if (!is_full) {
    full_since_ = Clock::time_point::max();
  }
  // A crowd may never leave more room than this; see evict_crowd().
  if (total + std::min(bytes, options_.limits.memory / 16) <= uncontended) {
    return true;
  }
  const std::lock_guard lock(mutex_);
  const bool has_dominant_rival = find_rival(account, Resource::memory, maximum / 4) != Rival::none;
  const bool is_modest = account.held(Resource::memory) + bytes <= modest_amounts.memory;
  const bool is_small_admin =
      account.trust_ == Trust::admin && account.user_node_->held.memory <= maximum / 16;
  if (!is_full) {
    return has_dominant_rival || is_modest || is_small_admin;
  }
  const Clock::time_point now = Clock::now();
  const Clock::time_point since = std::min(full_since_.load(), now);
  full_since_ = since;
  const bool is_among_large = is_modest && pools_[authenticated_sum].modest_memory < maximum / 2;
  return is_small_admin || ((has_dominant_rival || is_among_large) && now - since >= patience);
}

bool ClientBudget::is_among_largest(const ClientAccount& account) {
  const std::lock_guard lock(mutex_);
  const Sum sum = sum_of(account);
  tally(sum, false);
  return 2 * account.user_node_->held.memory >= pools_[sum].largest_child.memory &&
         2 * account.address_node_->held.memory >= account.user_node_->largest_child.memory &&
         2 * account.held(Resource::memory) >= account.address_node_->largest_child.memory;
}

void ClientBudget::enforce(Sum sum, Resource resource) {
  if (!is_released_by_eviction(resource)) {
    return;
  }
  const std::lock_guard lock(mutex_);
  const std::size_t maximum = limit(sum, resource);
  // Evicted connections are also about to release the shared output that they reference.
  const auto leaving =
      static_cast<std::size_t>(std::max<std::int64_t>(sums_[evicted_sum][shared_counter], 0));
  const std::size_t ceiling =
      maximum + (resource == Resource::memory ? leaving : maximum / reserve_divisor);
  if (const std::size_t total = used(sum, resource); total > ceiling) {
    evict_rivals(sum, nullptr, Rival::user, resource, total - ceiling + maximum / 64);
  }
}

// Modest connections are never throttled or refused, so only an eviction gets back the room for
// large requests once a lower limit has let them take a quarter of it.
void ClientBudget::evict_crowd() {
  const std::lock_guard lock(mutex_);
  tally(authenticated_sum, true);
  const std::size_t crowd = pools_[authenticated_sum].modest_memory;
  const std::size_t allowed = admission_limit();
  if (crowd > allowed + options_.limits.memory / 32) {
    evict_rivals(authenticated_sum, nullptr, Rival::user, Resource::memory, crowd - allowed);
  }
}

bool ClientBudget::is_latecomer(const ClientAccount& account) const {
  if (!is_crowded()) {
    return false;
  }
  const std::lock_guard lock(mutex_);
  return std::ranges::count(latecomers_, &account) > 0;
}

// Watches stay, so they must not take the room for which large requests would then wait in vain.
bool ClientBudget::admit_watch(const ClientAccount& account) {
  if (!is_crowded()) {
    return true;
  }
  const bool is_late = is_latecomer(account);
  const std::lock_guard lock(mutex_);
  tally(authenticated_sum, false);
  const bool is_packed =
      pools_[authenticated_sum].modest_memory > admission_limit() + options_.limits.memory / 64;
  const std::size_t maximum = limit(authenticated_sum, Resource::memory);
  const bool is_small = account.user_node_->held.memory <= maximum / 16;
  if (!is_late && (!is_packed || is_small)) {
    return true;
  }
  record_refusal(account, Resource::memory);
  return false;
}

bool ClientBudget::admit_to_memory(ClientAccount& account) {
  if (!is_crowded()) {
    latecomers_.clear();
    return true;
  }
  if (account.trust_ == Trust::anonymous) {
    return true;
  }
  latecomers_.remove(&account);
  tally(authenticated_sum, false);
  const std::size_t maximum = limit(authenticated_sum, Resource::memory);
  const bool is_admin = account.trust_ == Trust::admin;
  const bool is_small_admin = is_admin && account.user_node_->held.memory <= maximum / 16;
  const bool can_others_give_way =
      pools_[authenticated_sum].modest_memory < maximum / 2 ||
      find_rival(account, Resource::memory, maximum / 16) != Rival::none;
  if (is_small_admin || can_others_give_way) {
    return true;
  }
  if (latecomers_.size() == latecomers_max) {
    ClientAccount& oldest = *latecomers_.front();
    if (!is_admin && Clock::now() < oldest.opened_at_ + options_.idle_eviction_after) {
      return false;
    }
    evict(oldest, Resource::memory);
  }
  latecomers_.push_back(&account);
  return true;
}

bool ClientBudget::admit_connection(ClientAccount& account) {
  const Sum sum = sum_of(account);
  const std::size_t maximum = limit(sum, Resource::connections);
  if (used(sum, Resource::connections) <= maximum) {
    return true;
  }
  // Evicting several connections at once spreads the cost of comparing all of them.
  const std::size_t needed = 1 + maximum / 1024;
  const Rival rival =
      sum == anonymous_sum ? Rival::user : find_rival(account, Resource::connections, 0);
  if (rival != Rival::none) {
    return evict_rivals(sum, &account, rival, Resource::connections, needed) ||
           sum == anonymous_sum;
  }
  ClientAccount* idlest = nullptr;
  Clock::time_point idle_since = Clock::now() - options_.idle_eviction_after;
  for (const auto& [name, address] : account.user_node_->addresses) {
    for (ClientAccount* other : address.accounts) {
      if (other != &account && other->held(Resource::connections) > 0 &&
          other->idle_since_.load() <= idle_since) {
        idlest = other;
        idle_since = other->idle_since_;
      }
    }
  }
  if (idlest != nullptr) {
    evict(*idlest, Resource::connections);
    return true;
  }
  if (account.trust_ == Trust::admin) {
    evict_rivals(sum, &account, Rival::user, Resource::connections, 1);
  }
  return account.trust_ == Trust::admin;
}

ClientBudget::Rival ClientBudget::find_rival(const ClientAccount& account,
                                             Resource resource,
                                             std::size_t amount) {
  const Sum sum = sum_of(account);
  tally(sum, false);
  const std::size_t own = account.held(resource);
  const auto has_larger_child = [&](const budget_tree::Tally& parent, std::size_t tallied) {
    return is_clearly_larger(
        resource, parent.largest_child[resource], std::max(tallied, own) + amount);
  };
  if (has_larger_child(pools_[sum], account.user_node_->held[resource])) {
    return Rival::user;
  }
  if (has_larger_child(*account.user_node_, account.address_node_->held[resource])) {
    return Rival::address;
  }
  if (has_larger_child(*account.address_node_, own)) {
    return Rival::connection;
  }
  return Rival::none;
}

// ---- Eviction ----

bool ClientBudget::evict_rivals(
    Sum sum, const ClientAccount* requester, Rival rival, Resource resource, std::size_t needed) {
  ensure(is_released_by_eviction(resource), "an eviction releases the scarce resource");
  ensure(requester != nullptr || rival == Rival::user, "only a requester has closer rivals");
  budget_tree::Pool& pool = pools_[sum];
  if (pool.users.empty() || Clock::now() < pool.next_eviction_at) {
    return false;
  }
  tally(sum, true);
  if (requester != nullptr) {  // It cannot be evicted, so it must not attract the choice.
    const std::size_t own =
        std::min(requester->held(resource), requester->address_node_->held[resource]);
    requester->address_node_->held[resource] -= own;
    requester->user_node_->held[resource] -= own;
  }
  std::size_t total = 0;
  while (total < needed) {
    budget_tree::User& user =
        rival == Rival::user ? largest_node(pool.users, resource) : *requester->user_node_;
    budget_tree::Address& address = rival == Rival::connection
                                        ? *requester->address_node_
                                        : largest_node(user.addresses, resource);
    // After an eighth of this address's amount, another address may be the largest.
    const std::size_t step = std::min(needed - total, address.held[resource] / 8 + 1);
    const std::size_t released = evict_from(address, requester, resource, step);
    if (released == 0) {
      break;  // The largest consumer has closed its connections. Others must not pay for it.
    }
    address.held[resource] -= std::min(released, address.held[resource]);
    user.held[resource] -= std::min(released, user.held[resource]);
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
    const std::size_t amount = account->held(resource);
    if (account != spared && !account->is_closed_ && amount > 0) {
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
    released += candidates.back().second->held(resource);
    evict(*candidates.back().second, resource);
  }
  return released;
}

void ClientBudget::evict(ClientAccount& account, Resource scarce) {
  ensure(!account.is_evicted_, "a connection is evicted at most once");
  account.is_evicted_ = true;
  latecomers_.remove(&account);
  for (std::size_t counter = 0; counter < ClientAccount::counter_count; ++counter) {
    if (counter == shared_counter || is_released_by_eviction(static_cast<Resource>(counter))) {
      move_counter(account, counter, evicted_sum);
    }
  }
  ++evictions_[scarce];
  log_shortage(account, scarce, "disconnected");
  if (account.on_evicted_) {
    account.on_evicted_(scarce);
  }
}

void ClientBudget::record_refusal(const ClientAccount& account, Resource scarce) {
  ++refusals_[scarce];
  log_shortage(account, scarce, "delayed or refused");
}

void ClientBudget::log_shortage(const ClientAccount& account,
                                Resource scarce,
                                std::string_view consequence) {
  const Clock::time_point now = Clock::now();
  if (!options_.logger || now < next_log_at_[counter_of(scarce)]) {
    return;
  }
  next_log_at_[counter_of(scarce)] = now + std::chrono::minutes(1);
  const bool is_adjustable =
      account.trust_ != Trust::anonymous && !options_.flag.empty() && grows_with_memory(scarce);
  const char* clients =
      account.trust_ == Trust::anonymous ? "clients without credentials" : "clients";
  const std::string consumer = account.user_.empty()
                                   ? account.address_
                                   : fmt::format("user {} at {}", account.user_, account.address_);
  const std::string advice = is_adjustable ? "; to allow more, raise " + options_.flag : "";
  options_.logger(fmt::format(
      "{} have reached the limit of {}, so the largest consumer, {}, was {}; {} refusals and {} "
      "disconnections so far{}",
      clients,
      describe_limit(scarce, limit(sum_of(account), scarce)),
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
  const Clock::time_point now = Clock::now();
  if (!force && now < pool.tally_expires_at) {
    return;
  }
  std::size_t accounts = 0;
  static_cast<budget_tree::Tally&>(pool) = {};
  pool.modest_memory = 0;
  pool.unsent_bytes = 0;
  for (auto& [user_name, user] : pool.users) {
    static_cast<budget_tree::Tally&>(user) = {};
    for (auto& [address_name, address] : user.addresses) {
      static_cast<budget_tree::Tally&>(address) = {};
      for (const ClientAccount* account : address.accounts) {
        ResourceAmounts amounts;
        for (std::size_t counter = 0; counter < resource_count; ++counter) {
          amounts.*resource_fields[counter] = account->held(static_cast<Resource>(counter));
        }
        add_child(address, amounts);
        if (!account->is_gone()) {
          pool.unsent_bytes += account->unsent_bytes_;
        }
        if (amounts.memory <= modest_amounts.memory + amounts.watches * watch_bytes_typical) {
          pool.modest_memory += amounts.memory;
        }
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
