#include "cmd/logging/log.hpp"

#include "cmd/logging/log_sink.hpp"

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

// The only source that includes spdlog: all of it is in its headers, which take 10 s to compile.
namespace graftd {
namespace {

std::optional<std::string> journal_stream() {
  const char* stream = std::getenv("JOURNAL_STREAM");
  return stream == nullptr ? std::nullopt : std::optional<std::string>(stream);
}

std::atomic<LogFormat> active_log_format{LogFormat::text};

std::string dropped_lines_notice(LogShape shape, const std::string& node, std::uint64_t count) {
  const LogMessage message{"dropped log lines because standard error was blocked",
                           {{"count", count}}};
  const std::string body = format_message(message, shape.format);
  return log_line(shape,
                  {.level = LogLevel::warn,
                   .at = std::chrono::system_clock::now(),
                   .node = node,
                   .body = body});
}

class StandardError final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  StandardError(LogShape shape, const std::string& node)
      : shape_(shape), sink_(STDERR_FILENO, [shape, node](std::uint64_t count) {
          return dropped_lines_notice(shape, node, count);
        }) {}

 protected:
  void sink_it_(const spdlog::details::log_msg& message) override {
    sink_.take(log_line(shape_,
                        {.level = static_cast<LogLevel>(message.level),
                         .at = message.time,
                         .node = {message.logger_name.data(), message.logger_name.size()},
                         .body = {message.payload.data(), message.payload.size()}}));
  }

  void flush_() override {}

 private:
  LogShape shape_;
  LogSink sink_;
};

static_assert(static_cast<int>(LogLevel::trace) == spdlog::level::trace &&
              static_cast<int>(LogLevel::error) == spdlog::level::err);

}  // namespace

bool Repetition::is_new(const std::string& sentence, Clock::time_point now) {
  const auto said = said_at_.find(sentence);
  if (said != said_at_.end()) {
    const bool long_ago = now - said->second >= said_again_after;
    said->second = long_ago ? now : said->second;
    return long_ago;
  }
  if (said_at_.size() >= sentences_max) {
    said_at_.erase(std::min_element(
        said_at_.begin(), said_at_.end(), [](auto& a, auto& b) { return a.second < b.second; }));
  }
  said_at_.emplace(sentence, now);
  return true;
}

void start_log(const std::string& node, LogLevel least, LogFormat format) {
  const LogShape shape{.format = format,
                       .journal = leads_to_journal(STDERR_FILENO, journal_stream())};
  auto logger =
      std::make_shared<spdlog::logger>(node, std::make_shared<StandardError>(shape, node));
  logger->set_level(static_cast<spdlog::level::level_enum>(least));
  active_log_format = format;
  spdlog::set_default_logger(std::move(logger));
}

bool log_is_machine_read() {
  return active_log_format.load() == LogFormat::json ||
         leads_to_journal(STDERR_FILENO, journal_stream());
}

// The body is not passed as a format string, because it may contain braces.
void log_at(LogLevel level, const LogMessage& message) {
  const std::string body = format_message(message, active_log_format.load());
  spdlog::default_logger_raw()->log(static_cast<spdlog::level::level_enum>(level),
                                    spdlog::string_view_t(body.data(), body.size()));
}

void log_info(const std::string& text, const LogFields& fields) {
  log_at(LogLevel::info, LogMessage{text, fields});
}

void log_warning(const std::string& text, const LogFields& fields) {
  log_at(LogLevel::warn, LogMessage{text, fields});
}

void log_error(const std::string& text, const LogFields& fields) {
  log_at(LogLevel::error, LogMessage{text, fields});
}

void log_lasting_warning(const std::string& text, const LogFields& fields) {
  static std::mutex mutex;
  static Repetition repetition;
  const std::lock_guard lock(mutex);
  if (repetition.is_new(format_message(LogMessage{text, fields}))) {
    log_warning(text, fields);
  }
}

std::function<void(const std::string&)> detail_logger(LogLevel level, const std::string& text) {
  return [level, text](const std::string& detail) {
    log_at(level, LogMessage{text, {{"detail", detail}}});
  };
}

}  // namespace graftd
