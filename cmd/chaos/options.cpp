#include "cmd/chaos/options.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "core/base/overloaded.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <variant>

namespace graftd::chaos {
namespace {

// ---- Flags ----

// The field of Options, or of its credentials, that receives the value of a flag.
using FlagField = std::variant<bool Options::*,
                               std::string Options::*,
                               std::vector<std::string> Options::*,
                               std::uint64_t Options::*,
                               std::optional<std::uint16_t> Options::*,
                               std::optional<std::uint32_t> Options::*,
                               std::optional<std::uint64_t> Options::*,
                               std::string cli::CredentialFlags::*>;

struct FlagSpec {
  const char* name;
  const char* placeholder;  // Empty for a boolean flag.
  FlagField field;
  const char* help;
};

namespace flag {

constexpr FlagSpec on{"on",
                      "NODE",
                      &Options::target,
                      "a node's name or HOST:PORT, `leader`, or `local` for this machine's kernel; "
                      "status, clear and clients also take `cluster`"};
constexpr FlagSpec endpoints{
    "endpoints",
    "HOST:PORT,...",
    &Options::endpoints,
    "client addresses of the cluster in which names are looked up (default 127.0.0.1:11000)"};
constexpr FlagSpec dev{
    "dev", "DEVICE", &Options::device, "network device (default: route to the peer, or eth0)"};
constexpr FlagSpec to{
    "to", "PEER", &Options::to, "destination name, address or network; repeatable"};
constexpr FlagSpec from{"from", "PEER", &Options::from, "source peer, or \"any\" for all sources"};
constexpr FlagSpec port{
    "port", "PORT", &Options::port, "affect only this TCP port (source or destination)"};
constexpr FlagSpec raft{"raft", "", &Options::raft, "affect only the Raft port, 12000"};
constexpr FlagSpec all_frames{
    "all-frames", "", &Options::all_frames, "affect the whole device, including ARP and IPv6"};
constexpr FlagSpec ipv6{
    "ipv6", "", &Options::ipv6, "also affect all IPv6, including neighbor discovery"};
constexpr FlagSpec seed_compatible{"seed-compatible",
                                   "",
                                   &Options::seed_compatible,
                                   "run exactly `tc qdisc add dev D root netem ...`"};
constexpr FlagSpec distribution{
    "distribution", "NAME", &Options::distribution, "normal, pareto, paretonormal or uniform"};
constexpr FlagSpec state{
    "state", "PERCENTS", &Options::state, "4-state Markov loss: p13[,p31[,p32[,p23[,p14]]]]"};
constexpr FlagSpec gemodel{
    "gemodel", "PERCENTS", &Options::gemodel, "Gilbert-Elliott loss: p[,r[,1-h[,1-k]]]"};
constexpr FlagSpec ecn{"ecn", "", &Options::ecn, "mark packets with ECN instead of dropping them"};
constexpr FlagSpec delay{
    "delay", "TIME", &Options::delay, "delay of the packets that are not reordered"};
constexpr FlagSpec gap{"gap", "N", &Options::gap, "reorder every Nth packet"};
constexpr FlagSpec limit{
    "limit", "N", &Options::limit, "queue limit in packets; the excess is dropped"};
constexpr FlagSpec seed{
    "seed", "N", &Options::seed, "random seed (a kernel fault requires iproute2 6.6)"};
constexpr FlagSpec rpc{
    "rpc", "any|append|vote", &Options::rpc, "RPCs to affect in a node: any, append or vote"};
constexpr FlagSpec mode{"mode",
                        "drop|reject|reset",
                        &Options::mode,
                        "drop (silently), reject (connection refused) or reset"};
constexpr FlagSpec direction{"direction",
                             "in|out|both",
                             &Options::direction,
                             "direction to block for PEER arguments: in, out or both"};
constexpr FlagSpec backend{"backend", "nft|tc", &Options::backend, "nft or tc"};
constexpr FlagSpec duration{
    "for", "TIME", &Options::duration, "wait for this duration, then undo the fault"};
constexpr FlagSpec detach{
    "detach", "", &Options::detach, "with -for: return now, undo in the background"};
constexpr FlagSpec id{
    "id", "ID", &Options::id, "fault ID; reuse an ID to change that fault in place"};
constexpr FlagSpec dry_run{
    "dry-run", "", &Options::dry_run, "print the commands and undo commands; run nothing"};
constexpr FlagSpec force{
    "force",
    "",
    &Options::force,
    "replace an existing qdisc, and allow faults on the loopback or default-route "
    "device and a partition from all hosts on all ports"};
constexpr FlagSpec json{
    "json", "", &Options::json, "print one JSON object per line (same as -o json)"};
constexpr FlagSpec all{
    "all", "", &Options::all, "remove all graftd faults (the default without an ID)"};
constexpr FlagSpec stale{"stale", "", &Options::stale, "remove only expired and orphaned faults"};
constexpr FlagSpec vizor{
    "vizor",
    "URL",
    &Options::vizor_url,
    "the web UI that shows kernel and process faults, or the link that the demo printed"};
constexpr FlagSpec certs{"certs", "DIR", &cli::CredentialFlags::certs, cli::certs_help};
constexpr FlagSpec cacert{
    "cacert", "FILE", &cli::CredentialFlags::cacert, "use TLS, and verify the nodes with this CA"};
constexpr FlagSpec cert{
    "cert", "FILE", &cli::CredentialFlags::cert, "present this client certificate"};
constexpr FlagSpec key{"key", "FILE", &cli::CredentialFlags::key, "the private key of -cert"};
constexpr FlagSpec token{"token", "TOKEN", &cli::CredentialFlags::token, cli::token_help};
constexpr FlagSpec token_file{
    "token-file", "FILE", &cli::CredentialFlags::token_file, cli::token_file_help};
constexpr FlagSpec records{"records",
                           "DIR",
                           &Options::records_directory,
                           "fault record directory (default /run/graftd-chaos)"};

}  // namespace flag

using FlagGroup = std::vector<FlagSpec>;
// The flags of a subcommand, in the order of its help. The groups only let subcommands share flags.
using FlagGroups = std::vector<FlagGroup>;

FlagGroup credential_flags() {
  return {flag::certs, flag::cacert, flag::cert, flag::key, flag::token, flag::token_file};
}

// Returns the flags that every network fault takes, and the fault's `own` among them.
FlagGroups network_flags(const FlagGroup& own) {
  return {
      {flag::on, flag::endpoints, flag::dev, flag::to, flag::from, flag::port, flag::raft},
      own,
      {flag::duration, flag::detach, flag::id, flag::dry_run, flag::force, flag::json, flag::vizor},
      credential_flags(),
      {flag::records}};
}

// Returns the flags that every fault of tc's netem takes, and the fault's `own` among them.
FlagGroups netem_flags(const FlagGroup& own) {
  FlagGroup flags = {flag::all_frames, flag::ipv6, flag::seed_compatible};
  flags.append_range(own);
  flags.append_range(FlagGroup{flag::limit, flag::seed, flag::rpc});
  return network_flags(flags);
}

FlagGroups partition_flags() {
  return network_flags({flag::seed, flag::rpc, flag::mode, flag::direction, flag::backend});
}

void declare_flag(cli::Command& command, const FlagSpec& spec, Options& options) {
  const auto declare_option = [&](auto& target) {
    command.option(spec.name, target, spec.help).placeholder(spec.placeholder);
  };
  std::visit(
      Overloaded{[&](bool Options::* field) { command.flag(spec.name, options.*field, spec.help); },
                 [&](std::string cli::CredentialFlags::* field) {
                   declare_option(options.credentials.*field);
                 },
                 [&](auto field) { declare_option(options.*field); }},
      spec.field);
}

// ---- Subcommands ----

enum class Operands : std::uint8_t {
  plain,
  node,  // The only operand is a node, and means the same as -on.
};

struct Subcommand {
  const char* name;
  const char* usage;  // The operands, as the help shows them.
  const char* summary;
  const char* examples;
  FlagGroups flags;
  Operands operands = Operands::plain;
};

std::vector<Subcommand> process_subcommands() {
  return {
      {"kill",
       "NODE",
       "kill a node's process (SIGKILL)",
       "graftd chaos kill node1\ngraftd chaos kill leader",
       {{flag::on, flag::endpoints, flag::json, flag::vizor}, credential_flags()},
       Operands::node},
      {"restart",
       "NODE",
       "start a killed node of `graftd demo` again",
       "graftd chaos restart node1",
       {{flag::on, flag::endpoints, flag::vizor}, credential_flags()},
       Operands::node},
      {"pause",
       "NODE",
       "pause a node's process (SIGSTOP)",
       "graftd chaos pause node1 -for 5s",
       {{flag::on, flag::endpoints, flag::duration, flag::json, flag::vizor}, credential_flags()},
       Operands::node},
      {"resume",
       "NODE",
       "resume a paused process (SIGCONT)",
       "graftd chaos resume node1",
       {{flag::on, flag::endpoints, flag::json, flag::vizor}, credential_flags()},
       Operands::node},
  };
}

std::vector<Subcommand> netem_subcommands() {
  return {
      {"delay",
       "TIME [JITTER [CORRELATION%]]",
       "delay a node's messages, or this machine's packets",
       "graftd chaos delay 200ms -on node1\n"
       "graftd chaos delay 200ms 20ms -dev eth0 -to 192.168.0.11 -for 30s",
       netem_flags({flag::distribution})},
      {"loss",
       "PERCENT [CORRELATION%]",
       "drop messages or packets",
       "graftd chaos loss 30% -on node0 -to node1",
       netem_flags({flag::state, flag::gemodel, flag::ecn})},
      {"duplicate",
       "PERCENT",
       "duplicate messages or packets",
       "graftd chaos duplicate 1% -dev eth0",
       netem_flags({})},
      {"corrupt",
       "PERCENT",
       "corrupt packets by flipping one bit",
       "graftd chaos corrupt 0.1% -dev eth0",
       netem_flags({})},
      {"reorder",
       "PERCENT [CORRELATION%] -delay TIME",
       "reorder messages or packets",
       "graftd chaos reorder 25% 50% -delay 10ms -dev eth0",
       netem_flags({flag::delay, flag::gap})},
      {"rate",
       "RATE",
       "limit the bandwidth of a device",
       "graftd chaos rate 1mbit -dev eth0",
       netem_flags({})},
  };
}

std::vector<Subcommand> partition_subcommands() {
  return {
      {"partition",
       "[PEER...]",
       "cut the links of a node, or of this machine, to the given peers",
       "graftd chaos partition node1 -on node0\n"
       "graftd chaos partition -from 192.168.0.11 -raft -for 30s",
       partition_flags()},
      {"isolate",
       "[NODE]",
       "cut off a node, or this machine's Raft port, from all peers",
       "graftd chaos isolate node1 -for 15s",
       partition_flags(),
       Operands::node},
      {"split",
       "NODE,... [NODE,...]",
       "partition the cluster into these nodes and the others",
       "graftd chaos split node0,node1",
       {{flag::endpoints, flag::duration, flag::detach, flag::id, flag::dry_run, flag::json},
        credential_flags()}},
  };
}

std::vector<Subcommand> other_subcommands() {
  return {
      {"clients",
       "lose|late|watch|lease",
       "make the nodes lose replies, apply writes late, break watches or let leases expire",
       "graftd chaos clients lose -for 30s\n"
       "graftd chaos clients watch -on node1 -seed 7",
       {{flag::on,
         flag::endpoints,
         flag::seed,
         flag::duration,
         flag::detach,
         flag::id,
         flag::dry_run,
         flag::json},
        credential_flags()}},
      {"damage",
       "KEY",
       "flip a bit in one node's copy of a value",
       "graftd chaos damage user1 -on node1",
       {{flag::on, flag::endpoints}, credential_flags()}},
      {"clear",
       "[ID...]",
       "remove the given faults; without IDs, remove all and resume paused nodes",
       "graftd chaos clear\ngraftd chaos clear 7f3a\ngraftd chaos clear -on node1",
       {{flag::on,
         flag::endpoints,
         flag::dev,
         flag::dry_run,
         flag::json,
         flag::all,
         flag::stale,
         flag::vizor},
        credential_flags(),
        {flag::records}}},
      {"status",
       "",
       "list the faults in the nodes and in this machine's kernel",
       "graftd chaos status",
       {{flag::on, flag::endpoints, flag::json}, credential_flags(), {flag::records}}},
      {"doctor",
       "",
       "check which faults this machine supports",
       "graftd chaos doctor",
       {{flag::json}}},
  };
}

// ---- Completing the parsed options ----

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
  for (const FlagSpec& spec :
       {flag::endpoints, flag::certs, flag::cacert, flag::cert, flag::key, flag::token_file}) {
    const cli::Flag* given = invocation.command.find_flag(spec.name);
    if (given == nullptr || !given->is_set()) {
      continue;
    }
    const std::string& value = given->values().front();
    if (invocation.environment(cli::env_var_for_flag(spec.name)) != value) {
      arguments.insert(arguments.end(), {fmt::format("-{}", spec.name), value});
    }
  }
  return arguments;
}

void complete_options(Options& options, Operands operands, const cli::Invocation& invocation) {
  options.subcommand = invocation.command.name();
  options.operands = invocation.operands;
  // An unset shell variable must not widen a fault to all peers, or to the whole machine.
  if (std::ranges::contains(options.operands, "")) {
    throw cli::UsageError("an argument is empty, as from an unset variable; nothing was done");
  }
  if (operands == Operands::node) {
    take_node_operand(options);
  }
  options.connection_arguments = connection_arguments(invocation);
  cli::resolve_etcdctl_flags(options.credentials, options.endpoints, invocation.environment);
  cli::require_tls_for("-on", options.target, options.credentials);
  cli::require_tls_for("-endpoints", options.endpoints, options.credentials);
  cli::require_tls_for("-vizor", options.vizor_url, options.credentials);
}

void declare_subcommand(cli::Command& chaos,
                        const Subcommand& subcommand,
                        Options& options,
                        const cli::OptionsHandler<Options>& handler) {
  cli::Command& command = chaos.add_command({.name = subcommand.name,
                                             .operands = subcommand.usage,
                                             .summary = subcommand.summary,
                                             .examples = subcommand.examples});
  for (const FlagSpec& spec : subcommand.flags | std::views::join) {
    declare_flag(command, spec, options);
  }
  command.set_action(
      [&options, handler, operands = subcommand.operands](const cli::Invocation& invocation) {
        complete_options(options, operands, invocation);
        return handler(options, invocation);
      });
}

}  // namespace

void declare_chaos(cli::Command& graftd, const cli::OptionsHandler<Options>& handler) {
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
       .shared_flags =
           {flag::endpoints.name, flag::certs.name, flag::token.name, flag::token_file.name},
       .defaults_to_help = true,
       .refuses_empty_values = true});
  Options& options = chaos.make_state<Options>();
  chaos.require_subcommand();
  for (const std::vector<Subcommand>& table :
       {process_subcommands(), netem_subcommands(), partition_subcommands(), other_subcommands()}) {
    for (const Subcommand& subcommand : table) {
      declare_subcommand(chaos, subcommand, options, handler);
    }
  }
}

}  // namespace graftd::chaos
