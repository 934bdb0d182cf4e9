#pragma once

#include "cmd/chaos/fault.hpp"
#include "cmd/chaos/host.hpp"

#include <expected>
#include <set>
#include <string>
#include <vector>

// Plans the tc, ip and nft commands that inject and undo a fault. These are pure
// functions of the fault and the observed kernel state; they run nothing.
//
//  * Outgoing tc faults share a prio root qdisc on their device. Each fault has one band with a
//    netem qdisc, and filters steer the matching packets into that band. With -all-frames or
//    -seed-compatible, netem itself is the root qdisc.
//  * Incoming packets cannot be queued on their own device, so a filter on a clsact qdisc redirects
//    them to an ifb device whose root qdisc is netem.
//  * Partitions are rules in one nftables table.
//
// graftd recognizes its own objects by name: the qdisc handles 6a00: to 6aff:, the device gc-ifb0,
// and the nftables table `inet graftd_chaos`. A change builds a new qdisc tree under an alternate
// handle, because `tc qdisc replace` on an existing netem keeps every option that the command does
// not repeat.

namespace graftd::chaos {

// The name of the ifb (intermediate functional block) device that graftd creates so that netem can
// queue incoming packets.
inline constexpr std::string_view ifb_device = "gc-ifb0";
// The name of the nftables table, in the inet family, that holds the rules of all nft partitions.
inline constexpr std::string_view nft_table = "graftd_chaos";
// The maximum number of outgoing tc faults on one device. A prio qdisc has at most 16 bands, and
// three of them carry the unaffected packets.
inline constexpr std::size_t shapings_per_device_max = 13;

// A tc queuing discipline, identified by its type and handle.
struct Qdisc {
  std::string kind = "noqueue";  // For example "netem" or "prio".
  std::string handle = "0:";     // For example "6a10:".
  bool operator==(const Qdisc&) const = default;
};

// Returns true if `qdisc` is the default that the kernel attached (handle "0:"). Replacing such a
// qdisc is safe, because the kernel restores it when the replacement is deleted.
bool is_kernel_default(const Qdisc& qdisc);
// Returns true if the handle of `qdisc` is in the range that graftd uses, 6a00: to 6aff:.
bool is_ours(const Qdisc& qdisc);

// The input of planning: the qdiscs of the fault's network device and the faults that are already
// active. Firewall faults use only `active`.
struct ObservedState {
  Qdisc root;                     // The device's root qdisc.
  bool has_clsact = false;        // The device has a clsact qdisc.
  bool has_ingress = false;       // The device has an ingress qdisc.
  std::optional<Qdisc> ifb_root;  // The root qdisc of graftd's ifb device, if the device exists.
  std::vector<Fault> active;      // The recorded faults of this network namespace, oldest first.
};

// The tc classifiers (filter types) that can select a fault's packets. A kernel may lack some.
enum class Classifier { matchall, u32, flower };

// Limits the tc commands that plan_apply() and plan_undo() may choose.
struct PlanPolicy {
  bool force = false;  // Allow replacing a root qdisc that graftd did not create.
  // The classifiers that the planner may use. The caller removes those that the kernel lacks.
  std::set<Classifier> classifiers = {Classifier::matchall, Classifier::u32, Classifier::flower};
};

// One command of a plan.
struct Step {
  Command command;
  bool operator==(const Step&) const = default;
};

// The commands that inject a fault, and the commands that roll the injection back.
struct Plan {
  std::vector<Step> steps;
  std::vector<Step> undo;  // Valid even if only some of `steps` ran.
};

// The reason why a fault is refused, such as a conflict with another fault or qdisc.
struct PlanError {
  ExitCode exit_code = ExitCode::conflict;
  std::string message;
};

// Returns true if plan_apply() can change the active fault `old` into `next` directly: both use tc
// on the same device, or both use nftables. Otherwise the caller must undo `old` first.
bool can_change_in_place(const Fault& old, const Fault& next);

// Returns the plan that injects `fault`, or a PlanError if the fault conflicts with an active fault
// or with another program's qdisc. An active fault with the same ID is replaced, which requires
// that can_change_in_place() is true for the two.
std::expected<Plan, PlanError> plan_apply(const Fault& fault,
                                          const ObservedState& observed,
                                          const PlanPolicy& policy);

// Returns the steps that remove the active fault `fault` and keep the other faults in `observed`.
// The result is empty if there is nothing left to remove.
std::vector<Step> plan_undo(const Fault& fault,
                            const ObservedState& observed,
                            const PlanPolicy& policy);

// ---- nftables (plan_nft.cpp); used only by plan.cpp and clear.cpp ----

// Returns an `nft -f` script that atomically replaces graftd's table with one that holds the rules
// of `blocks`. Requires: the mechanism of every fault in `blocks` is a FirewallBlock.
std::string nft_script(const std::vector<Fault>& blocks);
// Returns the step that deletes graftd's nftables table. The step succeeds if there is no table.
Step nft_delete_table();

// Returns the nft steps that inject the firewall fault `fault` while keeping the other faults in
// `active`.
std::vector<Step> add_block_steps(const Fault& fault, const std::vector<Fault>& active);
// Returns the nft steps that remove the firewall fault `fault` while keeping the other faults in
// `active`.
std::vector<Step> remove_block_steps(const Fault& fault, const std::vector<Fault>& active);

// ---- tc (plan_tc.cpp); used only by plan.cpp and status.cpp ----

// Returns the tc faults in `active` that affect the outgoing packets of `device`, in their original
// order and without the fault whose ID is `except_id`.
std::vector<Fault> egress_faults(const std::vector<Fault>& active,
                                 const std::string& device,
                                 const std::string& except_id);

// Returns the tc class ID for the packets of one fault. The prio qdisc `prio_handle` has one class
// (band) per fault, after classes 1 to 3 for unaffected packets. `position` is the fault's index
// among the device's outgoing faults. For example, ("6a10:", 0) yields "6a10:4".
std::string band_class_id(const std::string& prio_handle, std::size_t position);

// Returns the tc steps that apply `fault` to outgoing packets. They replace the device's root qdisc
// with one that also contains the other active faults. Requires: `fault` has a Shaping mechanism.
std::vector<Step> add_egress_steps(const Fault& fault,
                                   const ObservedState& observed,
                                   const PlanPolicy& policy);
// Returns the tc steps that roll back add_egress_steps(), even if only some of its steps ran. Pass
// the same arguments, with the state observed before the injection. Other faults stay active, but
// an earlier fault with the same ID is not restored.
std::vector<Step> rollback_egress_steps(const Fault& fault,
                                        const ObservedState& observed,
                                        const PlanPolicy& policy);
// Returns the tc steps that remove the active `fault` from outgoing packets and keep the device's
// other faults. The result is empty if the fault's root qdisc has been removed or replaced by
// another program.
std::vector<Step> remove_egress_steps(const Fault& fault,
                                      const ObservedState& observed,
                                      const PlanPolicy& policy);

// Returns the tc and ip steps that apply `fault` to incoming packets: a clsact qdisc with filters
// that drop the packets or redirect them to netem on the ifb device. Requires: `fault` has a
// Shaping mechanism.
std::vector<Step> add_ingress_steps(const Fault& fault,
                                    const ObservedState& observed,
                                    const PlanPolicy& policy);
// Returns the commands that stop the tc fault `fault` from affecting incoming packets. They delete
// the device's clsact qdisc, which holds the fault's filters, and the virtual ifb device if the
// fault redirects packets to it.
std::vector<Step> remove_ingress_steps(const Fault& fault);
// Returns true if the fault `old` can be changed into `next` by replacing only the netem qdisc for
// incoming packets. This requires that both redirect the same packets to the ifb device, the
// virtual device that holds this qdisc.
bool can_swap_ingress_qdisc(const Fault& old, const Fault& next);

// The direction of packets as seen from this machine: outgoing (egress) or incoming (ingress).
enum class Direction { egress, ingress };

// The matching part of one `tc filter add` command, without the device, parent and action.
struct FilterMatch {
  Classifier classifier = Classifier::matchall;
  std::string protocol;           // "ip" or "ipv6".
  int priority = 1;               // The filter's `prio`; lower values are tried first.
  std::vector<std::string> args;  // The classifier's name and its match arguments.
};

// Returns the match arguments of the tc filters that select the packets sent to (egress) or
// received from (ingress) the peers in `selector`. If `fault.port` is set, only that port matches.
// `available` lists the tc classifiers to choose from. IPv4 filters get `priority` and IPv6 filters
// `priority` + 1, because tc allows only one protocol per priority.
std::vector<FilterMatch> build_filter_matches(const PacketSelector& selector,
                                              const Fault& fault,
                                              Direction direction,
                                              int priority,
                                              const std::set<Classifier>& available);

}  // namespace graftd::chaos
