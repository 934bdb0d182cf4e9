#include "cmd/chaos/options.hpp"

#include "cmd/cli/command.hpp"

#include <algorithm>
#include <array>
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
       "delay packets",
       "graftd chaos delay 200ms 20ms -dev eth0 -to 192.168.0.11 -for 30s",
       with_flags(netem_flags, {"distribution"})},
      {"loss",
       "PERCENT [CORRELATION%]",
       "drop packets",
       "graftd chaos loss 30% -on node:127.0.0.1:11000 -to node1",
       with_flags(netem_flags, {"state", "gemodel", "ecn"})},
      {"duplicate",
       "PERCENT",
       "duplicate packets",
       "graftd chaos duplicate 1% -dev eth0",
       netem_flags},
      {"corrupt",
       "PERCENT",
       "corrupt packets by flipping one bit",
       "graftd chaos corrupt 0.1% -dev eth0",
       netem_flags},
      {"reorder",
       "PERCENT [CORRELATION%] -delay TIME",
       "reorder packets",
       "graftd chaos reorder 25% 50% -delay 10ms -dev eth0",
       with_flags(netem_flags, {"delay", "gap"})},
      {"rate",
       "RATE",
       "limit the bandwidth of a device",
       "graftd chaos rate 1mbit -dev eth0",
       netem_flags},
      {"partition",
       "[PEER...]",
       "partition this machine from the given peers",
       "graftd chaos partition -from 192.168.0.11 -raft -for 30s",
       partition_flags},
      {"isolate",
       "[PEER...]",
       "partition this machine from all peers on the Raft port",
       "graftd chaos isolate -direction in -for 15s",
       partition_flags},
  };
}

std::vector<Subcommand> other_subcommands() {
  return {
      {"kill",
       "",
       "kill a node's process (SIGKILL)",
       "graftd chaos kill -on node:127.0.0.1:11000",
       {"on"}},
      {"pause",
       "",
       "pause a node's process (SIGSTOP)",
       "graftd chaos pause -on node:127.0.0.1:11000 -for 5s",
       {"on", "for"}},
      {"resume",
       "",
       "resume a paused process (SIGCONT)",
       "graftd chaos resume -on node:127.0.0.1:11000",
       {"on"}},
      {"damage",
       "KEY",
       "flip a bit in one node's copy of a value",
       "graftd chaos damage user1 -on node:127.0.0.1:11000",
       {"on"}},
      {"clear",
       "[ID...]",
       "remove the given faults, or all of them",
       "graftd chaos clear 7f3a",
       {"on", "dev", "all", "stale", "dry-run", "json", "records"}},
      {"status",
       "",
       "list active faults and their packet counters",
       "graftd chaos status -json",
       {"on", "json", "records"}},
      {"doctor", "", "check which faults this machine supports", "graftd chaos doctor", {"json"}},
  };
}

const std::vector<Subcommand>& subcommands() {
  static const std::vector<Subcommand> all = [] {
    std::vector<Subcommand> result = fault_subcommands();
    const std::vector<Subcommand> others = other_subcommands();
    result.insert(result.end(), others.begin(), others.end());
    for (Subcommand& subcommand : result) {
      if (subcommand.flags.contains("on")) {
        subcommand.flags.insert({"certs", "token", "token-file"});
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
  void option(const std::string& name, T& target, const std::string& help) {
    if (names_.contains(name)) {
      command_.option(name, target, help);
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
  declarer.option("dev", options.device, "network device (default: route to the peer, or eth0)");
  declarer.option("to", options.to, "destination name, address or network; repeatable");
  declarer.option("from", options.from, "source peer, or \"any\" for all sources");
  declarer.option("port", options.port, "affect only this TCP port (source or destination)");
  declarer.flag("raft", options.raft, "affect only the Raft port, 12000");
  declarer.option(
      "on",
      options.target,
      "local (default) or node:[NAME@]HOST:PORT; the node needs -chaos, except for kill, "
      "pause and resume");
  declarer.flag(
      "all-frames", options.all_frames, "affect the whole device, including ARP and IPv6");
  declarer.flag("ipv6", options.ipv6, "also affect all IPv6, including neighbor discovery");
  declarer.flag("seed-compatible",
                options.seed_compatible,
                "run exactly `tc qdisc add dev D root netem ...`");
}

void declare_effect_flags(FlagDeclarer& declarer, Options& options) {
  declarer.option("distribution", options.distribution, "normal, pareto, paretonormal or uniform");
  declarer.option("state", options.state, "4-state Markov loss: p13[,p31[,p32[,p23[,p14]]]]");
  declarer.option("gemodel", options.gemodel, "Gilbert-Elliott loss: p[,r[,1-h[,1-k]]]");
  declarer.flag("ecn", options.ecn, "mark packets with ECN instead of dropping them");
  declarer.option("delay", options.delay, "delay of the packets that are not reordered");
  declarer.option("gap", options.gap, "reorder every Nth packet");
  declarer.option("limit", options.limit, "queue limit in packets; the excess is dropped");
  declarer.option("seed", options.seed, "random seed (tc requires iproute2 6.6)");
  declarer.option("rpc", options.rpc, "RPCs to affect in a node: any, append or vote");
  declarer.option("mode", options.mode, "drop (silently), reject (connection refused) or reset");
  declarer.option(
      "direction", options.direction, "direction to block for PEER arguments: in, out or both");
  declarer.option("backend", options.backend, "nft or tc");
}

void declare_control_flags(FlagDeclarer& declarer, Options& options) {
  declarer.option("for", options.duration, "wait for this duration, then undo the fault");
  declarer.flag("detach", options.detach, "with -for: return now, undo in the background");
  declarer.option("id", options.id, "fault ID; reuse an ID to change that fault in place");
  declarer.flag("dry-run", options.dry_run, "print the commands and undo commands; run nothing");
  declarer.flag(
      "force",
      options.force,
      "replace an existing qdisc, and allow faults on the loopback or default-route device");
  declarer.flag("json", options.json, "print one JSON object per line (same as -o json)");
  declarer.flag("all", options.all, "remove all graftd faults (the default without an ID)");
  declarer.flag("stale", options.stale, "remove only expired and orphaned faults");
  declarer.option("vizor", options.vizor_url, "report the fault to vizor, e.g. http://vizor:8090");
  declarer.option("certs", options.credentials.certs, cli::certs_help);
  declarer.option("token", options.credentials.token, cli::token_help);
  declarer.option("token-file", options.credentials.token_file, cli::token_file_help);
  declarer.option(
      "records", options.records_directory, "fault record directory (default /run/graftd-chaos)");
}

void declare_flags(cli::Command& command, const FlagNames& names, Options& options) {
  FlagDeclarer declarer(command, names);
  declare_target_flags(declarer, options);
  declare_effect_flags(declarer, options);
  declare_control_flags(declarer, options);
}

}  // namespace

void declare_chaos(cli::Command& graftd, cli::OptionsHandler<Options> handler) {
  cli::Command& chaos = graftd.add_command(
      {.name = "chaos",
       .operands = "COMMAND ...",
       .summary = "inject and remove faults",
       .sections =
           {{"Environment",
             "Every flag can also be set in the environment, for example -dev as GRAFTD_CHAOS_DEV. "
             "GRAFTD_CERTS, GRAFTD_TOKEN and GRAFTD_TOKEN_FILE work as for the client."}},
       .examples = "graftd chaos delay 10000ms -dev eth0",
       .env_prefix = "GRAFTD_CHAOS_",
       .shared_flags = {"certs", "token", "token-file"},
       .defaults_to_help = true});
  Options& options = chaos.make_state<Options>();
  chaos.require_subcommand();
  chaos.set_action([&options, handler = std::move(handler)](const cli::Invocation& invocation) {
    cli::require_certs_for("-on", options.target, options.credentials.certs);
    cli::require_certs_for("-vizor", options.vizor_url, options.credentials.certs);
    options.subcommand = invocation.command.name();
    options.operands = invocation.operands;
    return handler(options, invocation);
  });
  for (const Subcommand& subcommand : subcommands()) {
    cli::CommandSpec spec{.name = std::string(subcommand.name),
                          .operands = std::string(subcommand.operands),
                          .summary = std::string(subcommand.summary),
                          .examples = std::string(subcommand.example)};
    if (subcommand.name == "clear") {
      spec.hidden_aliases = {"heal"};
    }
    declare_flags(chaos.add_command(std::move(spec)), subcommand.flags, options);
  }
}

}  // namespace graftd::chaos
