#include "net/sinks/sinks.hpp"

#include "core/host_port.hpp"
#include "net/http/client.hpp"
#include "net/thread.hpp"
#include "net/url_userinfo.hpp"

#include <climits>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <fcntl.h>
#include <optional>
#include <poll.h>
#include <stdexcept>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd {

namespace {

using Clock = std::chrono::steady_clock;

constexpr int poll_ms = 100;  // how soon the end of the time is noticed

std::string message_of(int error) { return std::system_category().message(error); }

class DescriptorSink : public EventSink {
 public:
  DescriptorSink(int descriptor, bool owned) : descriptor_(descriptor), owned_(owned) {}

  ~DescriptorSink() override {
    if (owned_) {
      ::close(descriptor_);
    }
  }

  DescriptorSink(const DescriptorSink&) = delete;
  DescriptorSink& operator=(const DescriptorSink&) = delete;

  Delivery deliver(std::string_view lines, const std::function<bool()>& out_of_time) override {
    while (written_ < lines.size()) {
      if (!writable()) {
        if (out_of_time()) {
          return {.result = Delivery::Result::again, .why = "no process is reading the output"};
        }
        continue;
      }
      if (const Delivery problem = write_some(lines.substr(written_));
          problem.result != Delivery::Result::done) {
        return problem;
      }
    }
    written_ = 0;
    return {};
  }

 private:
  bool writable() const {
    pollfd waiting{.fd = descriptor_, .events = POLLOUT, .revents = 0};
    return ::poll(&waiting, 1, poll_ms) > 0;
  }

  // A pipe that polls as writable takes PIPE_BUF bytes without blocking, and surely no more. The
  // descriptor is not made non-blocking, because others share it.
  Delivery write_some(std::string_view rest) {
    const std::size_t bytes = std::min(rest.size(), std::size_t{PIPE_BUF});
    const ssize_t written = ::write(descriptor_, rest.data(), bytes);
    if (written >= 0) {
      written_ += static_cast<std::size_t>(written);
      return {};
    }
    if (errno == EINTR || errno == EAGAIN) {
      return {};
    }
    const bool for_ever = errno == EPIPE || errno == EBADF;
    return {.result = for_ever ? Delivery::Result::closed : Delivery::Result::again,
            .why = message_of(errno)};
  }

  int descriptor_;
  bool owned_;
  std::size_t written_ = 0;  // of the lines under way
};

int open_event_file(const std::string& path) {
  return ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

// How often files were to be opened anew.
std::atomic<unsigned> renewals = 0;
static_assert(std::atomic<unsigned>::is_always_lock_free, "a signal handler writes it");

class FileSink : public EventSink {
 public:
  FileSink(std::string path, int descriptor) : path_(std::move(path)), renewal_(renewals) {
    lines_.emplace(descriptor, true);
  }

  Delivery deliver(std::string_view lines, const std::function<bool()>& out_of_time) override {
    if (complete_ && renewal_ != renewals) {
      open_anew();
    }
    const Delivery delivery = lines_->deliver(lines, out_of_time);
    complete_ = delivery.result == Delivery::Result::done;
    return delivery;
  }

 private:
  void open_anew() {
    const unsigned renewal = renewals;
    const int descriptor = open_event_file(path_);
    if (descriptor >= 0) {
      lines_.emplace(descriptor, true);
      renewal_ = renewal;
    }
  }

  std::string path_;
  unsigned renewal_;
  std::optional<DescriptorSink> lines_;
  bool complete_ = true;  // no line is cut in two by another file
};

constexpr Duration connect_timeout = std::chrono::seconds(1);
constexpr Duration answer_timeout = std::chrono::seconds(2);
constexpr HttpClientLimits answer_limits{.header_bytes_max = 8 << 10, .body_bytes_max = 64 << 10};

class VizorSink : public EventSink {
 public:
  VizorSink(const HostPort& endpoint, const HttpCredentials& credentials)
      : connection_(endpoint, connect_timeout, answer_limits, credentials) {}

  Delivery deliver(std::string_view lines, const std::function<bool()>&) override {
    HttpRequest request;
    request.method = "POST";
    request.target = "/ingest";
    request.path = request.target;
    request.headers = {{"content-type", "application/x-ndjson"}};
    request.body = lines;
    const auto response = connection_.call(request, answer_timeout);
    if (!response) {
      return {.result = Delivery::Result::again, .why = response.error().message};
    }
    return judge(response->status);
  }

 private:
  // Lines that vizor cannot read will not become readable; anything else may pass.
  static Delivery judge(unsigned status) {
    if (status >= 200 && status < 300) {
      return {};
    }
    if (status == 401 || status == 403) {
      return {.result = Delivery::Result::again, .why = std::string(vizor_wants_token)};
    }
    const bool unreadable = status == 400 || status == 413 || status == 422;
    return {.result = unreadable ? Delivery::Result::refused : Delivery::Result::again,
            .why = "HTTP status " + std::to_string(status)};
  }

  HttpConnection connection_;
};

}  // namespace

EventSinkRunner::EventSinkRunner(std::string name,
                                 std::unique_ptr<EventSink> sink,
                                 EventSinkLimits limits,
                                 OnGap on_gap)
    : name_(std::move(name)),
      sink_(std::move(sink)),
      limits_(limits),
      on_gap_(std::move(on_gap)),
      thread_(start_background_thread("graftd-" + name_, [this] { run(); })) {}

EventSinkRunner::~EventSinkRunner() {
  finish(Clock::now());
  join();
}

void EventSinkRunner::push(const EventLines& lines) {
  const std::scoped_lock lock(mutex_);
  if (closed_) {
    lost_ever_ += lines.count;
    return;
  }
  waiting_.push_back(lines);
  waiting_bytes_ += lines.text.size();
  while (waiting_bytes_ > limits_.buffer_bytes_max && waiting_.size() > 1) {
    drop_oldest();
  }
  changed_.notify_one();
}

void EventSinkRunner::drop_oldest() {
  const EventLines& oldest = waiting_.front();
  gap_.add(oldest.first, oldest.last, oldest.count);
  lost_ever_ += oldest.count;
  waiting_bytes_ -= oldest.text.size();
  waiting_.pop_front();
}

void EventSinkRunner::finish(TimePoint deadline) {
  const std::scoped_lock lock(mutex_);
  if (!deadline_) {
    deadline_ = deadline;
  }
  changed_.notify_one();
}

bool EventSinkRunner::join() {
  if (thread_.joinable()) {
    thread_.join();
  }
  return !closed_;
}

std::uint64_t EventSinkRunner::lost() const {
  const std::scoped_lock lock(mutex_);
  return lost_ever_;
}

std::optional<HeldEvents> EventSinkRunner::held() const {
  const std::scoped_lock lock(mutex_);
  return held_;
}

bool EventSinkRunner::out_of_time() const {
  const std::scoped_lock lock(mutex_);
  return deadline_ && Clock::now() >= *deadline_;
}

void EventSinkRunner::run() {
  while (const auto batch = take()) {
    deliver(*batch);
  }
}

// The next lines, together up to a batch; nothing when there will be none.
std::optional<EventLines> EventSinkRunner::take() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return closed_ || deadline_ || !waiting_.empty(); });
  if (closed_ || waiting_.empty()) {
    return std::nullopt;
  }
  EventLines batch = std::move(waiting_.front());
  waiting_bytes_ -= batch.text.size();
  waiting_.pop_front();
  while (!waiting_.empty() &&
         batch.text.size() + waiting_.front().text.size() <= limits_.batch_bytes_max) {
    const EventLines& next = waiting_.front();
    batch.text += next.text;
    batch.last = next.last;
    batch.count += next.count;
    waiting_bytes_ -= next.text.size();
    waiting_.pop_front();
  }
  const LostEvents gap = std::exchange(gap_, {});
  lock.unlock();
  tell(gap, "the reader was too slow");
  return batch;
}

void EventSinkRunner::deliver(const EventLines& batch) {
  auto delay = limits_.retry_min;
  while (true) {
    const Delivery delivery = sink_->deliver(batch.text, [this] { return out_of_time(); });
    note_attempt(delivery);
    switch (delivery.result) {
      case Delivery::Result::done:
        return;
      case Delivery::Result::refused:
        return lose(batch, delivery.why);
      case Delivery::Result::closed:
        return lose_the_rest(batch, delivery.why);
      case Delivery::Result::again:
        break;
    }
    if (out_of_time()) {
      return lose_the_rest(batch, "it could not be delivered before shutdown");
    }
    wait_for_retry(delay);
    delay = std::min(delay * 2, limits_.retry_max);
  }
}

void EventSinkRunner::note_attempt(const Delivery& delivery) {
  const std::scoped_lock lock(mutex_);
  if (delivery.result == Delivery::Result::done) {
    held_.reset();
  } else {
    held_ = {.why = name_ + ": " + delivery.why, .since = held_ ? held_->since : Clock::now()};
  }
}

// Being asked to finish cuts the wait short once; then the deadline bounds it.
void EventSinkRunner::wait_for_retry(std::chrono::milliseconds delay) {
  std::unique_lock lock(mutex_);
  const bool finishing = deadline_.has_value();
  const auto until = Clock::now() + delay;
  changed_.wait_until(lock, finishing ? std::min(until, *deadline_) : until, [&] {
    return deadline_.has_value() != finishing;
  });
}

// Waits afterwards: what refuses lines, refuses the next ones too, as a rule.
void EventSinkRunner::lose(const EventLines& batch, const std::string& why) {
  {
    const std::scoped_lock lock(mutex_);
    lost_ever_ += batch.count;
  }
  LostEvents lost;
  lost.add(batch.first, batch.last, batch.count);
  tell(lost, why);
  wait_for_retry(limits_.retry_max);
}

void EventSinkRunner::lose_the_rest(const EventLines& batch, const std::string& why) {
  LostEvents lost;
  {
    const std::scoped_lock lock(mutex_);
    closed_ = true;
    lost.add(batch.first, batch.last, batch.count);
    lost_ever_ += batch.count;
    lost.add(gap_.from, gap_.to, gap_.count);
    gap_ = {};
    for (const EventLines& lines : waiting_) {
      lost.add(lines.first, lines.last, lines.count);
      lost_ever_ += lines.count;
    }
    waiting_.clear();
    waiting_bytes_ = 0;
  }
  tell(lost, why);
}

void EventSinkRunner::tell(const LostEvents& lost, const std::string& why) const {
  if (lost.any() && on_gap_) {
    on_gap_({.from = lost.from, .to = lost.to, .why = name_ + ": " + why});
  }
}

std::unique_ptr<EventSink> make_descriptor_sink(int descriptor) {
  return std::make_unique<DescriptorSink>(descriptor, false);
}

std::unique_ptr<EventSink> make_file_sink(const std::string& path) {
  const int descriptor = open_event_file(path);
  if (descriptor < 0) {
    throw std::runtime_error("cannot write events to " + path + ": " + message_of(errno) +
                             "; choose another file with -events");
  }
  return std::make_unique<FileSink>(path, descriptor);
}

void open_event_files_anew() noexcept { ++renewals; }

std::unique_ptr<EventSink> make_vizor_sink(const std::string& url,
                                           const HttpCredentials& credentials) {
  const std::string address = without_login(url);
  const auto vizor = read_endpoint(address);
  if (!std::holds_alternative<HostPort>(vizor)) {
    throw std::runtime_error("cannot send events to " + address + ": \"" + address +
                             "\" is not a valid address; expected host:port, such as node0:11000 "
                             "or [::1]:11000; use -vizor http://HOST:PORT");
  }
  return std::make_unique<VizorSink>(std::get<HostPort>(vizor), credentials);
}

}  // namespace graftd
