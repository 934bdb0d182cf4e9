#pragma once

#include "cmd/chaos/fault_record.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/plan.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::chaos {

// A fault by its record, and what the kernel says about it.
struct FaultStatus {
  FaultRecord record;
  bool is_local = true;       // in this network namespace
  bool active = false;        // seen in the kernel, not only in the record
  std::uint64_t packets = 0;  // that met it
  std::uint64_t drops = 0;
  std::uint64_t queued = 0;
};

std::vector<FaultStatus> read_status(Host& host, const RecordStore& store);

ExitCode show_status(Host& host, const RecordStore& store, const Output& output);

// One line of `tc -j -s qdisc show`.
struct QdiscStats {
  std::string device;
  Qdisc qdisc;
  std::string parent;
  bool is_root = false;
  std::uint64_t packets = 0;
  std::uint64_t bytes = 0;
  std::uint64_t drops = 0;
  std::uint64_t queued = 0;  // packets in the queue now
};

// Nothing when it is not what tc prints. `device` fills in what tc leaves out.
std::optional<std::vector<QdiscStats>> parse_qdiscs(const std::string& json,
                                                    const std::string& device);

// Packets stopped by each fault, by its id, from `nft -j list table inet graftd_chaos`.
std::map<std::string, std::uint64_t> parse_block_counters(const std::string& json);

// Throws ChaosError when tc is missing or does not answer. Empty device: all of them.
std::vector<QdiscStats> read_qdiscs(Host& host, const std::string& device);

// What the planner needs to know about a device.
ObservedState observe_device(Host& host, const std::string& device, std::vector<Fault> active);

}  // namespace graftd::chaos
