#include "cmd/chaos/request.hpp"

#include "cmd/chaos/host.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/usage_error.hpp"

#include <boost/json.hpp>
#include <fmt/core.h>

#include <algorithm>

namespace graftd::chaos {
namespace {

std::vector<std::string> split_commas(const std::vector<std::string>& lists) {
  std::vector<std::string> items;
  for (const std::string& list : lists) {
    std::size_t begin = 0;
    while (begin <= list.size()) {
      const std::size_t comma = std::min(list.find(',', begin), list.size());
      if (comma > begin) {
        items.push_back(list.substr(begin, comma - begin));
      }
      begin = comma + 1;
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
      throw Error(ExitCode::not_found, fmt::format("cannot resolve {}; use an IP address", peer));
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
  const bool isolates_all_peers = options.subcommand == "isolate" && options.operands.empty() &&
                                  options.to.empty() && options.from.empty();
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
    link.mode = "drop";
    if (parse_block_mode(options.mode) != BlockMode::drop) {
      throw cli::UsageError(
          fmt::format("-mode {} requires nft on the node's machine; an in-process fault can only "
                      "drop messages silently",
                      options.mode));
    }
    return;
  }
  constexpr std::array supported = {"delay", "loss", "duplicate", "reorder"};
  if (std::ranges::find(supported, options.subcommand) == supported.end()) {
    throw cli::UsageError(
        options.subcommand +
        " is a kernel-only fault; use -dev instead of -on. In-process faults are delay, "
        "loss, duplicate, reorder, partition, isolate");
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

void set_link_peer(const Options& options, LinkFault& link) {
  check_direction(options.direction);
  std::vector<std::string> peers = split_commas(options.to);
  link.direction = options.to.empty() ? options.from.empty() ? options.direction : "in" : "out";
  const std::vector<std::string> from = split_commas(options.from);
  if (!peers.empty() && !from.empty()) {
    if (peers != from) {
      throw cli::UsageError("an in-process fault takes one peer; run one command per peer");
    }
    link.direction = "both";
  } else if (peers.empty()) {
    peers = from;
  }
  if (is_partition(options) && !options.operands.empty()) {
    peers = split_commas(options.operands);
  }
  if (peers.size() > 1) {
    throw cli::UsageError("an in-process fault takes one peer; run one command per peer");
  }
  if (peers.empty() && options.subcommand == "partition") {
    throw cli::UsageError(
        "missing peer; use graftd chaos partition node1 -on node:HOST:PORT; isolate blocks all "
        "peers");
  }
  link.peer = peers.empty() || peers.front() == "any" ? "*" : peers.front();
}

void reject_kernel_flags(const Options& options) {
  if (!options.device.empty() || options.port || options.raft || options.all_frames ||
      options.seed_compatible || options.ipv6 || options.ecn) {
    throw cli::UsageError(
        "an in-process fault affects Raft messages, not packets, and cannot be combined with -dev, "
        "-port, -raft, -ecn, -ipv6, -all-frames or -seed-compatible");
  }
}

// Throws cli::UsageError for an invalid -vizor, so that the command fails before it injects a
// fault.
void validate_vizor_url(const std::string& url) {
  if (!url.empty()) {
    make_vizor_request(url, "");
  }
}

}  // namespace

std::optional<NodeTarget> parse_node_target(const std::string& text) {
  constexpr std::string_view prefix = "node:";
  if (text == "local") {
    return std::nullopt;
  }
  if (!text.starts_with(prefix)) {
    throw cli::UsageError(
        fmt::format("-on \"{}\" must be local or node:[NAME@]HOST:PORT; for a container, run the "
                    "command inside it: docker exec NAME graftd chaos ...",
                    text));
  }
  std::string address = text.substr(prefix.size());
  NodeTarget target;
  if (const std::size_t at = address.find('@'); at != std::string::npos) {
    target.name = address.substr(0, at);
    address = address.substr(at + 1);
  }
  constexpr std::uint16_t http_port = 11000;
  target.address = cli::parse_address_flag("-on", address, http_port);
  return target;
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
        "messages; use -on node:HOST:PORT");
  }
  validate_vizor_url(request.vizor_url);
  return request;
}

NodeFaultRequest make_node_request(const Options& options, const NodeTarget& target, Host& host) {
  reject_kernel_flags(options);
  NodeFaultRequest request{
      .target = target,
      .link = {.id = fault_id_from_flags(options, host), .kind = options.subcommand},
      .detach = options.detach,
      .dry_run = options.dry_run,
      .vizor_url = options.vizor_url};
  set_link_effect(options, request.link);
  set_link_peer(options, request.link);
  request.link.rpc = options.rpc;
  request.link.duration = duration_from_flags(options);
  request.link.seed = options.seed;
  validate_vizor_url(request.vizor_url);
  return request;
}

}  // namespace graftd::chaos
