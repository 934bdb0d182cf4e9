#pragma once

#include "core/event/event.hpp"
#include "net/http/client.hpp"
#include "net/sinks/queue.hpp"
#include "net/sinks/stream.hpp"

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

namespace graftd::sinks {

// Whole lines, one event each.
struct Lines {
  std::uint64_t first_seq = 0;  // seq
  std::uint64_t last_seq = 0;
  std::uint64_t count = 0;
  std::string text;
};

struct Delivery {
  enum class Result : std::uint8_t {
    delivered,
    retry,     // the same lines later; what was written of them is remembered by the sink
    rejected,  // these lines never, the next ones perhaps
    closed,    // nothing any more
  };
  Result result = Result::delivered;
  std::string reason;
};

// Where lines go: stdout, a file, vizor. Used by one thread, which may wait in it.
class Sink {
 public:
  virtual ~Sink() = default;

  // Gives up with `again` when `out_of_time` says so.
  virtual Delivery deliver(std::string_view lines,
                           const std::function<bool()>& is_past_deadline) = 0;
};

struct RunnerLimits {
  std::size_t buffer_bytes_max = std::size_t{16} << 20;  // beyond it the oldest lines are lost
  std::size_t batch_bytes_max = std::size_t{64} << 10;
  std::chrono::milliseconds retry_min{100};
  std::chrono::milliseconds retry_max{2000};
};

// A sink, the lines that wait for it, and the thread that carries them. Each contiguous loss is
// told once: when the first line after it is on its way.
class Runner {
 public:
  using GapCallback = std::function<void(event::TraceGap)>;
  using TimePoint = std::chrono::steady_clock::time_point;

  Runner(std::string name, std::unique_ptr<Sink> sink, RunnerLimits limits, GapCallback on_gap);
  ~Runner();
  Runner(const Runner&) = delete;
  Runner& operator=(const Runner&) = delete;

  // Never waits for the sink.
  void push(const Lines& lines);

  // No more will be pushed; the thread ends when all is delivered, or at the deadline.
  void finish(TimePoint deadline);
  // True when nothing was left undelivered. After finish().
  bool join();

  std::uint64_t lost() const;
  // Nothing while lines are taken.
  std::optional<Stall> stall() const;

 private:
  void run();
  std::optional<Lines> next_batch();
  void deliver(const Lines& batch);
  void record_attempt(const Delivery& delivery);
  void wait_for_retry(std::chrono::milliseconds delay);
  void drop_batch(const Lines& batch, const std::string& reason);
  void drop_remaining(const Lines& batch, const std::string& reason);
  void drop_oldest();
  bool is_past_deadline() const;
  void report_gap(const LostEvents& lost, const std::string& reason) const;

  std::string name_;
  std::unique_ptr<Sink> sink_;
  RunnerLimits limits_;
  GapCallback on_gap_;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Lines> pending_;
  std::size_t pending_bytes_ = 0;
  LostEvents gap_;  // between what was taken and what waits
  std::uint64_t total_lost_ = 0;
  std::optional<Stall> stall_;
  std::optional<TimePoint> deadline_;
  bool closed_ = false;
  std::thread thread_;
};

// Lines to a descriptor that somebody else owns, such as stdout. A pipe that nobody reads blocks
// nothing but this sink.
std::unique_ptr<Sink> make_descriptor_sink(int descriptor);

// Lines to the end of a file. Throws std::runtime_error with a sentence when it cannot be opened.
std::unique_ptr<Sink> make_file_sink(const std::string& path);

// Has every file sink open its file again before the next line, since somebody has renamed it. As
// long as that fails, lines go to the old one. A signal handler may call this.
void request_reopen() noexcept;

constexpr std::string_view vizor_token_required_message =
    "vizor accepts events only with a member certificate or an ingest token: -vizor "
    "https://NAME:TOKEN@HOST:PORT";

// Lines to vizor: POST /ingest on one connection that is kept, a batch at a time, resent until it
// was answered. A batch may arrive twice; vizor knows events by their numbers. Throws
// std::runtime_error with a sentence when the URL is not http://host:port.
std::unique_ptr<Sink> make_vizor_sink(const std::string& url,
                                      const http::Credentials& credentials = {});

}  // namespace graftd::sinks
