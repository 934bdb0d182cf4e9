#include "core/text/host_port.hpp"

#include "core/text/number.hpp"

#include <algorithm>
#include <optional>

namespace graftd {
namespace {

constexpr std::size_t host_name_bytes_max = 253;

bool is_letter_or_digit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

// Checks only the characters, allowing a zone such as "%eth0". A malformed address that passes this
// check fails on connect.
bool looks_like_ipv6(std::string_view address) {
  return address.contains(':') && std::ranges::all_of(address, [](char c) {
           return is_letter_or_digit(c) || c == ':' || c == '.' || c == '%';
         });
}

// An error of the next two functions is the part of a message that follows the quoted address.
std::expected<void, std::string_view> validate_host_name(std::string_view name) {
  if (name.empty()) {
    return std::unexpected("has no host");
  }
  if (name.size() > host_name_bytes_max) {
    return std::unexpected("has a host name longer than 253 characters");
  }
  // Underscores are not valid in host names, but container names have them.
  const bool valid = std::ranges::all_of(
      name, [](char c) { return is_letter_or_digit(c) || c == '.' || c == '-' || c == '_'; });
  if (!valid) {
    return std::unexpected("has an invalid character in the host name");
  }
  return {};
}

// The parts of "host:port".
struct SplitAddress {
  std::string_view host;  // Without brackets.
  std::optional<std::string_view> port;
};

std::expected<SplitAddress, std::string_view> split_host_port(std::string_view text) {
  const bool bracketed = text.starts_with('[');
  const std::size_t host_end = bracketed ? text.find(']') : 0;
  if (host_end == std::string_view::npos) {
    return std::unexpected("has no closing bracket");
  }
  const std::size_t colon = text.find(':', host_end);
  SplitAddress split{.host = text.substr(0, colon), .port = std::nullopt};
  if (colon != std::string_view::npos) {
    split.port = text.substr(colon + 1);
  }
  if (bracketed) {
    if (split.host.size() != host_end + 1) {
      return std::unexpected("has extra characters between the bracket and the port");
    }
    split.host = split.host.substr(1, host_end - 1);
    if (!looks_like_ipv6(split.host)) {
      return std::unexpected("has no IPv6 address between the brackets");
    }
  } else if (split.port && split.port->contains(':')) {
    return std::unexpected("looks like an IPv6 address without brackets");
  } else if (const auto valid = validate_host_name(split.host); !valid) {
    return std::unexpected(valid.error());
  }
  return split;
}

// Parses `address`. Error messages quote `original`, the text as the user wrote it.
std::expected<HostPort, AddressError> parse_address(std::string_view address,
                                                    std::string_view original,
                                                    std::uint16_t default_port) {
  const auto reject = [original](std::string_view reason) {
    return std::unexpected(
        AddressError{"\"" + std::string(original) + "\" " + std::string(reason) +
                     "; addresses look like node0:11000, 10.0.0.1:11000 or [::1]:11000"});
  };
  if (address.contains("://")) {
    return reject("is a URL");
  }
  if (address.contains('/')) {
    return reject("has a path");
  }
  const auto split = split_host_port(address);
  if (!split) {
    return reject(split.error());
  }
  if (!split->port && default_port == 0) {
    return reject("has no port");
  }
  const std::uint16_t port =
      split->port ? parse_number<std::uint16_t>(*split->port).value_or(0) : default_port;
  if (port == 0) {
    return reject("has no port between 1 and 65535");
  }
  return HostPort{std::string(split->host), port};
}

}  // namespace

std::string to_string(const HostPort& address) {
  const bool ipv6 = address.host.contains(':');
  return (ipv6 ? "[" + address.host + "]" : address.host) + ":" + std::to_string(address.port);
}

std::expected<HostPort, AddressError> parse_host_port(std::string_view text,
                                                      std::uint16_t default_port) {
  return parse_address(text, text, default_port);
}

std::expected<HostPort, AddressError> parse_endpoint(std::string_view text,
                                                     std::uint16_t default_port) {
  const std::string_view scheme = text.starts_with("https://") ? "https://" : "http://";
  std::string_view address = text;
  if (address.starts_with(scheme)) {
    address.remove_prefix(scheme.size());
  }
  address.remove_suffix(address.ends_with('/') ? 1 : 0);
  return parse_address(address, text, default_port);
}

}  // namespace graftd
