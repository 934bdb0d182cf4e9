#include "net/http/message.hpp"
#include "viz/server/sources/docker_state.hpp"
#include "viz/server/sources/source.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <expected>
#include <utility>

// The part of DockerCollector that reads the containers' logs and delivers their lines.

namespace graftd::viz::sources {
namespace {

constexpr std::size_t docker_batch_bytes_max = 256 << 10;
constexpr Duration delivery_retry_delay = std::chrono::milliseconds(20);
constexpr std::int64_t retry_us_min = 500'000;
constexpr std::int64_t retry_us_max = 30'000'000;
constexpr std::size_t error_body_bytes_max = 4096;

// Formats `line` as a JSON document of the kind that POST /log accepts, so that all sources share
// one parser.
std::string make_document(const std::string& id,
                          const TrackedContainer& container,
                          const DockerLine& line) {
  std::string out;
  append_string_field(out, "message", line.text);
  append_string_field(out, "node", container.name);
  append_string_field(out, "container_id", id);
  append_string_field(out, "stream", line.stream);
  append_string_field(out, "@timestamp", line.timestamp);
  append_string_field(out, "topic", container.topic);
  append_string_field(out, "source", "engine");
  return out + "}\n";
}

}  // namespace

void DockerCollector::Impl::open_log(const std::string& id) {
  TrackedContainer& container = containers[id];
  container.at_eof = false;
  container.paused = false;
  container.error_body.clear();
  container.parser.emplace(container.tty);
  container.resume.start_stream();
  merger.open(id, env.now_us());
  container.log_stream = std::make_unique<http::UnixGet>(
      loop,
      options.socket_path,
      api_target(fmt::format("/containers/{}/logs?follow=1&stdout=1&stderr=1&timestamps=1&since={}",
                             id,
                             container.resume.since())),
      Duration(0),
      http::UnixGetHandlers{
          .on_bytes = [this, id](unsigned status,
                                 std::string_view bytes) { on_log_data(id, status, bytes); },
          .on_end =
              [this, id](unsigned status, const std::expected<void, std::string>& outcome) {
                on_log_end(id, status, outcome.has_value());
              }});
}

void DockerCollector::Impl::on_log_data(const std::string& id,
                                        unsigned status,
                                        std::string_view bytes) {
  TrackedContainer& container = containers[id];
  if (!container.log_stream || !container.parser) {
    return;
  }
  if (status != 200) {
    container.error_body += bytes.substr(0, error_body_bytes_max - container.error_body.size());
    return;
  }
  std::vector<DockerLine> lines;
  const auto parsed = container.parser->feed(bytes, lines);
  enqueue_lines(id, lines);
  if (!parsed) {
    report_log_error(id, container, parsed.error());
    container.log_stream.reset();
    container.parser.reset();
    merger.close(id);
    schedule_log_retry(container);
  } else if (merger.is_full(id) && !container.paused) {
    container.paused = true;
    container.log_stream->pause();
  }
  deliver_next();
}

void DockerCollector::Impl::enqueue_lines(const std::string& id,
                                          const std::vector<DockerLine>& lines) {
  TrackedContainer& container = containers[id];
  for (const DockerLine& line : lines) {
    if (!container.resume.record_if_new(line)) {
      continue;
    }
    container.failures = 0;
    if (!line.text.empty()) {
      merger.push(id, line.time_ns, make_document(id, container, line), env.now_us());
    }
  }
}

void DockerCollector::Impl::on_log_end(const std::string& id, unsigned status, bool is_complete) {
  TrackedContainer& container = containers[id];
  const std::string error_body = std::move(container.error_body);
  container.log_stream.reset();
  merger.close(id);
  if (status == 200 && is_complete) {
    // An unterminated last line stays in the parser until a sync confirms that the container has
    // exited.
    container.at_eof = true;
    schedule_log_retry(container);
  } else if (status >= 500 || status == 400) {
    container.unreadable = error_body.contains("not support reading");
    if (!container.logged_error) {
      container.logged_error = true;
      report_log_error(id, container, "its log cannot be read: " + parse_error_message(error_body));
    }
    schedule_log_retry(container);
  } else if (status == 200 || status == 0) {
    container.parser.reset();
    schedule_log_retry(container);
  }
  deliver_next();
}

void DockerCollector::Impl::schedule_log_retry(TrackedContainer& container) {
  const auto backoff_exponent = std::min<std::size_t>(container.failures++, 6);
  // The first retry is immediate, because a log usually ends only because its container has exited.
  const std::int64_t wait_us =
      backoff_exponent == 0
          ? 0
          : std::min(retry_us_max, retry_us_min * (std::int64_t{1} << backoff_exponent));
  container.not_before_us = env.now_us() + wait_us;
  schedule_sync(Duration(std::max<std::int64_t>(wait_us, 20'000)));
}

// Logs the error, and also inserts it as a line into the container's output, where a user would
// notice that lines are missing.
void DockerCollector::Impl::report_log_error(const std::string& id,
                                             const TrackedContainer& container,
                                             const std::string& message) {
  const DockerLine line{.stream = "vizor",
                        .timestamp = std::to_string(env.now_us()),
                        .time_ns = env.now_us() * 1000,
                        .text = "vizor: " + message};
  merger.push(id, line.time_ns, make_document(id, container, line), env.now_us());
  merger.close(id);
  env.logger(LogNotice::warning("cannot read container log",
                                {{"container", container.name}, {"error", message}}));
}

void DockerCollector::Impl::flush_partial_lines(const std::string& id) {
  TrackedContainer& container = containers[id];
  if (!container.parser) {
    return;
  }
  std::vector<DockerLine> lines;
  container.parser->finish(lines);
  container.parser.reset();
  enqueue_lines(id, lines);
  merger.close(id);
  deliver_next();
}

std::string DockerCollector::Impl::next_batch() {
  std::string documents;
  while (documents.size() < docker_batch_bytes_max) {
    const std::optional<std::string> document = merger.pop(env.now_us());
    if (!document) {
      break;
    }
    documents += *document;
  }
  return documents;
}

// Delivers the documents that the merger releases, one batch at a time. The next batch follows when
// the previous one has been ingested.
void DockerCollector::Impl::deliver_next() {
  if (delivering || stopped) {
    return;
  }
  if (batch.empty()) {
    batch = next_batch();
  }
  if (batch.empty()) {
    if (!merger.empty()) {
      schedule_delivery();
    }
    return;
  }
  const bool accepted = env.deliver(batch, [weak = weak_from_this()] {
    if (const auto self = weak.lock(); self && !self->stopped) {
      self->delivering = false;
      self->resume_logs();
      self->deliver_next();
    }
  });
  if (accepted) {
    delivering = true;
    batch.clear();
  } else {
    schedule_delivery();
  }
}

void DockerCollector::Impl::schedule_delivery() {
  if (delivery_scheduled) {
    return;
  }
  delivery_scheduled = true;
  delivery_timer.expires_after(delivery_retry_delay);
  delivery_timer.async_wait([self = shared_from_this()](const boost::system::error_code& ec) {
    self->delivery_scheduled = false;
    if (!ec && !self->stopped) {
      self->deliver_next();
    }
  });
}

void DockerCollector::Impl::resume_logs() {
  for (auto& [id, container] : containers) {
    if (container.paused && container.log_stream && !merger.is_full(id)) {
      container.paused = false;
      container.log_stream->resume();
    }
  }
}

}  // namespace graftd::viz::sources
