#include "cmd/chaos/options.hpp"

#include "cmd/cli/parsing/command.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <string_view>

namespace graftd::chaos {
namespace {

using FlagNames = std::set<std::string, std::less<>>;

struct Subcommand {
  std::string_view name;
  std::string_view operands;
  std::string_view summary;
  std::string_view example;
  FlagNames flags;
};

FlagNames with_flags(FlagNames base, const FlagNames& extra) {
  base.insert(extra.begin(), extra.end());
  return base;
}

std::vector<Subcommand> fault_subcommands() {
  const FlagNames fault_flags = {"on",
                                 "to",
                                 "from",
                                 "port",
                                 "raft",
                                 "for",
                                 "detach",
                                 "dry-run",
                                 "id",
                                 "json",
                                 "force",
                                 "vizor",
                                 "records",
                                 "dev"};
  const FlagNames netem_flags =
      with_flags(fault_flags, {"all-frames", "seed-compatible", "ipv6", "limit", "seed", "rpc"});
  const FlagNames partition_flags =
      with_flags(fault_flags, {"mode", "direction", "backend", "rpc", "seed"});
  return {
      {"delay",
       "TIME [JITTER [CORRELATION%]]",
       "delay a node's messages, or this machine's packets",
       "graftd chaos delay 200ms -on node1\n"
       "graftd chaos delay 200ms 20ms -dev eth0 -to 192.168.0.11 -for 30s",
       with_flags(netem_flags, {"distribution"})},
      {"loss",
       "PERCENT [CORRELATION%]",
       "drop messages or packets",
       "graftd chaos loss 30% -on node0 -to node1",
       with_flags(netem_flags, {"state", "gemodel", "ecn"})},
      {"duplicate",
       "PERCENT",
       "duplicate messages or packets",
       "graftd chaos duplicate 1% -dev eth0",
       netem_flags},
      {"corrupt",
       "PERCENT",
       "corrupt packets by flipping one bit",
       "graftd chaos corrupt 0.1% -dev eth0",
       netem_flags},
      {"reorder",
       "PERCENT [CORRELATION%] -delay TIME",
       "reorder messages or packets",
       "graftd chaos reorder 25% 50% -delay 10ms -dev eth0",
       with_flags(netem_flags, {"delay", "gap"})},
      {"rate",
       "RATE",
       "limit the bandwidth of a device",
       "graftd chaos rate 1mbit -dev eth0",
       netem_flags},
      {"partition",
       "[PEER...]",
       "cut the links of a node, or of this machine, to the given peers",
       "graftd chaos partition node1 -on node0\n"
       "graftd chaos partition -from 192.168.0.11 -raft -for 30s",
       partition_flags},
      {"isolate",
       "[NODE]",
       "cut off a node, or this machine's Raft port, from all peers",
       "graftd chaos isolate node1 -for 15s",
       partition_flags},
      {"split",
       "NODE,... [NODE,...]",
       "partition the cluster into these nodes and the others",
       "graftd chaos split node0,node1",
       {"endpoints", "for", "detach", "dry-run", "id", "json"}},
      {"clients",
       "lose|late|watch|lease",
       "make the nodes lose replies, apply writes late, break watches or let leases expire",
       "graftd chaos clients lose -for 30s\n"
       "graftd chaos clients watch -on node1 -seed 7",
       {"on", "for", "detach", "dry-run", "id", "json", "seed"}},
  };
}

std::vector<Subcommand> process_subcommands() {
  return {
      {"kill",
       "NODE",
       "kill a node's process (SIGKILL)",
       "graftd chaos kill node1\ngraftd chaos kill leader",
       {"on", "json", "vizor"}},
      {"restart",
       "NODE",
       "start a killed node of `graftd demo` again",
       "graftd chaos restart node1",
       {"on", "vizor"}},
      {"pause",
       "NODE",
       "pause a node's process (SIGSTOP)",
       "graftd chaos pause node1 -for 5s",
       {"on", "for", "json", "vizor"}},
      {"resume",
       "NODE",
       "resume a paused process (SIGCONT)",
       "graftd chaos resume node1",
       {"on", "json", "vizor"}},
  };
}

std::vector<Subcommand> other_subcommands() {
  return {
      {"damage",
       "KEY",
       "flip a bit in one node's copy of a value",
       "graftd chaos damage user1 -on node1",
       {"on"}},
      {"clear",
       "[ID...]",
       "remove the given faults; without IDs, remove all and resume paused nodes",
       "graftd chaos clear\ngraftd chaos clear 7f3a\ngraftd chaos clear -on node1",
       {"on", "dev", "all", "stale", "dry-run", "json", "vizor", "records"}},
      {"status",
       "",
       "list the faults in the nodes and in this machine's kernel",
       "graftd chaos status",
       {"on", "json", "records"}},
      {"doctor", "", "check which faults this machine supports", "graftd chaos doctor", {"json"}},
  };
}

const std::vector<Subcommand>& subcommands() {
  static const std::vector<Subcommand> all = [] {
    std::vector<Subcommand> result = process_subcommands();
    std::ranges::copy(fault_subcommands(), std::back_inserter(result));
    std::ranges::copy(other_subcommands(), std::back_inserter(result));
    for (Subcommand& subcommand : result) {
      if (subcommand.flags.contains("on") || subcommand.flags.contains("endpoints")) {
        subcommand.flags.insert(
            {"endpoints", "certs", "token", "token-file", "cacert", "cert", "key"});
      }
    }
    return result;
  }();
  return all;
}

// Declares a flag on a subcommand only if the flag is one of `names`.
class FlagDeclarer {
 public:
  FlagDeclarer(cli::Command& command, const FlagNames& names) : command_(command), names_(names) {}

  template <class T>
  void option(const std::string& name,
              const std::string& placeholder,
              T& target,
              const std::string& help) {
    if (names_.contains(name)) {
      command_.option(name, target, help).placeholder(placeholder);
    }
  }

  void flag(const std::string& name, bool& target, const std::string& help) {
    if (names_.contains(name)) {
      command_.flag(name, target, help);
    }
  }

 private:
  cli::Command& command_;
  const FlagNames& names_;
};

void declare_target_flags(FlagDeclarer& declarer, Options& options) {
  declarer.option("on",
                  "NODE",
                  options.target,
                  "a node's name or HOST:PORT, `leader`, or `local` for this machine's kernel; "
                  "status, clear and clients also take `cluster`");
  declarer.option(
      "endpoints",
      "HOST:PORT,...",
      options.endpoints,
      "client addresses of the cluster in which names are looked up (default 127.0.0.1:11000)");
  declarer.option(
      "dev", "DEVICE", options.device, "network device (default: route to the peer, or eth0)");
  declarer.option("to", "PEER", options.to, "destination name, address or network; repeatable");
  declarer.option("from", "PEER", options.from, "source peer, or \"any\" for all sources");
  declarer.option(
      "port", "PORT", options.port, "affect only this TCP port (source or destination)");
  declarer.flag("raft", options.raft, "affect only the Raft port, 12000");
  declarer.flag(
      "all-frames", options.all_frames, "affect the whole device, including ARP and IPv6");
  declarer.flag("ipv6", options.ipv6, "also affect all IPv6, including neighbor discovery");
  declarer.flag("seed-compatible",
                options.seed_compatible,
                "run exactly `tc qdisc add dev D root netem ...`");
}

void declare_effect_flags(FlagDeclarer& declarer, Options& options) {
  declarer.option(
      "distribution", "NAME", options.distribution, "normal, pareto, paretonormal or uniform");
  declarer.option(
      "state", "PERCENTS", options.state, "4-state Markov loss: p13[,p31[,p32[,p23[,p14]]]]");
  declarer.option(
      "gemodel", "PERCENTS", options.gemodel, "Gilbert-Elliott loss: p[,r[,1-h[,1-k]]]");
  declarer.flag("ecn", options.ecn, "mark packets with ECN instead of dropping them");
  declarer.option("delay", "TIME", options.delay, "delay of the packets that are not reordered");
  declarer.option("gap", "N", options.gap, "reorder every Nth packet");
  declarer.option("limit", "N", options.limit, "queue limit in packets; the excess is dropped");
  declarer.option("seed", "N", options.seed, "random seed (a kernel fault requires iproute2 6.6)");
  declarer.option(
      "rpc", "any|append|vote", options.rpc, "RPCs to affect in a node: any, append or vote");
  declarer.option("mode",
                  "drop|reject|reset",
                  options.mode,
                  "drop (silently), reject (connection refused) or reset");
  declarer.option("direction",
                  "in|out|both",
                  options.direction,
                  "direction to block for PEER arguments: in, out or both");
  declarer.option("backend", "nft|tc", options.backend, "nft or tc");
}

void declare_control_flags(FlagDeclarer& declarer, Options& options) {
  declarer.option("for", "TIME", options.duration, "wait for this duration, then undo the fault");
  declarer.flag("detach", options.detach, "with -for: return now, undo in the background");
  declarer.option("id", "ID", options.id, "fault ID; reuse an ID to change that fault in place");
  declarer.flag("dry-run", options.dry_run, "print the commands and undo commands; run nothing");
  declarer.flag("force",
                options.force,
                "replace an existing qdisc, and allow faults on the loopback or default-route "
                "device and a partition from all hosts on all ports");
  declarer.flag("json", options.json, "print one JSON object per line (same as -o json)");
  declarer.flag("all", options.all, "remove all graftd faults (the default without an ID)");
  declarer.flag("stale", options.stale, "remove only expired and orphaned faults");
  declarer.option(
      "vizor",
      "URL",
      options.vizor_url,
      "the web UI that shows kernel and process faults, or the link that the demo printed");
  declarer.option("certs", "DIR", options.credentials.certs, cli::certs_help);
  declarer.option(
      "cacert", "FILE", options.credentials.cacert, "use TLS, and verify the nodes with this CA");
  declarer.option("cert", "FILE", options.credentials.cert, "present this client certificate");
  declarer.option("key", "FILE", options.credentials.key, "the private key of -cert");
  declarer.option("token", "TOKEN", options.credentials.token, cli::token_help);
  declarer.option("token-file", "FILE", options.credentials.token_file, cli::token_file_help);
  declarer.option("records",
                  "DIR",
                  options.records_directory,
                  "fault record directory (default /run/graftd-chaos)");
}

void declare_flags(cli::Command& command, const FlagNames& names, Options& options) {
  FlagDeclarer declarer(command, names);
  declare_target_flags(declarer, options);
  declare_effect_flags(declarer, options);
  declare_control_flags(declarer, options);
}

// Moves the operand NODE to `target`, where -on would have put it.
void take_node_operand(Options& options) {
  if (options.operands.empty()) {
    return;
  }
  if (options.operands.size() > 1 || !options.target.empty()) {
    throw cli::UsageError(
        fmt::format("{} takes one node, either as its argument or with -on", options.subcommand));
  }
  options.target = options.operands.front();
  options.operands.clear();
}

std::vector<std::string> connection_arguments(const cli::Invocation& invocation) {
  std::vector<std::string> arguments;
  for (const std::string name : {"endpoints", "certs", "cacert", "cert", "key", "token-file"}) {
    const cli::Flag* flag = invocation.command.find_flag(name);
    if (flag == nullptr || !flag->is_set()) {
      continue;
    }
    const std::string& value = flag->values().front();
    if (invocation.environment(cli::env_var_for_flag(name)) != value) {
      arguments.insert(arguments.end(), {"-" + name, value});
    }
  }
  return arguments;
}

void complete_options(Options& options, const cli::Invocation& invocation) {
  options.subcommand = invocation.command.name();
  options.operands = invocation.operands;
  // An unset shell variable must not widen a fault to all peers, or to the whole machine.
  if (std::ranges::contains(options.operands, "")) {
    throw cli::UsageError("an argument is empty, as from an unset variable; nothing was done");
  }
  const std::string& usage = invocation.command.spec().operands;
  if (usage == "NODE" || usage == "[NODE]") {
    take_node_operand(options);
  }
  options.connection_arguments = connection_arguments(invocation);
  cli::resolve_etcdctl_flags(options.credentials, options.endpoints, invocation.environment);
  cli::require_tls_for("-on", options.target, options.credentials);
  cli::require_tls_for("-endpoints", options.endpoints, options.credentials);
  cli::require_tls_for("-vizor", options.vizor_url, options.credentials);
}

}  // namespace

void declare_chaos(cli::Command& graftd, cli::OptionsHandler<Options> handler) {
  cli::Command& chaos = graftd.add_command(
      {.name = "chaos",
       .operands = "COMMAND ...",
       .summary = "inject and remove faults",
       .description = "A network fault with a node is an in-process fault, which needs a node with "
                      "-chaos. Without a node, it is a kernel fault, which changes this machine's "
                      "packets with tc or nft.",
       .sections =
           {{"Environment",
             "Every flag can also be set in the environment, for example -dev as GRAFTD_CHAOS_DEV. "
             "The client's variables for endpoints, certificates and tokens work too."}},
       .examples = "graftd chaos kill node1\n"
                   "graftd chaos delay 200ms -on node1\n"
                   "graftd chaos split node0,node1\n"
                   "graftd chaos delay 10000ms -dev eth0\n"
                   "graftd chaos clear",
       .env_prefix = "GRAFTD_CHAOS_",
       .shared_flags = {"endpoints", "certs", "token", "token-file"},
       .defaults_to_help = true,
       .refuses_empty_values = true});
  Options& options = chaos.make_state<Options>();
  chaos.require_subcommand();
  chaos.set_action([&options, handler = std::move(handler)](const cli::Invocation& invocation) {
    complete_options(options, invocation);
    return handler(options, invocation);
  });
  for (const Subcommand& subcommand : subcommands()) {
    cli::CommandSpec spec{.name = std::string(subcommand.name),
                          .operands = std::string(subcommand.operands),
                          .summary = std::string(subcommand.summary),
                          .examples = std::string(subcommand.example)};
    declare_flags(chaos.add_command(std::move(spec)), subcommand.flags, options);
  }
}

}  // namespace graftd::chaos
