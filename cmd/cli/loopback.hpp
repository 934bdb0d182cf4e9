#pragma once

#include "core/host_port.hpp"

#include <string>
#include <string_view>

// A server that has neither -certs nor -insecure stays on its machine.

namespace graftd::cli {

constexpr const char* loopback_address = "127.0.0.1";

// Why, and what to do: the end of each sentence that refuses.
std::string loopback_only_hint();

// Throws BadUsage for an address that is not loopback. No name but "localhost" counts: where the
// others lead can change.
void require_loopback(std::string_view flag, const HostPort& address);

}  // namespace graftd::cli
