#include "cmd/chaos/status.hpp"

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/plan.hpp"
#include "cmd/chaos/tool_errors.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <optional>

namespace graftd::chaos {

namespace json = boost::json;

// ---- Status of recorded faults ----

namespace {

// A snapshot of all qdiscs and nftables counters. If tc fails, error() returns the reason.
class KernelState {
 public:
  explicit KernelState(Host& host) {
    try {
      qdiscs_ = read_qdiscs(host, "");
    } catch (const Error& error) {
      error_ = error.what();
    }
    const CommandResult table =
        host.run({.argv = {"nft", "-j", "list", "table", "inet", std::string(nft_table)}});
    if (table.termination == CommandResult::Termination::exited && table.exit_status == 0) {
      block_counters_ = parse_block_counters(table.out);
    }
  }

  void fill_status(FaultStatus& status, const std::vector<Fault>& active_faults) const {
    const Fault& fault = status.record.fault;
    if (const auto* shaping = std::get_if<Shaping>(&fault.mechanism)) {
      if (fault.egress.enabled) {
        add_counters(status, find_egress_qdisc(fault, *shaping, active_faults));
      }
      if (fault.ingress.enabled && !shaping->drop_ingress) {
        add_counters(status, find_root(std::string(ifb_device)));
      }
    } else if (const auto counter = block_counters_.find(fault.id);
               counter != block_counters_.end()) {
      status.active = true;
      status.packets += counter->second;
      status.drops += counter->second;
    }
  }

  const std::vector<QdiscStats>& qdiscs() const { return qdiscs_; }

  const std::optional<std::string>& error() const { return error_; }

 private:
  const QdiscStats* find_root(const std::string& device) const {
    const auto it = std::ranges::find_if(
        qdiscs_, [&](const QdiscStats& stats) { return stats.is_root && stats.device == device; });
    return it == qdiscs_.end() ? nullptr : &*it;
  }

  const QdiscStats* find_egress_qdisc(const Fault& fault,
                                      const Shaping& shaping,
                                      const std::vector<Fault>& active) const {
    const QdiscStats* root = find_root(shaping.device);
    if (root == nullptr || shaping.seed_compatible || shaping.all_frames) {
      return root != nullptr && root->qdisc.kind == "netem" ? root : nullptr;
    }
    // The bands of the prio qdisc are in the same order as the records.
    const std::vector<Fault> siblings = egress_faults(active, shaping.device, "");
    const auto position = std::ranges::find(siblings, fault.id, &Fault::id) - siblings.begin();
    const std::string parent =
        band_class_id(root->qdisc.handle, static_cast<std::size_t>(position));
    const auto it = std::ranges::find_if(qdiscs_, [&](const QdiscStats& stats) {
      return stats.device == shaping.device && stats.parent == parent;
    });
    return it == qdiscs_.end() ? nullptr : &*it;
  }

  static void add_counters(FaultStatus& status, const QdiscStats* stats) {
    if (stats != nullptr && stats->qdisc.kind == "netem") {
      status.active = true;
      status.packets += stats->packets;
      status.drops += stats->drops;
      status.queued += stats->queued;
    }
  }

  std::vector<QdiscStats> qdiscs_;
  std::map<std::string, std::uint64_t> block_counters_;
  std::optional<std::string> error_;
};

std::vector<FaultStatus> collect_statuses(const KernelState& kernel,
                                          Host& host,
                                          const RecordStore& store) {
  std::vector<FaultStatus> statuses;
  std::vector<Fault> active;
  for (FaultRecord& record : store.load().records) {
    const bool is_local = record.network_namespace == host.network_namespace();
    if (is_local) {
      active.push_back(record.fault);
    }
    statuses.push_back({.record = std::move(record), .is_local = is_local});
  }
  for (FaultStatus& status : statuses) {
    if (status.is_local) {
      kernel.fill_status(status, active);
    }
  }
  return statuses;
}

// Returns false for the faults that have neither a netem qdisc nor an nftables rule, which are the
// only objects that KernelState reads.
bool has_counters(const Fault& fault) {
  if (const auto* shaping = std::get_if<Shaping>(&fault.mechanism)) {
    return fault.egress.enabled || !shaping->drop_ingress;
  }
  return true;
}

std::string describe_counters(const FaultStatus& status) {
  if (!status.is_local) {
    return "in another network namespace";
  }
  if (!has_counters(status.record.fault)) {
    return "kernel state and counters not available for this backend";
  }
  if (!status.active) {
    return "NOT found in the kernel (removed externally, or unreadable)";
  }
  return fmt::format(
      "matched {} packets, dropped {}, queued {}", status.packets, status.drops, status.queued);
}

ListedFault to_listed_fault(const FaultStatus& status, std::int64_t now_ms) {
  const FaultRecord& record = status.record;
  ListedFault listed{.id = record.fault.id,
                     .method = "kernel",
                     .kind = record.fault.kind,
                     .text = describe(record.fault),
                     .effect = describe_counters(status),
                     .details = {{"in_force", status.active},
                                 {"here", status.is_local},
                                 {"began_ms", record.started_ms},
                                 {"packets", status.packets},
                                 {"drops", status.drops},
                                 {"waiting", status.queued},
                                 {"undo", json::value_from(record.undo_commands)}}};
  if (!has_counters(record.fault)) {
    listed.details["in_force"] = nullptr;
  }
  if (record.expires_ms) {
    listed.left_ms = std::max<std::int64_t>(0, *record.expires_ms - now_ms);
  }
  return listed;
}

}  // namespace

FaultList list_kernel_faults(Host& host, const RecordStore& store) {
  const KernelState kernel(host);
  const std::vector<FaultStatus> statuses = collect_statuses(kernel, host, store);
  FaultList list;
  for (const FaultStatus& status : statuses) {
    list.faults.push_back(to_listed_fault(status, host.now_ms()));
  }
  if (kernel.error()) {
    list.notes.push_back("not checked for qdiscs: " + *kernel.error());
  }
  if (store.is_forbidden()) {
    list.notes.emplace_back(kernel_faults_forbidden);
  }
  for (const std::string& path : store.load().unreadable) {
    list.notes.push_back(path + " is not a valid fault record");
  }
  for (const QdiscStats& stats : kernel.qdiscs()) {
    const bool suspicious = stats.is_root && (is_ours(stats.qdisc) || stats.qdisc.kind == "netem");
    const bool recorded = std::ranges::any_of(statuses, [&](const FaultStatus& status) {
      const auto* shaping = std::get_if<Shaping>(&status.record.fault.mechanism);
      return status.is_local && shaping != nullptr &&
             (shaping->device == stats.device || stats.device == ifb_device);
    });
    if (suspicious && !recorded) {
      list.notes.push_back(fmt::format(
          "{}  {} {} without a record{}",
          stats.device,
          stats.qdisc.kind,
          stats.qdisc.handle,
          is_ours(stats.qdisc) ? "; `graftd chaos clear` removes it" : ", not created by graftd"));
    }
  }
  return list;
}

// ---- Parsing the output of tc and nft ----

namespace {

std::string get_string_or(const json::object& object,
                          std::string_view key,
                          const std::string& fallback) {
  const json::value* value = object.if_contains(key);
  return value != nullptr && value->is_string() ? json::value_to<std::string>(*value) : fallback;
}

std::uint64_t get_number_or_zero(const json::object& object, std::string_view key) {
  const json::value* value = object.if_contains(key);
  return value != nullptr && value->is_number() ? value->to_number<std::uint64_t>() : 0;
}

bool get_bool_or_false(const json::object& object, std::string_view key) {
  const json::value* value = object.if_contains(key);
  return value != nullptr && value->is_bool() && value->as_bool();
}

QdiscStats qdisc_from_json(const json::object& object, const std::string& device) {
  return {.device = get_string_or(object, "dev", device),
          .qdisc = {.kind = get_string_or(object, "kind", ""),
                    .handle = get_string_or(object, "handle", "0:")},
          .parent = get_string_or(object, "parent", ""),
          .is_root = get_bool_or_false(object, "root"),
          .packets = get_number_or_zero(object, "packets"),
          .bytes = get_number_or_zero(object, "bytes"),
          .drops = get_number_or_zero(object, "drops"),
          .queued = get_number_or_zero(object, "qlen")};
}

// Adds the packet counter of an nftables rule to the fault named in the rule's "id=" comment.
void add_rule_counter(std::map<std::string, std::uint64_t>& counters, const json::object& rule) {
  const std::string comment = get_string_or(rule, "comment", "");
  const json::value* expressions = rule.if_contains("expr");
  if (!comment.starts_with("id=") || expressions == nullptr || !expressions->is_array()) {
    return;
  }
  std::uint64_t& packets = counters[comment.substr(3)];
  for (const json::value& expression : expressions->get_array()) {
    const json::object* object = expression.if_object();
    const json::value* counter = object == nullptr ? nullptr : object->if_contains("counter");
    if (counter != nullptr && counter->is_object()) {
      packets += get_number_or_zero(counter->get_object(), "packets");
    }
  }
}

bool has_device(Host& host, std::string_view device) {
  const std::vector<std::string> devices = host.devices();
  return std::ranges::contains(devices, device);
}

}  // namespace

std::optional<std::vector<QdiscStats>> parse_qdiscs(const std::string& text,
                                                    const std::string& device) {
  boost::system::error_code error;
  const json::value value = json::parse(text, error);
  if (error || !value.is_array()) {
    return std::nullopt;
  }
  std::vector<QdiscStats> qdiscs;
  for (const json::value& item : value.get_array()) {
    if (item.is_object()) {
      qdiscs.push_back(qdisc_from_json(item.get_object(), device));
    }
  }
  return qdiscs;
}

std::map<std::string, std::uint64_t> parse_block_counters(const std::string& text) {
  std::map<std::string, std::uint64_t> counters;
  boost::system::error_code error;
  const json::value value = json::parse(text, error);
  const json::object* root = error ? nullptr : value.if_object();
  const json::value* items = root == nullptr ? nullptr : root->if_contains("nftables");
  if (items == nullptr || !items->is_array()) {
    return counters;
  }
  for (const json::value& item : items->get_array()) {
    const json::object* object = item.if_object();
    const json::value* rule = object == nullptr ? nullptr : object->if_contains("rule");
    if (rule != nullptr && rule->is_object()) {
      add_rule_counter(counters, rule->get_object());
    }
  }
  return counters;
}

std::vector<QdiscStats> read_qdiscs(Host& host, const std::string& device) {
  Command command{.argv = {"tc", "-j", "-s", "qdisc", "show"}};
  if (!device.empty()) {
    command.argv.insert(command.argv.end(), {"dev", device});
  }
  const CommandResult result = host.run(command);
  if (result.termination != CommandResult::Termination::exited || result.exit_status != 0) {
    const Diagnosis diagnosis = diagnose(command, result);
    throw Error(diagnosis.harmless ? ExitCode::not_found : diagnosis.exit_code, diagnosis.message);
  }
  const auto qdiscs = parse_qdiscs(result.out, device);
  if (!qdiscs) {
    throw Error(ExitCode::unsupported,
                "tc -j did not print JSON; iproute2 4.16 or later is required");
  }
  return *qdiscs;
}

ObservedState observe_device(Host& host, const std::string& device, std::vector<Fault> active) {
  ObservedState observed;
  observed.active = std::move(active);
  for (const QdiscStats& stats : read_qdiscs(host, device)) {
    if (stats.is_root) {
      observed.root = stats.qdisc;
    }
    observed.has_clsact = observed.has_clsact || stats.qdisc.kind == "clsact";
    observed.has_ingress = observed.has_ingress || stats.qdisc.kind == "ingress";
  }
  if (has_device(host, ifb_device)) {
    observed.ifb_root = Qdisc{};
    for (const QdiscStats& stats : read_qdiscs(host, std::string(ifb_device))) {
      if (stats.is_root) {
        observed.ifb_root = stats.qdisc;
      }
    }
  }
  return observed;
}

}  // namespace graftd::chaos
