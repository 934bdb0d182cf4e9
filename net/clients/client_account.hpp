#pragma once

#include "net/clients/budget_tree.hpp"
#include "net/clients/budget_types.hpp"
#include "net/clients/budget_waiters.hpp"
#include "net/clients/client_name.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

// One connection's share of a ClientBudget. Include client_budget.hpp, which explains the rules.

namespace graftd::net {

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
  std::size_t counter_ = 0;  // An index into the account's accounting::Holdings.
  std::size_t amount_ = 0;
};

// A request's place among those that wait for memory; see ClientAccount::try_reserve(). A
// default-constructed or moved-from Turn has no place. May be destroyed on any thread.
class Turn {
 public:
  // Gives up the place, if there is one.
  void reset() { place_.reset(); }

 private:
  friend class ClientAccount;

  struct Place {
    std::shared_ptr<ClientBudget> budget;
    MemoryUse use;
    accounting::Ticket ticket;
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
  const std::string& address() const { return consumer_.address; }

  // Returns the client's address and port, as "ip:port".
  const std::string& remote() const { return remote_; }

  Trust trust() const { return consumer_.trust; }

  // Returns the client of the connection's latest request, for the Activity and the key history.
  const SharedClientName& name() const { return consumer_.name; }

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
  bool is_gone() const { return consumer_.is_gone(); }

  // Returns true once the connection has been chosen for eviction, even if its EvictCallback has
  // not closed it yet. Results for such a connection should be dropped instead of being encoded.
  bool is_evicted() const { return consumer_.is_evicted; }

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

  // Adds to a counter, and evicts connections if that exceeds the memory limit. Thread-safe.
  void grow(std::size_t counter, std::size_t amount);
  // These take the budget's mutex only if there is contention.
  bool admit(Resource resource, std::size_t amount);
  bool reserve(MemoryUse use, std::size_t bytes, Turn& turn);

  const std::shared_ptr<ClientBudget> budget_;
  const std::string remote_;
  std::atomic<int> socket_fd_ = -1;
  bool stays_anonymous_ = false;  // See ClientBudget::open_anonymous_account().
  std::atomic<std::uint64_t> user_id_ = 0;
  std::size_t failed_logins_ = 0;
  accounting::Consumer consumer_;
};

}  // namespace graftd::net
