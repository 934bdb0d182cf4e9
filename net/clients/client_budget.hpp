#pragma once

#include "net/clients/activity.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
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
//   are read, and start new work, only for a moment every 100 ms. From seven eighths, they are
//   refused more memory. At the limit, their connections are evicted (closed).
// * Large requests and responses wait from seven eighths, so a burst of them evicts nobody. Small
//   consumers go first, and displace a dominant one only if it releases nothing for two seconds.
// * Many small clients could fill the memory without any being large. From admission_limit(), new
//   connections are therefore latecomers, unless a larger consumer can give way. Latecomers cannot
//   watch, and take turns in a few places, which lets an operator in even without authentication.
// * At the limit for streams, watches or requests, the largest consumer is refused, while clients
//   that hold less than half as much are served from a reserve of up to a quarter of the limit.
//   When the reserve for streams or watches is used up, the largest consumer is evicted.
// * At the connection limit, a new connection replaces one of a larger consumer, or an idle one.
// * Connections that have shown no valid certificate or token share separate, small limits. They
//   never cause the eviction of an authenticated connection. The oldest of them gives way, because
//   a legitimate client authenticates within moments.
// * An administrator who holds little is never refused.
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

// The parts of the budget's memory that one connection may fill with each kind of work, in bytes.
// A client that is merely fast reaches them first, and is slowed instead of evicted.
struct ConnectionShares {
  // While unary responses of this size wait for the client to read, no new unary call starts.
  std::size_t unsent_bytes = 8 << 20;
  // The large messages that are being received or queued. Further ones wait.
  std::size_t reserved_bytes = 16 << 20;
  // A small or a large unary call waits while the active calls may need more than this. Large calls
  // have the lower limit, so that they leave room for small ones.
  std::size_t small_call_bytes = 224 << 20;
  std::size_t large_call_bytes = 56 << 20;
  // The watches with long keys on one stream. Further ones are rejected.
  std::size_t large_watch_bytes = 28 << 20;
  // The events of one revision for one watch. A revision that needs more cancels the watch.
  std::size_t watch_response_bytes = (448 << 20) - (448 << 20) / 5;

  bool operator==(const ConnectionShares&) const = default;
};

// The settings of a ClientBudget. A node derives its limits in net/service/overload.hpp.
struct ClientBudgetOptions {
  // The limits for all authenticated connections together, without spare memory.
  ResourceAmounts limits{.memory = 448 << 20,
                         .connections = 16'384,
                         .streams = 200'000,
                         .watches = 200'000,
                         .requests = 6144,
                         .request_bytes = 48 << 20};
  // The limits for all anonymous connections together, in addition to `limits`.
  ResourceAmounts anonymous_limits{.memory = 64 << 20,
                                   .connections = 1024,
                                   .streams = 2048,
                                   .watches = 0,
                                   .requests = 512,
                                   .request_bytes = 2 << 20};
  ConnectionShares connection_shares{};
  // Optional. Returns true while the server requires credentials. New connections then start as
  // Trust::anonymous; otherwise they start as Trust::user. Must be thread-safe.
  std::function<bool()> requires_credentials{};
  // Optional. Receives a log message, at most once a minute for each resource, when clients are
  // evicted or refused. Must be thread-safe.
  std::function<void(const std::string& message)> logger{};
  // How long a connection must have been idle before a new connection of the same user and address
  // may replace it.
  std::chrono::milliseconds idle_eviction_after{1000};
  // The flag that raises the limits, for error messages. Empty if there is none.
  std::string flag{};
  ActivityOptions activity{};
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

// The tree in which a ClientBudget compares accounts. Internal to client_budget.cpp.
namespace budget_tree {

// The result of the latest comparison, for one node of the tree.
struct Tally {
  ResourceAmounts held;           // By all accounts below the node.
  ResourceAmounts largest_child;  // By the child that holds the most of each resource.
};

struct Address : Tally {
  std::list<ClientAccount*> accounts;
};

struct User : Tally {
  std::map<std::string, Address, std::less<>> addresses;
};

// All anonymous or all authenticated accounts.
struct Pool : Tally {
  std::size_t modest_memory = 0;  // Held by the connections that hold little: the crowd.
  std::size_t unsent_bytes = 0;
  std::map<std::string, User, std::less<>> users;
  std::chrono::steady_clock::time_point tally_expires_at{};
  // No eviction is attempted before this time, because the last attempt found no candidate.
  std::chrono::steady_clock::time_point next_eviction_at{};
};

}  // namespace budget_tree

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
  ClientAccount(std::shared_ptr<ClientBudget> budget, std::string_view remote, Trust trust);
  ~ClientAccount();
  ClientAccount(const ClientAccount&) = delete;
  ClientAccount& operator=(const ClientAccount&) = delete;

  ClientBudget& budget() const { return *budget_; }

  ConnectionShares shares() const;

  // Returns the client's IPv4 address, or the /64 prefix of its IPv6 address, without the port.
  const std::string& address() const { return address_; }

  Trust trust() const { return trust_; }

  // Returns the client of the connection's latest request, for the Activity and the key history.
  const SharedClientName& name() const { return name_; }

  // Changes the user in name(). Cheap if it stays the same.
  void name_user(std::string_view user);
  // Sets the user agent in name(), unless it has one.
  void name_user_agent(std::string_view user_agent);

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
  // Thread-safe.
  Charge charge(Resource resource, std::size_t amount);

  // Counts `amount` of something that the caller is about to allocate or start. Returns an empty
  // Charge if the resource is scarce and this connection belongs to the largest consumer. The
  // caller then waits, or rejects the request with describe_refusal().
  Charge try_charge(Resource resource, std::size_t amount = 1);

  // Returns true if work that needs `bytes` of memory should start now, and false if it should wait
  // for the work of other connections to end. Thread-safe.
  bool has_room_for(std::size_t bytes);

  // Returns true if both has_room_for() and try_charge() allow `bytes` of memory. Charges nothing.
  bool can_allocate(std::size_t bytes);

  // Like try_charge(), for the memory of a request with this many protobuf fields or JSON values,
  // from parsing until its response. A few fields are covered by the charge for the request itself.
  Charge try_charge_fields(std::size_t fields);

  // Records that the connection references `bytes` of SharedOutput. These bytes count when accounts
  // are compared, but the budget's sum contains them only once.
  Charge charge_shared(std::size_t bytes);

  // Records how much of the charged memory is output that waits for the client to read.
  void set_unsent_bytes(std::size_t bytes) {
    unsent_bytes_.store(bytes, std::memory_order_relaxed);
  }

  // Returns true if memory is scarce and this connection is among the largest consumers. The
  // connection should then not be read or produce output, and should check again after each write
  // and every throttle_interval. Returns false for a moment every 100 ms, so that a connection that
  // can release memory only by making progress is not stuck. Takes no lock while memory is
  // plentiful.
  bool is_throttled();

  // Returns true while memory is scarce and this connection is among the largest consumers. Unlike
  // is_throttled(), it grants no moments of progress. Thread-safe.
  bool holds_too_much_memory();

  // Returns the user that identify() recorded, or an empty string. Thread-safe; takes a lock.
  std::string user() const;

  // Returns a hash of user(), or 0 if that is empty. Takes no lock.
  std::uint64_t user_id() const { return user_id_; }

  // Returns true once the connection has been evicted or closed. Thread-safe.
  bool is_gone() const { return is_evicted_ || is_closed_; }

  // Returns true once the connection has been chosen for eviction, even if its EvictCallback has
  // not closed it yet. Results for such a connection should be dropped instead of being encoded.
  bool is_evicted() const { return is_evicted_; }

  // Records that the connection has closed. Remaining charges count until they are released, but
  // the account is no longer a candidate for eviction. Idempotent.
  void close();

  // Sets the socket that is_abandoned() examines. The account does not own it.
  void set_socket(int fd) { socket_fd_ = fd; }

  // Returns true if the connection has closed or the client has closed its side, even if the server
  // is not reading and has not noticed yet. Makes a system call. Thread-safe.
  bool is_abandoned() const;

  // Returns the number of wrong passwords that were sent on the connection.
  std::size_t failed_logins() const { return failed_logins_; }

  void count_failed_login() { ++failed_logins_; }

  // Returns the error message for a failed try_charge(): which limit was reached and what to do.
  std::string describe_refusal(Resource resource) const;

  static constexpr std::chrono::milliseconds throttle_interval{20};

  // How long a client may leave its output unread while holds_too_much_memory(), because other
  // clients may be waiting for that memory.
  static constexpr std::chrono::seconds contended_stall_timeout{5};

 private:
  friend class Charge;
  friend class ClientBudget;

  using Clock = std::chrono::steady_clock;

  // There is a counter for each Resource, and one for the referenced SharedOutput.
  static constexpr std::size_t counter_count = resource_count + 1;

  // Adds `delta` to a counter and to the budget's sum. Returns the new sum. Thread-safe.
  std::int64_t add(std::size_t counter, std::int64_t delta);
  void grow(std::size_t counter, std::size_t amount);
  // Returns the amount by which this account is compared with others.
  std::size_t held(Resource resource) const;

  const std::shared_ptr<ClientBudget> budget_;
  const std::string address_;
  SharedClientName name_;  // Written only under the budget's mutex.
  std::atomic<Trust> trust_;
  std::atomic<bool> is_evicted_ = false;
  std::atomic<int> socket_fd_ = -1;
  std::atomic<std::size_t> unsent_bytes_ = 0;
  std::uint64_t user_id_ = 0;
  std::size_t failed_logins_ = 0;
  // The two lowest bits of each counter name the sum that contains it. A charge that is released on
  // another thread therefore finds the right sum even while the account moves.
  std::array<std::atomic<std::int64_t>, counter_count> held_{};
  const Clock::time_point opened_at_ = Clock::now();
  std::atomic<Clock::time_point> idle_since_ = Clock::time_point::max();
  Clock::time_point paused_until_{};   // The end of the current throttling pause.
  Clock::time_point resumed_until_{};  // The end of the moment that follows the pause.

  // Written only under the budget's mutex.
  std::string user_;
  budget_tree::User* user_node_ = nullptr;
  budget_tree::Address* address_node_ = nullptr;
  std::list<ClientAccount*>::iterator position_;
  EvictCallback on_evicted_;
  std::atomic<bool> is_closed_ = false;
};

// The limits that all connections of one server share. Thread-safe. Must be owned by a shared_ptr.
class ClientBudget : public std::enable_shared_from_this<ClientBudget> {
 public:
  // The reserve for smaller consumers is at most the limit divided by this number.
  static constexpr std::size_t reserve_divisor = 4;

  explicit ClientBudget(ClientBudgetOptions options = {}) : options_(std::move(options)) {}

  // Creates the account for a new connection from `remote` ("ip:port"), and counts the connection
  // until ClientAccount::close(). At the connection limit, evicts another connection. Returns null
  // if the new connection itself has to give way, which never happens to an anonymous one.
  std::shared_ptr<ClientAccount> open_account(std::string_view remote,
                                              ClientAccount::EvictCallback on_evicted);

  // Like open_account(), but the account is anonymous even if no credentials are required, so the
  // result is never null. A server uses it to find out whether a refused connection is a probe.
  std::shared_ptr<ClientAccount> open_anonymous_account(std::string_view remote,
                                                        ClientAccount::EvictCallback on_evicted);

  // Wraps `bytes` for sending on several connections. The bytes count toward the memory limit once,
  // until the last reference is released.
  SharedOutput share(std::string bytes);

  const ClientBudgetOptions& options() const { return options_; }

  // Lets authenticated connections use `bytes` beyond options().limits.memory. The limits on
  // streams and watches and the shares of a connection grow in proportion. A lower value than
  // before evicts the largest consumers if the clients no longer fit. Cheap if the value stays the
  // same.
  void set_spare_memory(std::size_t bytes);

  // Returns the current limits for authenticated connections.
  ResourceAmounts limits() const;

  // Returns the memory usage in bytes from which new clients are refused.
  std::size_t admission_limit() const;

  // Returns true if so little memory is left that one more large response may cause an eviction.
  bool is_nearly_full() const;

  // Returns true if waiting will release enough memory for a large response, because clients either
  // read their unsent output or lose it. The memory of a request is released only by running it.
  bool has_much_unsent_output();

  ClientBudgetStats stats() const;

  // Returns a text such as "alice at 10.0.0.7, with 93%" for the client that holds the most of
  // `resource` among the anonymous or the other connections, or an empty string. Visits them all.
  std::string largest_consumer(Resource resource, bool is_anonymous) const;

  // Returns the record of what the clients have done recently.
  Activity& activity() { return activity_; }

 private:
  friend class ClientAccount;

  using Clock = std::chrono::steady_clock;

  // The sums of the accounts. What an evicted connection holds is about to be released, so it has a
  // sum of its own and causes no further evictions.
  enum Sum : std::uint8_t { anonymous_sum, authenticated_sum, evicted_sum, sum_count };

  // The highest level of the tree at which another consumer is clearly larger than the requester.
  enum class Rival : std::uint8_t { none, connection, address, user };

  static Sum sum_of(const ClientAccount& account);
  std::size_t used(Sum sum, Resource resource) const;
  std::size_t limit(Sum sum, Resource resource) const;
  // Returns `amount` enlarged by the same factor by which the spare memory enlarges the memory.
  std::size_t scaled(std::size_t amount) const;
  bool is_crowded() const;
  bool is_latecomer(const ClientAccount& account) const;
  bool admit_watch(const ClientAccount& account);
  void evict_crowd();

  // Decides a try_charge() that exceeds the uncontended amount.
  bool admit(ClientAccount& account, Resource resource, std::size_t amount);
  bool is_among_largest(const ClientAccount& account);
  bool has_room_for(const ClientAccount& account, std::size_t bytes);
  void enforce(Sum sum, Resource resource);

  // The remaining functions require the mutex.
  void link(ClientAccount& account);
  void unlink(ClientAccount& account);
  void move_counter(ClientAccount& account, std::size_t counter, Sum to);
  void tally(Sum sum, bool force);
  Rival find_rival(const ClientAccount& account, Resource resource, std::size_t amount);
  // Makes room for `account`, which has just been counted. Returns false if it has to give way.
  bool admit_connection(ClientAccount& account);
  // Like admit_connection(), for the memory that the connection will need.
  bool admit_to_memory(ClientAccount& account);
  // Evicts connections of the largest consumers at the level `rival`, as seen from `requester`,
  // until `needed` has been released. Returns false if no connection could be evicted.
  bool evict_rivals(
      Sum sum, const ClientAccount* requester, Rival rival, Resource resource, std::size_t needed);
  // Evicts connections of one address until `needed` has been released; returns the amount
  // released.
  std::size_t evict_from(budget_tree::Address& address,
                         const ClientAccount* spared,
                         Resource resource,
                         std::size_t needed);
  void evict(ClientAccount& account, Resource scarce);
  void record_refusal(const ClientAccount& account, Resource scarce);
  void log_shortage(const ClientAccount& account, Resource scarce, std::string_view consequence);

  const ClientBudgetOptions options_;
  Activity activity_{options_.activity};
  // Signed, because a sum can be negative for a moment while an account moves.
  std::array<std::array<std::atomic<std::int64_t>, ClientAccount::counter_count>, sum_count>
      sums_{};
  std::atomic<std::size_t> spare_memory_ = 0;
  // Since when has_room_for() has had no room even for small consumers; max() while it has.
  std::atomic<Clock::time_point> full_since_ = Clock::time_point::max();

  mutable std::mutex mutex_;
  std::array<budget_tree::Pool, 2> pools_;  // Indexed by anonymous_sum and authenticated_sum.
  std::list<ClientAccount*> latecomers_;    // Oldest first. None is closed or evicted.
  ResourceAmounts evictions_;
  ResourceAmounts refusals_;
  std::array<Clock::time_point, resource_count> next_log_at_{};
};

}  // namespace graftd::net
