#include "cmd/chaos/options.hpp"

#include "cmd/cli/command.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

namespace graftd::chaos {
namespace {

using Names = std::set<std::string, std::less<>>;

struct Verb {
  std::string_view name;
  std::string_view words;
  std::string_view what;
  std::string_view example;
  Names flags;
};

Names with(Names base, const Names& more) {
  base.insert(more.begin(), more.end());
  return base;
}

std::vector<Verb> fault_verbs() {
  const Names fault = {"on",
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
  const Names netem =
      with(fault, {"all-frames", "seed-compatible", "ipv6", "limit", "seed", "rpc"});
  const Names cut = with(fault, {"mode", "direction", "backend", "rpc", "seed"});
  return {
      {"delay",
       "TIME [JITTER [CORRELATION%]]",
       "delay packets",
       "graftd chaos delay 200ms 20ms -dev eth0 -to 192.168.0.11 -for 30s",
       with(netem, {"distribution"})},
      {"loss",
       "PERCENT [CORRELATION%]",
       "drop packets",
       "graftd chaos loss 30% -on node:127.0.0.1:11000 -to node1",
       with(netem, {"state", "gemodel", "ecn"})},
      {"duplicate", "PERCENT", "duplicate packets", "graftd chaos duplicate 1% -dev eth0", netem},
      {"corrupt",
       "PERCENT",
       "corrupt packets by flipping one bit",
       "graftd chaos corrupt 0.1% -dev eth0",
       netem},
      {"reorder",
       "PERCENT [CORRELATION%] -delay TIME",
       "reorder packets",
       "graftd chaos reorder 25% 50% -delay 10ms -dev eth0",
       with(netem, {"delay", "gap"})},
      {"rate",
       "RATE",
       "limit the bandwidth of a device",
       "graftd chaos rate 1mbit -dev eth0",
       netem},
      {"partition",
       "[PEER...]",
       "partition this machine from the given peers",
       "graftd chaos partition -from 192.168.0.11 -raft -for 30s",
       cut},
      {"isolate",
       "[PEER...]",
       "partition this machine from all peers on the Raft port",
       "graftd chaos isolate -direction in -for 15s",
       cut},
  };
}

std::vector<Verb> other_verbs() {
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
      {"clear",
       "[ID...]",
       "remove the given faults, or all of them",
       "graftd chaos clear 7f3a",
       {"on", "dev", "all", "dry-run", "json", "records"}},
      {"status",
       "",
       "list active faults and their packet counters",
       "graftd chaos status -json",
       {"on", "json", "records"}},
      {"doctor", "", "check which faults this machine supports", "graftd chaos doctor", {"json"}},
      {"gc", "", "remove expired and orphaned faults", "graftd chaos gc", {"json", "records"}},
  };
}

const std::vector<Verb>& verbs() {
  static const std::vector<Verb> all = [] {
    std::vector<Verb> faults = fault_verbs();
    const std::vector<Verb> others = other_verbs();
    faults.insert(faults.end(), others.begin(), others.end());
    for (Verb& verb : faults) {
      if (verb.flags.contains("on")) {
        verb.flags.insert({"certs", "token", "token-file"});
      }
    }
    return faults;
  }();
  return all;
}

// Declares the flags among `names`.
class Declarer {
 public:
  Declarer(CliCommand& command, const Names& names) : command_(command), names_(names) {}

  template <class T>
  void value(const std::string& name, T& target, const std::string& what) {
    if (names_.contains(name)) {
      command_.option(name, target, what);
    }
  }

  void toggle(const std::string& name, bool& target, const std::string& what) {
    if (names_.contains(name)) {
      command_.flag(name, target, what);
    }
  }

 private:
  CliCommand& command_;
  const Names& names_;
};

void declare_where(Declarer& declare, ChaosOptions& options) {
  declare.value("dev", options.device, "network device (default: route to the peer, or eth0)");
  declare.value("to", options.to, "destination name, address or network; repeatable");
  declare.value("from", options.from, "source peer, or \"any\" for all sources");
  declare.value("port", options.port, "affect only this TCP port (source or destination)");
  declare.toggle("raft", options.raft, "affect only the Raft port, 12000");
  declare.value("on",
                options.on,
                "local (default) or node:[NAME@]HOST:PORT; the node needs -chaos, except for kill, "
                "pause and resume");
  declare.toggle(
      "all-frames", options.all_frames, "affect the whole device, including ARP and IPv6");
  declare.toggle("ipv6", options.ipv6, "also affect all IPv6, including neighbor discovery");
  declare.toggle("seed-compatible",
                 options.seed_compatible,
                 "run exactly `tc qdisc add dev D root netem ...`");
}

void declare_what(Declarer& declare, ChaosOptions& options) {
  declare.value("distribution", options.distribution, "normal, pareto, paretonormal or uniform");
  declare.value("state", options.state, "4-state Markov loss: p13[,p31[,p32[,p23[,p14]]]]");
  declare.value("gemodel", options.gemodel, "Gilbert-Elliott loss: p[,r[,1-h[,1-k]]]");
  declare.toggle("ecn", options.ecn, "mark packets with ECN instead of dropping them");
  declare.value("delay", options.delay, "delay of the packets that are not reordered");
  declare.value("gap", options.gap, "reorder every Nth packet");
  declare.value("limit", options.limit, "queue limit in packets; the excess is dropped");
  declare.value("seed", options.seed, "random seed (tc requires iproute2 6.6)");
  declare.value("rpc", options.rpc, "RPCs to affect in a node: any, append or vote");
  declare.value("mode", options.mode, "drop (silently), reject (connection refused) or reset");
  declare.value(
      "direction", options.direction, "direction to block for PEER arguments: in, out or both");
  declare.value("backend", options.backend, "nft, iptables or tc");
}

void declare_how(Declarer& declare, ChaosOptions& options) {
  declare.value("for", options.lasts, "wait for this duration, then undo the fault");
  declare.toggle("detach", options.detach, "with -for: return now, undo in the background");
  declare.value("id", options.id, "fault ID; reuse an ID to change that fault in place");
  declare.toggle("dry-run", options.dry_run, "print the commands and undo commands; run nothing");
  declare.toggle(
      "force",
      options.force,
      "replace an existing qdisc, and allow faults on the loopback or default-route device");
  declare.toggle("json", options.json, "print one JSON object per line (same as -o json)");
  declare.toggle("all", options.all, "remove all graftd faults (the default without an ID)");
  declare.value("vizor", options.vizor, "report the fault to vizor, e.g. http://vizor:8090");
  declare.value("certs", options.credentials.certs, certs_help);
  declare.value("token", options.credentials.token, token_help);
  declare.value("token-file", options.credentials.token_file, token_file_help);
  declare.value("records", options.records, "fault record directory (default /run/graftd-chaos)");
}

void declare_flags(CliCommand& command, const Names& names, ChaosOptions& options) {
  Declarer declare(command, names);
  declare_where(declare, options);
  declare_what(declare, options);
  declare_how(declare, options);
}

}  // namespace

CliCommand& declare_chaos(CliCommand& graftd, OptionsHandler<ChaosOptions> handler) {
  CliCommand& chaos = graftd.add_command(
      {.name = "chaos",
       .operands = "COMMAND ...",
       .summary = "inject and remove faults",
       .notes =
           {{"Environment",
             "Every flag can also be set in the environment, for example -dev as GRAFTD_CHAOS_DEV. "
             "GRAFTD_CERTS, GRAFTD_TOKEN and GRAFTD_TOKEN_FILE work as for the client."}},
       .examples = "graftd chaos delay 10000ms -dev eth0",
       .variable_prefix = "GRAFTD_CHAOS_",
       .shared_flags = {"certs", "token", "token-file"},
       .defaults_to_help = true});
  ChaosOptions& options = chaos.make_state<ChaosOptions>();
  chaos.require_subcommand(1);
  chaos.set_action([&options, handler = std::move(handler)](const Invocation& call) {
    require_certs_for("-on", options.on, options.credentials.certs);
    require_certs_for("-vizor", options.vizor, options.credentials.certs);
    options.verb = call.command.get_name();
    options.words = call.operands;
    return handler(options, call);
  });
  for (const Verb& verb : verbs()) {
    CommandSpec spec{.name = std::string(verb.name),
                     .operands = std::string(verb.words),
                     .summary = std::string(verb.what),
                     .examples = std::string(verb.example)};
    if (verb.name == "clear") {
      spec.hidden_aliases = {"heal"};
    }
    declare_flags(chaos.add_command(std::move(spec)), verb.flags, options);
  }
  return chaos;
}

}  // namespace graftd::chaos
