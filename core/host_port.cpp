#include "core/host_port.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

namespace graftd {
namespace {

constexpr std::size_t name_bytes_max = 253;

bool is_letter_or_digit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

// What is wrong, in words that go on from the quoted text; empty when all is right.
std::string_view fault_of_name(std::string_view name) {
  if (name.empty()) {
    return "has no host";
  }
  if (name.size() > name_bytes_max) {
    return "has a host name longer than 253 characters";
  }
  // No host name has an underscore, but the names of containers do.
  const bool sound = std::ranges::all_of(
      name, [](char c) { return is_letter_or_digit(c) || c == '.' || c == '-' || c == '_'; });
  return sound ? "" : "has an invalid character in the host name";
}

// Digits and, behind a '%', the name of an interface. Whether they are an address, connecting
// tells.
std::string_view fault_of_ipv6(std::string_view address) {
  const bool sound =
      address.find(':') != std::string_view::npos && std::ranges::all_of(address, [](char c) {
        return is_letter_or_digit(c) || c == ':' || c == '.' || c == '%';
      });
  return sound ? "" : "has no IPv6 address between the brackets";
}

std::optional<std::uint16_t> read_port(std::string_view text) {
  std::uint16_t port = 0;
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, port);
  const bool sound = error == std::errc() && stop == end && port > 0;
  return sound ? std::optional(port) : std::nullopt;
}

// Cuts "host:port" in two and tells what is wrong with the host.
struct Halves {
  std::string_view host;  // without brackets
  std::optional<std::string_view> port;
  std::string_view fault;
};

Halves halve(std::string_view text) {
  const bool brackets = text.starts_with('[');
  const std::size_t host_end = brackets ? text.find(']') : 0;
  Halves halves;
  if (host_end == std::string_view::npos) {
    halves.fault = "has no closing bracket";
    return halves;
  }
  const std::size_t colon = text.find(':', host_end);
  halves.host = text.substr(0, colon);
  if (colon != std::string_view::npos) {
    halves.port = text.substr(colon + 1);
  }
  if (brackets && halves.host.size() != host_end + 1) {
    halves.fault = "has extra characters between the bracket and the port";
  } else if (brackets) {
    halves.host = halves.host.substr(1, host_end - 1);
    halves.fault = fault_of_ipv6(halves.host);
  } else if (halves.port && halves.port->find(':') != std::string_view::npos) {
    halves.fault = "looks like an IPv6 address without brackets";
  } else {
    halves.fault = fault_of_name(halves.host);
  }
  return halves;
}

// `quoted` is the text as it was written, for its writer.
std::variant<HostPort, BadAddress> read(std::string_view address,
                                        std::string_view quoted,
                                        std::uint16_t port_default) {
  const auto refuse = [quoted](std::string_view why) {
    return BadAddress{"\"" + std::string(quoted) + "\" " + std::string(why) +
                      "; addresses look like node0:11000, 10.0.0.1:11000 or [::1]:11000"};
  };
  if (address.find("://") != std::string_view::npos) {
    return refuse("is a URL");
  }
  if (address.find('/') != std::string_view::npos) {
    return refuse("has a path");
  }
  const Halves halves = halve(address);
  if (!halves.fault.empty()) {
    return refuse(halves.fault);
  }
  if (!halves.port && port_default == 0) {
    return refuse("has no port");
  }
  const std::optional<std::uint16_t> port =
      halves.port ? read_port(*halves.port) : std::optional(port_default);
  if (!port) {
    return refuse("has no port between 1 and 65535");
  }
  return HostPort{std::string(halves.host), *port};
}

}  // namespace

std::string to_string(const HostPort& address) {
  const bool ipv6 = address.host.find(':') != std::string::npos;
  return (ipv6 ? "[" + address.host + "]" : address.host) + ":" + std::to_string(address.port);
}

std::variant<HostPort, BadAddress> read_host_port(std::string_view text,
                                                  std::uint16_t port_default) {
  return read(text, text, port_default);
}

std::variant<HostPort, BadAddress> read_endpoint(std::string_view text,
                                                 std::uint16_t port_default) {
  const std::string_view scheme = text.starts_with("https://") ? "https://" : "http://";
  std::string_view address = text;
  if (address.starts_with(scheme)) {
    address.remove_prefix(scheme.size());
  }
  address.remove_suffix(address.ends_with('/') ? 1 : 0);
  return read(address, text, port_default);
}

}  // namespace graftd
