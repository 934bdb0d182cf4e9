#pragma once

#include "cmd/cli/logging/log.hpp"
#include "viz/log_notice.hpp"

namespace graftd::vizor {

// Writes a log message from the viz/ library to the process's log, with the same level and fields.
// Call logging::initialize() first.
inline void log_vizor_notice(const viz::LogNotice& notice) {
  logging::Message message{notice.text};
  for (const viz::LogNotice::Field& field : notice.fields) {
    message.fields.emplace_back(field.key, field.value);
    message.fields.back().is_number = field.is_number;
  }
  switch (notice.level) {
    case viz::LogNotice::Level::info:
      return logging::log_at(logging::Level::info, message);
    case viz::LogNotice::Level::warn:
      return logging::log_at(logging::Level::warn, message);
    case viz::LogNotice::Level::error:
      return logging::log_at(logging::Level::error, message);
  }
}

}  // namespace graftd::vizor
