#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::chaos {

// A numeric IP address or CIDR network, for example "192.168.0.11", "10.0.0.0/8" or "fd00::11".
struct Address {
  bool is_ipv6 = false;
  std::string host;        // The address without the prefix length.
  int prefix_length = 32;  // 32 (IPv4) or 128 (IPv6) for a single host.
  bool operator==(const Address&) const = default;
};

// Parses "ADDRESS" or "ADDRESS/PREFIX". Returns nullopt if `text` is not a numeric IPv4 or IPv6
// address with a valid prefix length. Does not resolve host names.
std::optional<Address> parse_address(std::string_view text);

// Formats `address` with its prefix length, even for a single host: "192.168.0.11/32".
std::string format_cidr(const Address& address);
// Formats `address`, omitting the prefix length of a single host: "192.168.0.11", "10.0.0.0/8".
std::string format_address(const Address& address);
// Returns true if `a` and `b` have at least one IP address in common. IPv4 never overlaps IPv6.
bool overlaps(const Address& a, const Address& b);

// Selects, by remote address, the packets that a fault affects in one direction.
struct PacketSelector {
  bool enabled = false;        // If false, this direction is not affected.
  std::vector<Address> peers;  // Empty means all hosts.
  bool operator==(const PacketSelector&) const = default;
};

// Returns true if `selector` matches every IPv4 host or every IPv6 host, also by networks such as
// 0.0.0.0/0, or 0.0.0.0/1 together with 128.0.0.0/1.
bool selects_all_hosts(const PacketSelector& selector);

// The settings of a fault that is implemented with tc: a netem qdisc that delays, drops or
// otherwise alters the packets of one network device.
struct Shaping {
  std::string device;  // For example "eth0".
  // The tc arguments that follow "netem", for example {"delay", "200ms"}.
  std::vector<std::string> netem_args;
  // netem's queue limit in packets. The excess is dropped.
  std::uint64_t packets_max = 100'000;
  // Affect every frame that leaves the device, including ARP and IPv6 neighbor discovery.
  bool all_frames = false;
  // If no peers are selected, affect all IPv6 packets as well as all IPv4 packets.
  bool include_ipv6 = false;
  // Run exactly `tc qdisc add dev D root netem ...`, without filters. "Seed" refers to the Go demo
  // that preceded graftd and used this command, not to a random seed.
  bool seed_compatible = false;
  // Drop incoming packets in the tc filter instead of queuing them in netem. Used for partitions
  // with `-backend tc`.
  bool drop_ingress = false;
  bool operator==(const Shaping&) const = default;
};

// How a firewall blocks a packet. `drop` discards it silently, `reject` replies with an ICMP error
// ("connection refused"), and `reset` replies with a TCP RST, which closes the connection at once.
enum class BlockMode { drop, reject, reset };

// The settings of a partition that is implemented with nftables rules.
struct FirewallBlock {
  BlockMode mode = BlockMode::drop;
  bool operator==(const FirewallBlock&) const = default;
};

// A validated network fault to inject into this machine's kernel, with host names resolved and
// defaults filled in.
struct Fault {
  std::string id;          // From -id, or random. Satisfies is_valid_id().
  std::string kind;        // delay, loss, duplicate, corrupt, reorder, rate, partition, isolate
  PacketSelector egress;   // Outgoing packets, by destination.
  PacketSelector ingress;  // Incoming packets, by source.
  // If set, only TCP packets with this source or destination port are affected.
  std::optional<std::uint16_t> port;
  std::variant<Shaping, FirewallBlock> mechanism;
  bool operator==(const Fault&) const = default;
};

// Returns a description for the user, for example "delay 200ms to 192.168.0.11 on eth0".
std::string describe(const Fault& fault);

// Returns "drop", "reject" or "reset", as in the -mode flag.
std::string_view to_string(BlockMode mode);

}  // namespace graftd::chaos
