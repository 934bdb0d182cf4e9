#pragma once

#include "net/auth/auth_context.hpp"
#include "net/clients/client_budget.hpp"
#include "net/service/revision_assembler.hpp"
#include "net/service/watch_cursor.hpp"
#include "net/service/watch_feed.hpp"

#include <boost/intrusive/list.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace graftd::service {

// The encoded runs and the reserved memory of an output with a large revision.
struct LargeOutput {
  std::vector<std::string> runs;  // One for each event; see RevisionAssembler::take().
  net::Charge reservation;        // For the bytes that WatchSet::encode() has yet to return.
};

// The next output of one watch: events, a progress report (no events), or the error that ended it.
struct WatchOutput {
  std::int64_t id = 0;
  std::vector<SharedEvent> events{};  // Complete revisions, in order.
  Revision revision{};                // The watch has now delivered all events up to this revision.
  bool prev_kv = false;               // From the watch's options.
  bool allows_fragments = false;
  Revision without_prev_kv{};
  bool is_before_start = false;  // The store has not reached the watch's start revision.
  // `compacted`, a denial, or an error of the member. The watch stays in the set until it is
  // removed, but has no further output.
  std::optional<kv::Error> error{};
  std::shared_ptr<LargeOutput> large{};

  // Returns true if events[index] stands for a run of events, which are already encoded.
  bool is_run(std::size_t index) const { return large != nullptr && !large->runs[index].empty(); }

  // Returns the approximate size of what WatchSet::encode() will return for `index`.
  std::size_t size_at(std::size_t index) const {
    return event_size(*events[index], prev_kv) + (is_run(index) ? large->runs[index].size() : 0);
  }
};

// How a stream encodes an event, whose values are loaded and include only what is to be sent.
struct EventEncoder {
  EventEncoding encoding;
  std::string (*encode)(const kv::WatchEvent& event);
};

// The watches of one stream. The set charges them to the client's connection, checks the client's
// permissions for every output, and lets the watches take turns. watch_feed.hpp has the overview.
//
// The owner passes a `step` function, which does one piece of the stream's work, such as sending
// the result of next(), and returns false if there was nothing to do. The set calls it whenever
// there may be output, and after run().
//
// A large revision is assembled only in free memory. If that runs out, the set drops what it has,
// reads on to measure the revision, waits until it can reserve the whole amount, and reads it
// again. A waiting set holds nothing, so sets cannot block each other.
//
// Must be owned by a shared_ptr. Destroying the set releases all that its watches hold.
class WatchSet : public std::enable_shared_from_this<WatchSet> {
 public:
  // `auth_context` is the authenticated client. `step` must not own this object.
  WatchSet(std::shared_ptr<WatchFeed> feed,
           std::shared_ptr<auth::AuthContext> auth_context,
           std::shared_ptr<net::ClientAccount> account,
           std::function<bool()> step);
  ~WatchSet();
  WatchSet(const WatchSet&) = delete;
  WatchSet& operator=(const WatchSet&) = delete;

  // Adds the watch `id`, which must not be in use. `state` is a recent response of the replica,
  // such as that of WatchFeed::read_revisions(). Returns nullopt, or else `bad_request`, a denial,
  // `compacted`, or `busy` if the client's share of the budget is used up. Call run() afterward.
  std::optional<kv::Error> add(std::int64_t id,
                               WatchOptions options,
                               const replica::ClientResponse& state);

  // Like add(), but first removes the watch `id` if it exists. The new watch then takes the place
  // of the old one in the budget, so overload cannot end it.
  std::optional<kv::Error> replace(std::int64_t id,
                                   WatchOptions options,
                                   const replica::ClientResponse& state);

  // Removes the watch `id`. Returns false if there is none.
  bool remove(std::int64_t id);

  bool contains(std::int64_t id) const { return watches_.contains(id); }

  bool empty() const { return watches_.empty(); }

  // Calls the step function until it returns false, now or as soon as it is this stream's turn.
  // Call it when the stream can send again. May be called from within the step function.
  void run();

  // Returns the next output, or nullopt if there is none yet. Call it only from the step function,
  // and only if the stream can send the result at once. A stream that will call encode() passes its
  // `encoder`.
  std::optional<WatchOutput> next(std::optional<EventEncoder> encoder = std::nullopt);

  // Returns the bytes of output.events[index], which all streams share, or of its run. Call it once
  // for each event in order. Returns null while it waits for the disk or for memory: the stream
  // must then send nothing else, and ask again when the set runs, unless there is a load_error().
  net::SharedOutput encode(const WatchOutput& output, std::size_t index, EventEncoder encoder);

  // Returns the error that must end the stream because values could not be loaded, if any.
  const std::optional<kv::Error>& load_error() const { return load_error_; }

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

  // Returns the meter of the request that has the watches.
  net::RequestMeter& meter() const { return auth_context_->meter(); }

 private:
  friend class WatchFeed;

  using Queue = boost::intrusive::list<WatchCursor, boost::intrusive::constant_time_size<false>>;

  // The parts of a large revision that have arrived.
  struct Assembly {
    net::Charge charge;  // Empty once memory has run out; the parts are then only measured.
    RevisionAssembler assembler{};
    std::size_t event_bytes = 0;
    std::size_t encoded_bytes = 0;  // The size of the runs and of events that are sent together.
    Revision revision{};
    Instant measured_at{};

    std::size_t bytes() const { return event_bytes + encoded_bytes; }
  };

  // A read from the replica: the watch as it was at the start, and then the result.
  struct Read {
    std::int64_t id = 0;
    std::uint64_t serial = 0;
    WatchCursor::State state = WatchCursor::State::behind;
    Revision start_revision{};
    SharedBatch batch{};
    std::shared_ptr<LargeOutput> large{};
    net::Charge charge{};
    bool reads_events = false;           // False for a search for the next event.
    std::optional<Assembly> assembly{};  // Remains in a finished read that waits for memory.
    std::uint64_t resume_at = 0;         // Where the next part starts.
  };

  std::optional<kv::Error> insert(std::int64_t id,
                                  WatchOptions options,
                                  const replica::ClientResponse& state,
                                  net::Charge count_charge);
  std::optional<kv::Error> check_size(std::size_t bytes) const;
  // Authorizes one watch again if the users or roles have changed, or a token may have expired.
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

  net::SharedOutput encode_event(const WatchOutput& output,
                                 std::size_t index,
                                 EventEncoder encoder);
  bool admit_response(const WatchOutput& output);
  void load_events(const WatchOutput& output, std::size_t first, EventEncoder encoder);
  void on_loaded(std::vector<kv::WatchEvent> events,
                 const kv::Response& response,
                 EventEncoder encoder);
  net::SharedOutput encode_loaded(const kv::WatchEvent& event, EventEncoder encoder);

  void request_read();
  // Returns the read that the set needs now, if any. The feed calls it when it is this set's turn.
  std::optional<kv::WatchRequest> start_read();
  void finish_read(const replica::ClientResponse& result);
  // Returns the watch for which `read` was started, or null if that watch has changed since.
  WatchCursor* watch_of(const Read& read);

  bool needs_reservation(const WatchOptions& options, const SharedBatch& batch) const;
  void assemble(const WatchOptions& options, const SharedBatch& part);
  void assemble_event(const WatchOptions& options, const SharedEvent& event);
  void finish_assembly();

  bool awaits_memory() const { return finished_read_ && finished_read_->assembly; }

  // Repeats the read that awaits memory if it fits now, or ends `watch` if waiting is futile.
  void retry_assembly(WatchCursor& watch);
  void fail_for_memory(WatchCursor& watch, const Assembly& assembly);

  // Adds this set's watches to `tables`. Call it periodically, so that it can detect a stall.
  void add_load(net::LoadTables& tables, Instant now);

  Instant now() const { return feed_->authorizer_.now(); }

  const std::shared_ptr<WatchFeed> feed_;
  const std::shared_ptr<auth::AuthContext> auth_context_;
  const std::shared_ptr<net::ClientAccount> account_;
  const std::function<bool()> step_;
  const std::string client_;  // The name under which this set waits for its turn.
  const net::Charge charge_;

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

  Revision auth_revision_;                         // Of the latest pass over all watches.
  std::optional<std::int64_t> next_to_authorize_;  // Set during such a pass.
  Instant token_check_at_;

  bool is_read_requested_ = false;  // The set is waiting for its turn, or for the replica.
  bool needs_events_ = false;       // The stream is waiting for the first ready watch's events.
  std::optional<EventEncoder> encoder_;  // From the latest call of next().
  Read read_;
  std::optional<Read> finished_read_;
  net::Turn turn_;               // Kept from the read of an output until its encoding begins.
  net::Charge response_memory_;  // For the output that is being encoded.
  bool is_loading_ = false;
  std::list<net::SharedOutput> loaded_events_;  // The next results of encode().
  std::optional<kv::Error> load_error_;

  // Since when add_load() has always found events that the client did not take.
  std::optional<Instant> stalled_since_;

  bool is_running_ = false;
  bool has_more_work_ = false;
  bool is_scheduled_ = false;
  std::optional<Instant> timer_;
};

}  // namespace graftd::service
