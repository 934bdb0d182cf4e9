#include "net/service/request_scheduler.hpp"

#include "core/kv/read_view.hpp"
#include "core/replica/requests/request_traits.hpp"
#include "net/http/socket.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

namespace graftd::service {

namespace {

// The indexes of the lanes. Local reads have their own, because they must work without a quorum.
// Reads that have begun come first, so that they get memory before new ones.
constexpr std::size_t next_page_lane = 0;
constexpr std::size_t small_lane = 1;
constexpr std::size_t medium_lane = 2;
constexpr std::size_t large_lane = 3;
constexpr std::size_t local_read_lane = 4;
constexpr std::size_t scan_lane = 5;
constexpr std::size_t local_scan_lane = 6;
constexpr std::size_t urgent_page_lane = 7;
constexpr std::size_t keep_alive_lane = 8;

// While fewer than this many users have requests in a full lane, each may still use its share of
// the lane, which is the limit divided by this number. One user's slow requests thus do not keep
// out the others, who take turns in that room.
constexpr std::uint64_t shares_per_lane = 4;

constexpr std::uint64_t medium_request_bytes_max = 128 << 10;

// How long the writes of a burst wait after the last success. Slow disks pause for many fsyncs when
// they save a snapshot.
constexpr Duration burst_stall_max = std::chrono::seconds(30);

// How long a read waits for memory while its lane stands still. By then, the responses that their
// clients do not read have been dropped.
constexpr Duration memory_stall_max = std::chrono::seconds(65);

// The most that is reserved for one page: a large value and the piece of it that is being sent.
constexpr std::uint64_t page_reservation_max = 2 << 20;

bool lacks_quorum(const kv::Response& response) {
  const auto* error = std::get_if<kv::Error>(&response);
  if (error == nullptr) {
    return std::holds_alternative<kv::UnknownOutcome>(response);
  }
  return error->code == kv::ErrorCode::quorum_timeout || error->code == kv::ErrorCode::no_quorum ||
         error->code == kv::ErrorCode::not_leader || error->code == kv::ErrorCode::unavailable;
}

bool is_range_read(const kv::Request& request) {
  return replica::traits_of(request).queuing == replica::Queuing::by_range;
}

bool is_scheduled(const kv::Request& request) {
  return replica::traits_of(request).queuing != replica::Queuing::unqueued;
}

void deliver_response(net::Outbox* responses,
                      auth::ResponseCallback&& done,
                      replica::ClientResponse&& response) {
  if (responses == nullptr) {
    return done(response);
  }
  responses->post([done = std::move(done), response = std::move(response)] { done(response); });
}

bool is_success(const kv::Response& response) {
  return !std::holds_alternative<kv::Error>(response) &&
         !std::holds_alternative<kv::UnknownOutcome>(response);
}

void reject_abandoned(RequestScheduler::Call&& call) {
  const kv::Error error{kv::ErrorCode::busy,
                        "the request timed out while it waited for earlier requests, or for "
                        "clients to read their responses; it was not executed; try again later"};
  deliver_response(call.responses, std::move(call.done), {.body = error});
}

}  // namespace

// The HTTP/1.1 server does not notice a disconnect before the response starts, so the socket is
// examined as well.
std::function<bool(Instant)> make_is_awaited(const auth::RequestOrigin& origin) {
  if (origin.client_deadline == Instant{} || origin.account == nullptr ||
      origin.purpose == auth::RequestPurpose::cleanup) {
    return nullptr;
  }
  return [deadline = origin.client_deadline, call = origin.call, account = origin.account](
             Instant now) {
    const bool is_canceled = call && call->expired();
    return now < deadline && !is_canceled && !account->is_abandoned();
  };
}

RequestScheduler::RequestScheduler(boost::asio::io_context& loop,
                                   net::Mailbox& mailbox,
                                   const LaneLimits& limits,
                                   Callbacks callbacks)
    : mailbox_(mailbox),
      callbacks_(std::move(callbacks)),
      value_bytes_max_(limits.value_bytes_max),
      poll_timer_(loop, [this] { poll(); }) {
  for (Lane& lane : lanes_) {
    lane.limit = limits.other;
  }
  lanes_[small_lane].limit = limits.small;
  lanes_[medium_lane].limit = limits.medium;
}

bool RequestScheduler::Lane::may_have_room() const {
  return !is_full() || load_by_user.size() < shares_per_lane;
}

bool RequestScheduler::Lane::has_room_for(UserId user) const {
  if (!is_full()) {
    return true;
  }
  const auto found = load_by_user.find(user);
  const Load own = found != load_by_user.end() ? found->second : Load{};
  return may_have_room() && own.requests * shares_per_lane < limit.requests &&
         own.bytes * shares_per_lane < limit.bytes;
}

void RequestScheduler::Lane::add(UserId user, Size size) {
  for (Load* sums : {&load, &load_by_user[user]}) {
    ++sums->requests;
    sums->bytes += size.total();
  }
}

void RequestScheduler::Lane::remove(UserId user, Size size) {
  const auto own = load_by_user.find(user);
  for (Load* sums : {&load, &own->second}) {
    --sums->requests;
    sums->bytes -= size.total();
  }
  if (own->second.requests == 0) {
    load_by_user.erase(own);
  }
}

template <class Visitor>
bool RequestScheduler::visit_in_turn(Addresses& addresses, const Visitor& visit) {
  return addresses.visit_in_turn(
      [&](Connections& connections) { return connections.visit_in_turn(visit); });
}

Instant RequestScheduler::deadline_of(const Lane& lane, const Waiting& waiting, Instant now) {
  const Call& call = waiting.call;
  const bool is_stalled = lane.load.requests == 0 &&
                          now > std::max(waiting.since, lane.succeeded_at) + memory_stall_max;
  const bool is_paused =
      replica::is_read_only(call.request) && lane.failed_at <= waiting.since && !is_stalled;
  const Instant restarted_at = is_paused ? now : lane.succeeded_at;
  return std::max(call.deadline,
                  std::min(call.origin.client_deadline, restarted_at + waiting.timeout));
}

// A canceled write is still executed, because its handler may have to undo it.
bool RequestScheduler::is_abandoned(const Lane& lane, const Waiting& waiting, Instant now) {
  const auth::RequestOrigin& origin = waiting.call.origin;
  const bool is_canceled =
      origin.call && origin.call->expired() && replica::is_read_only(waiting.call.request);
  const bool is_unwanted = is_canceled || origin.account->is_gone();
  return deadline_of(lane, waiting, now) <= now ||
         (origin.purpose != auth::RequestPurpose::cleanup && is_unwanted);
}

std::optional<net::Charge> RequestScheduler::try_reserve(const Call& call,
                                                         Size size,
                                                         net::Turn& turn) {
  if (size.reservation == 0) {
    return net::Charge();
  }
  net::Charge charge =
      call.origin.account->try_reserve(net::MemoryUse::response, size.reservation, turn);
  if (!charge) {
    return std::nullopt;
  }
  turn.reset();
  return charge;
}

// The last key may exceed the page's budget. Unlike a value, it is copied.
std::uint64_t RequestScheduler::page_bytes() const {
  return kv::page_budget.bytes + callbacks_.longest_key_bytes();
}

// A response that the socket does not take at once is also charged for the kernel's send buffer.
std::uint64_t RequestScheduler::json_response_memory(const kv::Request& request,
                                                     std::uint64_t estimate) const {
  const std::uint64_t bytes =
      2 *
      (replica::is_paged(request) ? std::min(estimate, page_bytes() + value_bytes_max_) : estimate);
  return bytes <= http::kernel_unsent_bytes_max ? bytes : bytes + http::kernel_unsent_bytes_max;
}

RequestScheduler::Size RequestScheduler::measure(const Call& call) const {
  const kv::Request& request = call.request;
  const std::uint64_t estimate = callbacks_.estimate_response_bytes(request);
  Size size{kv::approximate_bytes(request), estimate};
  if (size.response > kv::page_budget.bytes) {
    size.is_scan = size.response >= kv::StateMachine::range_bytes_max && is_range_read(request);
    if (replica::is_paged(request)) {
      size.response = page_bytes();
    }
  }
  const bool can_wait = call.origin.purpose == auth::RequestPurpose::ordinary ||
                        call.origin.purpose == auth::RequestPurpose::next_page;
  const bool gets_only_errors = call.origin.account->trust() == net::Trust::anonymous;
  if (size.has_large_response() && can_wait && !gets_only_errors) {
    // A page exceeds its budget if a single value does.
    size.reservation = call.origin.encoding == auth::ResponseEncoding::json
                           ? json_response_memory(request, estimate)
                           : std::max(size.response, std::min(2 * estimate, page_reservation_max));
  }
  return size;
}

RequestScheduler::Lane* RequestScheduler::lane_for(const Call& call, Size size) {
  const kv::Request& request = call.request;
  if (call.origin.purpose == auth::RequestPurpose::next_page) {
    return &lanes_[next_page_lane];
  }
  if (call.origin.purpose == auth::RequestPurpose::urgent_page) {
    return &lanes_[urgent_page_lane];
  }
  if (replica::traits_of(request).queuing == replica::Queuing::renewal) {
    return &lanes_[keep_alive_lane];
  }
  if (size.is_scan) {
    return &lanes_[replica::is_local_read(request) ? local_scan_lane : scan_lane];
  }
  const bool is_small = size.total() <= net::small_request_bytes_max;
  if (replica::is_local_read(request)) {
    return is_small ? nullptr : &lanes_[local_read_lane];
  }
  if (is_small) {
    return &lanes_[small_lane];
  }
  return &lanes_[size.total() <= medium_request_bytes_max ? medium_lane : large_lane];
}

void RequestScheduler::schedule(Call&& call) {
  if (call.origin.account == nullptr || !is_scheduled(call.request)) {
    return start(nullptr, std::move(call), {}, {}, {});
  }
  const UserId user = call.origin.account->user_id();
  const Size size = measure(call);
  start_or_enqueue(std::move(call), user, size);
}

// If a lane has room for a user, that user's waiting requests all wait for memory, so the budget
// decides whether a new one may overtake them.
void RequestScheduler::start_or_enqueue(Call&& call, UserId user, Size size) {
  Lane* lane = lane_for(call, size);
  if (lane == nullptr) {
    return start(nullptr, std::move(call), user, size, {});
  }
  net::Turn turn;
  if (lane->has_room_for(user)) {
    if (std::optional<net::Charge> memory = try_reserve(call, size, turn)) {
      return start(lane, std::move(call), user, size, *std::move(memory));
    }
  }
  enqueue(*lane, std::move(call), user, size, std::move(turn));
}

void RequestScheduler::enqueue(Lane& lane, Call&& call, UserId user, Size size, net::Turn turn) {
  net::ClientAccount& account = *call.origin.account;
  const bool is_prepaid = size.request > net::small_request_bytes_max &&
                          call.origin.purpose == auth::RequestPurpose::ordinary;
  const std::size_t copies = is_prepaid ? 0 : net::waiting_request_copies;
  net::Charge charge = account.charge(net::Resource::memory,
                                      copies * size.request + net::waiting_request_overhead_bytes);
  const Instant now = callbacks_.now();
  Duration timeout = call.deadline - now;
  if (replica::is_write(call.request)) {
    timeout = std::max(timeout, burst_stall_max);
  }
  Queue& queue = lane.waiting[user][account.address()][&account];
  queue.push({std::move(call), user, size, now, timeout, std::move(charge), std::move(turn)});
  schedule_poll();
}

// A response that is not small keeps its place in the lane until the client's thread has encoded
// it. By then it is charged to the connection. The place is released in a later iteration of the
// event loop even if that is the client's thread. Otherwise each response would start the next
// read, and all waiting reads would be encoded before Raft runs or an evicted connection is closed.
void RequestScheduler::start(Lane* lane, Call&& call, UserId user, Size size, net::Charge memory) {
  if (lane == nullptr && call.responses == nullptr) {
    return callbacks_.start_request(
        std::move(call.request), call.deadline, std::move(call.origin), std::move(call.done));
  }
  if (lane != nullptr) {
    lane->add(user, size);
  }
  std::shared_ptr<net::Charge> reservation;
  if (memory) {
    memory.resize(size.reservation);
    reservation = std::make_shared<net::Charge>(std::move(memory));
  }
  auto on_response = [this,
                      lane,
                      user,
                      size,
                      reservation,
                      responses = call.responses,
                      done = std::move(call.done)](replica::ClientResponse&& response) mutable {
    if (lane != nullptr && !lane->waiting.empty() && is_success(response.body)) {
      lane->succeeded_at = callbacks_.now();
    }
    if (lane != nullptr && !lane->waiting.empty() && lacks_quorum(response.body)) {
      lane->failed_at = callbacks_.now();
    }
    if (size.response <= net::small_request_bytes_max) {
      deliver_response(responses, std::move(done), std::move(response));
      return release(lane, user, size);
    }
    deliver_response(
        responses,
        [this, lane, user, size, reservation, done = std::move(done)](
            const replica::ClientResponse& delivered) {
          if (reservation != nullptr) {
            reservation->reset();
          }
          done(delivered);
          mailbox_.post([this, lane, user, size] { release(lane, user, size); });
        },
        std::move(response));
  };
  callbacks_.start_request(
      std::move(call.request), call.deadline, std::move(call.origin), std::move(on_response));
}

void RequestScheduler::release(Lane* lane, UserId user, Size size) {
  if (lane == nullptr) {
    return;
  }
  const bool was_full = lane->is_full();
  lane->remove(user, size);
  if (was_full) {
    start_waiting(*lane);
  }
}

// Callbacks may schedule requests, so a request is taken out of the queues before it is handled.
void RequestScheduler::start_waiting(Lane& lane) {
  if (lane.is_starting) {
    return;
  }
  lane.is_starting = true;
  std::optional<Waiting> next;
  std::optional<net::Charge> memory;
  const auto take_first = [&](Queue& queue) {
    Waiting& first = queue.front();
    memory = try_reserve(first.call, first.size, first.turn);
    if (!memory) {
      return false;
    }
    next = queue.pop();
    return true;
  };
  const auto take_from_user = [&](Addresses& addresses) {
    return lane.has_room_for(lane.waiting.current()) && visit_in_turn(addresses, take_first);
  };
  const Instant now = callbacks_.now();
  while (lane.may_have_room() && lane.waiting.visit_in_turn(take_from_user)) {
    const bool is_too_late = is_abandoned(lane, *next, now);
    next->call.deadline = deadline_of(lane, *next, now);
    Call call = std::move(next->call);
    const UserId user = next->user;
    net::Charge reservation = std::move(*memory);
    next.reset();
    if (is_too_late) {
      reject_abandoned(std::move(call));
      continue;
    }
    const Size size = measure(call);  // The keys may have grown in the meantime.
    Lane* current_lane = lane_for(call, size);
    if (current_lane == &lane && (reservation || size.reservation == 0)) {
      start(&lane, std::move(call), user, size, std::move(reservation));
    } else {
      reservation.reset();
      start_or_enqueue(std::move(call), user, size);
    }
  }
  lane.is_starting = false;
}

// The requests of one connection have the same timeout, so only the oldest ones are examined.
void RequestScheduler::poll() {
  is_poll_scheduled_ = false;
  const Instant now = callbacks_.now();
  std::vector<Waiting> abandoned;
  for (Lane& lane : lanes_) {
    const auto take_abandoned = [&](Queue& queue) {
      while (!queue.empty() && is_abandoned(lane, queue.front(), now)) {
        abandoned.push_back(queue.pop());
      }
      return false;
    };
    lane.waiting.visit_in_turn(
        [&](Addresses& addresses) { return visit_in_turn(addresses, take_abandoned); });
    start_waiting(lane);
    if (!lane.waiting.empty()) {
      schedule_poll();
    }
  }
  for (Waiting& waiting : abandoned) {
    reject_abandoned(std::move(waiting.call));
  }
}

void RequestScheduler::schedule_poll() {
  if (!is_poll_scheduled_) {
    is_poll_scheduled_ = true;
    poll_timer_.set(callbacks_.now() + net::ClientAccount::retry_interval);
  }
}

}  // namespace graftd::service
