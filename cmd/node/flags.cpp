#include "cmd/node/options.hpp"
#include "cmd/subcommands.hpp"

#include <array>

namespace graftd {

namespace {

constexpr std::array<NodeFlag, 21> flags = {{
    {"config",
     "FILE",
     "a file with more flags, one a line without dashes: name = value; what the command line or "
     "the environment says counts more"},
    {"data-dir", "DIR", "the same as <data-dir>, which counts more"},
    {"id", "NAME", "name of this node, unique in its cluster; it is kept in the data directory"},
    {"haddr",
     "HOST:PORT",
     "where HTTP is served (default 127.0.0.1:11000; with -certs or -insecure that port of all "
     "addresses)"},
    {"http-threads",
     "N",
     "threads that serve HTTP beside the replica's, 0 to 64 (default: a quarter of the cores, at "
     "most 4)"},
    {"raddr",
     "HOST:PORT",
     "where peers reach this node (default 127.0.0.1:12000; with -certs or -insecure that port at "
     "the IPv4 address that leads to -join, or at the first)"},
    {"join",
     "HOST:PORT,...",
     "HTTP addresses of members: join their cluster; without it a new one is founded"},
    {"peers",
     "HOST:PORT,...",
     "HTTP addresses of all first members, this one too, the same on every node: one of them "
     "founds the cluster, the others join"},
    {"certs",
     "DIR",
     "speak TLS on both ports, with this node's folder of `graftd cert new`; with -insecure also "
     "serve and call those who speak none"},
    {"join-timeout", "TIME", "how long to try to become a member (default 20s)"},
    {"vizor",
     "URL",
     "send events to this vizor: http://host:8090, or https://NAME:TOKEN@host:8090"},
    {"events",
     "FILE",
     "write events to this file, or to standard output: -; SIGHUP opens the file anew (default: no "
     "events are written)"},
    {"trace",
     "off|core|full",
     "events told where they were asked for: off, core or full (default core)"},
    {"preset",
     "normal|slow-motion",
     "normal, or slow-motion for teaching: 5 to 10 s timers, full trace"},
    {"election-timeout",
     "TIME",
     "an election starts after 1 to 2 times this without a leader (default 500ms)"},
    {"heartbeat", "TIME", "how often a leader is heard (default 100ms)"},
    {"drop-dead-after",
     "TIME",
     "remove a voter that has not been heard for so long, when the others are a majority without "
     "it (default: never)"},
    {"disk-stall", "TIME", "a leader whose disk takes longer gives up (default 1.5s)"},
    {"snapshot-interval",
     "TIME",
     "how often to look whether a snapshot is worth while (default 2m)"},
    {"log-level",
     "trace|debug|info|warn|error",
     "what is told on standard error: trace, debug, info, warn or error (default info)"},
    {"log-format",
     "text|json",
     "text, or json: an object a line with time, level, node and msg (default text)"},
}};

constexpr const char* examples =
    "graftd node -id node0 ~/node0\n"
    "graftd node -id node1 -insecure -join node0:11000 ~/node1\n"
    "graftd node -id node2 -haddr 127.0.0.1:11002 -raddr 127.0.0.1:12002 \\\n"
    "    -join 127.0.0.1:11000 /tmp/node2";

constexpr std::string_view no_memory =
    "every node keeps its data in a directory: graftd node -id node0 ~/node0";
constexpr std::string_view by_peers =
    "-peers names all first members, the same on each, and one of them founds the cluster";
constexpr std::string_view by_certs =
    "TLS takes one flag, -certs DIR: a folder with ca.crt, tls.crt and tls.key, as `graftd cert "
    "new` makes it";

}  // namespace

std::span<const NodeFlag> node_flags() { return flags; }

Manual node_manual() {
  return {.name = "node",
          .operands = "-id ID [flags] DATA-DIR",
          .summary = "a member of the Raft-replicated key-value store",
          .flags = node_flag_texts(),
          .notes = {{"Settings",
                     "every flag is also read from the environment, -haddr from GRAFTD_HADDR, and "
                     "from the file that -config names: haddr = 0.0.0.0:11000. The command line "
                     "counts most, then the environment."}},
          .examples = examples,
          .commands = {{.name = "check",
                        .operands = "-id ID [flags] DATA-DIR",
                        .summary = "tell what would hinder such a node, and start nothing",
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
