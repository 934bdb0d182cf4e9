#pragma once

#include "net/clients/activity.hpp"
#include "net/clients/waiting_line.hpp"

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
#include <optional>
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

// The kinds of Resource::memory that the budget distinguishes. The rest of it belongs to requests
// that are small or wait.
enum class MemoryUse : std::uint8_t {
  upload,   // The buffer of a large message that is arriving, or that waits to start.
  request,  // The copies of a large request that has started.
  // Responses that are being produced or sent. A request that holds some must not wait for more.
  response,
  lasting,  // Connections, long-lived streams and watches. It is the last, and is not waited for.
};
inline constexpr std::size_t memory_use_count = 4;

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

// The settings of a ClientBudget. A node derives its limits in net/service/overload.hpp.
struct ClientBudgetOptions {
  // The limits for all authenticated connections together.
  ResourceAmounts limits{.memory = 448 << 20,
                         .connections = 16'384,
                         .streams = 200'000,
                         .watches = 200'000,
                         .requests = 6144,
                         .request_bytes = 48 << 20};
  // The limits for all anonymous connections together, in addition to `limits`. Their memory is a
  // reserve, which they may exceed by what the other connections leave free.
  ResourceAmounts anonymous_limits{.memory = 4 << 20,
                                   .connections = 1024,
                                   .streams = 2048,
                                   .watches = 0,
                                   .requests = 512,
                                   .request_bytes = 2 << 20};
  // Optional. Returns true while the server requires credentials. New connections then start as
  // Trust::anonymous; otherwise they start as Trust::user. Must be thread-safe.
  std::function<bool()> requires_credentials{};
  // Optional. Receives a log message, at most once a minute for each resource, when clients are
  // evicted, and likewise when they are refused. Must be thread-safe.
  std::function<void(const std::string& message)> logger{};
  // How long a connection must have been idle before a new connection of the same user may
  // replace it.
  std::chrono::milliseconds idle_eviction_after{1000};
  // The flag that raises the limits, for error messages. Empty if there is none.
  std::string flag{};
  ActivityOptions activity{};
  // The clock. Must be thread-safe.
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

// A snapshot of the metrics of a ClientBudget.
struct ClientBudgetStats {
  ResourceAmounts used;            // By authenticated connections.
  ResourceAmounts anonymous_used;  // By anonymous connections.
  ResourceAmounts evictions;       // Connections closed since the start, by the scarce resource.
  ResourceAmounts refusals;        // Times that a client was refused or began to wait.
};

// Immutable bytes that several connections send, such as an encoded watch event. Create them with
// ClientBudget::share().
using SharedOutput = std::shared_ptr<const std::string>;

class ClientAccount;
class ClientBudget;

// The tree in which a ClientBudget compares accounts. Internal to client_budget.cpp.
namespace budget_tree {

// The amounts by which accounts are compared: one for each Resource, and then the memory of the
// requests and responses in progress.
using Amounts = std::array<std::size_t, resource_count + 1>;

// The result of the latest comparison, for one node of the tree.
struct Tally {
  Amounts held{};           // By all accounts below the node.
  Amounts largest_child{};  // By the child that holds the most of each.
};

struct Address : Tally {
  std::list<ClientAccount*> accounts;
};

struct User : Tally {
  std::map<std::string, Address, std::less<>> addresses;
};

// All anonymous or all authenticated accounts.
struct Pool : Tally {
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

// A request's place among those that wait for memory; see ClientAccount::try_reserve(). A
// default-constructed or moved-from Turn has no place. May be destroyed on any thread.
class Turn {
 public:
  // Gives up the place, if there is one.
  void reset() { place_.reset(); }

 private:
  friend class ClientBudget;

  struct Place {
    std::shared_ptr<ClientBudget> budget;
    MemoryUse use;
    std::uint64_t number;
    std::chrono::steady_clock::time_point since;
  };

  struct Leave {
    void operator()(Place* place) const;
  };

  std::unique_ptr<Place, Leave> place_;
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

  // Returns the client's IPv4 address, or the /64 prefix of its IPv6 address, without the port.
  const std::string& address() const { return address_; }

  // Returns the client's address and port, as "ip:port".
  const std::string& remote() const { return remote_; }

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
  // The first user keeps the connection; later calls can only raise the trust. Evicts this
  // connection if it was anonymous and ClientBudget::open_account() would refuse it. Cheap if
  // nothing changes, so call it for every request.
  void identify(std::string_view user, Trust trust);

  // Repeats the decision of ClientBudget::open_account(), for a connection that is about to need
  // much more memory. Returns false if the connection has to give way.
  bool admit_again();

  // Records whether the connection has no request or stream open. The one that has been idle the
  // longest is the first to be replaced.
  void set_idle(bool is_idle);

  // Counts `amount` of something that already exists, such as a response. Never fails. If the
  // memory exceeds its limit, the largest consumers are evicted, which may include this connection.
  // Thread-safe.
  Charge charge(Resource resource, std::size_t amount);

  // Like charge() for Resource::memory, for `bytes` of the kind `use`.
  Charge charge(MemoryUse use, std::size_t bytes);

  // Counts `amount` of something that the caller is about to allocate or start. Returns an empty
  // Charge if the budget refuses it. The caller then rejects the request with describe_refusal(),
  // or waits if the resource is not memory.
  Charge try_charge(Resource resource, std::size_t amount = 1);

  // Returns true if try_charge() allows `bytes` of memory. Charges nothing.
  bool can_allocate(std::size_t bytes);

  // Returns true if the connection may add a long-lived stream. Like a watch, that is refused for
  // lack of lasting memory, but only on a connection that holds much of it.
  bool can_keep_stream();

  // Reserves `bytes` for a large upload, request or response. Returns an empty Charge if it has to
  // wait, and then records its place in `turn`. The caller tries again every retry_interval, and
  // resets `turn` once it waits no longer. Requires: `use` is not `lasting`, and the request holds
  // no memory of this kind or a later one. Thread-safe.
  Charge try_reserve(MemoryUse use, std::size_t bytes, Turn& turn);

  // Like try_charge(), for the memory of a request with this many protobuf fields or JSON values,
  // from parsing until its response. A few fields are covered by the charge for the request itself.
  Charge try_charge_fields(std::size_t fields);

  // Records that the connection references `bytes` of SharedOutput. These bytes count when accounts
  // are compared, but the budget's sum contains them only once.
  Charge charge_shared(std::size_t bytes);

  // Records that `bytes` of the unsent responses, which are charged already, belong to short ones
  // (short_response_memory_max). Those may have passed the oldest waiter, and so do not delay it.
  Charge count_short_responses(std::size_t bytes);

  // Returns true if the connection has a request in progress. Thread-safe.
  bool has_requests() const;

  // Returns true if other clients may be waiting for the memory of this connection's requests and
  // responses. It may then stall only for contended_stall_timeout. Thread-safe.
  bool holds_up_others() const;

  // Returns the user that identify() recorded, or an empty string. Thread-safe; takes a lock.
  std::string user() const;

  // Returns a hash of user(), or 0 if that is empty. Thread-safe; takes no lock.
  std::uint64_t user_id() const { return user_id_; }

  // Returns true once the connection has been evicted or closed. Thread-safe.
  bool is_gone() const { return is_evicted_ || is_closed_; }

  // Returns true once the connection has been chosen for eviction, even if its EvictCallback has
  // not closed it yet. Results for such a connection should be dropped instead of being encoded.
  bool is_evicted() const { return is_evicted_; }

  // Records that the connection has closed. Idempotent. Remaining charges count until they are
  // released or the account is evicted, so that disconnecting does not keep other users out.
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

  // How often a waiting request tries again, because the budget does not report when there is room.
  static constexpr std::chrono::milliseconds retry_interval{20};

  // How long a client may neither send nor read while holds_up_others().
  static constexpr std::chrono::seconds contended_stall_timeout{5};

 private:
  friend class Charge;
  friend class ClientBudget;

  using Clock = std::chrono::steady_clock;

  // There is a counter for each Resource, one for each MemoryUse, which is a part of the one for
  // the memory, one for the referenced SharedOutput, and one for the short responses.
  static constexpr std::size_t counter_count = resource_count + memory_use_count + 2;

  // Adds `delta` to a counter and to the budget's sum. Thread-safe.
  void add(std::size_t counter, std::int64_t delta);
  // Like add(), but also evicts connections if the memory limit is exceeded.
  void grow(std::size_t counter, std::size_t amount);
  std::size_t read(std::size_t counter) const;
  // Returns an item of the budget_tree::Amounts by which this account is compared with others.
  std::size_t held(std::size_t measure) const;

  const std::shared_ptr<ClientBudget> budget_;
  const std::string address_;
  const std::string remote_;
  SharedClientName name_;  // Written only under the budget's mutex.
  std::atomic<Trust> trust_;
  std::atomic<bool> is_evicted_ = false;
  std::atomic<int> socket_fd_ = -1;
  bool stays_anonymous_ = false;  // See ClientBudget::open_anonymous_account().
  std::atomic<std::uint64_t> user_id_ = 0;
  std::size_t failed_logins_ = 0;
  // The two lowest bits of each counter name the sum that contains it. A charge that is released on
  // another thread therefore finds the right sum even while the account moves.
  std::array<std::atomic<std::int64_t>, counter_count> held_{};
  const Clock::time_point opened_at_;
  std::atomic<Clock::time_point> idle_since_ = Clock::time_point::max();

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
  friend struct Turn::Leave;

  using Clock = std::chrono::steady_clock;

  // The sums of the accounts. An evicted account holds its memory only until its started requests
  // end, which the scheduler bounds. It therefore has its own sum, and causes no further evictions.
  enum Sum : std::uint8_t { anonymous_sum, authenticated_sum, evicted_sum, sum_count };

  // Whether another consumer holds more than twice as much as a client, and whose it is.
  enum class Competitor : std::uint8_t { none, same_user, other_user };

  // The requests that wait for one MemoryUse.
  struct Waiters {
    WaitingLine line;                 // Requires the mutex.
    std::atomic<bool> exist = false;  // Mirrors the line.
    // The latest reservation that only the guarantee allowed, which may exceed the memory limit.
    std::atomic<std::size_t> overdraft = 0;
  };

  static Sum sum_of(const ClientAccount& account);
  std::size_t used(Sum sum, std::size_t counter) const;
  std::size_t used(Sum sum, Resource resource) const;
  std::size_t limit(Sum sum, Resource resource) const;
  std::string describe_limit(Sum sum, Resource resource) const;
  std::size_t percent_of_memory(std::size_t percent) const;
  // Returns true if authenticated connections can add `bytes` within `percent` of their memory.
  bool fits(std::size_t bytes, std::size_t percent) const;
  bool fits_small_call(std::size_t bytes) const;
  // Returns how much of the latest guaranteed reservations may still be in use.
  std::size_t overdraft() const;
  bool has_lasting_room(std::size_t percent) const;
  // Returns true if any client may reserve `bytes`.
  bool is_plentiful(MemoryUse use, std::size_t bytes) const;
  std::size_t in_progress(MemoryUse use) const;
  // Returns the part of in_progress() for which the oldest waiter of this kind waits.
  std::size_t ahead_of_oldest(MemoryUse use) const;
  std::size_t large_input_bytes() const;

  // Returns the memory beyond the limit that is released soon, without an eviction.
  std::size_t tolerated_excess() const;

  Waiters& waiters_for(MemoryUse use) { return waiters_[static_cast<std::size_t>(use)]; }

  // These take the mutex if there is contention.
  bool admit(ClientAccount& account, Resource resource, std::size_t amount);
  bool reserve(ClientAccount& account, MemoryUse use, std::size_t bytes, Turn& turn);
  void enforce_memory_limit();

  // The remaining functions require the mutex.
  bool admit_to_memory(ClientAccount& account, std::size_t bytes);
  // Evicts another, larger user's connections, so that `account` can add `bytes` of memory.
  bool make_room(const ClientAccount& account, std::size_t bytes);
  bool admit_lasting(ClientAccount& account, std::size_t percent);
  bool admit_to_count(ClientAccount& account, Resource resource, std::size_t amount);
  // Makes room for `account`, which has just been counted. Returns the scarce resource if it has to
  // give way.
  std::optional<Resource> admit_connection(ClientAccount& account);
  bool replace_connection(ClientAccount& account);
  bool replace_idle_connection(const ClientAccount& account, Resource scarce);
  // Returns true if `account` may reserve `bytes` now, and otherwise gives `turn` a place.
  bool take_turn(ClientAccount& account, MemoryUse use, std::size_t bytes, Turn& turn);
  // Returns true if `account` may reserve `bytes` that is_plentiful() does not allow.
  bool may_overtake(ClientAccount& account, MemoryUse use, std::size_t bytes, const Turn& turn);
  bool is_small_admin(const ClientAccount& account, Resource resource, std::size_t amount);
  // `measure` is an index into budget_tree::Amounts, and `amount` is what the account wants to add.
  Competitor find_competitor(const ClientAccount& account, std::size_t measure, std::size_t amount);

  // Evicts connections of the largest user, but not `spared`, which may be null, until `needed` has
  // been released. Returns false if no connection could be evicted.
  bool evict_largest(Sum sum, const ClientAccount* spared, Resource resource, std::size_t needed);
  // Evicts connections of one address until `needed` has been released; returns the amount
  // released.
  std::size_t evict_from(budget_tree::Address& address,
                         const ClientAccount* spared,
                         Resource resource,
                         std::size_t needed);
  void evict(ClientAccount& account, Resource scarce);
  void record_refusal(const ClientAccount& account, Resource scarce);
  void log_shortage(const ClientAccount& account,
                    Resource scarce,
                    std::string_view consequence,
                    Clock::time_point& next_log_at);

  void link(ClientAccount& account);
  void unlink(ClientAccount& account);
  void move_counter(ClientAccount& account, std::size_t counter, Sum to);
  void tally(Sum sum, bool force);

  const ClientBudgetOptions options_;
  Activity activity_{options_.activity};
  // Signed, because a sum can be negative for a moment while an account moves.
  std::array<std::array<std::atomic<std::int64_t>, ClientAccount::counter_count>, sum_count>
      sums_{};

  mutable std::mutex mutex_;
  std::array<budget_tree::Pool, 2> pools_;  // Indexed by anonymous_sum and authenticated_sum.
  std::array<Waiters, memory_use_count - 1> waiters_;  // Indexed by MemoryUse.
  ResourceAmounts evictions_;
  ResourceAmounts refusals_;
  // For each resource, when the next eviction and the next refusal may be logged.
  std::array<Clock::time_point, resource_count> next_eviction_log_at_{};
  std::array<Clock::time_point, resource_count> next_refusal_log_at_{};
};

}  // namespace graftd::net
