#pragma once

#include "net/clients/activity.hpp"
#include "net/clients/budget_admission.hpp"
#include "net/clients/budget_evictor.hpp"
#include "net/clients/budget_ledger.hpp"
#include "net/clients/budget_memory.hpp"
#include "net/clients/budget_shortages.hpp"
#include "net/clients/budget_tree.hpp"
#include "net/clients/budget_types.hpp"
#include "net/clients/budget_waiters.hpp"
#include "net/clients/client_account.hpp"

#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

// Accounts for the memory, connections, streams, watches and requests that clients hold on a
// server, and decides which client gives way when one of these runs out.
//
// A limit for each item does not bound the sum, and a limit for the sum alone lets the first client
// take everything. Therefore every connection has a ClientAccount, to which the code that holds
// something for the connection adds a Charge. The ClientBudget sums the accounts of all threads.
//
// The limit on memory never changes, and one client may use all of it, as a kube-apiserver does.
// What a client may add depends on how full the memory is:
//
//   what                          until                         and then
//   a watch, or many streams      lasting memory reaches 77%    it is refused
//   a connection                  lasting memory reaches 82%    it replaces an idle one, or fails
//   a large message               all memory reaches 82%        it waits for its turn
//   input that has to wait        all memory reaches 85%        the call is refused
//   a small call                  all memory reaches 90%        the call is refused
//
// Lasting memory is that of connections and watches, which waiting does not release.
//
// Waiting cannot deadlock. A large call reserves memory in three steps: for its upload, for the
// copies of its request, and for its response. While it holds one kind, it waits only for a later
// kind, and a response waits only for its client. Each kind has a guaranteed share, and the oldest
// waiter runs once the transfers of its kind hold no more than that share. Enough slow transfers
// therefore delay the large ones behind them. A client that stalls while others wait loses its
// stream after five seconds. A response of up to 64 KiB does not wait while it fits below 82%.
//
// The largest consumer is found from the top down: the user who holds the most, that user's address
// that holds the most, and that address's connection that holds the most. Opening more connections
// thus gains a client nothing.
//
// * A client that holds less than half as much as another one may go further than the table says,
//   and a quarter beyond the limits on streams, watches and requests. If that is not enough and the
//   largest consumer is another user, that user's connections are evicted (closed).
// * An administrator who holds little is never refused.
// * Connections that have shown no valid certificate or token have separate limits, and count
//   toward none of the above. Beyond a small reserve, they use the memory that the others leave
//   free, and are evicted when the others need it. The oldest goes first, because a legitimate
//   client authenticates within moments.
// * Some memory cannot be refused, such as the headers that a client sends and never completes. If
//   that takes the sum beyond the limit, the largest consumer is evicted.
//
// Charging costs a few atomic additions. The accounts are compared only under contention.
//
// The rules are in the namespace `accounting`, which other modules do not use. Each of its classes
// builds only on those above it in this table. None takes a lock: ClientBudget and ClientAccount
// hold the budget's one mutex around the calls that require it.
//
//   budget_ledger.hpp      Ledger, Holdings   the counters and their limits
//   budget_memory.hpp      MemoryGauge        how full the memory is
//   budget_tree.hpp        ConsumerTree       who holds the most
//   budget_shortages.hpp   ShortageReporter   metrics, log messages and error messages
//   budget_evictor.hpp     Evictor            which connections are closed
//   budget_admission.hpp   AdmissionRules     what is refused
//   budget_waiters.hpp     MemoryWaiters      whose turn it is

namespace graftd::net {

// Immutable bytes that several connections send, such as an encoded watch event. Create them with
// ClientBudget::share().
using SharedOutput = std::shared_ptr<const std::string>;

// The limits that all connections of one server share. Thread-safe. Must be owned by a shared_ptr.
class ClientBudget : public std::enable_shared_from_this<ClientBudget> {
 public:
  // The reserve for smaller consumers is at most the limit divided by this number.
  static constexpr std::size_t reserve_divisor = accounting::reserve_divisor;

  explicit ClientBudget(ClientBudgetOptions options = {}) : options_(std::move(options)) {}

  // Creates the account for a new connection from `remote` ("ip:port"), and counts the connection
  // until ClientAccount::close(). If there is no room, evicts an idle connection of the same user,
  // or connections of a much larger one. Returns null if the new connection itself has to give way,
  // which never happens to an anonymous one.
  std::shared_ptr<ClientAccount> open_account(std::string_view remote,
                                              ClientAccount::EvictCallback on_evicted);

  // Like open_account(), but the account stays anonymous even if no credentials are required, so
  // the result is never null. A server uses it to answer a refused connection if that is a probe.
  std::shared_ptr<ClientAccount> open_anonymous_account(std::string_view remote,
                                                        ClientAccount::EvictCallback on_evicted);

  // Wraps `bytes` for sending on several connections. The bytes count toward the memory limit once,
  // until the last reference is released.
  SharedOutput share(std::string bytes);

  const ClientBudgetOptions& options() const { return options_; }

  // Returns the lasting memory in bytes from which new watches are refused.
  std::size_t watch_memory_max() const;

  // Returns the most that one response may hold at a time, in bytes.
  std::size_t response_memory_max() const;

  // Returns the guaranteed share of each MemoryUse that is waited for, in bytes.
  std::size_t guaranteed_bytes() const;

  // Returns true if any client may allocate `bytes` now, without an eviction.
  bool has_free_memory(std::size_t bytes) const;

  ClientBudgetStats stats() const;

  // Returns a text such as "alice at 10.0.0.7, with 93%" for the client that holds the most of
  // `resource` among the anonymous or the other connections, or an empty string. Visits them all.
  std::string largest_consumer(Resource resource, bool is_anonymous) const;

  // Returns the record of what the clients have done recently.
  Activity& activity() { return activity_; }

 private:
  friend class ClientAccount;
  friend class Turn;

  // Takes the mutex only if a limit is exceeded.
  void enforce_memory_limit();

  const ClientBudgetOptions options_;
  Activity activity_{options_.activity};
  accounting::Ledger ledger_{options_};
  accounting::MemoryGauge memory_{ledger_, options_.limits.memory};

  mutable std::mutex mutex_;  // Guards the remaining members.
  accounting::ConsumerTree tree_{options_};
  accounting::ShortageReporter shortages_{options_, ledger_, memory_};
  accounting::Evictor evictor_{options_, ledger_, memory_, tree_, shortages_};
  accounting::AdmissionRules admission_{ledger_, memory_, tree_, shortages_, evictor_};
  accounting::MemoryWaiters waiters_{options_, memory_, tree_, shortages_, evictor_};
};

}  // namespace graftd::net
