#include "net/http/fd_limit.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace graftd::http {

namespace {

// Descriptors set aside for everything other than HTTP connections.
constexpr std::size_t reserved_fds = 256;
// At most one in this many connection slots goes to anonymous clients.
constexpr std::size_t slots_per_anonymous = 4;

}  // namespace

bool fit_to_fd_limit(net::ClientBudgetOptions& options, std::size_t fd_limit) {
  const std::size_t slots = fd_limit - std::min(reserved_fds, fd_limit / 2);
  std::size_t& authenticated = options.limits.connections;
  std::size_t& anonymous = options.anonymous_limits.connections;
  if (slots >= authenticated + anonymous) {
    return false;
  }
  anonymous = std::min(anonymous, slots / slots_per_anonymous);
  authenticated = std::min(authenticated, slots - anonymous);
  return true;
}

std::string fd_limit_warning(const net::ClientBudgetOptions& options, std::size_t fd_limit) {
  return fmt::format(
      "this process can open {} files, so it accepts {} HTTP connections at most; raise its hard "
      "limit (ulimit -Hn, LimitNOFILE) for more",
      fd_limit,
      options.limits.connections);
}

}  // namespace graftd::http
