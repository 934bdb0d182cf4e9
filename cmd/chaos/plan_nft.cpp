#include "cmd/chaos/plan.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>

namespace graftd::chaos {
namespace {

using Args = std::vector<std::string>;

const FirewallBlock* find_block(const Fault& fault, Firewall firewall) {
  const auto* block = std::get_if<FirewallBlock>(&fault.mechanism);
  return block != nullptr && block->firewall == firewall ? block : nullptr;
}

std::vector<Fault> blocks_for_firewall(Firewall firewall,
                                       const std::vector<Fault>& active,
                                       const std::string& except_id) {
  std::vector<Fault> blocks;
  std::ranges::copy_if(active, std::back_inserter(blocks), [&](const Fault& fault) {
    return find_block(fault, firewall) != nullptr && fault.id != except_id;
  });
  return blocks;
}

// ---- nft ----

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
    std::string elements;
    for (const Address& peer : selector.peers) {
      if (selector.enabled && peer.is_ipv6 == is_ipv6) {
        elements += (elements.empty() ? "" : ", ") + format_address(peer);
      }
    }
    // nft does not accept an empty element list.
    const std::string list = elements.empty() ? "" : " elements = { " + elements + " }";
    return "  set " + set_name(ingress, is_ipv6) + " { type " +
           (is_ipv6 ? "ipv6_addr" : "ipv4_addr") + "; flags interval;" + list + " }\n";
  }

  std::string format_sets() const {
    std::string text;
    for (const bool is_ipv6 : {false, true}) {
      if (uses_family(is_ipv6)) {
        text += format_set(true, is_ipv6) + format_set(false, is_ipv6);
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

// ---- iptables ----

constexpr std::string_view chain_in = "GRAFTD-CHAOS-IN";
constexpr std::string_view chain_out = "GRAFTD-CHAOS-OUT";

// Builds the commands for one of graftd's four chains: IPv4 or IPv6, incoming or outgoing.
struct IptablesChain {
  bool is_ipv6;
  bool ingress;

  std::string hook() const { return ingress ? "INPUT" : "OUTPUT"; }

  std::string name() const { return std::string(ingress ? chain_in : chain_out); }

  const PacketSelector& selector_for(const Fault& fault) const {
    return ingress ? fault.ingress : fault.egress;
  }

  bool is_used_by(const Fault& fault) const {
    const PacketSelector& selector = selector_for(fault);
    return selector.enabled && (selector.peers.empty() || has_peer_of_family(selector, is_ipv6));
  }

  Step step(Args args, Step::Kind kind = Step::Kind::action) const {
    Args argv = {is_ipv6 ? "ip6tables" : "iptables", "-w", "5"};
    argv.insert(argv.end(), args.begin(), args.end());
    return {.command = {.argv = std::move(argv)}, .kind = kind};
  }

  Args verdict(const Fault& fault) const {
    switch (std::get<FirewallBlock>(fault.mechanism).mode) {
      case BlockMode::drop:
        return {"-j", "DROP"};
      case BlockMode::reject:
        return {"-j", "REJECT"};
      case BlockMode::reset:
        return {"-j", "REJECT", "--reject-with", "tcp-reset"};
    }
    return {};
  }

  void add_rule(std::vector<Step>& steps,
                const std::string& action,
                const Fault& fault,
                const Args& match) const {
    Args args = {action, name()};
    args.insert(args.end(), match.begin(), match.end());
    const Args target = verdict(fault);
    args.insert(args.end(), target.begin(), target.end());
    const Args comment = {"-m", "comment", "--comment", "id=" + fault.id};
    args.insert(args.end(), comment.begin(), comment.end());
    steps.push_back(step(std::move(args)));
  }

  // Appends one step per rule of `fault`. `action` is "-A" to add the rules or "-D" to delete them.
  void add_rules(std::vector<Step>& steps, const std::string& action, const Fault& fault) const {
    std::vector<Args> matches;
    if (selector_for(fault).peers.empty()) {
      matches.emplace_back();
    }
    for (const Address& peer : selector_for(fault).peers) {
      if (peer.is_ipv6 == is_ipv6) {
        matches.push_back({ingress ? "-s" : "-d", format_address(peer)});
      }
    }
    const bool tcp =
        fault.port || std::get<FirewallBlock>(fault.mechanism).mode == BlockMode::reset;
    for (Args& match : matches) {
      if (tcp) {
        match.insert(match.end(), {"-p", "tcp"});
      }
      if (std::get<FirewallBlock>(fault.mechanism).mode == BlockMode::reset) {
        match.insert(match.end(), {"!", "--tcp-flags", "RST", "RST"});
      }
      if (!fault.port) {
        add_rule(steps, action, fault, match);
        continue;
      }
      for (const char* port_flag : {"--dport", "--sport"}) {
        Args with_port = match;
        with_port.insert(with_port.end(), {port_flag, std::to_string(*fault.port)});
        add_rule(steps, action, fault, with_port);
      }
    }
  }
};

constexpr std::array<IptablesChain, 4> iptables_chains = {
    {{false, true}, {false, false}, {true, true}, {true, false}}};

std::vector<Step> add_iptables_steps(const Fault& fault) {
  std::vector<Step> steps;
  for (const IptablesChain& chain : iptables_chains) {
    if (chain.is_used_by(fault)) {
      steps.push_back(chain.step({"-N", chain.name()}));
      steps.push_back(chain.step({"-C", chain.hook(), "-j", chain.name()}, Step::Kind::probe));
      steps.push_back(
          chain.step({"-I", chain.hook(), "1", "-j", chain.name()}, Step::Kind::if_absent));
      chain.add_rules(steps, "-A", fault);
    }
  }
  return steps;
}

std::vector<Step> remove_iptables_steps(const Fault& fault, const std::vector<Fault>& others) {
  std::vector<Step> steps;
  for (const IptablesChain& chain : iptables_chains) {
    if (!chain.is_used_by(fault)) {
      continue;
    }
    chain.add_rules(steps, "-D", fault);
    const bool shared = std::ranges::any_of(
        others, [&chain](const Fault& other) { return chain.is_used_by(other); });
    if (!shared) {
      steps.push_back(chain.step({"-D", chain.hook(), "-j", chain.name()}));
      steps.push_back(chain.step({"-F", chain.name()}));
      steps.push_back(chain.step({"-X", chain.name()}));
    }
  }
  return steps;
}

}  // namespace

std::string nft_script(const std::vector<Fault>& blocks) {
  std::string sets;
  std::string input;
  std::string output;
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    const NftBlock block{blocks[i], i == 0 ? "" : fmt::format("_{}", i + 1)};
    sets += block.format_sets();
    input += block.format_rules(true);
    output += block.format_rules(false);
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
  if (find_block(fault, Firewall::iptables) != nullptr) {
    return add_iptables_steps(fault);
  }
  std::vector<Fault> blocks = blocks_for_firewall(Firewall::nft, active, fault.id);
  blocks.push_back(fault);
  return {nft_step(blocks)};
}

std::vector<Step> remove_block_steps(const Fault& fault, const std::vector<Fault>& active) {
  if (find_block(fault, Firewall::iptables) != nullptr) {
    return remove_iptables_steps(fault, blocks_for_firewall(Firewall::iptables, active, fault.id));
  }
  return {nft_step(blocks_for_firewall(Firewall::nft, active, fault.id))};
}

}  // namespace graftd::chaos
