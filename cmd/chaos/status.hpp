#pragma once

#include "cmd/chaos/fault_record.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/chaos/plan.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::chaos {

// The state of one recorded kernel fault: its record and the counters that the kernel reports.
struct FaultStatus {
  FaultRecord record;
  bool is_local = true;  // The fault is in the caller's network namespace.
  // The fault's netem qdisc or nftables rule was found in the kernel. Always false for tc
  // partitions of incoming packets only, whose state is not read.
  bool active = false;
  std::uint64_t packets = 0;  // Packets that netem sent or that an nftables rule blocked.
  std::uint64_t drops = 0;    // Packets dropped.
  std::uint64_t queued = 0;   // Packets currently in netem's queue.
};

// An active fault of any kind, as `chaos status` shows it.
struct ListedFault {
  std::string id{};                       // Empty for a process fault.
  std::string method;                     // "kernel", "in-process" or "process".
  std::string kind;                       // For example "delay".
  std::string node{};                     // Empty for a kernel fault.
  std::string text;                       // "delay 200ms to 192.168.0.11 on eth0"
  std::optional<std::int64_t> left_ms{};  // nullopt if the fault stays until it is cleared.
  std::string effect;                     // The counters, or why there are none.
  boost::json::object details{};          // Further fields for -json.
};

struct FaultList {
  std::vector<ListedFault> faults;
  std::vector<std::string> notes;  // One line for each reason why `faults` may be incomplete.
};

// The note for a user who may not read the records.
inline constexpr const char* kernel_faults_forbidden =
    "not checked for kernel faults: their records belong to another user; run the command as root";

// Returns the recorded kernel faults of this machine with their counters. The notes include the
// netem and graftd root qdiscs that have no record.
FaultList list_kernel_faults(Host& host, const RecordStore& store);

// One qdisc and its counters, from the output of `tc -j -s qdisc show`.
struct QdiscStats {
  std::string device;
  Qdisc qdisc;
  std::string parent;  // The parent's class ID; empty for a root qdisc.
  bool is_root = false;
  std::uint64_t packets = 0;  // Packets sent.
  std::uint64_t bytes = 0;    // Bytes sent.
  std::uint64_t drops = 0;    // Packets dropped.
  std::uint64_t queued = 0;   // Packets currently in the queue.
};

// Parses the output of `tc -j -s qdisc show`. Returns nullopt if `json` is not a JSON array.
// `device` is used for entries without a device name, which tc omits when asked for one device.
std::optional<std::vector<QdiscStats>> parse_qdiscs(const std::string& json,
                                                    const std::string& device);

// Parses the output of `nft -j list table inet graftd_chaos` and returns the number of blocked
// packets by fault ID. The result is empty if `json` is malformed.
std::map<std::string, std::uint64_t> parse_block_counters(const std::string& json);

// Runs tc and returns the qdiscs of `device`, or of all devices if `device` is empty. Throws Error
// if tc is missing, fails or does not print JSON; the exit code is not_found for an unknown device.
std::vector<QdiscStats> read_qdiscs(Host& host, const std::string& device);

// Runs tc to read the qdiscs of `device` and of graftd's ifb device (the virtual device that shapes
// incoming packets). Returns them together with the recorded faults `active`, as the input for
// plan_apply() and plan_undo(). Throws Error if tc fails.
ObservedState observe_device(Host& host, const std::string& device, std::vector<Fault> active);

}  // namespace graftd::chaos
