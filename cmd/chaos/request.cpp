#include "cmd/chaos/request.hpp"

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/node_clients.hpp"
#include "cmd/chaos/node_links.hpp"
#include "cmd/cli/parsing/usage_error.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <expected>
#include <iterator>
#include <ranges>
#include <set>

namespace graftd::chaos {
namespace {

std::vector<std::string> split_commas(const std::vector<std::string>& lists) {
  std::vector<std::string> items;
  for (const std::string& list : lists) {
    // A list without names would select all peers.
    if (list.find_first_not_of(',') == std::string::npos) {
      throw cli::UsageError(fmt::format("the list \"{}\" names no peer", list));
    }
    for (const auto item : std::views::split(list, ',')) {
      if (!item.empty()) {
        items.emplace_back(std::string_view(item));
      }
    }
  }
  return items;
}

bool is_partition(const Options& options) {
  return options.subcommand == "partition" || options.subcommand == "isolate";
}

std::string fault_id_from_flags(const Options& options, Host& host) {
  if (options.id.empty()) {
    return host.random_id();
  }
  if (!is_valid_id(options.id)) {
    throw cli::UsageError(
        fmt::format("-id \"{}\" is invalid; use at most 32 letters, digits, - and _", options.id));
  }
  return options.id;
}

void check_direction(const std::string& direction) {
  if (direction != "in" && direction != "out" && direction != "both") {
    throw cli::UsageError(fmt::format("-direction \"{}\" must be one of in, out, both", direction));
  }
}

// Resolves comma-separated lists of names, addresses and networks. "any" selects all hosts.
PacketSelector resolve_selector(Host& host, const std::vector<std::string>& lists) {
  PacketSelector selector{.enabled = true, .peers = {}};
  for (const std::string& peer : split_commas(lists)) {
    if (peer == "any") {
      return {.enabled = true, .peers = {}};
    }
    std::vector<Address> addresses;
    if (const std::optional<Address> address = parse_address(peer)) {
      addresses = {*address};
    } else {
      addresses = host.resolve(peer);
    }
    if (addresses.empty()) {
      throw Error(ExitCode::not_found,
                  fmt::format("cannot resolve {}; use an IP address for a kernel fault, or add -on "
                              "NODE for a fault between nodes",
                              peer));
    }
    selector.peers.insert(selector.peers.end(), addresses.begin(), addresses.end());
  }
  return selector;
}

void set_partition_selectors(const Options& options, Host& host, Fault& fault) {
  check_direction(options.direction);
  if (!options.to.empty()) {
    fault.egress = resolve_selector(host, options.to);
  }
  if (!options.from.empty()) {
    fault.ingress = resolve_selector(host, options.from);
  }
  const bool has_peer_flags = fault.egress.enabled || fault.ingress.enabled;
  if (options.operands.empty() && has_peer_flags) {
    return;
  }
  if (options.operands.empty() && options.subcommand == "partition") {
    throw cli::UsageError(
        "missing peer; use graftd chaos partition PEER..., -from PEER (block incoming traffic) or "
        "-to PEER (block outgoing traffic); isolate blocks all peers");
  }
  if (has_peer_flags) {
    throw cli::UsageError("name the peers either as arguments or with -to and -from, not both");
  }
  const PacketSelector peers = options.operands.empty() ? PacketSelector{.enabled = true}
                                                        : resolve_selector(host, options.operands);
  if (options.direction != "out") {
    fault.ingress = peers;
  }
  if (options.direction != "in") {
    fault.egress = peers;
  }
}

std::optional<std::uint16_t> port_from_flags(const Options& options) {
  if (options.raft && options.port && *options.port != raft_port) {
    throw cli::UsageError("-raft means -port 12000; use only one of them");
  }
  const bool isolates_all_peers =
      options.subcommand == "isolate" && options.to.empty() && options.from.empty();
  if (options.raft || (isolates_all_peers && !options.port)) {
    return raft_port;
  }
  return options.port;
}

// Returns the device of the route to the fault's first peer, or nullopt if there is no peer or the
// lookup fails.
std::optional<std::string> route_device(Host& host, const Fault& fault) {
  const PacketSelector& selector = fault.egress.peers.empty() ? fault.ingress : fault.egress;
  if (selector.peers.empty()) {
    return std::nullopt;
  }
  const CommandResult result =
      host.run({.argv = {"ip", "-j", "route", "get", selector.peers.front().host}});
  boost::system::error_code error;
  const boost::json::value value = boost::json::parse(result.out, error);
  if (result.exit_status != 0 || error || !value.is_array() || value.get_array().empty() ||
      !value.get_array()[0].is_object()) {
    return std::nullopt;
  }
  const boost::json::value* device = value.get_array()[0].get_object().if_contains("dev");
  return device != nullptr && device->is_string()
             ? std::optional(boost::json::value_to<std::string>(*device))
             : std::nullopt;
}

std::string choose_device(const Options& options, Host& host, const Fault& fault) {
  return options.device.empty() ? route_device(host, fault).value_or("eth0") : options.device;
}

void check_whole_device_flags(const Options& options) {
  const bool has_selector =
      !options.to.empty() || !options.from.empty() || options.raft || options.port;
  if (options.all_frames && (has_selector || options.ipv6)) {
    throw cli::UsageError(
        "-all-frames affects the whole device and cannot be combined with -to, -from, -port or "
        "-ipv6");
  }
  if (options.seed_compatible && (has_selector || options.all_frames || options.ipv6)) {
    throw cli::UsageError(
        "-seed-compatible runs exactly `tc qdisc add dev DEVICE root netem ...` and cannot be "
        "combined with -to, -from, -port, -ipv6 or -all-frames");
  }
}

Fault make_shaping_fault(const Options& options, Host& host) {
  check_whole_device_flags(options);
  Fault fault{.id = fault_id_from_flags(options, host),
              .kind = options.subcommand,
              .egress = {},
              .ingress = {},
              .port = port_from_flags(options),
              .mechanism = {}};
  std::vector<std::string> args = build_netem_args(options);
  check_netem_limits(options);
  if (!options.from.empty()) {
    fault.ingress = resolve_selector(host, options.from);
  }
  if (!options.to.empty() || options.from.empty()) {
    fault.egress =
        options.to.empty() ? PacketSelector{.enabled = true} : resolve_selector(host, options.to);
  }
  fault.mechanism = Shaping{.device = choose_device(options, host, fault),
                            .netem_args = std::move(args),
                            .packets_max = options.limit,
                            .all_frames = options.all_frames,
                            .include_ipv6 = options.ipv6,
                            .seed_compatible = options.seed_compatible};
  return fault;
}

BlockMode parse_block_mode(const std::string& mode) {
  for (const BlockMode candidate : {BlockMode::drop, BlockMode::reject, BlockMode::reset}) {
    if (mode == to_string(candidate)) {
      return candidate;
    }
  }
  throw cli::UsageError(fmt::format("-mode \"{}\" must be one of drop, reject, reset", mode));
}

Fault make_partition_fault(const Options& options, Host& host) {
  Fault fault{.id = fault_id_from_flags(options, host),
              .kind = options.subcommand,
              .egress = {},
              .ingress = {},
              .port = port_from_flags(options),
              .mechanism = {}};
  set_partition_selectors(options, host, fault);
  const BlockMode mode = parse_block_mode(options.mode);
  if (options.backend == "nft") {
    fault.mechanism = FirewallBlock{.mode = mode};
  } else if (options.backend == "tc" && mode == BlockMode::drop) {
    fault.mechanism = Shaping{.device = choose_device(options, host, fault),
                              .netem_args = {"loss", "100%"},
                              .packets_max = options.limit,
                              .drop_ingress = true};
  } else if (options.backend == "tc") {
    throw cli::UsageError(
        fmt::format("-backend tc can only drop: -mode {} needs nft", options.mode));
  } else {
    throw cli::UsageError(fmt::format("-backend \"{}\" must be one of nft, tc", options.backend));
  }
  return fault;
}

// ---- In-process faults ----

void set_link_effect(const Options& options, LinkFault& link) {
  const auto operand = [&](std::size_t position) {
    return position < options.operands.size() ? options.operands[position] : "";
  };
  constexpr double percent_scale = 100;
  if (is_partition(options)) {
    link.drop = 1;
    if (parse_block_mode(options.mode) != BlockMode::drop) {
      throw cli::UsageError(
          fmt::format("-mode {} requires nft on the node's machine; an in-process fault can only "
                      "drop messages silently",
                      options.mode));
    }
    return;
  }
  constexpr std::array supported = {"delay", "loss", "duplicate", "reorder"};
  if (!std::ranges::contains(supported, options.subcommand)) {
    throw cli::UsageError(
        options.subcommand +
        " is a kernel-only fault; use -dev instead of -on. In-process faults are delay, "
        "loss, duplicate, reorder, partition, isolate, split");
  }
  build_netem_args(options);  // Called only to validate the operands and flags.
  if (options.subcommand == "delay") {
    link.delay = parse_time("the delay", operand(0));
    link.jitter = operand(1).empty() ? Nanoseconds{} : parse_time("the jitter", operand(1));
  } else if (options.subcommand == "reorder") {
    link.delay = parse_time("-delay", options.delay);
    link.reorder = parse_percent("the percentage", operand(0)) / percent_scale;
  } else if (operand(0).empty()) {
    throw cli::UsageError("in-process faults support only random loss: graftd chaos loss PERCENT");
  } else {
    double& probability = options.subcommand == "loss" ? link.drop : link.duplicate;
    probability = parse_percent("the percentage", operand(0)) / percent_scale;
  }
}

// Sets the direction of `link`, and returns the peers as the user has named them.
std::vector<std::string> read_link_peers(const Options& options, LinkFault& link) {
  check_direction(options.direction);
  link.direction = options.direction;
  std::vector<std::string> to = split_commas(options.to);
  std::vector<std::string> from = split_commas(options.from);
  if (to.empty() && from.empty()) {
    return is_partition(options) ? split_commas(options.operands) : std::vector<std::string>();
  }
  if (is_partition(options) && !options.operands.empty()) {
    throw cli::UsageError("name the peers either as arguments or with -to and -from, not both");
  }
  if (from.empty()) {
    link.direction = "out";
    return to;
  }
  if (to.empty()) {
    link.direction = "in";
    return from;
  }
  if (to != from) {
    throw cli::UsageError("-to and -from name different peers; run one command for each direction");
  }
  link.direction = "both";
  return to;
}

// Returns the sorted and distinct IDs of the members that `names` select.
std::vector<std::string> resolve_names(Cluster& cluster, const std::vector<std::string>& names) {
  std::set<std::string> ids;
  for (const std::string& name : names) {
    ids.insert(cluster.resolve_name(name));
  }
  return {ids.begin(), ids.end()};
}

std::vector<std::string> other_members(Cluster& cluster, const std::vector<std::string>& group) {
  const auto members = cluster.all_names();
  if (!members) {
    throw Error(ExitCode::not_found, "a split must know all members, but " + members.error());
  }
  std::vector<std::string> others;
  std::ranges::set_difference(*members, group, std::back_inserter(others));
  return others;
}

// Adds `rules` to `request` for each running node of `group`. Fails, with the reason, if a node
// was left out; the others are added all the same.
std::expected<void, std::string> add_running_nodes(NodeFaultRequest& request,
                                                   Cluster& cluster,
                                                   const std::vector<std::string>& group,
                                                   const std::vector<Rule>& rules) {
  std::expected<void, std::string> result;
  for (const std::string& name : group) {
    try {
      Node node = cluster.find(name);
      if (node.is_paused()) {
        result = std::unexpected(name + " is paused");
      } else {
        request.parts.push_back({.node = std::move(node), .rules = rules});
      }
    } catch (const Error& error) {
      result = std::unexpected(error.what());
    }
  }
  return result;
}

void reject_kernel_flags(const Options& options) {
  if (!options.device.empty() || options.port || options.raft || options.all_frames ||
      options.seed_compatible || options.ipv6 || options.ecn) {
    throw cli::UsageError(
        "an in-process fault affects Raft messages, not packets, and cannot be combined with -dev, "
        "-port, -raft, -ecn, -ipv6, -all-frames or -seed-compatible");
  }
}

}  // namespace

std::optional<Nanoseconds> duration_from_flags(const Options& options) {
  if (options.duration.empty()) {
    if (options.detach) {
      throw cli::UsageError(
          "-detach requires -for TIME; without -for, the command returns immediately and the fault "
          "stays until `graftd chaos clear`");
    }
    return std::nullopt;
  }
  const Nanoseconds duration = parse_time("-for", options.duration, "s");
  if (duration < std::chrono::milliseconds(1)) {
    throw cli::UsageError(fmt::format("-for \"{}\" must be greater than zero", options.duration));
  }
  return duration;
}

ApplyRequest make_apply_request(const Options& options, Host& host) {
  ApplyRequest request{.fault = is_partition(options) ? make_partition_fault(options, host)
                                                      : make_shaping_fault(options, host),
                       .duration = duration_from_flags(options),
                       .detach = options.detach,
                       .dry_run = options.dry_run,
                       .force = options.force,
                       .vizor_url = options.vizor_url};
  if (options.rpc != "any") {
    throw cli::UsageError(
        "-rpc applies only to in-process faults, because the kernel cannot distinguish Raft "
        "messages; use -on NODE");
  }
  return request;
}

NodeFaultRequest make_node_request(const Options& options, Cluster& cluster, Host& host) {
  reject_kernel_flags(options);
  LinkFault link{.id = fault_id_from_flags(options, host),
                 .rpc = options.rpc,
                 .duration = duration_from_flags(options),
                 .seed = options.seed};
  set_link_effect(options, link);
  const std::vector<std::string> peers = read_link_peers(options, link);
  if (peers.empty() && options.subcommand == "partition") {
    throw cli::UsageError(
        "missing peer; use graftd chaos partition node1 -on node0; isolate blocks all peers");
  }
  const Node node = cluster.find(options.target);
  if (!peers.empty() && !std::ranges::contains(peers, "any")) {
    link.peers = resolve_names(cluster, peers);
  }
  if (std::ranges::contains(link.peers, node.name)) {
    throw cli::UsageError(node.name +
                          " sends no messages to itself; name another node as its peer");
  }
  return {.id = link.id,
          .kind = options.subcommand,
          .description = describe(link, node.name),
          .duration = link.duration,
          .parts = {{.node = node, .rules = rules_of(link)}},
          .detach = options.detach,
          .dry_run = options.dry_run};
}

NodeFaultRequest make_split_request(const Options& options, Cluster& cluster, Host& host) {
  if (options.operands.empty() || options.operands.size() > 2) {
    throw cli::UsageError(
        "split takes one or two groups of nodes: split node0,node1 node2,node3,node4");
  }
  LinkFault link{.id = fault_id_from_flags(options, host),
                 .drop = 1,
                 .duration = duration_from_flags(options)};
  const std::vector<std::string> first =
      resolve_names(cluster, split_commas({options.operands[0]}));
  const std::vector<std::string> second = other_members(cluster, first);
  if (first.empty() || second.empty()) {
    throw cli::UsageError("a split needs a node on each side; name only some of the members");
  }
  if (options.operands.size() == 2 &&
      resolve_names(cluster, split_commas({options.operands[1]})) != second) {
    throw cli::UsageError(fmt::format(
        "every member must be in exactly one group, so the second group must be {}; separate the "
        "nodes of a group with commas, or use partition to cut single links",
        fmt::join(second, ",")));
  }
  NodeFaultRequest request{
      .id = link.id,
      .kind = options.subcommand,
      .description =
          fmt::format("partition between {} and {}", fmt::join(first, ","), fmt::join(second, ",")),
      .duration = link.duration,
      .detach = options.detach,
      .dry_run = options.dry_run};
  link.peers = second;
  const auto first_added = add_running_nodes(request, cluster, first, rules_of(link));
  link.peers = first;
  const auto second_added = add_running_nodes(request, cluster, second, rules_of(link));
  if (!first_added && !second_added) {
    throw Error(
        ExitCode::not_found,
        fmt::format(
            "a split needs all nodes of one group, but {}, and {}; restart or resume one of them",
            first_added.error(),
            second_added.error()));
  }
  return request;
}

NodeFaultRequest make_clients_request(const Options& options, Cluster& cluster, Host& host) {
  const auto kind =
      options.operands.size() == 1 ? faults::find_client_fault(options.operands[0]) : std::nullopt;
  if (!kind) {
    throw cli::UsageError(fmt::format(
        "clients takes one of {}{}",
        faults::client_fault_names(),
        std::ranges::contains(options.operands, "stale")
            ? "; for stale reads, let a follower lag: graftd chaos delay 300ms -on node1 -from any"
            : ""));
  }
  if (options.target == target_local) {
    throw cli::UsageError("clients is an in-process fault; name a node with -on, or omit -on");
  }
  NodeFaultRequest request{.id = fault_id_from_flags(options, host),
                           .kind = options.subcommand,
                           .description = {},
                           .duration = duration_from_flags(options),
                           .detach = options.detach,
                           .dry_run = options.dry_run};
  const std::uint64_t seed = options.seed.value_or(random_seed());
  const std::vector<Rule> rules = {client_rule(request.id, *kind, seed, request.duration)};
  if (!options.target.empty() && options.target != target_cluster) {
    request.parts.push_back({cluster.find(options.target), rules});
  } else if (const auto added = add_running_nodes(request, cluster, cluster.names(), rules);
             request.parts.empty()) {
    throw Error(ExitCode::not_found, "no node can take the fault: " + added.error_or(""));
  }
  const auto names =
      request.parts | std::views::transform([](const auto& part) { return part.node.name; });
  request.description = describe(*kind, seed, fmt::to_string(fmt::join(names, ",")));
  return request;
}

}  // namespace graftd::chaos
