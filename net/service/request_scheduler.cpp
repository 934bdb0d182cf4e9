#include "net/service/request_scheduler.hpp"

#include "core/kv/read_view.hpp"
#include "core/replica/requests/request_traits.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

namespace graftd::service {

namespace {

// The indexes of the lanes. Local reads have their own, because they must work without a quorum.
constexpr std::size_t small_lane = 0;
constexpr std::size_t medium_lane = 1;
constexpr std::size_t large_lane = 2;
constexpr std::size_t local_read_lane = 3;
constexpr std::size_t scan_lane = 4;
constexpr std::size_t local_scan_lane = 5;
constexpr std::size_t next_page_lane = 6;
constexpr std::size_t keep_alive_lane = 7;

// A user with fewer scans in progress may start another one in a full lane, until the lane holds
// `scan_overload_factor` times its limit. A user's slow scans thus do not keep out other users.
constexpr std::uint64_t scans_reserved_per_user = 2;
constexpr std::uint64_t scan_overload_factor = 4;

constexpr std::uint64_t medium_request_bytes_max = 128 << 10;

// How long the writes of a burst wait after the last success. Slow disks pause for many fsyncs when
// they save a snapshot.
constexpr Duration burst_stall_max = std::chrono::seconds(30);

// The most that is reserved for one response: a large value and the piece of it that is being sent.
constexpr std::uint64_t response_reservation_max = 2 << 20;

// Charges a response of about `bytes` before it exists. Otherwise a connection could start a full
// lane of reads while it holds little, and their responses together would get it evicted. The
// charge is empty if the budget refuses it. Anonymous clients receive only errors.
std::shared_ptr<net::Charge> reserve_response(net::ClientAccount& account, std::uint64_t bytes) {
  return std::make_shared<net::Charge>(
      account.trust() == net::Trust::anonymous
          ? net::Charge()
          : account.try_charge(net::Resource::memory,
                               std::min(2 * bytes, response_reservation_max)));
}

bool is_range_read(const kv::Request& request) {
  return replica::traits_of(request).queuing == replica::Queuing::by_range;
}

bool is_scheduled(const kv::Request& request) {
  return replica::traits_of(request).queuing != replica::Queuing::unqueued;
}

void deliver_response(net::Mailbox* responses,
                      auth::ResponseCallback&& done,
                      const replica::ClientResponse& response) {
  if (responses == nullptr) {
    return done(response);
  }
  responses->post([done = std::move(done), response] { done(response); });
}

bool is_success(const kv::Response& response) {
  return !std::holds_alternative<kv::Error>(response) &&
         !std::holds_alternative<kv::UnknownOutcome>(response);
}

void reject_abandoned(RequestScheduler::Call&& call) {
  const kv::Error error{kv::ErrorCode::busy,
                        "the request timed out while it waited for earlier requests, or for this "
                        "client to read its responses; it was not executed; try again later"};
  deliver_response(call.responses, std::move(call.done), {.body = error});
}

}  // namespace

RequestScheduler::RequestScheduler(boost::asio::io_context& loop,
                                   net::Mailbox& mailbox,
                                   const LaneLimits& limits,
                                   Callbacks callbacks)
    : mailbox_(mailbox), callbacks_(std::move(callbacks)), poll_timer_(loop, [this] { poll(); }) {
  for (Lane& lane : lanes_) {
    lane.limit = limits.other;
  }
  lanes_[small_lane].limit = limits.small;
  lanes_[medium_lane].limit = limits.medium;
}

template <class Visitor>
bool RequestScheduler::visit_in_turn(Users& users, const Visitor& visit) {
  return users.visit_in_turn([&](Addresses& addresses) {
    return addresses.visit_in_turn(
        [&](Connections& connections) { return connections.visit_in_turn(visit); });
  });
}

bool RequestScheduler::is_abandoned(const Lane& lane, Waiting& waiting, Instant now) {
  Call& call = waiting.call;
  call.deadline = std::max(
      call.deadline, std::min(call.origin.client_deadline, lane.succeeded_at + waiting.timeout));
  return call.deadline <= now ||
         (call.origin.purpose != auth::RequestPurpose::cleanup && call.origin.account->is_gone());
}

// A read that has begun continues, since it holds one page at a time and releases it only by
// making progress. Large requests run one at a time, since they may hold that memory themselves.
bool RequestScheduler::waits_for_memory(const Lane& lane, const Call& call, Size size) {
  return (lane.requests > 0 || size.request <= net::small_request_bytes_max) &&
         size.has_large_response() && call.origin.purpose == auth::RequestPurpose::ordinary &&
         call.origin.account->holds_too_much_memory();
}

// The last key may exceed the page's budget. Unlike a value, it is copied.
std::uint64_t RequestScheduler::page_bytes() const {
  return kv::page_budget.bytes + callbacks_.longest_key_bytes();
}

RequestScheduler::Size RequestScheduler::measure(const kv::Request& request) const {
  Size size{kv::approximate_bytes(request), callbacks_.estimate_response_bytes(request)};
  if (size.response > kv::page_budget.bytes) {
    size.is_scan = size.response >= kv::StateMachine::range_bytes_max && is_range_read(request);
    if (replica::is_paged(request)) {
      size.response = page_bytes();
    }
  }
  return size;
}

RequestScheduler::Lane* RequestScheduler::lane_for(const Call& call, Size size) {
  const kv::Request& request = call.request;
  if (call.origin.purpose == auth::RequestPurpose::next_page) {
    return &lanes_[next_page_lane];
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

bool RequestScheduler::has_reserved_room(Lane& lane, const Call& call, Size size) {
  return size.is_scan && lane.bytes < scan_overload_factor * lane.limit.bytes &&
         lane.scans_by_user[call.origin.account->user()] < scans_reserved_per_user;
}

void RequestScheduler::schedule(Call&& call) {
  if (call.origin.account == nullptr || !is_scheduled(call.request)) {
    return start(nullptr, std::move(call), {});
  }
  const Size size = measure(call.request);
  start_or_enqueue(std::move(call), size);
}

// If a lane has room, its waiting requests all wait for memory, so a new one may overtake them.
void RequestScheduler::start_or_enqueue(Call&& call, Size size) {
  Lane* lane = lane_for(call, size);
  if (lane == nullptr || ((lane->has_room() || has_reserved_room(*lane, call, size)) &&
                          !waits_for_memory(*lane, call, size))) {
    return start(lane, std::move(call), size);
  }
  enqueue(*lane, std::move(call), size);
}

void RequestScheduler::enqueue(Lane& lane, Call&& call, Size size) {
  net::ClientAccount& account = *call.origin.account;
  net::Charge charge = account.charge(
      net::Resource::memory,
      net::waiting_request_copies * size.request + net::waiting_request_overhead_bytes);
  Duration timeout = call.deadline - callbacks_.now();
  if (replica::is_write(call.request)) {
    timeout = std::max(timeout, burst_stall_max);
  }
  Queue& queue = lane.waiting[account.user()][account.address()][&account];
  queue.push({std::move(call), size, timeout, std::move(charge)});
  schedule_poll();
}

// A response that is not small keeps its place in the lane until the client's thread has encoded
// it. By then it is charged to the connection. The place is released in a later iteration of the
// event loop even if that is the client's thread. Otherwise each response would start the next
// read, and all waiting reads would be encoded before Raft runs or an evicted connection is closed.
void RequestScheduler::start(Lane* lane, Call&& call, Size size) {
  if (lane == nullptr && call.responses == nullptr) {
    return callbacks_.send_to_replica(
        std::move(call.request), call.deadline, std::move(call.origin), std::move(call.done));
  }
  if (lane != nullptr) {
    ++lane->requests;
    lane->bytes += size.total();
    if (size.is_scan) {
      size.user_scans = &lane->scans_by_user[call.origin.account->user()];
      ++*size.user_scans;
    }
  }
  std::shared_ptr<net::Charge> reservation;
  if (size.has_large_response() && call.origin.purpose == auth::RequestPurpose::ordinary) {
    // measure() counts one page, but a page exceeds its budget if a single value does.
    const bool is_capped = size.response == page_bytes() && !size.is_scan;
    reservation = reserve_response(
        *call.origin.account,
        is_capped ? callbacks_.estimate_response_bytes(call.request) : size.response);
  }
  auto on_response =
      [this, lane, size, reservation, responses = call.responses, done = std::move(call.done)](
          const replica::ClientResponse& response) mutable {
        if (lane != nullptr && !lane->waiting.empty() && is_success(response.body)) {
          lane->succeeded_at = callbacks_.now();
        }
        if (size.response <= net::small_request_bytes_max) {
          deliver_response(responses, std::move(done), response);
          return release(lane, size);
        }
        deliver_response(
            responses,
            [this, lane, size, reservation, done = std::move(done)](
                const replica::ClientResponse& delivered) {
              if (reservation != nullptr) {
                reservation->reset();
              }
              done(delivered);
              mailbox_.post([this, lane, size] { release(lane, size); });
            },
            response);
      };
  callbacks_.send_to_replica(
      std::move(call.request), call.deadline, std::move(call.origin), std::move(on_response));
}

void RequestScheduler::release(Lane* lane, Size size) {
  if (lane == nullptr) {
    return;
  }
  const bool had_room = lane->has_room();
  --lane->requests;
  lane->bytes -= size.total();
  if (size.user_scans != nullptr) {
    --*size.user_scans;
  }
  if (!had_room) {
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
  const auto take_first = [&](Queue& queue) {
    if (waits_for_memory(lane, queue.front().call, queue.front().size)) {
      return false;
    }
    next = queue.pop();
    return true;
  };
  const Instant now = callbacks_.now();
  while (lane.has_room() && visit_in_turn(lane.waiting, take_first)) {
    const bool is_too_late = is_abandoned(lane, *next, now);
    Call call = std::move(next->call);
    next.reset();
    if (is_too_late) {
      reject_abandoned(std::move(call));
      continue;
    }
    const Size size = measure(call.request);  // The keys may have grown in the meantime.
    Lane* current_lane = lane_for(call, size);
    if (current_lane == &lane) {
      start(&lane, std::move(call), size);
    } else {
      start_or_enqueue(std::move(call), size);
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
    visit_in_turn(lane.waiting, [&](Queue& queue) {
      while (!queue.empty() && is_abandoned(lane, queue.front(), now)) {
        abandoned.push_back(queue.pop());
      }
      return false;
    });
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
    poll_timer_.set(callbacks_.now() + net::ClientAccount::throttle_interval);
  }
}

}  // namespace graftd::service
