#include "cmd/cli/loopback.hpp"

#include "cmd/cli/machine.hpp"
#include "cmd/subcommands.hpp"

namespace graftd {

std::string loopback_rule() {
  return "without certificates graftd listens on loopback only, since whoever reaches it could "
         "read "
         "and write everything; add -certs DIR (`graftd cert new` makes them), or -insecure if you "
         "trust everybody in this network";
}

void require_loopback(std::string_view flag, const HostPort& address) {
  if (!is_this_machine(address.host)) {
    throw BadUsage(std::string(flag) + ": " + to_string(address) + " is no loopback address, and " +
                   loopback_rule());
  }
}

}  // namespace graftd
