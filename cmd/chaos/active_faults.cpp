#include "cmd/chaos/active_faults.hpp"

#include "cmd/chaos/node_faults.hpp"
#include "cmd/chaos/signals.hpp"
#include "cmd/chaos/status.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/terminal/output.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>

namespace graftd::chaos {
namespace {

bool covers_kernel(const Options& options) {
  return options.target.empty() || options.target == target_local;
}

bool covers_nodes(const Options& options) {
  return options.target != target_local && options.device.empty() && !options.stale;
}

bool covers_one_node(const Options& options) {
  return covers_nodes(options) && !options.target.empty() && options.target != target_cluster;
}

// What a command could not learn about the nodes.
struct Omissions {
  std::vector<std::string> notes{};
  bool may_hide_faults = false;  // A member that may be running was not asked.
};

// Calls `visit` for each node that `options` select.
Omissions for_each_node(Cluster& cluster,
                        const Options& options,
                        const std::function<void(Node)>& visit) {
  if (covers_one_node(options)) {
    visit(cluster.find(options.target));
    return {};
  }
  std::vector<std::string> names;
  try {
    names = cluster.names();
  } catch (const Error& error) {
    // Kernel faults are also used on machines without a node, and may be why none responds.
    if (covers_kernel(options)) {
      return {.notes = {fmt::format("not checked for in-process faults: {}", error.what())}};
    }
    throw;
  }
  Omissions omissions;
  if (const auto members = cluster.all_names(); !members) {
    omissions.notes.push_back("not checked: any further nodes, because " + members.error());
    omissions.may_hide_faults = true;
  }
  for (const std::string& name : names) {
    try {
      visit(cluster.find(name));
    } catch (const NodeDown& error) {
      omissions.notes.emplace_back(error.what());
    } catch (const Error& error) {
      omissions.notes.push_back(fmt::format("not checked: {}", error.what()));
      omissions.may_hide_faults = true;
    }
  }
  return omissions;
}

// ---- Status ----

void add_node_faults(Host& host, const Node& node, FaultList& list) {
  if (node.is_paused()) {
    list.faults.push_back({.method = "process",
                           .kind = "pause",
                           .node = node.name,
                           .text = "paused",
                           .effect = "its in-process faults cannot be read meanwhile"});
    return;
  }
  for (const ActiveNodeFault& fault : list_on_node(host, node)) {
    ListedFault listed{.id = fault.id,
                       .method = "in-process",
                       .kind = fault.kind,
                       .node = node.name,
                       .text = fault.description,
                       .effect = fault.effect,
                       .details = fault.details};
    if (fault.time_left) {
      listed.left_ms = *fault.time_left / std::chrono::milliseconds(1);
    }
    list.faults.push_back(std::move(listed));
  }
}

std::string format_time_left(std::optional<std::int64_t> left_ms) {
  if (!left_ms) {
    return "until cleared";
  }
  return *left_ms == 0 ? "expired" : fmt::format("{} s left", (*left_ms + 999) / 1000);
}

void print_fault_table(const FaultList& list, std::ostream& out) {
  std::vector<cli::Row> rows = {{"ID", "KIND", "NODE", "FAULT", "DURATION", "EFFECT"}};
  for (const ListedFault& fault : list.faults) {
    rows.push_back({fault.id.empty() ? "-" : fault.id,
                    fault.method,
                    fault.node.empty() ? "-" : fault.node,
                    fault.text,
                    format_time_left(fault.left_ms),
                    fault.effect});
  }
  out << (list.faults.empty() ? "no active faults found\n" : cli::format_table(rows));
  for (const std::string& note : list.notes) {
    out << note << "\n";
  }
}

void print_fault_json(const FaultList& list, std::ostream& out) {
  boost::json::array faults;
  for (const ListedFault& fault : list.faults) {
    boost::json::object object = {{"id", fault.id},
                                  {"method", fault.method},
                                  {"kind", fault.kind},
                                  {"node", fault.node},
                                  {"text", fault.text}};
    if (fault.left_ms) {
      object["left_ms"] = *fault.left_ms;
    }
    object.insert(fault.details.begin(), fault.details.end());
    faults.push_back(std::move(object));
  }
  out << boost::json::object{{"faults", faults}, {"notes", boost::json::value_from(list.notes)}}
      << "\n";
}

// ---- Clear ----

void check_clear_flags(const Options& options) {
  if (options.all && !options.operands.empty()) {
    throw cli::UsageError("clear takes IDs or -all, not both");
  }
  if (options.stale && (options.all || !covers_kernel(options))) {
    throw cli::UsageError(
        "-stale cannot be combined with -all or -on NODE; it selects among this machine's kernel "
        "faults");
  }
  if (!options.device.empty() && !covers_kernel(options)) {
    throw cli::UsageError("-on NODE cannot be combined with -dev; select in-process faults by ID");
  }
}

void clear_node(Host& host,
                const Node& node,
                const Options& options,
                const Output& output,
                ClearResult& result) {
  const std::vector<std::string>& ids = options.operands;
  for (const ActiveNodeFault& fault : list_on_node(host, node)) {
    if (!ids.empty() && !std::ranges::contains(ids, fault.id)) {
      continue;
    }
    result.found.insert(fault.id);
    try {
      clear_on_node(host, node, fault, options.dry_run, output);
    } catch (const Error& error) {
      output.err << fmt::format("graftd chaos: fault {} remains: {}\n", fault.id, error.what());
      result.exit_code = ExitCode::undo_failed;
    }
  }
}

Omissions clear_nodes(Host& host,
                      Cluster& cluster,
                      const Options& options,
                      const Output& output,
                      ClearResult& result) {
  bool has_resumed = false;
  const auto clear = [&](Node node) {
    if (node.is_paused() && options.operands.empty() && !options.dry_run) {
      ProcessFaults(host, options.vizor_url, output).resume(node);
      node.local->is_stopped = false;
      has_resumed = true;
      result.found.insert("");
    }
    clear_node(host, node, options, output, result);
  };
  Omissions omissions = for_each_node(cluster, options, clear);
  // A paused endpoint could not send the member list.
  if (omissions.may_hide_faults && has_resumed) {
    cluster.forget();
    omissions = for_each_node(cluster, options, clear);
  }
  return omissions;
}

}  // namespace

void show_status(Host& host, Cluster& cluster, const Options& options, const Output& output) {
  if (!options.operands.empty()) {
    throw cli::UsageError("status takes no arguments; select a node with -on");
  }
  FaultList list;
  if (covers_kernel(options)) {
    list = list_kernel_faults(host, RecordStore(options.records_directory));
  }
  if (covers_nodes(options)) {
    const std::vector<std::string> notes = for_each_node(cluster, options, [&](const Node& node) {
                                             add_node_faults(host, node, list);
                                           }).notes;
    list.notes.insert(list.notes.end(), notes.begin(), notes.end());
  }
  if (output.json) {
    print_fault_json(list, output.out);
  } else {
    print_fault_table(list, output.out);
  }
}

ExitCode clear_faults(Host& host, Cluster& cluster, const Options& options, const Output& output) {
  check_clear_flags(options);
  ClearResult result;
  // Kernel faults go first, because they may cut this machine off from the nodes.
  if (covers_kernel(options)) {
    Injector injector(host, RecordStore(options.records_directory), output);
    result = injector.clear({.ids = options.operands,
                             .device = options.device,
                             .stale = options.stale,
                             .dry_run = options.dry_run});
  }
  const std::vector<std::string>& ids = options.operands;
  const auto is_found = [&](const std::string& id) { return result.found.contains(id); };
  const bool had_kernel_faults = !result.found.empty();
  Omissions omissions;
  if (covers_nodes(options) && (ids.empty() || !std::ranges::all_of(ids, is_found))) {
    omissions = clear_nodes(host, cluster, options, output, result);
  }
  for (const std::string& note : omissions.notes) {
    output.err << note << "\n";
  }
  // The user of kernel faults clears one machine at a time, while the others are still cut off.
  if (omissions.may_hide_faults && !had_kernel_faults && !options.dry_run) {
    throw Error(ExitCode::undo_failed,
                "faults may remain in the nodes that were not checked; run the command again when "
                "they respond");
  }
  if (const auto unknown = std::ranges::find_if_not(ids, is_found); unknown != ids.end()) {
    throw Error(ExitCode::not_found,
                fmt::format("no fault {} was found; `graftd chaos status` lists the IDs, and -on "
                            "selects a node",
                            *unknown));
  }
  if (result.found.empty() && !output.json && !options.dry_run) {
    output.out << (omissions.notes.empty() ? "nothing to clear\n" : "nothing was cleared\n");
    if (covers_one_node(options)) {
      output.err << "only one node was checked; `graftd chaos status` lists the faults of all\n";
    }
  }
  return result.exit_code;
}

}  // namespace graftd::chaos
