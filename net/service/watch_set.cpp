#include "net/service/watch_set.hpp"

#include "core/base/ensure.hpp"
#include "core/replica/base/errors.hpp"
#include "net/service/errors.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace graftd::service {

namespace {

// The size after which an output with events ends with the current revision.
constexpr std::size_t output_bytes_max = 256 << 10;

// The memory of a stream, and of a watch without its range.
constexpr std::size_t set_overhead = 2048;
constexpr std::size_t watch_overhead = 640;

// The larger watches of a stream may take only a small share of the memory.
constexpr std::size_t small_watch_bytes_max = 8 << 10;

// The cost of one step and of one event in an output, in the units of SliceScheduler.
constexpr std::int64_t step_work = 16;
constexpr std::int64_t event_work = 4;
constexpr std::size_t event_bytes_per_unit = 1024;
constexpr int steps_per_turn = 64;

// How long a large revision waits before it takes the memory of a much larger user.
constexpr Duration displacement_delay = std::chrono::seconds(5);

// How long a large revision waits while no other one gets memory either. By then, the responses
// that their clients do not read have been dropped.
constexpr Duration assembly_stall_max = std::chrono::seconds(65);

// Returns the name under which the scheduler shares time: the user, or else the client's address.
std::string scheduling_name(const auth::AuthContext& context, const net::ClientAccount& account) {
  return context.user().empty() ? account.address() : context.user();
}

}  // namespace

WatchSet::WatchSet(std::shared_ptr<WatchFeed> feed,
                   std::shared_ptr<auth::AuthContext> auth_context,
                   std::shared_ptr<net::ClientAccount> account,
                   std::function<bool()> step,
                   const auth::RequestOrigin& origin)
    : ScheduledTask(scheduling_name(*auth_context, *account)),
      feed_(std::move(feed)),
      auth_context_(std::move(auth_context)),
      account_(std::move(account)),
      step_(std::move(step)),
      charge_(account_->charge(net::MemoryUse::lasting, set_overhead)),
      reauthorizer_(*auth_context_),
      output_encoder_(*feed_, *this, account_, turn_) {
  feed_->sets_.insert(this);
  if (const TraceFunction& trace = feed_->options().trace) {
    event::Client client{account_->name()->describe_at(account_->remote()), origin.uses_etcd_api};
    tracer_ = std::make_unique<WatchTracer>(trace, std::move(client), origin.op_id);
  }
}

WatchSet::~WatchSet() {
  for (auto& [id, watch] : watches_) {
    feed_->unpark(watch);
  }
  feed_->watch_count_ -= watches_.size();
  feed_->scheduler_.cancel_timer(*this);
  feed_->awaiting_dispatch_.erase(this);
  feed_->sets_.erase(this);
}

// ---- Adding and removing watches ----

std::expected<void, kv::Error> WatchSet::validate_size(std::size_t bytes) const {
  const std::size_t limit = account_->budget().guaranteed_bytes();
  if (bytes <= small_watch_bytes_max || large_watch_bytes_ == 0 ||
      large_watch_bytes_ + bytes <= limit) {
    return {};
  }
  return std::unexpected(
      kv::Error{kv::ErrorCode::bad_request,
                fmt::format("this stream's watches with long keys would need more than {} "
                            "bytes of memory, counting several copies of each key; use "
                            "another stream, or raise {}",
                            limit,
                            account_->budget().options().flag)});
}

std::expected<void, kv::Error> WatchSet::try_add(std::int64_t id,
                                                 WatchOptions options,
                                                 const replica::ClientResponse& state) {
  return insert_traced(id, std::move(options), state, {});
}

std::expected<void, kv::Error> WatchSet::try_replace(std::int64_t id,
                                                     WatchOptions options,
                                                     const replica::ClientResponse& state) {
  net::Charge count_charge;
  if (const auto found = watches_.find(id); found != watches_.end()) {
    count_charge = std::move(found->second.count_charge);
    remove(id);
  }
  return insert_traced(id, std::move(options), state, std::move(count_charge));
}

std::expected<void, kv::Error> WatchSet::insert_traced(std::int64_t id,
                                                       WatchOptions options,
                                                       const replica::ClientResponse& state,
                                                       net::Charge count_charge) {
  if (tracer_) {
    tracer_->begin(id, options);
  }
  auto inserted = try_insert(id, std::move(options), state, std::move(count_charge));
  if (tracer_ && !inserted) {
    tracer_->end(id, inserted.error().reason());
  }
  return inserted;
}

void WatchSet::trace_failure(const std::string& error) {
  if (tracer_) {
    tracer_->end_all(error);
  }
}

std::expected<void, kv::Error> WatchSet::try_insert(std::int64_t id,
                                                    WatchOptions options,
                                                    const replica::ClientResponse& state,
                                                    net::Charge count_charge) {
  ensure(!contains(id), "a watch is added under an unused ID");
  feed_->update_header(state);
  kv::KeyRange& range = options.range;
  if (range.from.empty()) {
    range.from.assign(1, '\0');  // The first key that a client can use.
  }
  const std::size_t bytes =
      watch_overhead + range.from.capacity() + (range.to ? range.to->capacity() : 0);
  if (auto fits = validate_size(bytes); !fits) {
    return fits;
  }
  if (auth::AuthOutcome allowed = auth_context_->require_watch_access(range); !allowed) {
    return allowed;
  }
  const bool is_new = !count_charge;
  const Revision following = state.revisions.current.next();
  const Revision start = options.start_revision == Revision{} ? following : options.start_revision;
  if (is_new && start < state.revisions.compacted) {
    return std::unexpected(replica::compacted_error(start, state.revisions));
  }
  if (is_new) {
    count_charge = account_->try_charge(net::Resource::watches);
    if (!count_charge) {
      return std::unexpected(
          kv::Error{kv::ErrorCode::busy, account_->describe_refusal(net::Resource::watches)});
    }
  }
  if (is_new && !account_->can_allocate(bytes)) {
    return std::unexpected(
        kv::Error{kv::ErrorCode::busy, account_->describe_refusal(net::Resource::memory)});
  }
  WatchCursor& watch = watches_[id];
  watch.set = this;
  watch.id = id;
  watch.serial = ++feed_->last_serial_;
  watch.options = std::move(options);
  watch.starts_in_future = start > following;
  watch.count_charge = std::move(count_charge);
  watch.memory_charge = account_->charge(net::MemoryUse::lasting, bytes);
  large_watch_bytes_ += bytes > small_watch_bytes_max ? bytes : 0;
  ++feed_->watch_count_;
  if (watch.starts_in_future) {
    future_starts_.insert(start);
  }
  if (watch.options.progress_interval != Duration{} && !watch.options.reports_start) {
    set_progress_time(watch, now() + watch.options.progress_interval);
  }
  advance(watch, start);
  return {};
}

bool WatchSet::remove(std::int64_t id) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) {
    return false;
  }
  if (tracer_) {
    tracer_->end(id, "");
  }
  WatchCursor& watch = found->second;
  feed_->unpark(watch);
  const std::size_t bytes = watch.memory_charge.amount();
  large_watch_bytes_ -= bytes > small_watch_bytes_max ? bytes : 0;
  --feed_->watch_count_;
  set_progress_time(watch, std::nullopt);
  if (watch.starts_in_future) {
    future_starts_.erase(future_starts_.find(watch.options.start_revision));
  }
  if (finished_read_ && finished_read_->id == id) {
    finished_read_.reset();
  }
  watches_.erase(found);
  return true;
}

bool WatchSet::reauthorize_next() {
  WatchReauthorizer::Step step = reauthorizer_.check_next(watches_);
  if (step.denied != nullptr) {
    fail(*step.denied, *std::move(step.denial));
  }
  if (step.next_at) {
    feed_->scheduler_.schedule_at(*this, *step.next_at);
  }
  return step.has_worked;
}

// ---- The states of a watch ----

void WatchSet::enqueue(WatchCursor& watch, WatchCursor::State state) {
  watch.unlink();
  watch.state = state;
  switch (state) {
    case WatchCursor::State::ready:
      return ready_.push_back(watch);
    case WatchCursor::State::behind:
      return behind_.push_back(watch);
    case WatchCursor::State::stalled:
      return stalled_.push_back(watch);
    default:
      return failed_.push_back(watch);
  }
}

void WatchSet::advance(WatchCursor& watch, Revision revision) {
  ensure(!watch.is_waiting(), "the feed does not hold a watch that its set advances");
  ensure(revision >= watch.next_revision, "a cursor never moves backward");
  watch.next_revision = revision;
  feed_->start();
  if (revision < feed_->recent_.end_revision()) {
    return enqueue(watch, WatchCursor::State::behind);
  }
  watch.unlink();
  feed_->park(watch);
  if (watch.options.progress_interval != Duration{} && !watch.progress_at) {
    set_progress_time(watch, now());
  }
}

void WatchSet::skip_to_event(WatchCursor& watch, const SharedBatch& batch) {
  if (batch.events.empty()) {
    return advance(watch, batch.next_revision);
  }
  watch.next_revision = batch.events.front()->revision;
  enqueue(watch, WatchCursor::State::ready);
}

void WatchSet::fail(WatchCursor& watch, kv::Error error) {
  if (tracer_) {
    tracer_->end(watch.id, error.reason());
  }
  feed_->unpark(watch);
  set_progress_time(watch, std::nullopt);
  watch.error = std::make_unique<kv::Error>(std::move(error));
  enqueue(watch, WatchCursor::State::failed);
}

void WatchSet::set_progress_time(WatchCursor& watch, std::optional<Instant> time) {
  if (watch.progress_at) {
    progress_times_.erase({*watch.progress_at, watch.id});
  }
  watch.progress_at = time;
  if (time) {
    progress_times_.emplace(*time, watch.id);
  }
}

// ---- Output ----

void WatchSet::run() {
  has_more_work_ = true;
  if (is_running_) {
    return;
  }
  is_running_ = true;
  const auto self = shared_from_this();  // The step function may release the owner.
  for (int steps = 0; has_more_work_ && steps < steps_per_turn && feed_->scheduler_.work_left() > 0;
       ++steps) {
    feed_->scheduler_.charge(step_work);
    has_more_work_ = false;
    const bool has_authorized = reauthorize_next();
    const bool has_searched = search_next();
    if (step_() || has_authorized || has_searched) {
      has_more_work_ = true;
    }
  }
  is_running_ = false;
  if (has_more_work_) {
    feed_->scheduler_.schedule(*this);
  }
}

bool WatchSet::search_next() {
  if (behind_.empty()) {
    return false;
  }
  WatchCursor& watch = behind_.front();
  if (const std::optional<SharedBatch> batch = feed_->read(watch, 1)) {
    skip_to_event(watch, *batch);
    return true;
  }
  if (!ready_.empty() && feed_->is_in_window(ready_.front())) {
    // The sweep would replace a window whose events this stream is still sending.
    feed_->scheduler_.schedule_at(*this, feed_->sweep_.window_expiry());
    return false;
  }
  if (feed_->try_stall(watch)) {
    return true;
  }
  request_read();
  return false;
}

std::optional<WatchOutput> WatchSet::next(std::optional<EventEncoder> encoder) {
  encoder_ = encoder;
  if (!failed_.empty()) {
    const WatchCursor& watch = failed_.front();
    failed_.pop_front();
    return WatchOutput{.id = watch.id, .error = *watch.error};
  }
  std::optional<WatchOutput> output = next_progress();
  if (!output) {
    output = next_events();
  }
  if (!output) {
    return std::nullopt;
  }
  stalled_since_.reset();
  WatchCursor& watch = watches_.at(output->id);
  if (auto allowed = auth_context_->require_watch_access(watch.options.range); !allowed) {
    fail(watch, std::move(allowed.error()));
    return next(encoder);
  }
  if (watch.options.progress_interval != Duration{}) {
    set_progress_time(watch, now() + watch.options.progress_interval);
  }
  return output;
}

std::optional<WatchOutput> WatchSet::next_progress() {
  if (barrier_ || progress_times_.empty()) {
    return std::nullopt;
  }
  const auto [due, id] = *progress_times_.begin();
  if (due > now()) {
    feed_->scheduler_.schedule_at(*this, due);
    return std::nullopt;
  }
  WatchCursor& watch = watches_.at(id);
  if (!watch.is_waiting()) {
    set_progress_time(watch, std::nullopt);
    has_more_work_ = true;
    return std::nullopt;
  }
  const Revision reached =
      std::max(watch.next_revision, feed_->recent_.dispatched_revision()).prev();
  const Revision current = feed_->header().revisions.current;
  return WatchOutput{
      .id = id, .revision = std::min(reached, current), .is_before_start = reached > current};
}

std::optional<WatchOutput> WatchSet::next_events() {
  if (ready_.empty()) {
    turn_.reset();
    return std::nullopt;
  }
  WatchCursor& watch = ready_.front();
  const Revision limit = barrier_.value_or(Revision{~std::uint64_t{0}});
  if (watch.next_revision > limit) {
    ready_.pop_front();
    held_back_.push_back(watch);
    has_more_work_ = true;
    return std::nullopt;
  }
  if (finished_read_ && watch_of(*finished_read_) != &watch) {
    finished_read_.reset();
  }
  if (awaits_memory()) {
    turn_.reset();
    retry_assembly(watch);
    return std::nullopt;
  }
  std::optional<Read> read = std::exchange(finished_read_, std::nullopt);
  std::optional<SharedBatch> batch =
      read ? std::move(read->batch) : feed_->read(watch, output_bytes_max);
  if (!read && batch && needs_reservation(watch.options, *batch)) {
    batch.reset();
    watch.reads_alone_at = watch.next_revision;
  }
  // The only ready watch of a stream reads alone, so that a slow client does not need a whole
  // window for each output.
  if (!batch && &watch != &ready_.back() && !is_read_requested_ && feed_->try_stall(watch)) {
    has_more_work_ = true;
    return std::nullopt;
  }
  needs_events_ = !batch;
  if (!batch) {
    request_read();
    return std::nullopt;
  }
  std::vector<SharedEvent>& events = batch->events;
  const auto after_limit = std::ranges::partition_point(
      events, [&](const SharedEvent& event) { return event->revision <= limit; });
  const Revision next_revision =
      after_limit != events.end() ? (*after_limit)->revision : batch->next_revision;
  events.erase(after_limit, events.end());
  advance(watch, next_revision);
  has_more_work_ = true;
  if (events.empty()) {
    turn_.reset();
    return std::nullopt;
  }
  const std::size_t bytes = total_event_size(events, watch.options.prev_kv);
  feed_->scheduler_.charge(event_work * std::ssize(events) +
                           static_cast<std::int64_t>(bytes / event_bytes_per_unit));
  if (bytes >= output_bytes_max / 2) {
    watch.reads_alone_at = next_revision;  // Its next event is probably near.
  }
  return WatchOutput{.id = watch.id,
                     .events = std::move(events),
                     .revision = std::min(next_revision.prev(), limit),
                     .prev_kv = watch.options.prev_kv,
                     .allows_fragments = watch.options.allows_fragments,
                     .without_prev_kv = watch.options.without_prev_kv,
                     .large = read ? read->large : nullptr};
}

void WatchSet::count_encoded(std::size_t events) {
  feed_->scheduler_.charge(event_work * static_cast<std::int64_t>(events));
}

// The values belong to the store, which counts them, at least until they are compacted.
net::Charge WatchSet::charge_for(const std::vector<SharedEvent>& events) const {
  std::size_t bytes = events.capacity() * sizeof(SharedEvent);
  for (const SharedEvent& event : events) {
    bytes += event.use_count() == 1 ? held_event_overhead + event->key.size() : 0;
  }
  return account_->charge(net::Resource::memory, bytes);
}

void WatchSet::add_load(net::LoadTables& tables, Instant now) {
  const net::SharedClientName& client = auth_context_->meter().record().client;
  if (client == nullptr || watches_.empty()) {
    return;
  }
  const bool awaits_client =
      !ready_.empty() && !is_read_requested_ && !output_encoder_.is_loading() && !awaits_memory();
  stalled_since_ = awaits_client ? std::optional(stalled_since_.value_or(now)) : std::nullopt;
  const Revision end = feed_->header().revisions.current.next();
  for (const auto& [id, watch] : watches_) {
    const bool lags = !watch.is_waiting() && watch.state != WatchCursor::State::failed;
    const bool is_ready = watch.state == WatchCursor::State::ready;
    const std::uint64_t lag = lags ? end.value - std::min(end, watch.next_revision).value : 0;
    const Duration stall = is_ready ? now - stalled_since_.value_or(now) : Duration{};
    tables.add(
        client, watch.options.range.from, {.watches = 1, .watch_lag = lag, .watch_stall = stall});
  }
}

// ---- Barriers ----

bool WatchSet::has_watch_starting_after(Revision current) const {
  return !future_starts_.empty() && *future_starts_.rbegin() > current.next();
}

bool WatchSet::try_pass_barrier() {
  ensure(barrier_.has_value(), "only a barrier that was set is passed");
  if (!behind_.empty() || !ready_.empty() || !stalled_.empty() || !failed_.empty()) {
    return false;
  }
  if (feed_->is_running_ && feed_->recent_.dispatched_revision() <= *barrier_) {
    feed_->awaiting_dispatch_.insert(this);
    return false;
  }
  barrier_.reset();
  ready_.swap(held_back_);
  return true;
}

// ---- Reads from the replica ----

void WatchSet::request_read() {
  if (!is_read_requested_) {
    is_read_requested_ = true;
    feed_->request_read(std::static_pointer_cast<WatchSet>(shared_from_this()));
  }
}

std::optional<kv::WatchRequest> WatchSet::start_read() {
  const bool has_begun = read_.resume_at != 0 || read_.assembly;
  if (!has_begun || watch_of(read_) == nullptr) {
    const bool needs_events = needs_events_ && !ready_.empty();
    needs_events_ = false;
    if (!needs_events && behind_.empty()) {
      is_read_requested_ = false;
      read_ = {};
      return std::nullopt;
    }
    // Otherwise many streams could read their events, and hold them while they wait for memory.
    if (needs_events && !account_->try_reserve(net::MemoryUse::response, output_bytes_max, turn_)) {
      is_read_requested_ = false;
      read_ = {};
      feed_->scheduler_.schedule_at(*this, now() + net::ClientAccount::retry_interval);
      return std::nullopt;
    }
    const WatchCursor& next = needs_events ? ready_.front() : behind_.front();
    read_ = {.id = next.id,
             .serial = next.serial,
             .state = next.state,
             .start_revision = next.next_revision,
             .reads_events = needs_events};
  }
  const WatchCursor& watch = *watch_of(read_);
  const bool reads_events = read_.reads_events;
  // A search needs only the first event, but a filter may reject many before that one.
  const bool has_filter = watch.options.skips_puts || watch.options.skips_deletes;
  return kv::WatchRequest{.range = watch.options.range,
                          .start_revision = watch.next_revision,
                          .prev_kv = reads_events && watch.options.prev_kv,
                          .respond_immediately = true,
                          .is_continuation = true,
                          .bytes_max = reads_events || has_filter ? output_bytes_max : 1,
                          .accepts_parts = true,
                          .resume_at = read_.resume_at};
}

void WatchSet::finish_read(const replica::ClientResponse& result) {
  is_read_requested_ = false;
  feed_->scheduler_.schedule(*this);
  WatchCursor* watch = watch_of(read_);
  if (watch == nullptr) {
    read_ = {};
    turn_.reset();
    return;
  }
  const auto* response = std::get_if<kv::WatchResponse>(&result.body);
  if (response == nullptr) {
    read_ = {};
    turn_.reset();
    return fail(*watch, std::get<kv::Error>(result.body));
  }
  const bool is_search = watch->state == WatchCursor::State::behind;
  SharedBatch batch{.events = {}, .next_revision = response->batch.next_revision};
  for (const kv::WatchEvent& event : response->batch.events) {
    if (watch->options.accepts(event) && (!is_search || batch.events.empty())) {
      batch.events.push_back(std::make_shared<const kv::WatchEvent>(event));
    }
  }
  read_.resume_at = response->batch.resume_at;
  if (is_search && (read_.resume_at == 0 || !batch.events.empty())) {
    read_ = {};
    return skip_to_event(*watch, batch);
  }
  if (!is_search &&
      (read_.assembly || response->batch.is_part || needs_reservation(watch->options, batch))) {
    if (!read_.assembly) {
      read_.assembly.emplace(account_->charge(net::Resource::memory, 0));
    }
    read_.assembly->add(batch, watch->options, encoder_, account_->budget(), now());
    batch.events.clear();
  }
  if (read_.resume_at != 0) {
    return request_read();
  }
  read_.batch = std::move(batch);
  if (read_.assembly && read_.assembly->is_kept()) {
    read_.large = std::move(*read_.assembly).finish(read_.batch.events);
    read_.assembly.reset();
  }
  read_.charge = charge_for(read_.batch.events);
  finished_read_ = std::exchange(read_, {});
  needs_events_ = false;
}

WatchCursor* WatchSet::watch_of(const Read& read) {
  const auto found = watches_.find(read.id);
  WatchCursor* watch = found != watches_.end() ? &found->second : nullptr;
  return watch != nullptr && watch->serial == read.serial && watch->state == read.state &&
                 watch->next_revision == read.start_revision
             ? watch
             : nullptr;
}

// ---- Large revisions ----

// A revision can also be large because of its values, if they must be sent in one response.
bool WatchSet::needs_reservation(const WatchOptions& options, const SharedBatch& batch) const {
  if (!encoder_ || options.allows_fragments) {
    return false;
  }
  const std::size_t bytes = total_event_size(batch.events, options.prev_kv);
  return bytes > std::max(plain_response_bytes_max, account_->budget().guaranteed_bytes());
}

void WatchSet::retry_assembly(WatchCursor& watch) {
  const LargeRevision& measured = *finished_read_->assembly;
  const std::size_t bytes = measured.bytes();
  if (bytes > account_->budget().response_memory_max()) {
    return fail_for_memory(watch, measured);
  }
  const bool may_displace = now() - measured.measured_at() >= displacement_delay;
  net::Charge charge;
  if (!is_read_requested_ && (account_->budget().has_free_memory(bytes) || may_displace)) {
    charge = account_->try_charge(net::Resource::memory, bytes);
  }
  if (!charge) {
    const Duration stall = now() - std::max(measured.measured_at(), feed_->assembly_retried_at_);
    if (stall > assembly_stall_max) {
      return fail_for_memory(watch, measured);
    }
    return feed_->scheduler_.schedule_at(*this, now() + net::ClientAccount::retry_interval);
  }
  read_ = *std::exchange(finished_read_, std::nullopt);
  read_.assembly.emplace(std::move(charge));
  feed_->assembly_retried_at_ = now();
  request_read();
}

// etcd's clients do not show the reason for a cancellation, so it is also logged.
void WatchSet::fail_for_memory(WatchCursor& watch, const LargeRevision& assembly) {
  const net::ClientBudget& budget = account_->budget();
  const std::string reason = fmt::format(
      "the events of revision {} need {} MiB, which is too much of the {} MiB of memory for "
      "clients ({} MiB in use); {}, or raise {}",
      assembly.revision().value,
      assembly.bytes() >> 20,
      budget.options().limits.memory >> 20,
      budget.stats().used.memory >> 20,
      watch.options.allows_fragments ? "watch fewer keys" : fragment_advice,
      budget.options().flag);
  if (budget.options().logger && now() >= feed_->next_cancel_log_at_) {
    feed_->next_cancel_log_at_ = now() + std::chrono::minutes(1);
    budget.options().logger(fmt::format("a watch of {} was canceled: {}", client(), reason));
  }
  fail(watch, {kv::ErrorCode::bad_request, reason});
  has_more_work_ = true;
}

}  // namespace graftd::service
