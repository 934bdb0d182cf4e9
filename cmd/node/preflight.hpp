#pragma once

#include "cmd/node/options.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// `graftd node check`: what would hinder a node on this machine, before it is started. Each part
// looks at one thing and leaves nothing behind.
namespace graftd::node {

enum class Severity : std::uint8_t { ok, warning, error };

struct Finding {
  Severity severity = Severity::ok;
  std::string message;  // with what to do, unless all is well
};

using Findings = std::vector<Finding>;

// Whether what others are told leads here, and from where.
Findings check_addresses(const Options& options);
// Whether both ports can be listened at.
Findings check_ports(const Options& options);
// Whether the folder of -certs is of this node. The parts after it call others with it.
Findings check_certificates(const Options& options);
// Rights, space, who uses it, and whether a node could start with what it holds.
Findings check_directory(const Options& options);
// Whoever gives a wrong directory, such as a home, founds a node among its files. Says so when it
// holds no node yet but files of others; empty when all is well, and when it cannot be read.
std::string unrelated_files_message(const std::string& directory);
// How long a commit waits for the disk.
Findings check_disk(const Options& options);
// Whether the clock is kept right.
Findings check_clock();
// Whom -join and -peers name: who answers, of which cluster, and at what time.
Findings check_members(const Options& options);
Findings check_fd_limit(const Options& options);
// Whether events come to where -events and -vizor want them.
Findings check_events(const Options& options);

// How long syncs took, each after 4 KiB were added to a file without a name in that directory.
// Nothing when there can be none; errno says why.
std::optional<std::vector<Duration>> measure_fsync_latencies(const std::string& directory,
                                                             std::size_t count_max,
                                                             Duration time_max);
Finding evaluate_fsync_latencies(std::vector<Duration> latencies, Duration election_timeout);

// Prints a line for each finding. Returns the exit code: 1 when the node could not start or work.
int run_preflight_checks(const Options& options);

}  // namespace graftd::node
