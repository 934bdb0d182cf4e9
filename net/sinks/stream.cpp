#include "net/sinks/stream.hpp"

#include "net/encoding/url_userinfo.hpp"
#include "net/loop/thread.hpp"
#include "net/sinks/queue.hpp"
#include "net/sinks/sinks.hpp"

#include <thread>
#include <utility>

namespace graftd::sinks {

namespace {

// Lines are passed to the sinks, and dropped on overflow, in chunks of about this size.
constexpr std::size_t chunk_bytes = std::size_t{16} << 10;

}  // namespace

struct EventStream::Impl {
  Impl(const Options& options, Encoder event_encoder, GapCallback gap_callback);

  void add_sink(std::string name, std::unique_ptr<Sink> sink, RunnerLimits limits);
  void run();
  void encode_batches(const Queue::Drained& drained);
  void add_line(const event::Event& event);
  void push_chunk();
  bool stop(std::chrono::steady_clock::time_point deadline);

  Queue queue;
  std::chrono::milliseconds batch_delay;
  Encoder encode;
  GapCallback on_gap;
  std::vector<std::unique_ptr<Runner>> sinks;
  Lines chunk;  // The lines not yet passed to the sinks.
  std::thread encoder_thread;
};

EventStream::Impl::Impl(const Options& options, Encoder event_encoder, GapCallback gap_callback)
    : queue(options.queue_events_max, options.queue_bytes_max),
      batch_delay(options.batch_delay),
      encode(std::move(event_encoder)),
      on_gap(std::move(gap_callback)) {
  RunnerLimits limits{.buffer_bytes_max = options.sink_bytes_max,
                      .batch_bytes_max = options.batch_bytes_max,
                      .retry_min = options.retry_min,
                      .retry_max = options.retry_max};
  if (options.descriptor >= 0) {
    add_sink("stdout", make_descriptor_sink(options.descriptor), limits);
  }
  if (!options.file.empty()) {
    add_sink("file", make_file_sink(options.file), limits);
  }
  if (!options.vizor.empty()) {
    add_sink("vizor",
             make_vizor_sink(options.vizor,
                             {.certificates = options.certificates,
                              .token = net::token_from_url(options.vizor),
                              .is_endpoint_named = true}),
             limits);
  }
  encoder_thread = net::start_background_thread("graftd-events", [this] { run(); });
}

void EventStream::Impl::add_sink(std::string name,
                                 std::unique_ptr<Sink> sink,
                                 RunnerLimits limits) {
  sinks.push_back(std::make_unique<Runner>(std::move(name), std::move(sink), limits, on_gap));
}

void EventStream::Impl::run() {
  for (bool closed = false; !closed;) {
    const Queue::Drained drained = queue.drain();
    closed = drained.closed;
    if (drained.lost.any() && on_gap) {
      on_gap({.from = drained.lost.from,
              .to = drained.lost.to,
              .reason = "queue: events were produced faster than they could be written"});
    }
    encode_batches(drained);
    if (!closed) {
      std::this_thread::sleep_for(batch_delay);
    }
  }
}

void EventStream::Impl::encode_batches(const Queue::Drained& drained) {
  for (const std::vector<event::Event>& batch : drained.batches) {
    for (const event::Event& event : batch) {
      add_line(event);
    }
  }
  push_chunk();
}

void EventStream::Impl::add_line(const event::Event& event) {
  const std::size_t old_size = chunk.text.size();
  encode(event, chunk.text);
  if (chunk.text.size() == old_size) {
    return;
  }
  if (chunk.text.back() != '\n') {
    chunk.text.push_back('\n');
  }
  if (chunk.count == 0 || chunk.first_seq == 0) {
    chunk.first_seq = event.seq;
  }
  if (event.seq != 0) {
    chunk.last_seq = event.seq;
  }
  ++chunk.count;
  if (chunk.text.size() >= chunk_bytes) {
    push_chunk();
  }
}

void EventStream::Impl::push_chunk() {
  if (chunk.count > 0) {
    for (const auto& sink : sinks) {
      sink->push(chunk);
    }
  }
  chunk.text.clear();
  chunk.count = 0;
}

bool EventStream::Impl::stop(std::chrono::steady_clock::time_point deadline) {
  queue.close();
  if (encoder_thread.joinable()) {
    encoder_thread.join();
  }
  for (const auto& sink : sinks) {
    sink->finish(deadline);
  }
  bool complete = true;
  for (const auto& sink : sinks) {
    complete = sink->join() && complete;
  }
  return complete;
}

EventStream::EventStream(const Options& options, Encoder encode, GapCallback on_gap)
    : impl_(std::make_unique<Impl>(options, std::move(encode), std::move(on_gap))) {}

EventStream::~EventStream() { impl_->stop(std::chrono::steady_clock::now()); }

void EventStream::push(std::vector<event::Event>&& events) { impl_->queue.push(std::move(events)); }

bool EventStream::flush_and_stop(std::chrono::steady_clock::time_point deadline) {
  return impl_->stop(deadline);
}

Stats EventStream::stats() const {
  Stats stats{.queued = impl_->queue.size(), .dropped = impl_->queue.lost()};
  for (const auto& sink : impl_->sinks) {
    stats.dropped += sink->lost();
    if (!stats.stall) {
      stats.stall = sink->stall();
    }
  }
  return stats;
}

}  // namespace graftd::sinks
