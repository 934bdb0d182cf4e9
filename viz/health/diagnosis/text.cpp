#include "viz/health/diagnosis/text.hpp"

#include <fmt/format.h>

namespace graftd::viz::diagnosis {

std::string size_text(std::int64_t bytes) {
  const double mebibytes = static_cast<double>(bytes) / (1 << 20);
  return mebibytes < 1024 ? fmt::format("{:.1f} MiB", mebibytes)
                          : fmt::format("{:.1f} GiB", mebibytes / 1024);
}

}  // namespace graftd::viz::diagnosis
