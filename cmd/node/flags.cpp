#include "cmd/node/options.hpp"
#include "cmd/subcommands.hpp"

#include <array>

namespace graftd {

namespace {

constexpr std::array<NodeFlag, 21> flags = {{
    {"config",
     "FILE",
     "read flags from FILE, one name = value per line, without dashes; the command line and the "
     "environment take precedence"},
    {"data-dir", "DIR", "the data directory; the DATA-DIR argument takes precedence"},
    {"id", "NAME", "name of this node, unique in its cluster and stored in the data directory"},
    {"haddr",
     "HOST:PORT",
     "client address, for HTTP and gRPC (default 127.0.0.1:11000; with -certs or -insecure, port "
     "11000 on all interfaces)"},
    {"http-threads",
     "N",
     "threads that serve HTTP in addition to the main thread, 0 to 64 (default: a quarter of the "
     "cores, at most 4)"},
    {"raddr",
     "HOST:PORT",
     "peer address to advertise for Raft traffic (default 127.0.0.1:12000; with -certs or "
     "-insecure, port 12000 on the local IPv4 address used to reach -join, or else on the first "
     "local IPv4 address)"},
    {"join",
     "HOST:PORT,...",
     "join the cluster of the members at these client addresses (default: bootstrap a new "
     "cluster)"},
    {"peers",
     "HOST:PORT,...",
     "client addresses of all initial members, including this one, identical on every node; one "
     "bootstraps the cluster and the others join it"},
    {"certs",
     "DIR",
     "enable TLS on both ports, using this node's directory from `graftd cert new`; with "
     "-insecure, also allow plaintext connections in both directions"},
    {"join-timeout", "TIME", "how long to keep trying to join a cluster (default 20s)"},
    {"vizor",
     "URL",
     "send events to vizor (the web UI) at http://host:8090 or https://NAME:TOKEN@host:8090"},
    {"events",
     "FILE",
     "write events to FILE, or to standard output if FILE is -; SIGHUP reopens the file (default: "
     "no events are written)"},
    {"trace",
     "off|core|full",
     "which events go to -events and -vizor: off, core, or full, which includes every Raft message "
     "(default core)"},
    {"preset",
     "normal|slow-motion",
     "normal, or slow-motion for teaching: elections after 5 to 10 s, and -trace full"},
    {"election-timeout",
     "TIME",
     "start an election after a random time between TIME and twice TIME without a leader (default "
     "500ms)"},
    {"heartbeat", "TIME", "interval between the leader's heartbeats (default 100ms)"},
    {"remove-unreachable-after",
     "TIME",
     "remove a voter that has been unreachable for TIME, if the other voters form a quorum without "
     "it (default: never)"},
    {"disk-stall-timeout",
     "TIME",
     "step down as leader if a disk write takes longer than TIME and a quorum of the other members "
     "is faster (default 1.5s)"},
    {"snapshot-interval",
     "TIME",
     "how often to check whether -snapshot-threshold has been reached (default 2m)"},
    {"log-level",
     "trace|debug|info|warn|error",
     "minimum level of the log on standard error: trace, debug, info, warn or error (default "
     "info)"},
    {"log-format",
     "text|json",
     "text, or json for one object per line with one key per field (default text)"},
}};

constexpr const char* examples =
    "graftd node -id node0 ~/node0\n"
    "graftd node -id node1 -insecure -join node0:11000 ~/node1\n"
    "graftd node -id node2 -haddr 127.0.0.1:11002 -raddr 127.0.0.1:12002 \\\n"
    "    -join 127.0.0.1:11000 /tmp/node2";

constexpr std::string_view no_memory =
    "there is no in-memory mode; every node needs a data directory: graftd node -id node0 ~/node0";
constexpr std::string_view by_peers =
    "list all initial members in -peers, identically on every node; one of them bootstraps the "
    "cluster";
constexpr std::string_view by_certs =
    "enable TLS with -certs DIR, a directory with ca.crt, tls.crt and tls.key; `graftd cert new` "
    "creates it";

}  // namespace

std::span<const NodeFlag> node_flags() { return flags; }

Manual node_manual() {
  return {
      .name = "node",
      .operands = "-id ID [flags] DATA-DIR",
      .summary = "run a member of the Raft-replicated key-value store",
      .flags = node_flag_texts(),
      .notes = {{"Settings",
                 "every flag can also be set in the environment (GRAFTD_HADDR for -haddr) or in "
                 "the -config file (haddr = 0.0.0.0:11000). The command line takes precedence, "
                 "then the environment. Sizes are in bytes, or have the suffix KiB, MiB or GiB."}},
      .examples = examples,
      .commands = {{.name = "check",
                    .operands = "-id ID [flags] DATA-DIR",
                    .summary = "run preflight checks without starting the node",
                    .flags = check_flag_texts(),
                    .examples = "graftd node check -id node0 ~/node0"}},
      .lacks = {{"-dev", no_memory},
                {"-bootstrap", by_peers},
                {"-bootstrap-expect", by_peers},
                {"-cert-file", by_certs},
                {"-key-file", by_certs},
                {"-trusted-ca-file", by_certs},
                {"-client-cert-auth", by_certs},
                {"-encrypt", by_certs}}};
}

}  // namespace graftd
