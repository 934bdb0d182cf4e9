#include "cmd/cli/terminal/progress.hpp"

#include <fmt/format.h>

namespace graftd::cli {

void Progress::update(std::size_t done, std::size_t total) {
  if (const auto now = std::chrono::steady_clock::now(); now >= next_update_) {
    next_update_ = now + std::chrono::milliseconds(200);
    (line_ ? *line_ : line_.emplace(streams_))
        .update(fmt::format("{}: {} of {}", label_, done, total));
  }
}

}  // namespace graftd::cli
