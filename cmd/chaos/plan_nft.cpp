#include "cmd/chaos/plan.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace graftd::chaos {
namespace {

std::vector<Fault> other_blocks(const std::vector<Fault>& active, const std::string& except_id) {
  std::vector<Fault> blocks;
  std::ranges::copy_if(active, std::back_inserter(blocks), [&](const Fault& fault) {
    return std::holds_alternative<FirewallBlock>(fault.mechanism) && fault.id != except_id;
  });
  return blocks;
}

bool has_peer_of_family(const PacketSelector& selector, bool is_ipv6) {
  return selector.enabled && std::ranges::any_of(selector.peers, [is_ipv6](const Address& peer) {
           return peer.is_ipv6 == is_ipv6;
         });
}

// Formats the address sets and rules of one fault in the nftables table.
struct NftBlock {
  const Fault& fault;
  std::string suffix;  // Appended to set names: "" for the first fault, then "_2", "_3", ...

  std::string set_name(bool ingress, bool is_ipv6) const {
    return std::string(ingress ? "from" : "to") + (is_ipv6 ? "6" : "4") + suffix;
  }

  bool uses_family(bool is_ipv6) const {
    return has_peer_of_family(fault.ingress, is_ipv6) || has_peer_of_family(fault.egress, is_ipv6);
  }

  std::string format_set(bool ingress, bool is_ipv6) const {
    const PacketSelector& selector = ingress ? fault.ingress : fault.egress;
    std::vector<std::string> elements;
    for (const Address& peer : selector.peers) {
      if (selector.enabled && peer.is_ipv6 == is_ipv6) {
        elements.push_back(format_address(peer));
      }
    }
    // nft does not accept an empty element list.
    const std::string list =
        elements.empty() ? "" : fmt::format(" elements = {{ {} }}", fmt::join(elements, ", "));
    return "  set " + set_name(ingress, is_ipv6) + " { type " +
           (is_ipv6 ? "ipv6_addr" : "ipv4_addr") + "; flags interval;" + list + " }\n";
  }

  std::string format_sets() const {
    std::string text;
    for (const bool is_ipv6 : {false, true}) {
      if (uses_family(is_ipv6)) {
        text += format_set(/*ingress=*/true, is_ipv6) + format_set(/*ingress=*/false, is_ipv6);
      }
    }
    return text;
  }

  std::string format_rules(bool ingress) const {
    std::string text;
    for (const bool is_ipv6 : {false, true}) {
      if (uses_family(is_ipv6)) {
        const std::string address_match = ingress ? " saddr @" : " daddr @";
        text += format_port_rules(fmt::format(
            "{}{}{} ", is_ipv6 ? "ip6" : "ip", address_match, set_name(ingress, is_ipv6)));
      }
    }
    const PacketSelector& selector = ingress ? fault.ingress : fault.egress;
    return selector.enabled && selector.peers.empty() ? text + format_port_rules("") : text;
  }

  // Returns two rules if the fault has a port, because the port is the destination in one direction
  // of a connection and the source in the other.
  std::string format_port_rules(const std::string& peer_match) const {
    // A TCP reset that these rules generate looks as if the peer sent it, so let resets pass.
    const bool resets = std::get<FirewallBlock>(fault.mechanism).mode == BlockMode::reset;
    const std::string except_resets = resets ? "tcp flags & rst == 0 " : "";
    if (!fault.port) {
      return format_rule(peer_match + except_resets);
    }
    const std::string port = fmt::format("{} ", *fault.port);
    return format_rule(fmt::format("{}tcp dport {}{}", peer_match, port, except_resets)) +
           format_rule(fmt::format("{}tcp sport {}{}", peer_match, port, except_resets));
  }

  std::string format_rule(const std::string& match) const {
    return fmt::format("    {}counter {} comment \"id={}\"\n", match, verdict(), fault.id);
  }

  std::string verdict() const {
    switch (std::get<FirewallBlock>(fault.mechanism).mode) {
      case BlockMode::drop:
        return "drop";
      case BlockMode::reject:
        return "reject";
      case BlockMode::reset:
        return "reject with tcp reset";
    }
    return "drop";
  }
};

std::string format_nft_chain(const std::string& name, const std::string& rules) {
  return "  chain " + name + " {\n    type filter hook " + name +
         " priority -300; policy accept;\n" + rules + "  }\n";
}

// Returns the step that makes the nftables table contain exactly `blocks`.
Step nft_step(const std::vector<Fault>& blocks) {
  if (blocks.empty()) {
    return nft_delete_table();
  }
  return {.command = {.argv = {"nft", "-f", "-"}, .input = nft_script(blocks)}};
}

}  // namespace

std::string nft_script(const std::vector<Fault>& blocks) {
  std::string sets;
  std::string input;
  std::string output;
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    const NftBlock block{blocks[i], i == 0 ? "" : fmt::format("_{}", i + 1)};
    sets += block.format_sets();
    input += block.format_rules(/*ingress=*/true);
    output += block.format_rules(/*ingress=*/false);
  }
  const std::string name = "table inet " + std::string(nft_table);
  return "add " + name + "\ndelete " + name + "\n" + name + " {\n" + sets +
         format_nft_chain("input", input) + format_nft_chain("output", output) + "}\n";
}

Step nft_delete_table() {
  const std::string name = "table inet " + std::string(nft_table);
  return {.command = {.argv = {"nft", fmt::format("add {}; delete {}", name, name)}}};
}

std::vector<Step> add_block_steps(const Fault& fault, const std::vector<Fault>& active) {
  std::vector<Fault> blocks = other_blocks(active, fault.id);
  blocks.push_back(fault);
  return {nft_step(blocks)};
}

std::vector<Step> remove_block_steps(const Fault& fault, const std::vector<Fault>& active) {
  return {nft_step(other_blocks(active, fault.id))};
}

}  // namespace graftd::chaos
