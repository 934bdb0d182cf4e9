#include "cmd/chaos/plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>

namespace graftd::chaos {
namespace {

using Args = std::vector<std::string>;

// Two qdisc handles that are used alternately, so that each change creates a new qdisc.
struct HandlePair {
  std::string_view first;
  std::string_view second;
};

constexpr HandlePair prio_handles = {"6a10:", "6a11:"};
constexpr HandlePair netem_handles = {"6a01:", "6a02:"};
constexpr HandlePair ifb_handles = {"6a20:", "6a21:"};

std::string alternate_handle(const Qdisc& root, const HandlePair& handles) {
  return std::string(root.handle == handles.first ? handles.second : handles.first);
}

// Returns the handle of the netem qdisc of the fault at `position` in the tree `prio_handle`.
std::string band_handle(const std::string& prio_handle, std::size_t position) {
  const bool first_tree = prio_handle == prio_handles.first;
  if (position == 0) {
    return first_tree ? "6a14:" : "6a15:";
  }
  return fmt::format("{:x}:", (first_tree ? 0x6a30U : 0x6a40U) + position);
}

void append(Args& args, const Args& extra) { args.insert(args.end(), extra.begin(), extra.end()); }

Args concat(Args args, const Args& extra) {
  append(args, extra);
  return args;
}

Step action_step(Args args) { return {.command = {.argv = std::move(args)}}; }

Args netem_qdisc_args(const Shaping& shaping) {
  return concat({"netem", "limit", std::to_string(shaping.packets_max)}, shaping.netem_args);
}

const Shaping& get_shaping(const Fault& fault) { return std::get<Shaping>(fault.mechanism); }

Step band_filter_step(const std::string& device,
                      const std::string& prio_handle,
                      const std::string& band,
                      const FilterMatch& match) {
  const std::string target = match.classifier == Classifier::u32 ? "flowid" : "classid";
  Args args = {
      "tc", "filter", "add", "dev", device, "parent", prio_handle, "protocol", match.protocol};
  append(args, {"prio", std::to_string(match.priority)});
  append(args, match.args);
  return action_step(concat(std::move(args), {target, band}));
}

// Returns the steps that build a prio root qdisc with one netem band per fault. The qdiscs are
// created before the filters, so that no packet is steered into a half-built tree.
std::vector<Step> prio_tree_steps(const std::vector<Fault>& faults,
                                  const std::string& prio_handle,
                                  const PlanPolicy& policy) {
  const std::string& device = get_shaping(faults.front()).device;
  const std::size_t bands = 3 + faults.size();
  Args root = {
      "tc", "qdisc", "replace", "dev", device, "root", "handle", prio_handle, "prio", "bands"};
  append(root, {std::to_string(bands), "priomap"});
  // The kernel's default priomap, so that unmatched packets keep their usual three bands.
  constexpr std::string_view priomap = "1222120011111111";
  for (const char band : priomap) {
    root.emplace_back(1, band);
  }
  std::vector<Step> steps = {action_step(std::move(root))};
  for (std::size_t i = 0; i < faults.size(); ++i) {
    Args netem = {
        "tc", "qdisc", "replace", "dev", device, "parent", band_class_id(prio_handle, i), "handle"};
    netem.push_back(band_handle(prio_handle, i));
    steps.push_back(
        action_step(concat(std::move(netem), netem_qdisc_args(get_shaping(faults[i])))));
  }
  for (std::size_t i = 0; i < faults.size(); ++i) {
    const int priority = 1 + 2 * static_cast<int>(i);
    for (const FilterMatch& match : build_filter_matches(
             faults[i].egress, faults[i], Direction::egress, priority, policy.classifiers)) {
      steps.push_back(band_filter_step(device, prio_handle, band_class_id(prio_handle, i), match));
    }
  }
  return steps;
}

Step delete_root_step(const std::string& device, const std::string& handle) {
  return action_step({"tc", "qdisc", "del", "dev", device, "root", "handle", handle});
}

std::vector<Step> ingress_hook_steps(const Fault& fault, const PlanPolicy& policy) {
  const Shaping& shaping = get_shaping(fault);
  std::vector<Step> steps = {action_step({"tc", "qdisc", "add", "dev", shaping.device, "clsact"})};
  for (const FilterMatch& match :
       build_filter_matches(fault.ingress, fault, Direction::ingress, 1, policy.classifiers)) {
    Args args = {"tc", "filter", "add", "dev", shaping.device, "ingress", "protocol"};
    append(args, {match.protocol, "prio", std::to_string(match.priority)});
    append(args, match.args);
    const Args redirect = {
        "action", "mirred", "egress", "redirect", "dev", std::string(ifb_device)};
    steps.push_back(action_step(
        concat(std::move(args), shaping.drop_ingress ? Args{"action", "drop"} : redirect)));
  }
  return steps;
}

Step ifb_netem_step(const Shaping& shaping, const std::string& handle) {
  return action_step(
      concat({"tc", "qdisc", "replace", "dev", std::string(ifb_device), "root", "handle", handle},
             netem_qdisc_args(shaping)));
}

Step delete_ifb_step() { return action_step({"ip", "link", "del", std::string(ifb_device)}); }

Classifier first_available(std::initializer_list<Classifier> preferred,
                           const std::set<Classifier>& available) {
  const auto it = std::ranges::find_if(
      preferred, [&](Classifier classifier) { return available.contains(classifier); });
  return it == preferred.end() ? *preferred.begin() : *it;
}

// Chooses an available classifier. Each list begins with the classifier that was used in
// measurements of that case.
Classifier choose_classifier(bool has_peers,
                             bool has_port,
                             Direction direction,
                             const std::set<Classifier>& available) {
  if (!has_peers && !has_port) {
    return first_available({Classifier::matchall, Classifier::u32, Classifier::flower}, available);
  }
  if (!has_port && direction == Direction::egress) {
    return first_available({Classifier::u32, Classifier::flower}, available);
  }
  return first_available({Classifier::flower, Classifier::u32}, available);
}

// The packets that one filter matches. A null peer matches every address.
struct PacketPattern {
  const Address* peer = nullptr;
  bool is_ipv6 = false;
  std::optional<std::uint16_t> port;
  std::string_view port_side;  // "dst" or "src".
};

Args flower_args(const PacketPattern& pattern, std::string_view peer_side) {
  Args args = {"flower"};
  if (pattern.port) {
    append(args, {"ip_proto", "tcp"});
  }
  if (pattern.peer != nullptr) {
    append(args, {std::string(peer_side) + "_ip", format_address(*pattern.peer)});
  }
  if (pattern.port) {
    append(args, {std::string(pattern.port_side) + "_port", std::to_string(*pattern.port)});
  }
  return args;
}

Args u32_args(const PacketPattern& pattern, std::string_view peer_side) {
  const std::string ip = pattern.is_ipv6 ? "ip6" : "ip";
  Args args = {"u32"};
  if (pattern.port) {
    append(args, {"match", ip, "protocol", "6", "0xff"});
  }
  if (pattern.peer != nullptr) {
    append(args, {"match", ip, std::string(peer_side), format_cidr(*pattern.peer)});
  }
  if (pattern.port) {
    const std::string field = pattern.port_side == "dst" ? "dport" : "sport";
    append(args, {"match", ip, field, std::to_string(*pattern.port), "0xffff"});
  }
  if (args.size() == 1) {
    append(args, {"match", "u32", "0", "0"});
  }
  return args;
}

}  // namespace

std::vector<Fault> egress_faults(const std::vector<Fault>& active,
                                 const std::string& device,
                                 const std::string& except_id) {
  std::vector<Fault> faults;
  std::ranges::copy_if(active, std::back_inserter(faults), [&](const Fault& fault) {
    const auto* shaping = std::get_if<Shaping>(&fault.mechanism);
    return shaping != nullptr && fault.egress.enabled && shaping->device == device &&
           fault.id != except_id;
  });
  return faults;
}

std::string band_class_id(const std::string& prio_handle, std::size_t position) {
  // Bands 1 to 3 carry the unaffected packets.
  return fmt::format("{}{:x}", prio_handle, 4 + position);
}

std::vector<Step> add_egress_steps(const Fault& fault,
                                   const ObservedState& observed,
                                   const PlanPolicy& policy) {
  const Shaping& shaping = get_shaping(fault);
  if (shaping.seed_compatible) {
    return {action_step(concat({"tc", "qdisc", "add", "dev", shaping.device, "root", "netem"},
                               shaping.netem_args))};
  }
  if (shaping.all_frames) {
    const std::string handle = alternate_handle(observed.root, netem_handles);
    return {action_step(
        concat({"tc", "qdisc", "replace", "dev", shaping.device, "root", "handle", handle},
               netem_qdisc_args(shaping)))};
  }
  std::vector<Fault> faults = egress_faults(observed.active, shaping.device, fault.id);
  faults.push_back(fault);
  return prio_tree_steps(faults, alternate_handle(observed.root, prio_handles), policy);
}

std::vector<Step> rollback_egress_steps(const Fault& fault,
                                        const ObservedState& observed,
                                        const PlanPolicy& policy) {
  const Shaping& shaping = get_shaping(fault);
  if (shaping.seed_compatible) {
    return {action_step({"tc", "qdisc", "del", "dev", shaping.device, "root"})};
  }
  const HandlePair& handles = shaping.all_frames ? netem_handles : prio_handles;
  const std::string new_handle = alternate_handle(observed.root, handles);
  const std::vector<Fault> siblings = egress_faults(observed.active, shaping.device, fault.id);
  if (siblings.empty()) {
    return {delete_root_step(shaping.device, new_handle)};
  }
  return prio_tree_steps(
      siblings, alternate_handle({.kind = "prio", .handle = new_handle}, prio_handles), policy);
}

std::vector<Step> remove_egress_steps(const Fault& fault,
                                      const ObservedState& observed,
                                      const PlanPolicy& policy) {
  const Shaping& shaping = get_shaping(fault);
  const Qdisc& root = observed.root;
  if (shaping.seed_compatible) {
    const bool still_installed = root.kind == "netem" && !is_ours(root) && !is_kernel_default(root);
    return still_installed ? std::vector<Step>{delete_root_step(shaping.device, root.handle)}
                           : std::vector<Step>{};
  }
  if (!is_ours(root)) {
    return {};
  }
  const std::vector<Fault> siblings = egress_faults(observed.active, shaping.device, fault.id);
  if (siblings.empty()) {
    return {delete_root_step(shaping.device, root.handle)};
  }
  return prio_tree_steps(siblings, alternate_handle(root, prio_handles), policy);
}

std::vector<Step> add_ingress_steps(const Fault& fault,
                                    const ObservedState& observed,
                                    const PlanPolicy& policy) {
  const Shaping& shaping = get_shaping(fault);
  const auto old = std::ranges::find(observed.active, fault.id, &Fault::id);
  if (old != observed.active.end() && observed.ifb_root && can_swap_ingress_qdisc(*old, fault)) {
    return {ifb_netem_step(shaping, alternate_handle(*observed.ifb_root, ifb_handles))};
  }
  std::vector<Step> steps;
  const bool old_used_ifb = old != observed.active.end() && old->ingress.enabled;
  if (!shaping.drop_ingress) {
    if (observed.ifb_root && !old_used_ifb) {
      steps.push_back(delete_ifb_step());
    }
    steps.push_back(
        action_step({"ip", "link", "add", "name", std::string(ifb_device), "type", "ifb"}));
    steps.push_back(action_step({"ip", "link", "set", "dev", std::string(ifb_device), "up"}));
  }
  for (Step& step : ingress_hook_steps(fault, policy)) {
    steps.push_back(std::move(step));
  }
  if (!shaping.drop_ingress) {
    steps.push_back(ifb_netem_step(shaping, std::string(ifb_handles.first)));
  }
  return steps;
}

std::vector<Step> remove_ingress_steps(const Fault& fault) {
  const Shaping& shaping = get_shaping(fault);
  std::vector<Step> steps = {action_step({"tc", "qdisc", "del", "dev", shaping.device, "clsact"})};
  if (!shaping.drop_ingress) {
    steps.push_back(delete_ifb_step());
  }
  return steps;
}

bool can_swap_ingress_qdisc(const Fault& old, const Fault& next) {
  const auto* before = std::get_if<Shaping>(&old.mechanism);
  const auto* after = std::get_if<Shaping>(&next.mechanism);
  return before != nullptr && after != nullptr && before->device == after->device &&
         old.ingress.enabled && next.ingress.enabled && old.ingress == next.ingress &&
         old.port == next.port && !before->drop_ingress && !after->drop_ingress &&
         before->include_ipv6 == after->include_ipv6;
}

std::vector<FilterMatch> build_filter_matches(const PacketSelector& selector,
                                              const Fault& fault,
                                              Direction direction,
                                              int priority,
                                              const std::set<Classifier>& available) {
  const auto* shaping = std::get_if<Shaping>(&fault.mechanism);
  const std::string_view peer_side = direction == Direction::egress ? "dst" : "src";
  const Classifier classifier =
      choose_classifier(!selector.peers.empty(), fault.port.has_value(), direction, available);
  std::vector<FilterMatch> matches;
  const auto add = [&](const PacketPattern& pattern) {
    Args args;
    if (classifier == Classifier::matchall) {
      args = Args{"matchall"};
    } else if (classifier == Classifier::u32) {
      args = u32_args(pattern, peer_side);
    } else {
      args = flower_args(pattern, peer_side);
    }
    matches.push_back({.classifier = classifier,
                       .protocol = pattern.is_ipv6 ? "ipv6" : "ip",
                       .priority = priority + (pattern.is_ipv6 ? 1 : 0),
                       .args = std::move(args)});
  };
  // The port is the destination in one direction of a connection and the source in the other.
  const auto add_ports = [&](PacketPattern pattern) {
    pattern.port = fault.port;
    if (!pattern.port) {
      add(pattern);
      return;
    }
    for (const std::string_view port_side : {"dst", "src"}) {
      pattern.port_side = port_side;
      add(pattern);
    }
  };
  if (selector.peers.empty()) {
    add_ports({});
    if (shaping != nullptr && shaping->include_ipv6) {
      add_ports({.is_ipv6 = true});
    }
  }
  for (const bool is_ipv6 : {false, true}) {
    for (const Address& peer : selector.peers) {
      if (peer.is_ipv6 == is_ipv6) {
        add_ports({.peer = &peer, .is_ipv6 = is_ipv6});
      }
    }
  }
  return matches;
}

}  // namespace graftd::chaos
