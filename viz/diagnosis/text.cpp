#include "viz/diagnosis/text.hpp"

#include <fmt/core.h>

namespace graftd::viz::diagnosis {

std::string duration_text(std::int64_t us) {
  const double seconds = static_cast<double>(us) / 1e6;
  return seconds < 1         ? fmt::format("{:.0f} ms", seconds * 1000)
         : seconds < 10      ? fmt::format("{:.1f} s", seconds)
         : seconds < 120     ? fmt::format("{:.0f} s", seconds)
         : seconds < 7200    ? fmt::format("{:.0f} minutes", seconds / 60)
         : seconds < 172'800 ? fmt::format("{:.0f} hours", seconds / 3600)
                             : fmt::format("{:.0f} days", seconds / 86'400);
}

std::string size_text(std::int64_t bytes) {
  const double mebibytes = static_cast<double>(bytes) / (1 << 20);
  return mebibytes < 1024 ? fmt::format("{:.1f} MiB", mebibytes)
                          : fmt::format("{:.1f} GiB", mebibytes / 1024);
}

}  // namespace graftd::viz::diagnosis
