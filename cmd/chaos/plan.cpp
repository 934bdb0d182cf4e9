#include "cmd/chaos/plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <expected>

namespace graftd::chaos {
namespace {

const Shaping* find_shaping(const Fault& fault) { return std::get_if<Shaping>(&fault.mechanism); }

bool selectors_overlap(const PacketSelector& a, const PacketSelector& b) {
  if (a.peers.empty() || b.peers.empty()) {
    return true;
  }
  return std::ranges::any_of(a.peers, [&](const Address& x) {
    return std::ranges::any_of(b.peers, [&](const Address& y) { return overlaps(x, y); });
  });
}

PlanError conflict_error(const Fault& existing, const std::string& reason) {
  return {ExitCode::conflict,
          fmt::format("{} fault {} ({}); change that fault with -id {} or remove it with: graftd "
                      "chaos clear {}",
                      reason,
                      existing.id,
                      describe(existing),
                      existing.id,
                      existing.id)};
}

std::expected<void, PlanError> validate_egress(const Fault& fault,
                                               const Shaping& shaping,
                                               const ObservedState& observed,
                                               const PlanPolicy& policy) {
  const std::vector<Fault> siblings = egress_faults(observed.active, shaping.device, fault.id);
  const bool whole_device = shaping.all_frames || shaping.seed_compatible;
  for (const Fault& other : siblings) {
    const Shaping& other_shaping = *find_shaping(other);
    const bool ports_differ = fault.port && other.port && *fault.port != *other.port;
    if (whole_device || other_shaping.all_frames || other_shaping.seed_compatible ||
        (selectors_overlap(fault.egress, other.egress) && !ports_differ)) {
      return std::unexpected(conflict_error(other, "the same packets are already affected by"));
    }
  }
  if (siblings.size() >= shapings_per_device_max) {
    return std::unexpected(
        conflict_error(siblings.front(), "a device supports at most 13 faults; the first is"));
  }
  const bool root_is_replaceable = is_ours(observed.root) || is_kernel_default(observed.root);
  const bool replaces_seed_netem = std::ranges::any_of(observed.active, [&](const Fault& active) {
    const Shaping* other_shaping = find_shaping(active);
    return active.id == fault.id && other_shaping != nullptr && other_shaping->seed_compatible;
  });
  if (shaping.seed_compatible && !is_kernel_default(observed.root) && !policy.force) {
    return std::unexpected(
        PlanError{ExitCode::conflict,
                  fmt::format("`tc qdisc add` would silently replace the root qdisc of {}, `{} "
                              "{}`: clear it first, or pass -force",
                              shaping.device,
                              observed.root.kind,
                              observed.root.handle)});
  }
  if (!root_is_replaceable && !replaces_seed_netem && !policy.force) {
    return std::unexpected(
        PlanError{ExitCode::conflict,
                  fmt::format("the root qdisc of {} is `{} {}`, which graftd did not create; "
                              "-force replaces it permanently",
                              shaping.device,
                              observed.root.kind,
                              observed.root.handle)});
  }
  return {};
}

std::expected<void, PlanError> validate_ingress(const Fault& fault,
                                                const Shaping& shaping,
                                                const ObservedState& observed) {
  bool owns_hook = false;
  for (const Fault& other : observed.active) {
    const Shaping* other_shaping = find_shaping(other);
    if (other_shaping == nullptr || !other.ingress.enabled) {
      continue;
    }
    const bool same_device = other_shaping->device == shaping.device;
    if (other.id == fault.id) {
      owns_hook = owns_hook || same_device;
    } else if (same_device || (!other_shaping->drop_ingress && !shaping.drop_ingress)) {
      return std::unexpected(conflict_error(other, "incoming packets are already affected by"));
    }
  }
  if ((observed.has_clsact && !owns_hook) || observed.has_ingress) {
    return std::unexpected(PlanError{
        ExitCode::conflict,
        fmt::format(
            "{} has another program's `{}` hook (often Cilium or a traffic meter), which clearing "
            "the fault would also remove; inject an egress fault on the peer instead",
            shaping.device,
            observed.has_ingress ? "ingress" : "clsact")});
  }
  return {};
}

void append(std::vector<Step>& steps, std::vector<Step> extra) {
  steps.insert(steps.end(), extra.begin(), extra.end());
}

// For an in-place change of a tc fault, returns the steps that remove those parts of the old fault
// that the new fault's steps would not replace.
std::vector<Step> remove_obsolete_steps(const Fault& fault,
                                        const ObservedState& observed,
                                        const PlanPolicy& policy) {
  const auto old = std::ranges::find(observed.active, fault.id, &Fault::id);
  if (old == observed.active.end() || find_shaping(fault) == nullptr) {
    return {};
  }
  Fault obsolete = *old;
  obsolete.egress.enabled = old->egress.enabled && !fault.egress.enabled;
  obsolete.ingress.enabled = old->ingress.enabled && !can_swap_ingress_qdisc(*old, fault);
  return plan_undo(obsolete, observed, policy);
}

}  // namespace

bool is_kernel_default(const Qdisc& qdisc) { return qdisc.handle == "0:"; }

bool is_ours(const Qdisc& qdisc) {
  return qdisc.handle.size() == 5 && qdisc.handle.starts_with("6a") && qdisc.handle[4] == ':';
}

bool can_change_in_place(const Fault& old, const Fault& next) {
  const Shaping* before = find_shaping(old);
  const Shaping* after = find_shaping(next);
  if (before != nullptr && after != nullptr) {
    return before->device == after->device;
  }
  return before == nullptr && after == nullptr;
}

std::expected<Plan, PlanError> plan_apply(const Fault& fault,
                                          const ObservedState& observed,
                                          const PlanPolicy& policy) {
  if (const Shaping* shaping = find_shaping(fault)) {
    std::expected<void, PlanError> valid;
    if (fault.egress.enabled) {
      valid = validate_egress(fault, *shaping, observed, policy);
    }
    if (valid && fault.ingress.enabled) {
      valid = validate_ingress(fault, *shaping, observed);
    }
    if (!valid) {
      return std::unexpected(valid.error());
    }
  }
  Plan plan;
  plan.steps = remove_obsolete_steps(fault, observed, policy);
  if (find_shaping(fault) == nullptr) {
    append(plan.steps, add_block_steps(fault, observed.active));
    plan.undo = remove_block_steps(fault, observed.active);
    return plan;
  }
  if (fault.ingress.enabled) {
    append(plan.undo, remove_ingress_steps(fault));
  }
  if (fault.egress.enabled) {
    append(plan.steps, add_egress_steps(fault, observed, policy));
    append(plan.undo, rollback_egress_steps(fault, observed, policy));
  }
  if (fault.ingress.enabled) {
    append(plan.steps, add_ingress_steps(fault, observed, policy));
  }
  return plan;
}

std::vector<Step> plan_undo(const Fault& fault,
                            const ObservedState& observed,
                            const PlanPolicy& policy) {
  if (find_shaping(fault) == nullptr) {
    return remove_block_steps(fault, observed.active);
  }
  std::vector<Step> steps;
  if (fault.ingress.enabled) {
    append(steps, remove_ingress_steps(fault));
  }
  if (fault.egress.enabled) {
    append(steps, remove_egress_steps(fault, observed, policy));
  }
  return steps;
}

}  // namespace graftd::chaos
