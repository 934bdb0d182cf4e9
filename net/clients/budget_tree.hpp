#pragma once

#include "net/clients/budget_ledger.hpp"
#include "net/clients/client_name.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <utility>

// The tree in which a ClientBudget (client_budget.hpp) compares accounts: by user, then by address,
// and then by connection.

namespace graftd::net::accounting {

using Clock = std::chrono::steady_clock;

// The holdings of an ordinary connection during a small request. A connection within these
// amounts is not a victim because of its size alone.
inline constexpr ResourceAmounts modest_amounts{.memory = 256 << 10,
                                                .connections = 1,
                                                .streams = 8,
                                                .watches = 0,
                                                .requests = 2,
                                                .request_bytes = 16 << 10};

struct Consumer;

// An amount for each measure; see Holdings::held().
using Amounts = std::array<std::size_t, measure_count>;

// The result of the latest comparison, for one node of the tree.
struct Tally {
  Amounts held{};           // By all accounts below the node.
  Amounts largest_child{};  // By the child that holds the most of each.
};

struct AddressNode : Tally {
  std::list<Consumer*> consumers;
};

struct UserNode : Tally {
  std::map<std::string, AddressNode, std::less<>> addresses;
};

// All anonymous or all authenticated accounts.
struct Pool : Tally {
  std::map<std::string, UserNode, std::less<>> users;
  Clock::time_point tally_expires_at{};
};

// A leaf of the tree: the part of a ClientAccount by which the budget judges the connection. Any
// thread may read the constant and atomic members.
struct Consumer {
  Consumer(Ledger& ledger, std::string client_address, Trust initial_trust, Clock::time_point now)
      : address(std::move(client_address)),
        opened_at(now),
        trust(initial_trust),
        holdings(ledger, sum()) {}

  // Returns the sum that contains the holdings, unless they have been evicted.
  Sum sum() const {
    return trust.load(std::memory_order_relaxed) == Trust::anonymous ? anonymous_sum
                                                                     : authenticated_sum;
  }

  bool is_gone() const { return is_evicted || is_closed; }

  const std::string address;  // See ClientAccount::address().
  const Clock::time_point opened_at;
  std::atomic<Trust> trust;
  Holdings holdings;
  std::atomic<Clock::time_point> idle_since = Clock::time_point::max();  // The maximum while busy.

  // The remaining members are written only under the budget's mutex.
  std::atomic<bool> is_evicted = false;
  std::atomic<bool> is_closed = false;
  SharedClientName name;  // See ClientAccount::name().
  std::string user;       // See ClientAccount::user().
  UserNode* user_node = nullptr;
  AddressNode* address_node = nullptr;
  std::list<Consumer*>::iterator position;          // In `address_node`.
  std::function<void(Resource scarce)> on_evicted;  // See ClientAccount::EvictCallback.
};

// Whether another consumer holds more than twice as much as a client, and whose it is.
enum class Competitor : std::uint8_t { none, same_user, other_user };

// Compares what the consumers hold. With many of them, a comparison may use a recent tally instead
// of the current amounts. Requires the budget's mutex.
class ConsumerTree {
 public:
  // `options` must outlive this object.
  explicit ConsumerTree(const ClientBudgetOptions& options) : options_(options) {}

  // Adds or removes a leaf. Its trust and user must not change in between.
  void link(Consumer& consumer);
  void unlink(Consumer& consumer);

  // Returns true if no consumer belongs to `sum`, which must not be `evicted_sum`.
  bool empty(Sum sum) const { return pools_[sum].users.empty(); }

  // Returns the consumers of `sum` with a new tally. A caller that changes the tally must reset
  // Pool::tally_expires_at.
  Pool& tally_now(Sum sum);

  // Returns true if `consumer` belongs to an administrator who holds little of `resource`, even
  // after adding `amount`.
  bool is_small_admin(const Consumer& consumer, Resource resource, std::size_t amount);

  // Returns who holds much more by `measure` than `consumer` would after adding `amount`.
  Competitor find_competitor(const Consumer& consumer, std::size_t measure, std::size_t amount);

  // See ClientBudget::largest_consumer().
  std::string describe_largest(Sum sum, Resource resource) const;

 private:
  void tally_if_expired(Sum sum);

  const ClientBudgetOptions& options_;
  std::array<Pool, 2> pools_;  // Indexed by anonymous_sum and authenticated_sum.
};

}  // namespace graftd::net::accounting
