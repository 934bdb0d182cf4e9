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

// The destinations of an EventStream (a descriptor, a file or vizor), and the Runner that feeds
// each one from its own thread.

namespace graftd::sinks {

// A batch of encoded events, one newline-terminated line per event.
struct Lines {
  std::uint64_t first_seq = 0;  // Sequence number of the first event.
  std::uint64_t last_seq = 0;   // Sequence number of the last event.
  std::uint64_t count = 0;      // Number of lines.
  std::string text;
};

// The outcome of one attempt to write a batch of lines to a Sink.
struct Delivery {
  // Whether the attempt succeeded, and if not, how the caller should proceed.
  enum class Result : std::uint8_t {
    delivered,
    // A temporary failure. Pass the same lines again later; the sink remembers a partial write.
    retry,
    // The sink will never accept these lines, but it may accept later ones.
    rejected,
    // The sink has failed permanently and accepts no more lines.
    closed,
  };
  Result result = Result::delivered;
  std::string reason;  // Why the attempt failed; empty on success.
};

// A destination for encoded events: stdout, a file or vizor. Only one thread uses a sink, and the
// sink may block that thread.
class Sink {
 public:
  virtual ~Sink() = default;

  // Writes `lines`, blocking if necessary. A sink that could block indefinitely polls
  // `is_past_deadline` and returns `retry` once it is true. After `retry`, the next call must pass
  // the same lines.
  virtual Delivery deliver(std::string_view lines,
                           const std::function<bool()>& is_past_deadline) = 0;
};

// The buffer sizes and retry delays of a Runner.
struct RunnerLimits {
  // Maximum size of the lines that wait for the sink. Beyond it, the oldest lines are dropped.
  std::size_t buffer_bytes_max = std::size_t{16} << 20;
  // Buffered lines are merged into batches of up to this size for Sink::deliver().
  std::size_t batch_bytes_max = std::size_t{64} << 10;
  // The delay after a failed delivery starts at retry_min and doubles up to retry_max.
  std::chrono::milliseconds retry_min{100};
  std::chrono::milliseconds retry_max{2000};
};

// Delivers lines to one Sink from a dedicated thread, with a bounded buffer and retries with
// exponential backoff. Each contiguous range of dropped lines is reported once. A buffer overflow
// is reported when delivery of the first line after the gap begins. Thread-safe, except that only
// one thread may call join().
class Runner {
 public:
  // Receives the sequence numbers of dropped events and the reason. Called on the runner's thread.
  using GapCallback = std::function<void(event::TraceGap)>;
  using TimePoint = std::chrono::steady_clock::time_point;

  // Starts the thread that delivers lines to `sink`. `name`, such as "vizor", identifies the sink
  // in the thread name and in error reasons. `on_gap` is called for each range of dropped events,
  // and may be empty.
  Runner(std::string name, std::unique_ptr<Sink> sink, RunnerLimits limits, GapCallback on_gap);
  // Calls finish() with a deadline of now, and waits for the thread to exit.
  ~Runner();
  Runner(const Runner&) = delete;
  Runner& operator=(const Runner&) = delete;

  // Buffers a copy of `lines` without waiting for the sink. Drops the oldest lines if the buffer is
  // full, and drops `lines` if the sink has failed permanently.
  void push(const Lines& lines);

  // Signals that no more lines will be pushed, without blocking. The thread exits when the buffer
  // is empty, or drops the remaining lines when a delivery fails after `deadline`. Only the first
  // call sets the deadline.
  void finish(TimePoint deadline);
  // Waits for the thread to exit; call finish() first. Returns false if lines were abandoned
  // because the deadline passed or the sink failed permanently. Lines dropped by a buffer overflow
  // or rejected by the sink do not affect the result.
  bool join();

  // Returns the total number of events that were dropped instead of delivered to this sink.
  std::uint64_t lost() const;
  // Returns why and since when deliveries have been failing, or nullopt if the latest attempt
  // succeeded or there has been none.
  std::optional<Stall> stall() const;

 private:
  void run();
  std::optional<Lines> next_batch();
  void deliver(const Lines& batch);
  void record_attempt(const Delivery& delivery);
  void wait_for_retry(std::chrono::milliseconds delay);
  void drop_batch(const Lines& batch, const std::string& reason);
  // Drops `batch` and all buffered lines, reports them as one gap, and stops the runner.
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
  LostEvents gap_;  // Dropped between the last batch and the front of pending_.
  std::uint64_t total_lost_ = 0;
  std::optional<Stall> stall_;
  std::optional<TimePoint> deadline_;  // Set by finish().
  bool closed_ = false;                // The runner has given up on the sink.
  std::thread thread_;
};

// Returns a sink that writes to `descriptor`, such as stdout, without taking ownership of it. A
// pipe that is not being read blocks only this sink.
std::unique_ptr<Sink> make_descriptor_sink(int descriptor);

// Returns a sink that appends to the file at `path`, creating it with mode 0600 if necessary.
// An existing file that is open to all users gets that mode too. A symbolic link is followed only
// if it belongs to this user or to root.
// Throws std::runtime_error with a message for the operator if the file cannot be opened.
std::unique_ptr<Sink> make_file_sink(const std::string& path);

// Makes every file sink reopen its path before the next batch, for log rotation. Until reopening
// succeeds, a sink keeps writing to the old file. Async-signal-safe.
void request_reopen() noexcept;

// The failure reason that is reported when vizor, the cluster visualizer, rejects exported events
// with 401 or 403.
constexpr std::string_view vizor_token_required_message =
    "vizor accepts events only with a member certificate or an ingest token: use the URL "
    "https://NAME:TOKEN@HOST:PORT";

// Returns a sink that posts each batch to vizor's /ingest endpoint over a keep-alive connection.
// Failed batches are retried unless vizor rejects their content (400, 413 or 422). A batch may
// therefore arrive twice; vizor deduplicates events by sequence number. A token in `url` is ignored
// and must be passed in `credentials`. Throws std::runtime_error if `url` has no valid host and
// port.
std::unique_ptr<Sink> make_vizor_sink(const std::string& url,
                                      const http::Credentials& credentials = {});

}  // namespace graftd::sinks
