#include "cmd/cli/system/loopback.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/system/system_info.hpp"

#include <fmt/format.h>

namespace graftd::cli {

std::string loopback_only_hint() {
  return "without certificates graftd listens on loopback only, because any client could read and "
         "write all keys; add -certs DIR (see `graftd cert new`; a client's directory is not "
         "enough), or -insecure on a trusted network";
}

void require_loopback(std::string_view flag, const HostPort& address) {
  if (!is_loopback_host(address.host)) {
    throw UsageError(fmt::format("{}: {} is not a loopback address, and {}",
                                 flag,
                                 to_string(address),
                                 loopback_only_hint()));
  }
}

}  // namespace graftd::cli
