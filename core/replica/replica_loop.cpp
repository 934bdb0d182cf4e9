#include "core/replica/replica_loop.hpp"

#include "core/base/ensure.hpp"
#include "core/replica/base/errors.hpp"

#include <algorithm>
#include <utility>

namespace graftd::replica {

namespace {

// The maximum number of events that wait for the next log write. Further events are dropped and
// reported as a gap, because a full disk can block the write for days.
constexpr std::size_t pending_events_max = 65'536;
// A drained vector is kept for reuse only if its capacity is at most this.
constexpr std::size_t spare_capacity_max = 256;

// Passes each item of `queue` to `callback`, which may add new items to `queue`; those stay queued.
// `spare` provides the new storage for `queue` and receives the old one.
template <class Item>
void drain_to(std::vector<Item>& queue, std::vector<Item>& spare, const auto& callback) {
  if (queue.empty()) {
    return;
  }
  std::vector<Item> items = std::exchange(queue, std::exchange(spare, {}));
  for (Item& item : items) {
    callback(std::move(item));
  }
  if (items.capacity() <= spare_capacity_max) {
    items.clear();
    spare = std::move(items);
  }
}

// Sets the duration of the log write in the events that report it. It is known only when the write
// completes, which is also when the events are emitted.
void set_persist_duration(std::vector<event::Event>& events, Duration elapsed) {
  for (event::Event& event : events) {
    if (auto* log_persist = std::get_if<event::LogPersist>(&event.body)) {
      log_persist->us = elapsed.count();
    } else if (auto* hard_state_persist = std::get_if<event::HardStatePersist>(&event.body)) {
      hard_state_persist->us = elapsed.count();
    }
  }
}

// Calls `visit` with each value in a response, always in the same order. Watch events are not
// visited, because they are never loaded here.
template <class Visit>
struct ValueWalk {
  Visit visit;

  void operator()(kv::Value& value) { visit(value); }

  void operator()(kv::KeyValue& kv) { visit(kv.versioned.value); }

  void operator()(kv::GetResponse& get) { visit(get.value); }

  void operator()(kv::ValuesResponse& loaded) { (*this)(loaded.values); }

  void operator()(kv::RangeResult& range) { (*this)(range.kvs); }

  void operator()(kv::PagesResponse& read) { (*this)(read.pages); }

  void operator()(kv::TxnResponse& txn) { (*this)(txn.result.results); }

  void operator()(kv::NestedTxnResult& nested) { (*this)(nested.result.front().results); }

  void operator()(kv::RangeResponse& range) {
    (*this)(range.result);
    (*this)(range.inspection);
  }

  void operator()(kv::Changes& changes) {
    for (kv::WatchEvent& change : changes.events) {
      if (change.current) {
        visit(change.current->value);
      }
    }
  }

  template <class Item>
  void operator()(std::vector<Item>& items) {
    std::ranges::for_each(items, std::ref(*this));
  }

  template <class... Types>
  void operator()(std::variant<Types...>& any) {
    std::visit(*this, any);
  }

  void operator()(auto& /*without_values*/) {}
};

template <class Visit>
void for_each_value(kv::Response& response, Visit visit) {
  std::visit(ValueWalk<Visit>{visit}, response);
}

// Asking whether a client waits can take a system call, so the result does that only at intervals.
auto rate_limited(std::function<bool(Instant)> is_awaited) {
  return [ask = std::move(is_awaited), next = Instant::min()](Instant now) mutable {
    if (now < next) {
      return true;
    }
    next = now + std::chrono::milliseconds(50);
    return !ask || ask(now);
  };
}

}  // namespace

Loop::Loop(Replica& replica, Callbacks callbacks)
    : replica_(replica), callbacks_(std::move(callbacks)) {
  scheduled_tick_ = replica_.deadline();
  callbacks_.schedule_tick(scheduled_tick_);
}

void Loop::step(Input&& input) {
  const auto* loaded = std::get_if<ValuesLoaded>(&input);
  if (loaded == nullptr) {
    step_replica(std::move(input));
  } else if (loaded->has_failed) {
    step_replica(LoadFailed{loaded->load});
  } else {
    finish_load(*loaded);
  }
}

void Loop::finish_load(const ValuesLoaded& loaded) {
  if (loading_responses_.contains(loaded.load)) {
    respond_with(loaded);
  } else {
    step_replica(loaded);
  }
  drop_unawaited_loads();
}

void Loop::drop_unawaited_loads() {
  if (loading_responses_.empty()) {
    return;
  }
  const Instant now = callbacks_.now().mono;
  std::vector<kv::SharedValueLoad> unawaited;
  for (const auto& [load, response] : loading_responses_) {
    if (!response.is_awaited(now)) {
      unawaited.push_back(load);
    }
  }
  for (const kv::SharedValueLoad& load : unawaited) {
    ClientResponse response = std::move(loading_responses_.extract(load).mapped());
    const std::string message = "the request timed out while its values waited for the disk";
    if (response.is_write) {
      response.body = kv::UnknownOutcome{"the transaction was applied, but " + message};
    } else {
      response.body = kv::Error{kv::ErrorCode::busy, message + "; try again later"};
    }
    callbacks_.respond(std::move(response));
  }
}

void Loop::step_replica(Input&& input) {
  const Service service = replica_.service();
  replica_.step(callbacks_.now(), std::move(input), next_);
  limit_events();
  if (const Instant deadline = replica_.deadline(); deadline != scheduled_tick_) {
    scheduled_tick_ = deadline;
    callbacks_.schedule_tick(deadline);
  }
  if (!flush_due_ &&
      (!next_.empty() || replica_.needs_batch_end() || replica_.service() != service)) {
    flush_due_ = true;
    callbacks_.schedule_flush();
  }
}

void Loop::limit_events() {
  if (next_.events.size() <= pending_events_max) {
    return;
  }
  const auto first = next_.events.begin() + pending_events_max;
  gap_ = {.from = gap_ ? gap_->from : first->seq, .to = next_.events.back().seq, .reason = "disk"};
  next_.events.erase(first, next_.events.end());
}

void Loop::tick() {
  scheduled_tick_ = {};
  step(Tick{});
}

// Effects that do not depend on this server's disk are executed even while a write is in flight.
void Loop::flush() {
  // The pending work that runs with the first BatchEnd may propose entries, which the second sends.
  for (int round = 0; round < 2 && replica_.needs_batch_end(); ++round) {
    step(BatchEnd{});
  }
  flush_due_ = false;
  drain_to(next_.messages, spare_messages_, callbacks_.send);
  callbacks_.on_applied();
  drain_to(next_.responses, spare_responses_, [this](ClientResponse&& response) {
    respond(std::move(response));
  });
  for (kv::SharedValueLoad& load : std::exchange(next_.loads, {})) {
    start_load(std::move(load));
  }
  for (kv::SharedValueLoad& load : std::exchange(next_.abandoned_loads, {})) {
    finish_load({.load = std::move(load), .has_failed = true});
  }
  if (next_.backup != nullptr) {
    callbacks_.write_backup(std::exchange(next_.backup, nullptr));
  }
  if (!writing_) {
    start_batch();
  }
}

void Loop::start_load(kv::SharedValueLoad load) {
  if (!load->only_verifies && std::ranges::all_of(load->values, &kv::Value::load_if_cached)) {
    return step(ValuesLoaded{std::move(load)});
  }
  callbacks_.load_values(std::move(load));
}

// After one miss the other values are probably cold too, so they are not tried here.
void Loop::respond(ClientResponse&& response) {
  std::vector<kv::Value> missing;
  if (response.loads_values) {
    for_each_value(response.body, [&](kv::Value& value) {
      if (!value.is_loaded() && !(missing.empty() && value.load_if_cached())) {
        missing.push_back(value);
      }
    });
  }
  if (missing.empty()) {
    return callbacks_.respond(std::move(response));
  }
  auto load = std::make_shared<kv::ValueLoad>(kv::ValueLoad{std::move(missing)});
  response.is_awaited = rate_limited(std::move(response.is_awaited));
  loading_responses_.emplace(load, std::move(response));
  callbacks_.load_values(std::move(load));
}

void Loop::respond_with(const ValuesLoaded& loaded) {
  const auto waiting = loading_responses_.extract(loaded.load);

  ClientResponse& response = waiting.mapped();
  if (!loaded.has_failed) {
    auto next = loaded.load->values.begin();
    for_each_value(response.body, [&](kv::Value& value) {
      if (!value.is_loaded()) {
        value = std::move(*next++);
      }
    });
  } else if (response.is_write) {
    response.body = kv::UnknownOutcome{"the transaction was applied, but " +
                                       replica_.damaged_value_error(loaded.load->values).message};
  } else {
    response.body = replica_.damaged_value_error(loaded.load->values);
  }
  callbacks_.respond(std::move(response));
}

void Loop::start_batch() {
  ensure(batch_.messages_after_persist.empty(), "the previous batch has sent its messages");
  // Take only the effects that wait for the disk. A response that was just delivered may have
  // caused a new client request, whose messages and responses must stay in next_ for the next
  // flush.
  raft::LogWrite write = std::exchange(next_.write, {});
  std::swap(batch_.messages_after_persist, next_.messages_after_persist);
  batch_.events = std::exchange(next_.events, {});
  batch_.snapshot_write = std::exchange(next_.snapshot_write, std::nullopt);
  batch_.must_reload = std::exchange(next_.must_reload, false);
  if (gap_) {
    step(ExternalEvent{*std::exchange(gap_, std::nullopt)});
  }
  if (write.empty()) {
    finish_batch({});
    return;
  }
  writing_ = true;
  persisted_ = raft::to_persisted(write);
  callbacks_.write_log(std::move(write));
}

void Loop::on_log_written(Duration elapsed) {
  ensure(writing_, "a log write is in flight when its completion is reported");
  writing_ = false;
  finish_batch(elapsed);
  step(persisted_);
  flush();
}

void Loop::on_log_damaged(const std::string& description) {
  step(DamageFound{integrity::Fault::log_file, description});
  if (!next_.write.replaces_files) {
    return callbacks_.reload();  // The memory is damaged too.
  }
  persisted_ = raft::to_persisted(next_.write);
  callbacks_.write_log(std::exchange(next_.write, {}));
}

void Loop::finish_batch(Duration elapsed) {
  drain_to(batch_.messages_after_persist, spare_messages_, callbacks_.send);
  std::vector<event::Event> events = std::exchange(batch_.events, {});
  set_persist_duration(events, elapsed);
  if (!events.empty()) {
    callbacks_.emit(std::move(events));
  }
  if (batch_.snapshot_write) {
    callbacks_.write_snapshot(*std::exchange(batch_.snapshot_write, std::nullopt));
  }
  if (batch_.must_reload) {
    batch_.must_reload = false;
    callbacks_.reload();
  }
}

}  // namespace graftd::replica
