#include "cmd/cli/loopback.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/system_info.hpp"

namespace graftd {

std::string loopback_rule() {
  return "without certificates graftd listens on loopback only, because any client could read and "
         "write all keys; add -certs DIR (see `graftd cert new`), or -insecure on a trusted "
         "network";
}

void require_loopback(std::string_view flag, const HostPort& address) {
  if (!is_this_machine(address.host)) {
    throw BadUsage(std::string(flag) + ": " + to_string(address) +
                   " is not a loopback address, and " + loopback_rule());
  }
}

}  // namespace graftd
