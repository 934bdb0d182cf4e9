#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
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
// While a resource is plentiful, one client may use all of it, as a kube-apiserver does. Under
// contention, the largest consumer gives way. It is found from the top down: the user who holds the
// most, that user's address that holds the most, and that address's connection that holds the most.
// Opening more connections thus gains a client nothing.
//
// * From three quarters of the memory limit, the largest consumers are throttled: their connections
//   are not read and start no new work.
// * At a limit, a client that holds less than the largest consumer is served, and the largest
//   consumer's connection is evicted (closed). The largest consumer itself is refused.
// * Connections that have shown no valid certificate or token share separate, small limits. They
//   never cause the eviction of an authenticated connection.
// * An administrator is never refused because of what other users hold.
//
// Charging costs two atomic additions. The accounts are compared only under contention.

namespace graftd::net {

// What a client can hold.
enum class Resource : std::uint8_t {
  // Bytes of memory: buffers, parsed requests, watch registrations and unsent responses.
  memory,
  connections,
  // Open HTTP/2 streams and streamed HTTP/1.1 responses.
  streams,
  watches,
  // Requests that have been started and not answered. Long-lived calls do not count.
  requests,
  // Bytes of those requests. The replica's own limits are higher, so one client cannot reach them.
  request_bytes,
};
inline constexpr std::size_t resource_count = 6;

// Returns the name of `resource` for metric labels and log fields, for example "request_bytes".
std::string_view name_of(Resource resource);

// An amount of each Resource.
struct ResourceAmounts {
  std::size_t memory = 0;  // In bytes.
  std::size_t connections = 0;
  std::size_t streams = 0;
  std::size_t watches = 0;
  std::size_t requests = 0;
  std::size_t request_bytes = 0;

  std::size_t& operator[](Resource resource);
  std::size_t operator[](Resource resource) const;
};

// How far a connection's client has been identified. On a server that requires no credentials,
// every client is a `user`.
enum class Trust : std::uint8_t { anonymous, user, admin };

// The settings of a ClientBudget.
struct ClientBudgetOptions {
  // The limits for all authenticated connections together.
  ResourceAmounts limits{.memory = 448 << 20,
                         .connections = 16'384,
                         .streams = 200'000,
                         .watches = 200'000,
                         .requests = 6144,
                         .request_bytes = 48 << 20};
  // The limits for all anonymous connections together, in addition to `limits`.
  ResourceAmounts anonymous_limits{.memory = 32 << 20,
                                   .connections = 1024,
                                   .streams = 2048,
                                   .watches = 0,
                                   .requests = 512,
                                   .request_bytes = 2 << 20};
  // Optional. Returns false while the server serves clients without credentials. New connections
  // then start as Trust::user instead of Trust::anonymous. Must be thread-safe.
  std::function<bool()> requires_credentials{};
  // Optional. Receives a log message, at most once a minute for each resource, when clients are
  // evicted or refused. Must be thread-safe.
  std::function<void(const std::string& message)> logger{};
};

// A snapshot of the metrics of a ClientBudget.
struct ClientBudgetStats {
  ResourceAmounts used;            // By authenticated connections.
  ResourceAmounts anonymous_used;  // By anonymous connections.
  ResourceAmounts evictions;       // Connections closed since the start, by the scarce resource.
  ResourceAmounts refusals;        // Failed try_charge() calls since the start.
};

// Immutable bytes that several connections send, such as an encoded watch event. Create them with
// ClientBudget::share().
using SharedOutput = std::shared_ptr<const std::string>;

class ClientAccount;
class ClientBudget;

// An amount of one resource that counts toward an account until this object is destroyed. A
// default-constructed or moved-from Charge is empty. A Charge keeps its account alive, and may be
// destroyed on any thread.
class Charge {
 public:
  Charge() = default;
  Charge(Charge&& other) noexcept;
  Charge& operator=(Charge&& other) noexcept;

  ~Charge() { reset(); }

  // Returns false if the charge is empty, which is how try_charge() reports a refusal.
  explicit operator bool() const { return account_ != nullptr; }

  std::size_t amount() const { return amount_; }

  // Changes the amount, under the rules of ClientAccount::charge(). Does nothing if the charge is
  // empty.
  void resize(std::size_t amount);
  // Releases the amount and makes the charge empty.
  void reset();

 private:
  friend class ClientAccount;

  Charge(std::shared_ptr<ClientAccount> account, std::size_t counter, std::size_t amount)
      : account_(std::move(account)), counter_(counter), amount_(amount) {}

  std::shared_ptr<ClientAccount> account_;
  std::size_t counter_ = 0;  // An index into ClientAccount::held_.
  std::size_t amount_ = 0;
};

// The resources that one connection holds. Created by ClientBudget::open_account(). Use it only on
// the connection's thread.
class ClientAccount : public std::enable_shared_from_this<ClientAccount> {
 public:
  // Closes the connection because `scarce` has run out. Called at most once, on any thread, and
  // while the budget is locked: it must only post the work to the connection's thread.
  using EvictCallback = std::function<void(Resource scarce)>;

  // Use ClientBudget::open_account() instead.
  ClientAccount(std::shared_ptr<ClientBudget> budget, std::string address, Trust trust);
  ~ClientAccount();
  ClientAccount(const ClientAccount&) = delete;
  ClientAccount& operator=(const ClientAccount&) = delete;

  ClientBudget& budget() const { return *budget_; }

  // Returns the client's IPv4 address, or the /64 prefix of its IPv6 address, without the port.
  const std::string& address() const { return address_; }

  Trust trust() const { return trust_; }

  // Replaces the callback that closes the connection, for example after a switch to HTTP/2.
  void on_evicted(EvictCallback callback);

  // Records that the client has presented a valid certificate or token of `user`, and moves the
  // account out of the anonymous limits. `user` is empty on a server that requires no credentials.
  // The first user keeps the connection; later calls can only raise the trust. May evict another
  // connection, or this one if its user already holds the most connections and none of them is
  // idle. Cheap if nothing changes, so call it for every request.
  void identify(std::string_view user, Trust trust);

  // Records whether the connection has no request or stream open. Among the connections of one
  // address, the one that has been idle the longest is evicted first.
  void set_idle(bool is_idle);

  // Counts `amount` of something that already exists, such as a response. Never fails. If the sum
  // exceeds its limit, the largest consumers are evicted, which may include this connection.
  Charge charge(Resource resource, std::size_t amount);

  // Counts `amount` of something that the caller is about to allocate or start. Returns an empty
  // Charge if the limit has been reached and this connection belongs to the largest consumer. The
  // caller then waits, or rejects the request with describe_refusal().
  Charge try_charge(Resource resource, std::size_t amount = 1);

  // Records that the connection references `bytes` of SharedOutput. These bytes count when accounts
  // are compared, but the budget's sum contains them only once.
  Charge charge_shared(std::size_t bytes);

  // Returns true if memory is scarce and this connection is among the largest consumers. The
  // connection should then not be read or produce output, and should check again after each write
  // and every throttle_interval. Takes no lock while memory is plentiful.
  bool is_throttled();

  // Returns true once the connection has been chosen for eviction, even if its EvictCallback has
  // not closed it yet. Results for such a connection should be dropped instead of being encoded.
  bool is_evicted() const { return is_evicted_; }

  // Records that the connection has closed. Remaining charges count until they are released, but
  // the account is no longer a candidate for eviction. Idempotent.
  void close();

  // Returns the error message for a failed try_charge(): which limit was reached and what to do.
  std::string describe_refusal(Resource resource) const;

  static constexpr std::chrono::milliseconds throttle_interval{20};

 private:
  friend class Charge;
  friend class ClientBudget;

  const std::shared_ptr<ClientBudget> budget_;
  const std::string address_;
  std::atomic<Trust> trust_;
  std::atomic<bool> is_evicted_ = false;
};

// The limits that all connections of one server share. Thread-safe. Must be owned by a shared_ptr.
class ClientBudget : public std::enable_shared_from_this<ClientBudget> {
 public:
  explicit ClientBudget(ClientBudgetOptions options = {}) : options_(std::move(options)) {}

  // Creates the account for a new connection from `remote` ("ip:port"), and counts the connection
  // until ClientAccount::close(). At the connection limit, evicts another connection. Returns null
  // if the new connection itself has to give way, which never happens to an anonymous one.
  std::shared_ptr<ClientAccount> open_account(std::string_view remote,
                                              ClientAccount::EvictCallback on_evicted);

  // Wraps `bytes` for sending on several connections. The bytes count toward the memory limit once,
  // until the last reference is released.
  SharedOutput share(std::string bytes);

  const ClientBudgetOptions& options() const { return options_; }

  ClientBudgetStats stats() const;

 private:
  friend class ClientAccount;

  const ClientBudgetOptions options_;
};

}  // namespace graftd::net
