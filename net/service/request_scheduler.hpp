#pragma once

#include "net/auth/authorizer.hpp"
#include "net/clients/client_budget.hpp"
#include "net/clients/request_cost.hpp"
#include "net/clients/round_robin.hpp"
#include "net/http/threads.hpp"
#include "net/loop/lazy_timer.hpp"
#include "net/loop/mailbox.hpp"
#include "net/service/overload.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace graftd::service {

// Takes over the replica's response, so that it can go to another thread without being copied.
using ResponseSink = std::function<void(replica::ClientResponse&&)>;

// Passes a request to the replica, which calls the last argument exactly once.
using StartFunction =
    std::function<void(kv::Request&&, Instant deadline, auth::RequestOrigin&&, ResponseSink&&)>;

// Returns the replica::ClientRequest::is_awaited for a request, which is empty if the client has
// stated no deadline of its own.
std::function<bool(Instant)> make_is_awaited(const auth::RequestOrigin& origin);

// Decides when a client's request is passed to the replica, so that no client can occupy the
// replica, the peer connections or memory at the expense of others.
//
// The size of a request includes its response, which is estimated from this member's state before
// any work is done. Requests are divided into lanes by size, and each lane limits the requests and
// bytes in progress. This bounds the work of one event loop iteration, the responses that wait for
// an HTTP thread, and what a follower forwards. A small request never waits for a large one.
//
// A read that is too long to estimate is a scan, which the replica executes in slices. Scans have
// lanes of their own, and so have the further pages of reads, so that neither delays a write.
// Keep-alives need no disk, and have their own lane so that they do not wait for writes.
//
// No estimate can tell how long a request stays in its lane, because the keys may change before it
// is executed. A lane that one user has filled therefore still has some room for the others.
//
// A request starts at once if its lane has room. Otherwise it waits and is charged to its
// connection. Users take turns, then the addresses of a user, then the connections of an address. A
// read that is not small also waits until there is memory for its response. A request fails with
// `busy` if its deadline passes or its client leaves while it waits. Each success in its lane
// restarts its timeout, up to RequestOrigin::client_deadline, so a burst is slowed but not failed.
// The timeout of a read stands still until a request in its lane fails for lack of a quorum.
//
// Watches, status requests, membership changes, small local reads, and requests without an account
// are passed on directly. Use this class only on the replica's thread.
class RequestScheduler {
 public:
  // The functions through which the scheduler reaches the clock and the replica.
  struct Callbacks {
    std::function<Instant()> now;
    // Returns the approximate size of the response to a request; see estimate_response_bytes().
    std::function<std::uint64_t(const kv::Request&)> estimate_response_bytes;
    StartFunction start_request;
    // Returns an upper bound on the length of the stored keys.
    std::function<std::size_t()> longest_key_bytes = [] { return 0; };
  };

  // A request with its destination for the response.
  struct Call {
    kv::Request request;
    Instant deadline;
    auth::RequestOrigin origin;
    auth::ResponseCallback done;
    // Runs `done` on the client's thread. Null if that is the replica's thread.
    net::Outbox* responses = nullptr;
  };

  // `loop` is the replica's event loop, and `mailbox` runs tasks on it. Both must outlive this
  // object.
  RequestScheduler(boost::asio::io_context& loop,
                   net::Mailbox& mailbox,
                   const LaneLimits& limits,
                   Callbacks callbacks);
  RequestScheduler(const RequestScheduler&) = delete;
  RequestScheduler& operator=(const RequestScheduler&) = delete;

  // Passes the request to the replica now or later, or rejects it. `call.done` runs exactly once.
  void schedule(Call&& call);

 private:
  // The ClientAccount::user_id() when a request arrived. That of a connection may change later.
  using UserId = std::uint64_t;

  // The approximate size of a request and of its response, in bytes.
  struct Size {
    std::uint64_t request = 0;
    std::uint64_t response = 0;
    std::uint64_t reservation = 0;  // The memory that is set aside for the response.
    bool is_scan = false;

    std::uint64_t total() const { return request + response; }

    bool has_large_response() const {
      return response > net::small_request_bytes_max && response > request;
    }
  };

  struct Waiting {
    Call call;
    UserId user;
    Size size;
    Instant since;
    Duration timeout;  // The time that the call had left when it began to wait.
    net::Charge charge;
    net::Turn turn;  // For the memory of its response.
  };

  using Queue = net::Fifo<Waiting>;
  using Connections = net::RoundRobin<const net::ClientAccount*, Queue>;
  using Addresses = net::RoundRobin<std::string, Connections>;
  using Users = net::RoundRobin<UserId, Addresses>;

  // The sums over requests in progress.
  struct Load {
    std::uint64_t requests = 0;
    std::uint64_t bytes = 0;
  };

  struct Lane {
    LaneLimit limit;
    Load load{};
    std::map<UserId, Load> load_by_user{};  // Only the users with a request in progress.
    Instant succeeded_at{};                 // When a request last succeeded while others waited.
    Instant failed_at{};       // When one last failed for lack of a quorum while others waited.
    bool is_starting = false;  // start_waiting() is running.
    Users waiting{};

    bool is_full() const { return load.requests >= limit.requests || load.bytes >= limit.bytes; }

    // Returns false if has_room_for() does so for every user.
    bool may_have_room() const;
    bool has_room_for(UserId user) const;
    void add(UserId user, Size size);
    void remove(UserId user, Size size);
  };

  template <class Visitor>
  static bool visit_in_turn(Addresses& addresses, const Visitor& visit);

  // Returns the deadline of `waiting`, extended by the progress of `lane`.
  static Instant deadline_of(const Lane& lane, const Waiting& waiting, Instant now);
  // Returns true if that deadline has passed or the client is gone.
  static bool is_abandoned(const Lane& lane, const Waiting& waiting, Instant now);

  // Returns the memory for the response, which is empty if it needs none, or nullopt if the call
  // has to wait.
  static std::optional<net::Charge> try_reserve(const Call& call, Size size, net::Turn& turn);

  std::uint64_t page_bytes() const;
  // Returns the memory that the JSON response to `request` holds until it has been sent.
  std::uint64_t json_response_memory(const kv::Request& request, std::uint64_t estimate) const;
  Size measure(const Call& call) const;
  // Returns null if the request is passed on directly.
  Lane* lane_for(const Call& call, Size size);
  void start_or_enqueue(Call&& call, UserId user, Size size);
  void enqueue(Lane& lane, Call&& call, UserId user, Size size, net::Turn turn);
  // `lane` may be null.
  void start(Lane* lane, Call&& call, UserId user, Size size, net::Charge memory);
  void release(Lane* lane, UserId user, Size size);
  void start_waiting(Lane& lane);
  void poll();
  void schedule_poll();

  net::Mailbox& mailbox_;
  const Callbacks callbacks_;
  const std::uint64_t value_bytes_max_;
  std::array<Lane, 9> lanes_;
  net::LazyTimer poll_timer_;
  bool is_poll_scheduled_ = false;
};

}  // namespace graftd::service
