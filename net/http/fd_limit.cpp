#include "net/http/fd_limit.hpp"

#include <fmt/core.h>

#include <algorithm>

namespace graftd::http {

namespace {

// Descriptors set aside for everything other than HTTP connections.
constexpr std::size_t reserved_fds = 256;
// At most one in this many connection slots is reserved for priority requests.
constexpr std::size_t slots_per_reserved = 8;

}  // namespace

bool fit_to_fd_limit(ServerOptions& options, std::size_t fd_limit) {
  const std::size_t slots = fd_limit - std::min(reserved_fds, fd_limit / 2);
  if (slots >= options.connections_max + options.connections_reserved) {
    return false;
  }
  options.connections_reserved = std::min(options.connections_reserved, slots / slots_per_reserved);
  options.connections_max = slots - options.connections_reserved;
  return true;
}

std::string fd_limit_warning(const ServerOptions& options, std::size_t fd_limit) {
  return fmt::format(
      "this process can open {} files, so it accepts {} HTTP connections at most; raise its hard "
      "limit (ulimit -Hn, LimitNOFILE) for more",
      fd_limit,
      options.connections_max);
}

}  // namespace graftd::http
