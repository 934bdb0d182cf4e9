#pragma once

#include "net/auth/auth_context.hpp"
#include "net/clients/client_budget.hpp"
#include "net/service/large_revision.hpp"
#include "net/service/output_encoder.hpp"
#include "net/service/watch_cursor.hpp"
#include "net/service/watch_feed.hpp"
#include "net/service/watch_output.hpp"
#include "net/service/watch_reauthorizer.hpp"

#include <boost/intrusive/list.hpp>

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace graftd::service {

// The watches of one stream. The set charges them to the client's connection, checks the client's
// permissions for every output, and lets the watches take turns. watch_feed.hpp has the overview.
//
// The owner passes a `step` function, which does one piece of the stream's work, such as sending
// the result of next(), and returns false if there was nothing to do. The set calls it whenever
// there may be output, and after run().
//
// If a LargeRevision does not fit into free memory, the set waits until it can reserve the whole
// amount, and reads it again. A waiting set holds nothing, so sets cannot block each other.
//
// Must be owned by a shared_ptr. Destroying the set releases all that its watches hold.
class WatchSet final : public ScheduledTask {
 public:
  // `auth_context` is the authenticated client, and `origin` describes its request in the trace.
  // `step` must not own this object.
  WatchSet(std::shared_ptr<WatchFeed> feed,
           std::shared_ptr<auth::AuthContext> auth_context,
           std::shared_ptr<net::ClientAccount> account,
           std::function<bool()> step,
           const auth::RequestOrigin& origin = {});
  ~WatchSet() override;

  // Adds the watch `id`, which must not be in use. `state` is a recent response of the replica,
  // such as that of WatchFeed::read_revisions(). Fails with `bad_request`, a denial,
  // `compacted`, or `busy` if the client's share of the budget is used up. Call run() afterward.
  std::expected<void, kv::Error> try_add(std::int64_t id,
                                         WatchOptions options,
                                         const replica::ClientResponse& state);

  // Like try_add(), but first removes the watch `id` if it exists. The new watch then takes the
  // place of the old one in the budget, so overload cannot end it.
  std::expected<void, kv::Error> try_replace(std::int64_t id,
                                             WatchOptions options,
                                             const replica::ClientResponse& state);

  // Removes the watch `id`. Returns false if there is none.
  bool remove(std::int64_t id);

  bool contains(std::int64_t id) const { return watches_.contains(id); }

  bool empty() const { return watches_.empty(); }

  // Calls the step function until it returns false, now or as soon as it is this stream's turn.
  // Call it when the stream can send again. May be called from within the step function.
  void run() override;

  // Returns the next output, or nullopt if there is none yet. Call it only from the step function,
  // and only if the stream can send the result at once. A stream that will call encode() passes its
  // `encoder`.
  std::optional<WatchOutput> next(std::optional<EventEncoder> encoder = std::nullopt);

  // See OutputEncoder.
  net::SharedOutput encode(const WatchOutput& output, std::size_t index, EventEncoder encoder) {
    return output_encoder_.encode(output, index, encoder);
  }

  const std::optional<kv::Error>& load_error() const { return output_encoder_.load_error(); }

  // Counts the encoding of `events` events toward the current slice of the feed.
  void count_encoded(std::size_t events);

  // Returns the charge for keeping `events` while the client is not reading.
  net::Charge charge_for(const std::vector<SharedEvent>& events) const;

  // Returns true if a watch starts later than at the revision after `current`.
  bool has_watch_starting_after(Revision current) const;

  // Holds back all events after `revision`, until the barrier has been passed.
  void set_barrier(Revision revision) { barrier_ = revision; }

  // Removes the barrier and returns true if every watch has delivered its events up to it.
  // Requires: there is a barrier.
  bool try_pass_barrier();

  // Records in the trace that the stream has failed with `error`, which ends all of its watches.
  void trace_failure(const std::string& error);

  // Returns the meter of the request that has the watches.
  net::RequestMeter& meter() const { return auth_context_->meter(); }

 private:
  friend class WatchFeed;

  using Queue = boost::intrusive::list<WatchCursor, boost::intrusive::constant_time_size<false>>;

  // A read from the replica: the watch as it was at the start, and then the result.
  struct Read {
    std::int64_t id = 0;
    std::uint64_t serial = 0;
    WatchCursor::State state = WatchCursor::State::behind;
    Revision start_revision{};
    SharedBatch batch{};
    std::shared_ptr<LargeOutput> large{};
    net::Charge charge{};
    bool reads_events = false;                // False for a search for the next event.
    std::optional<LargeRevision> assembly{};  // Remains in a finished read that waits for memory.
    std::uint64_t resume_at = 0;              // Where the next part starts.
  };

  std::expected<void, kv::Error> insert_traced(std::int64_t id,
                                               WatchOptions options,
                                               const replica::ClientResponse& state,
                                               net::Charge count_charge);
  std::expected<void, kv::Error> try_insert(std::int64_t id,
                                            WatchOptions options,
                                            const replica::ClientResponse& state,
                                            net::Charge count_charge);
  std::expected<void, kv::Error> validate_size(std::size_t bytes) const;
  // Returns true if there was a watch to check.
  bool reauthorize_next();

  // Moves `watch` to the end of the queue for `state`. Requires: the watch is not waiting.
  void enqueue(WatchCursor& watch, WatchCursor::State state);
  void advance(WatchCursor& watch, Revision revision);
  void skip_to_event(WatchCursor& watch, const SharedBatch& batch);
  void fail(WatchCursor& watch, kv::Error error);
  void set_progress_time(WatchCursor& watch, std::optional<Instant> time);

  // Searches for the next event of one watch that is behind, so that a compaction cancels a watch
  // only if it would miss an event. Returns true if a search took place.
  bool search_next();
  std::optional<WatchOutput> next_progress();
  std::optional<WatchOutput> next_events();

  void request_read();
  // Returns the read that the set needs now, if any. The feed calls it when it is this set's turn.
  std::optional<kv::WatchRequest> start_read();
  void finish_read(const replica::ClientResponse& result);
  // Returns the watch for which `read` was started, or null if that watch has changed since.
  WatchCursor* watch_of(const Read& read);

  bool needs_reservation(const WatchOptions& options, const SharedBatch& batch) const;

  bool awaits_memory() const { return finished_read_ && finished_read_->assembly; }

  // Repeats the read that awaits memory if it fits now, or ends `watch` if waiting is futile.
  void retry_assembly(WatchCursor& watch);
  void fail_for_memory(WatchCursor& watch, const LargeRevision& assembly);

  // Adds this set's watches to `tables`. Call it periodically, so that it can detect a stall.
  void add_load(net::LoadTables& tables, Instant now);

  Instant now() const { return feed_->authorizer_.now(); }

  const std::shared_ptr<WatchFeed> feed_;
  const std::shared_ptr<auth::AuthContext> auth_context_;
  const std::shared_ptr<net::ClientAccount> account_;
  const std::function<bool()> step_;
  const net::Charge charge_;
  std::unique_ptr<WatchTracer> tracer_;  // Null unless the node records the full trace.

  std::map<std::int64_t, WatchCursor> watches_;
  std::size_t large_watch_bytes_ = 0;  // The memory of the watches with long keys.
  Queue behind_;
  Queue ready_;
  Queue stalled_;
  Queue held_back_;  // Ready watches whose next event is after the barrier.
  Queue failed_;     // Failed watches whose error has not been returned yet.
  std::optional<Revision> barrier_;
  std::multiset<Revision> future_starts_;
  std::set<std::pair<Instant, std::int64_t>> progress_times_;

  WatchReauthorizer reauthorizer_;

  bool is_read_requested_ = false;  // The set is waiting for its turn, or for the replica.
  bool needs_events_ = false;       // The stream is waiting for the first ready watch's events.
  std::optional<EventEncoder> encoder_;  // From the latest call of next().
  Read read_;
  std::optional<Read> finished_read_;
  net::Turn turn_;  // Kept from the read of an output until its encoding begins.
  OutputEncoder output_encoder_;

  // Since when add_load() has always found events that the client did not take.
  std::optional<Instant> stalled_since_;

  bool is_running_ = false;
  bool has_more_work_ = false;
};

}  // namespace graftd::service
