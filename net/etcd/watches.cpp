#include "net/etcd/watches.hpp"

#include "net/etcd/ranges.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <map>
#include <set>
#include <utility>

namespace graftd {

namespace pb = etcdserverpb;

namespace {

constexpr Duration mark = std::chrono::seconds(10);  // between two looks at a quiet range
constexpr std::size_t watches_max = 10'000;          // of one call
constexpr std::size_t requests_max = 10'000;         // that wait for those before them
constexpr std::int64_t no_watch = -1;

struct Cursor {
  pb::WatchCreateRequest asked;
  KeyRange keys;
  Revision next;
  std::uint64_t question = 0;  // a later one makes the answer to an earlier one void
  bool looks_at_once = false;
  bool is_created = false;
  bool is_waiting = false;  // for the client to take what it was told
};

class Watcher : public EtcdCall, public std::enable_shared_from_this<Watcher> {
 public:
  explicit Watcher(std::shared_ptr<EtcdStore> store) : store_(std::move(store)) {}

  // One after the other, as etcd does: their answers come in the same order.
  void hear(const ProtoMessage& message) override {
    if (requests_.size() >= requests_max) {
      return end({GrpcCode::resource_exhausted, "graftd: more requests than answers are taken"});
    }
    requests_.push_back(static_cast<const pb::WatchRequest&>(message));
    begin_next();
  }

  void next(EtcdTake take) override {
    take_ = std::move(take);
    give();
  }

 private:
  struct Out {
    std::unique_ptr<pb::WatchResponse> message;
    std::int64_t watch = no_watch;  // that goes on when this is taken
  };

  void begin_next() {
    while (!is_busy_ && !requests_.empty()) {
      is_busy_ = true;
      const pb::WatchRequest asked = std::move(requests_.front());
      requests_.pop_front();
      if (asked.has_create_request()) {
        create(asked.create_request());
      } else if (asked.has_progress_request()) {
        begin_progress();
      } else if (cursors_.erase(asked.cancel_request().watch_id()) > 0) {
        tell({.canceled = true}, asked.cancel_request().watch_id());
      } else {
        is_busy_ = false;
      }
    }
  }

  struct News {
    bool created = false;
    bool canceled = false;
    std::string why{};
  };

  // The answer to the request that is busy.
  void tell(const News& news, std::int64_t id) {
    store_->ask(StatusRequest{}, [weak = weak_from_this(), news, id](const Answer& answer) {
      if (const auto self = weak.lock()) {
        const Revision newest = self->store_->newest(answer);
        Revision told = newest;
        for (const auto& [other, cursor] : self->cursors_) {
          told = std::min(told, cursor.next.prev());
        }
        const bool is_progress = !news.created && !news.canceled;
        auto message = self->message_of(id, answer, is_progress ? told : newest);
        message->set_created(news.created);
        message->set_canceled(news.canceled);
        message->set_cancel_reason(news.why);
        self->put({std::move(message)});
        self->end_request();
      }
    });
  }

  void end_request() {
    is_busy_ = false;
    begin_next();
  }

  void create(const pb::WatchCreateRequest& asked) {
    std::int64_t id = asked.watch_id();
    const bool is_taken = id != 0 && cursors_.contains(id);
    if (is_taken || cursors_.size() >= watches_max) {
      return tell({.created = true,
                   .canceled = true,
                   .why = is_taken ? "mvcc: duplicate watch ID provided on the WatchStream"
                                   : "graftd: one call has 10000 watches at most"},
                  no_watch);
    }
    while (id == 0 && cursors_.contains(next_id_)) {
      ++next_id_;
    }
    id = id == 0 ? next_id_++ : id;
    Cursor cursor{.asked = asked, .keys = etcd_range(asked.key(), asked.range_end()), .next = {}};
    cursor.next = {static_cast<std::uint64_t>(std::max<std::int64_t>(asked.start_revision(), 0))};
    const bool from_now = cursor.next == Revision{};
    cursors_.emplace(id, std::move(cursor));
    from_now ? begin_now(id) : look(id, true);
  }

  // Behind all that this node has told of, although it may not have applied it yet.
  void begin_now(std::int64_t id) {
    store_->ask(StatusRequest{}, [weak = weak_from_this(), id](const Answer& answer) {
      const auto self = weak.lock();
      const auto found = self ? self->cursors_.find(id) : Cursors::iterator();
      if (self && found != self->cursors_.end()) {
        found->second.next = self->store_->newest(answer).next();
        self->look(id, true);
      }
    });
  }

  // How far all watches have been told: each has to look once more.
  void begin_progress() {
    for (const auto& [id, cursor] : cursors_) {
      to_hear_from_.insert(id);
    }
    for (const std::int64_t id : std::set(to_hear_from_)) {
      if (!cursors_.at(id).is_waiting) {
        look(id, true);
      }
    }
    wants_progress_ = true;
    end_progress();
  }

  void end_progress() {
    if (wants_progress_ && to_hear_from_.empty()) {
      wants_progress_ = false;
      tell({}, no_watch);
    }
  }

  void answered(std::int64_t id) {
    to_hear_from_.erase(id);
    end_progress();
  }

  void look(std::int64_t id, bool at_once) {
    Cursor& cursor = cursors_.at(id);
    WatchRequest request{.keys = cursor.keys,
                         .from = cursor.next,
                         .with_before = cursor.asked.prev_kv(),
                         .at_once = at_once,
                         .with_compacted = !cursor.is_created};
    const std::uint64_t question = cursor.question = ++questions_;
    cursor.looks_at_once = at_once;
    store_->ask(
        std::move(request), mark, [weak = weak_from_this(), id, question](const Answer& answer) {
          const auto self = weak.lock();
          const auto found = self ? self->cursors_.find(id) : Cursors::iterator();
          if (self && found != self->cursors_.end() && found->second.question == question) {
            self->told(id, found->second, answer);
          }
        });
  }

  void told(std::int64_t id, Cursor& cursor, const Answer& answer) {
    const auto* watched = std::get_if<Watched>(&answer.outcome);
    const bool is_forgotten = is_refused(answer.outcome, ErrorCode::compacted);
    if (is_refused(answer.outcome, ErrorCode::forbidden)) {
      return tell_forbidden(id, !cursor.is_created, answer);
    }
    if (watched == nullptr && !is_forgotten) {
      return end(status_of(answer.outcome));
    }
    const bool is_new = !std::exchange(cursor.is_created, true);
    if (is_new) {
      auto created = message_of(id, answer, store_->newest(answer));
      created->set_created(true);
      put({std::move(created)});
    }
    is_forgotten ? tell_compacted(id) : tell_events(id, cursor, answer, watched->told);
    if (is_new) {
      end_request();
    }
  }

  void tell_events(std::int64_t id, Cursor& cursor, const Answer& answer, const KeyEvents& told) {
    const bool was_quiet = told.events.empty() && !cursor.looks_at_once;
    cursor.next = told.next;
    auto message = message_of(id, answer, cursor.next.prev());
    for (const KeyEvent& event : told.events) {
      add_event(*message, cursor.asked, event);
    }
    if (message->events_size() > 0 || (cursor.asked.progress_notify() && was_quiet)) {
      cursor.is_waiting = true;
      put({std::move(message), id});
    } else {
      look(id, false);
    }
    answered(id);
  }

  static bool is_refused(const Outcome& outcome, ErrorCode code) {
    const auto* refused = std::get_if<Refused>(&outcome);
    return refused != nullptr && refused->code == code;
  }

  // The other watches of the call go on.
  void tell_forbidden(std::int64_t id, bool is_new, const Answer& answer) {
    cursors_.erase(id);
    auto message = message_of(is_new ? no_watch : id, answer, store_->newest(answer));
    message->set_created(is_new);
    message->set_canceled(true);
    message->set_cancel_reason(status_of(answer.outcome).message);
    put({std::move(message)});
    is_new ? end_request() : answered(id);
  }

  void tell_compacted(std::int64_t id) {
    cursors_.erase(id);
    answered(id);
    store_->ask(StatusRequest{}, [weak = weak_from_this(), id](const Answer& answer) {
      const auto self = weak.lock();
      const auto* status = std::get_if<StatusReport>(&answer.outcome);
      if (self != nullptr && status != nullptr) {
        auto message = self->message_of(id, answer, {});
        const Counting counting = status->counting.value_or(Counting{});
        message->set_canceled(true);
        message->set_compact_revision(static_cast<std::int64_t>(counting.compacted.value));
        self->put({std::move(message)});
      }
    });
  }

  static void add_event(pb::WatchResponse& message,
                        const pb::WatchCreateRequest& asked,
                        const KeyEvent& it) {
    const auto unwanted = it.now ? pb::WatchCreateRequest::NOPUT : pb::WatchCreateRequest::NODELETE;
    if (std::ranges::find(asked.filters(), unwanted) != asked.filters().end()) {
      return;
    }
    pb::Event& event = *message.add_events();
    if (it.now) {
      write_key_value(*event.mutable_kv(), {it.key, *it.now});
    } else {
      event.set_type(pb::Event::DELETE);
      event.mutable_kv()->set_key(it.key);
      event.mutable_kv()->set_mod_revision(static_cast<std::int64_t>(it.at.value));
    }
    if (it.before) {
      write_key_value(*event.mutable_prev_kv(), {it.key, *it.before});
    }
  }

  std::unique_ptr<pb::WatchResponse> message_of(std::int64_t id,
                                                const Answer& answer,
                                                Revision revision) const {
    auto message = std::make_unique<pb::WatchResponse>();
    store_->write_header(*message->mutable_header(), answer, revision);
    message->set_watch_id(id);
    return message;
  }

  void put(Out out) {
    out_.push_back(std::move(out));
    give();
  }

  void end(GrpcStatus status) {
    ended_ = std::move(status);
    give();
  }

  void give() {
    if (!take_) {
      return;
    }
    if (out_.empty()) {
      if (ended_) {
        std::exchange(take_, nullptr)(*ended_);
      }
      return;
    }
    Out out = std::move(out_.front());
    out_.pop_front();
    const auto found = cursors_.find(out.watch);
    if (out.watch != no_watch && found != cursors_.end()) {
      found->second.is_waiting = false;
      look(out.watch, to_hear_from_.contains(out.watch));
    }
    std::exchange(take_, nullptr)(std::move(out.message));
  }

  using Cursors = std::map<std::int64_t, Cursor>;

  std::shared_ptr<EtcdStore> store_;
  Cursors cursors_;
  std::int64_t next_id_ = 0;
  std::uint64_t questions_ = 0;
  std::set<std::int64_t> to_hear_from_;  // before progress is told
  bool wants_progress_ = false;
  std::deque<pb::WatchRequest> requests_;
  bool is_busy_ = false;  // with one of them
  std::deque<Out> out_;
  EtcdTake take_;
  std::optional<GrpcStatus> ended_;
};

}  // namespace

std::shared_ptr<EtcdCall> watch_keys(std::shared_ptr<EtcdStore> store) {
  return std::make_shared<Watcher>(std::move(store));
}

}  // namespace graftd
