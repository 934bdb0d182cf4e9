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
namespace graftd {

enum class Grade : std::uint8_t { ok, warning, error };

struct Finding {
  Grade grade = Grade::ok;
  std::string sentence;  // with what to do, unless all is well
};

using Findings = std::vector<Finding>;

// Whether what others are told leads here, and from where.
Findings check_addresses(const NodeOptions& options);
// Whether both ports can be listened at.
Findings check_ports(const NodeOptions& options);
// Whether the folder of -certs is of this node. The parts after it call others with it.
Findings check_certificates(const NodeOptions& options);
// Rights, space, who uses it, and whether a node could start with what it holds.
Findings check_directory(const NodeOptions& options);
// Whoever gives a wrong directory, such as a home, founds a node among its files. Says so when it
// holds no node yet but files of others; empty when all is well, and when it cannot be read.
std::string foreign_files_sentence(const std::string& directory);
// How long a commit waits for the disk.
Findings check_disk(const NodeOptions& options);
// Whether the clock is kept right.
Findings check_clock();
// Whom -join and -peers name: who answers, of which cluster, and at what time.
Findings check_members(const NodeOptions& options);
Findings check_files(const NodeOptions& options);
// Whether events come to where -events and -vizor want them.
Findings check_events(const NodeOptions& options);

// How long syncs took, each after 4 KiB were added to a file without a name in that directory.
// Nothing when there can be none; errno says why.
std::optional<std::vector<Duration>> measure_syncs(const std::string& directory,
                                                   std::size_t count_max,
                                                   Duration time_max);
Finding judge_syncs(std::vector<Duration> syncs, Duration election_timeout);

// Prints a line for each finding. Returns the exit code: 1 when the node could not start or work.
int check_node(const NodeOptions& options);

}  // namespace graftd
