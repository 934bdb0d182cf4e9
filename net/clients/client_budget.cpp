#include "net/clients/client_budget.hpp"

#include <atomic>
#include <cstdint>
#include <tuple>

namespace graftd::net {

namespace {

using accounting::anonymous_sum;
using accounting::authenticated_sum;
using accounting::evicted_sum;

}  // namespace

std::shared_ptr<ClientAccount> ClientBudget::open_account(std::string_view remote,
                                                          ClientAccount::EvictCallback on_evicted) {
  const bool is_anonymous = options_.requires_credentials && options_.requires_credentials();
  auto account = std::make_shared<ClientAccount>(
      shared_from_this(), remote, is_anonymous ? Trust::anonymous : Trust::user);
  const std::lock_guard lock(mutex_);
  account->consumer_.on_evicted = std::move(on_evicted);
  if (account->is_evicted()) {
    return nullptr;
  }
  if (const auto placed = admission_.place_connection(account->consumer_); !placed) {
    shortages_.record_refusal(account->consumer_, placed.error());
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
  std::ignore = admission_.place_connection(account->consumer_);  // An anonymous one always fits.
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
      return budget_->ledger_.total(authenticated_sum, accounting::memory_counter);
    }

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

std::size_t ClientBudget::watch_memory_max() const {
  return memory_.percent_of_limit(accounting::watch_percent);
}

std::size_t ClientBudget::response_memory_max() const {
  return memory_.percent_of_limit(accounting::large_percent);
}

std::size_t ClientBudget::guaranteed_bytes() const { return memory_.guaranteed_bytes(); }

bool ClientBudget::has_free_memory(std::size_t bytes) const {
  return memory_.fits(bytes, accounting::waiting_percent);
}

ClientBudgetStats ClientBudget::stats() const {
  const std::lock_guard lock(mutex_);
  ClientBudgetStats result{.used = {},
                           .anonymous_used = {},
                           .evictions = shortages_.evictions(),
                           .refusals = shortages_.refusals()};
  for (std::size_t counter = 0; counter < resource_count; ++counter) {
    const auto resource = static_cast<Resource>(counter);
    result.used[resource] =
        ledger_.used(authenticated_sum, resource) + ledger_.used(evicted_sum, resource);
    result.anonymous_used[resource] = ledger_.used(anonymous_sum, resource);
  }
  return result;
}

std::string ClientBudget::largest_consumer(Resource resource, bool is_anonymous) const {
  const std::lock_guard lock(mutex_);
  return tree_.describe_largest(is_anonymous ? anonymous_sum : authenticated_sum, resource);
}

void ClientBudget::enforce_memory_limit() {
  for (const accounting::Sum sum : {anonymous_sum, authenticated_sum}) {
    const std::size_t limit = ledger_.limit(sum, Resource::memory);
    if (ledger_.used(sum, Resource::memory) > limit) {
      const std::lock_guard lock(mutex_);
      evictor_.enforce_memory_limit(sum, limit);
    }
  }
}

}  // namespace graftd::net
