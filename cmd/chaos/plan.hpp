#pragma once

#include "cmd/chaos/fault.hpp"
#include "cmd/chaos/host.hpp"

#include <set>
#include <string>
#include <variant>
#include <vector>

// Pure: from a fault and what is observed to the exact commands. Nothing here runs anything.
//
// Our marks, by which we know our own work again: qdisc handles 6a00: to 6aff:, the device gc-ifb0,
// the nft table inet graftd_chaos, the iptables chains GRAFTD-CHAOS-IN and -OUT. A change puts up a
// new tree under the alternate handle, because `replace` on an old netem keeps every option that is
// not repeated.

namespace graftd::chaos {

inline constexpr std::string_view ifb_device = "gc-ifb0";
inline constexpr std::string_view nft_table = "graftd_chaos";
// prio has 16 bands and three are for the packets that no fault meets.
inline constexpr std::size_t shapings_per_device_max = 13;

struct Qdisc {
  std::string kind = "noqueue";
  std::string handle = "0:";
  bool operator==(const Qdisc&) const = default;
};

// Handle zero is the kernel's own default, which comes back by itself.
bool is_kernel_default(const Qdisc& qdisc);
bool is_ours(const Qdisc& qdisc);

// What is seen before planning.
struct ObservedState {
  Qdisc root;
  bool has_clsact = false;
  bool has_ingress = false;
  std::optional<Qdisc> ifb_root;  // the root of gc-ifb0, when that device exists
  std::vector<Fault> active;      // in this network namespace, our own by their records
};

enum class Classifier { matchall, u32, flower };

struct PlanPolicy {
  bool force = false;
  // Kernels differ in what they have; the first fitting one is taken.
  std::set<Classifier> classifiers = {Classifier::matchall, Classifier::u32, Classifier::flower};
};

struct Step {
  // probe: its failure is an answer; the next step, if_absent, runs only then.
  enum class Kind { action, probe, if_absent };
  Command command;
  Kind kind = Kind::action;
  bool operator==(const Step&) const = default;
};

struct Plan {
  std::vector<Step> steps;
  std::vector<Step> undo;
};

struct PlanError {
  ExitCode exit_code = ExitCode::conflict;
  std::string message;
};

// Whether `next` can take the place of `old` without a moment of no fault; else `old` is undone
// first.
bool can_change_in_place(const Fault& old, const Fault& next);

// An active fault of the same id is replaced; changes_in_place holds for the two.
std::variant<Plan, PlanError> plan_apply(const Fault& fault,
                                         const ObservedState& observed,
                                         const PlanPolicy& policy);

// Takes one of the active faults away and leaves the others in force.
std::vector<Step> plan_undo(const Fault& fault,
                            const ObservedState& observed,
                            const PlanPolicy& policy);

// ---- nft and iptables; for plan.cpp and clear.cpp only ----

// The whole table for these faults, as one atomic transaction that also takes the old one away.
std::string nft_script(const std::vector<Fault>& blocks);
// Takes the whole table away; succeeds when there is none.
Step nft_delete_table();

std::vector<Step> add_block_steps(const Fault& fault, const std::vector<Fault>& active);
std::vector<Step> remove_block_steps(const Fault& fault, const std::vector<Fault>& active);

// ---- tc; for plan.cpp and status.cpp only ----

// The active faults on packets that leave by the device, but for one id.
std::vector<Fault> egress_faults(const std::vector<Fault>& active,
                                 const std::string& device,
                                 const std::string& except_id);

// "6a10:4": the class of the tree at `prio` that holds the fault at this position.
std::string band_class_id(const std::string& prio_handle, std::size_t position);

std::vector<Step> add_egress_steps(const Fault& fault,
                                   const ObservedState& observed,
                                   const PlanPolicy& policy);
// What takes back put_departures, whatever of it was carried out.
std::vector<Step> rollback_egress_steps(const Fault& fault,
                                        const ObservedState& observed,
                                        const PlanPolicy& policy);
// What ends a fault that is in force.
std::vector<Step> remove_egress_steps(const Fault& fault,
                                      const ObservedState& observed,
                                      const PlanPolicy& policy);

std::vector<Step> add_ingress_steps(const Fault& fault,
                                    const ObservedState& observed,
                                    const PlanPolicy& policy);
std::vector<Step> remove_ingress_steps(const Fault& fault);
// Whether only the queue on the ifb device changes between the two.
bool can_swap_ingress_qdisc(const Fault& old, const Fault& next);

enum class Direction { egress, ingress };

// One `tc filter` without its device, its parent and what it does with a packet.
struct FilterMatch {
  Classifier classifier = Classifier::matchall;
  std::string protocol;  // ip, ipv6
  int priority = 1;
  std::vector<std::string> args;
};

// The filters that pick the packets of a reach; IPv4 at `priority`, IPv6 one after it, since one
// priority holds one protocol and one classifier.
std::vector<FilterMatch> build_filter_matches(const PacketSelector& selector,
                                              const Fault& fault,
                                              Direction direction,
                                              int priority,
                                              const std::set<Classifier>& available);

}  // namespace graftd::chaos
