#pragma once

#include "cmd/node/options/options.hpp"
#include "core/base/types.hpp"

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

// `graftd node check` and `graftd etcd check`: find problems that would keep a node from starting
// or working on this machine. Each check_*() function examines one aspect, may block, and leaves no
// files behind.
namespace graftd::node {

// How serious the result of a preflight check is. Only `error` makes `graftd node check` fail.
enum class Severity : std::uint8_t { ok, warning, error };

// One result of a preflight check, printed as one line.
struct Finding {
  Severity severity = Severity::ok;
  std::string message;  // For the operator. A warning or error also says what to do.
};

// The results of one preflight check; empty if the check does not apply.
using Findings = std::vector<Finding>;

// Checks that the advertised peer and client addresses resolve and belong to this machine, and that
// they are not loopback if -join or -peers lists another machine.
Findings check_addresses(const Options& options);
// Checks that the TCP addresses to listen on can be bound. Returns one finding for each.
Findings check_ports(const Options& options);
// Checks that the -certs directory holds a certificate for this node that is not about to expire
// and covers its client address, and that other users cannot read its key. Of separate files,
// checks that they load and when they expire. Also installs the certificate as the process's
// credentials, which later checks use to contact other nodes.
Findings check_certificates(const Options& options);
// Checks the data directory: its permissions, that no other process has locked it, that a node
// could start on its contents, and the free disk space. Of etcd's data, even while etcd runs,
// checks that it can be converted.
Findings check_directory(const Options& options);
// Returns a warning if `directory` contains other files but no node data, which suggests a wrong
// path such as a home directory. Returns nullopt otherwise, or if the directory cannot be read.
std::optional<std::string> unrelated_files_warning(const std::string& directory);
// Measures the fsync latency of the data directory's disk for up to 2 s, and rates it against the
// election timeout.
Findings check_disk(const Options& options);
// Reports the quota, and warns if a store of that size would not fit in memory.
Findings check_memory(const Options& options);
// Checks whether the kernel reports the system clock as synchronized. An unsynchronized clock is
// only a warning.
Findings check_clock();
// Checks that a graftd node responds at each address in -join and -peers, and that its clock is
// within 500 ms of the local one. For a new node, also checks that no member already uses its name
// or peer address.
Findings check_members(const Options& options);
// Raises the process's open file limit as a node would, and warns if the limit still restricts the
// number of client connections.
Findings check_fd_limit(const Options& options);
// Checks that the -events file is writable and that the -vizor URL responds. Returns no findings if
// neither is set.
Findings check_events(const Options& options);

// Repeatedly appends 4 KiB to a temporary file in `directory` and calls fdatasync(). Returns the
// latency of each append, stopping after `count_max` samples or `time_max`. Fails if the file
// cannot be created or written.
std::expected<std::vector<Duration>, std::error_code> measure_fsync_latencies(
    const std::string& directory, std::size_t count_max, Duration time_max);
// Rates measured fsync latencies: an error if the median exceeds half of `election_timeout`, and a
// warning if the maximum does or if the median exceeds 10 ms. Requires: `latencies` is not empty.
Finding evaluate_fsync_latencies(std::vector<Duration> latencies, Duration election_timeout);

// Prints one line per finding to standard output. Returns false if one is an error.
bool print_findings(std::string_view check_name, const Findings& findings, bool as_json);

// Runs all preflight checks and prints one line per finding to standard output, beginning with
// `flag_findings`. Returns the exit
// code: 1 if any finding is an error, otherwise 0.
int run_preflight_checks(const Options& options, Findings flag_findings = {});

}  // namespace graftd::node
