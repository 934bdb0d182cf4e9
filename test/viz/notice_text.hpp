#pragma once

#include "viz/log_notice.hpp"

#include <string>

namespace graftd::viz {

// Returns `message key=value ...` without quoting.
inline std::string notice_text(const LogNotice& notice) {
  std::string text = notice.text;
  for (const LogNotice::Field& field : notice.fields) {
    text += " " + field.key + "=" + field.value;
  }
  return text;
}

}  // namespace graftd::viz
