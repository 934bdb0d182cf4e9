#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

namespace graftd {

// Where something listens. The host is a name or an address, without brackets; names are resolved
// at each connect.
struct HostPort {
  std::string host;
  std::uint16_t port = 0;
  auto operator<=>(const HostPort&) const = default;
  bool operator==(const HostPort&) const = default;
};

// With brackets around an IPv6 address.
std::string to_string(const HostPort& address);

// Why a text is no address: a sentence that quotes it, says what is wrong and what would be right.
struct AddressError {
  std::string message;
};

// "node0:11000", "10.0.0.1:12000" or "[::1]:11000". A missing port is `port_default`; 0 there means
// that the port must be given.
std::variant<HostPort, AddressError> parse_host_port(std::string_view text,
                                                     std::uint16_t default_port = 0);

// The same for who is asked by HTTP. People copy such addresses from browsers, so
// "http://node0:11000/" will do, too.
std::variant<HostPort, AddressError> parse_endpoint(std::string_view text,
                                                    std::uint16_t default_port = 0);

}  // namespace graftd
