#include "cmd/cli/logging/log.hpp"

#include "cmd/cli/logging/log_sink.hpp"
#include "cmd/cli/logging/recurring_warnings.hpp"

#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <string_view>
#include <unistd.h>
#include <utility>

// This is the only file that includes spdlog, a header-only library that takes 10 s to compile.
namespace graftd::logging {
namespace {

std::optional<std::string> journal_stream() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread modifies the environment.
  const char* stream = std::getenv("JOURNAL_STREAM");
  return stream == nullptr ? std::nullopt : std::optional<std::string>(stream);
}

Instant monotonic_now() {
  return Instant(
      std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

std::atomic<Format> active_format{Format::text};

std::string dropped_lines_notice(Layout layout, const std::string& node, std::uint64_t count) {
  const Message message{"dropped log lines because standard error was blocked", {{"count", count}}};
  const std::string body = format_message(message, layout.format);
  return format_line(
      layout,
      {.level = Level::warn, .time = std::chrono::system_clock::now(), .node = node, .body = body});
}

// An spdlog sink that formats each line and writes it to standard error without blocking.
class StderrSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  StderrSink(Layout layout, const std::string& node)
      : layout_(layout), sink_(STDERR_FILENO, [layout, node](std::uint64_t count) {
          return dropped_lines_notice(layout, node, count);
        }) {}

 protected:
  void sink_it_(const spdlog::details::log_msg& message) override {
    sink_.write_line(format_line(layout_,
                                 {.level = static_cast<Level>(message.level),
                                  .time = message.time,
                                  .node = {message.logger_name.data(), message.logger_name.size()},
                                  .body = {message.payload.data(), message.payload.size()}}));
  }

  void flush_() override {}

 private:
  Layout layout_;
  NonBlockingSink sink_;
};

static_assert(static_cast<int>(Level::trace) == spdlog::level::trace &&
              static_cast<int>(Level::error) == spdlog::level::err);

}  // namespace

bool Deduplicator::is_new(const std::string& message, Clock::time_point now) {
  const auto found = logged_at_.find(message);
  if (found != logged_at_.end()) {
    const bool is_expired = now - found->second >= repeat_interval;
    if (is_expired) {
      found->second = now;
    }
    return is_expired;
  }
  if (logged_at_.size() >= messages_max) {
    logged_at_.erase(std::min_element(logged_at_.begin(), logged_at_.end(), [](auto& a, auto& b) {
      return a.second < b.second;
    }));
  }
  logged_at_.emplace(message, now);
  return true;
}

void initialize(const std::string& node, Level min_level, Format format) {
  const Layout layout{.format = format,
                      .journal = is_journal_stream(STDERR_FILENO, journal_stream())};
  auto logger = std::make_shared<spdlog::logger>(node, std::make_shared<StderrSink>(layout, node));
  logger->set_level(static_cast<spdlog::level::level_enum>(min_level));
  active_format = format;
  spdlog::set_default_logger(std::move(logger));
}

bool is_machine_readable() {
  return active_format.load() == Format::json || is_journal_stream(STDERR_FILENO, journal_stream());
}

// The body is not passed as a format string, because it may contain braces.
void log_at(Level level, const Message& message) {
  if (level >= Level::warn) {
    recurring_warnings().add(message, monotonic_now());
  }
  const std::string body = format_message(message, active_format.load());
  spdlog::default_logger_raw()->log(static_cast<spdlog::level::level_enum>(level),
                                    spdlog::string_view_t(body.data(), body.size()));
}

void log_info(const std::string& text, const Fields& fields) {
  log_at(Level::info, Message{text, fields});
}

void log_warning(const std::string& text, const Fields& fields) {
  log_at(Level::warn, Message{text, fields});
}

void log_error(const std::string& text, const Fields& fields) {
  log_at(Level::error, Message{text, fields});
}

void log_unfiltered(const std::string& text, const Fields& fields) {
  const spdlog::logger& logger = *spdlog::default_logger_raw();
  const std::string body = format_message(Message{text, fields}, active_format.load());
  logger.sinks().front()->log(spdlog::details::log_msg(logger.name(), spdlog::level::info, body));
}

void log_persistent_warning(const std::string& text, const Fields& fields) {
  log_persistent_warning(Message{text, fields});
}

void log_persistent_warning(const Message& message) {
  static std::mutex mutex;
  static Deduplicator deduplicator;
  const std::lock_guard lock(mutex);
  if (deduplicator.is_new(format_message(message))) {
    log_at(Level::warn, message);
  } else {
    recurring_warnings().add(message, monotonic_now());
  }
}

std::function<void(const std::string&)> detail_logger(Level level, const std::string& text) {
  return [level, text](const std::string& detail) {
    log_at(level, Message{text, {{"detail", detail}}});
  };
}

}  // namespace graftd::logging
