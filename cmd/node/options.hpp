#pragma once

#include "cmd/cli/command_spec.hpp"
#include "cmd/logging/log.hpp"
#include "core/host_port.hpp"
#include "core/replica/options.hpp"
#include "core/types.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace graftd::tls {
class Certificates;
}

namespace graftd::node {

// A variable of the seed that is accepted, so that its scripts keep working, and means nothing:
// followers are told of a commit with the next message, and that is not put off.
struct LegacySettings {
  std::optional<Duration> commit_timeout;
};

// All that `graftd node` was told: flags, then environment, then defaults; checked.
struct Options {
  bool json = false;  // of a check: an object a line
  NodeId id;          // empty only with force_new_cluster: the directory knows it
  HostPort http_listen = {"127.0.0.1", 11000};
  // What others are told. `raft_listen` is where the peer port is opened: the same port, on the
  // same address when that belongs to this machine, else on 0.0.0.0.
  HostPort http_advertised;
  HostPort raft_advertised;
  HostPort raft_listen;
  bool insecure = false;          // the network is trusted
  bool client_cert_auth = false;  // every TLS handshake on the client port needs a certificate
  bool loopback_only = true;      // it is not, and there are no certificates
  // Names with a dot under which browsers may reach this node (net/http/origin_check.hpp).
  std::vector<std::string> allowed_hosts;
  // That this process can have open at once; HTTP clients leave some to the others.
  std::size_t open_files_max = 65536;
  // That serve HTTP beside the replica's loop; 0: the loop does it.
  std::size_t http_threads = 0;

  std::string certs_directory;                      // a folder; empty: no TLS
  std::shared_ptr<tls::Certificates> certificates;  // what it holds, once the node runs

  std::vector<HostPort> join;   // empty: found a cluster, or go on with the one on the disk
  std::vector<HostPort> peers;  // of all first members, this one too; the same on every node
  Duration join_timeout = std::chrono::seconds(20);

  bool learner = false;             // join to follow, never to vote
  bool force_new_cluster = false;   // go on alone with what the directory holds
  std::uint64_t bump_revision = 0;  // BumpRevision::by, for force_new_cluster
  std::string vizor_url;            // empty: none
  std::string events_file;          // "-": standard output; empty: none
  bool chaos = false;               // faults may be ordered over HTTP
  logging::Level log_level = logging::Level::info;
  logging::Format log_format = logging::Format::text;
  std::string data_directory;

  // Election, heartbeat, trace and limits. `seed` is drawn by the caller.
  replica::Options replica;
  LegacySettings legacy;

  // For the user: things that were decided for them ("no other address than loopback found").
  std::vector<std::string> warnings;
};

// Adds `node` and `node check` to the command tree. After the options are validated, the first runs
// `run` and the second `check`.
void declare_command(cli::Command& graftd,
                     cli::OptionsHandler<Options> run,
                     cli::OptionsHandler<Options> check);

}  // namespace graftd::node
