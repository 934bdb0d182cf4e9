#include "cmd/chaos/fault.hpp"

#include "core/base/overloaded.hpp"
#include "core/text/number.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <ranges>
#include <set>

namespace graftd::chaos {
namespace {

using AddressBytes = std::array<unsigned char, 16>;

std::optional<AddressBytes> to_address_bytes(bool is_ipv6, const std::string& host) {
  AddressBytes bytes{};
  if (inet_pton(is_ipv6 ? AF_INET6 : AF_INET, host.c_str(), bytes.data()) != 1) {
    return std::nullopt;
  }
  return bytes;
}

// Returns the bits of the network's prefix as text: "00001010" for 10.0.0.0/8.
std::string prefix_bits(const Address& network) {
  const AddressBytes bytes =
      to_address_bytes(network.is_ipv6, network.host).value_or(AddressBytes{});
  return fmt::format("{:08b}", fmt::join(bytes, ""))
      .substr(0, static_cast<std::size_t>(network.prefix_length));
}

// Returns true if the `networks` within `prefix` together contain all its addresses. Both are
// results of prefix_bits().
bool fills_prefix(const std::set<std::string>& networks, const std::string& prefix) {
  const auto first = networks.lower_bound(prefix);
  if (first == networks.end() || !first->starts_with(prefix)) {
    return false;
  }
  return *first == prefix ||
         (fills_prefix(networks, prefix + '0') && fills_prefix(networks, prefix + '1'));
}

std::string format_peers(const std::vector<Address>& peers) {
  if (peers.empty()) {
    return "all hosts";
  }
  return fmt::to_string(fmt::join(peers | std::views::transform(format_address), ", "));
}

std::string describe_selectors(const Fault& fault) {
  if (fault.egress.enabled && fault.ingress.enabled && fault.egress.peers == fault.ingress.peers) {
    return " to and from " + format_peers(fault.egress.peers);
  }
  std::string text;
  if (fault.egress.enabled) {
    text += " to " + format_peers(fault.egress.peers);
  }
  if (fault.ingress.enabled) {
    text += " from " + format_peers(fault.ingress.peers);
  }
  return text;
}

}  // namespace

std::optional<Address> parse_address(std::string_view text) {
  const std::size_t slash = text.find('/');
  Address address{.is_ipv6 = text.contains(':'), .host = std::string(text.substr(0, slash))};
  const int prefix_max = address.is_ipv6 ? 128 : 32;
  address.prefix_length = prefix_max;
  if (slash != std::string_view::npos) {
    address.prefix_length = parse_number<int>(text.substr(slash + 1)).value_or(-1);
  }
  if (address.prefix_length < 0 || address.prefix_length > prefix_max ||
      !to_address_bytes(address.is_ipv6, address.host)) {
    return std::nullopt;
  }
  return address;
}

std::string format_cidr(const Address& address) {
  return fmt::format("{}/{}", address.host, address.prefix_length);
}

std::string format_address(const Address& address) {
  const bool is_single_host = address.prefix_length == (address.is_ipv6 ? 128 : 32);
  return is_single_host ? address.host : format_cidr(address);
}

bool overlaps(const Address& a, const Address& b) {
  const std::optional<AddressBytes> left = to_address_bytes(a.is_ipv6, a.host);
  const std::optional<AddressBytes> right = to_address_bytes(b.is_ipv6, b.host);
  if (a.is_ipv6 != b.is_ipv6 || !left || !right) {
    return false;
  }
  const auto common_prefix_length =
      static_cast<std::size_t>(std::min(a.prefix_length, b.prefix_length));
  for (std::size_t bit = 0; bit < common_prefix_length; ++bit) {
    const unsigned mask = 0x80U >> (bit % 8);
    if (((*left)[bit / 8] & mask) != ((*right)[bit / 8] & mask)) {
      return false;
    }
  }
  return true;
}

bool selects_all_hosts(const PacketSelector& selector) {
  std::set<std::string> ipv4;
  std::set<std::string> ipv6;
  for (const Address& peer : selector.peers) {
    (peer.is_ipv6 ? ipv6 : ipv4).insert(prefix_bits(peer));
  }
  return selector.enabled &&
         (selector.peers.empty() || fills_prefix(ipv4, "") || fills_prefix(ipv6, ""));
}

std::string describe(const Fault& fault) {
  std::string text = fault.kind;
  const auto* shaping = std::get_if<Shaping>(&fault.mechanism);
  if (shaping != nullptr && !shaping->drop_ingress) {
    text = fmt::to_string(fmt::join(shaping->netem_args, " "));
  }
  text += describe_selectors(fault);
  if (fault.port) {
    text += fmt::format(", TCP port {}", *fault.port);
  }
  if (shaping != nullptr) {
    text += " on " + shaping->device;
  } else if (std::get<FirewallBlock>(fault.mechanism).mode != BlockMode::drop) {
    text += fmt::format(" ({})", to_string(std::get<FirewallBlock>(fault.mechanism).mode));
  }
  return text;
}

std::string_view to_string(BlockMode mode) {
  switch (mode) {
    case BlockMode::drop:
      return "drop";
    case BlockMode::reject:
      return "reject";
    case BlockMode::reset:
      return "reset";
  }
  return "";
}

}  // namespace graftd::chaos
