#include "cmd/chaos/injector.hpp"

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/status.hpp"
#include "cmd/chaos/tool_errors.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

namespace graftd::chaos {
namespace {

std::optional<Classifier> find_classifier(const Command& command) {
  const auto has_arg = [&](std::string_view arg) {
    return std::ranges::contains(command.argv, arg);
  };
  if (has_arg("matchall")) {
    return Classifier::matchall;
  }
  if (has_arg("flower")) {
    return Classifier::flower;
  }
  return has_arg("u32") ? std::optional(Classifier::u32) : std::nullopt;
}

bool is_total_partition(const Fault& fault) {
  const auto* shaping = std::get_if<Shaping>(&fault.mechanism);
  const bool blocks_packets = shaping == nullptr || shaping->drop_ingress;
  return blocks_packets && !fault.port &&
         (selects_all_hosts(fault.egress) || selects_all_hosts(fault.ingress));
}

}  // namespace

void Injector::print_line(const std::string& line) {
  if (!output_.json) {
    output_.out << line << "\n" << std::flush;
  }
}

void Injector::emit_event(const FaultRecord& record, FaultPhase phase) {
  const Fault& fault = record.fault;
  const bool is_begin = phase == FaultPhase::begin;
  FaultEvent event{.is_begin = is_begin,
                   .id = fault.id,
                   .kind = fault.kind,
                   .description = describe(fault),
                   .details = {},
                   .expires_ms = is_begin ? record.expires_ms : std::nullopt};
  const auto add_peers = [&event](const std::string& key, const PacketSelector& selector) {
    if (selector.enabled) {
      const auto peers = selector.peers | std::views::transform(format_address);
      event.details.emplace_back(key, peers.empty() ? "*" : fmt::to_string(fmt::join(peers, ",")));
    }
  };
  add_peers("to", fault.egress);
  add_peers("from", fault.ingress);
  if (const auto* shaping = std::get_if<Shaping>(&fault.mechanism)) {
    event.details.emplace_back("device", shaping->device);
  }
  if (fault.port) {
    event.details.emplace_back("port", std::to_string(*fault.port));
  }
  const std::string line = format_event_line(event, host_.now_ms());
  if (output_.json) {
    output_.out << line << "\n" << std::flush;
  }
  notify_vizor(host_, record.vizor_url, line, output_.err);
}

// ---- Checks before injection ----

std::expected<void, PlanError> Injector::validate_preconditions(const Fault& fault,
                                                                bool force) const {
  const auto* shaping = std::get_if<Shaping>(&fault.mechanism);
  if (shaping != nullptr) {
    const std::vector<std::string> devices = host_.devices();
    if (!std::ranges::contains(devices, shaping->device)) {
      return std::unexpected(
          PlanError{ExitCode::not_found,
                    fmt::format("there is no device {} on this machine; available devices: {}; to "
                                "affect a node, use -on NODE",
                                shaping->device,
                                fmt::join(devices, ", "))});
    }
  }
  if (!host_.has_net_admin()) {
    return std::unexpected(PlanError{ExitCode::no_privilege, missing_privilege_message()});
  }
  if (!force && is_total_partition(fault)) {
    return std::unexpected(PlanError{
        ExitCode::conflict,
        "a partition from all hosts on all ports affects every program on this machine and "
        "possibly your own session; name the peers, add -port PORT or -raft, or pass "
        "-force to inject it anyway"});
  }
  if (shaping == nullptr || force) {
    return {};
  }
  if (shaping->device == "lo") {
    return std::unexpected(PlanError{
        ExitCode::conflict,
        "a fault on lo affects every program on this machine; pass -force to inject it anyway"});
  }
  if (!host_.in_container() && host_.default_route_device() == shaping->device) {
    return std::unexpected(PlanError{
        ExitCode::conflict,
        shaping->device + " carries this machine's default route and possibly your own session; "
                          "pass -force to inject the fault anyway"});
  }
  return {};
}

bool Injector::is_stale(const FaultRecord& record) const {
  if (record.owner) {
    return !host_.is_alive(*record.owner);
  }
  return record.expires_ms && *record.expires_ms <= host_.now_ms();
}

std::vector<FaultRecord> Injector::local_records(StaleRecords stale) const {
  std::vector<FaultRecord> records = store_.load().records;
  std::erase_if(records, [&](const FaultRecord& record) {
    return record.network_namespace != host_.network_namespace() ||
           (stale == StaleRecords::skip && is_stale(record));
  });
  return records;
}

std::vector<Fault> Injector::local_faults(StaleRecords stale) const {
  std::vector<Fault> faults;
  for (const FaultRecord& record : local_records(stale)) {
    faults.push_back(record.fault);
  }
  return faults;
}

ObservedState Injector::observe_state(const Fault& fault, StaleRecords stale) {
  const auto* shaping = std::get_if<Shaping>(&fault.mechanism);
  if (shaping == nullptr) {
    return {.root = {}, .ifb_root = {}, .active = local_faults(stale)};
  }
  return observe_device(host_, shaping->device, local_faults(stale));
}

void Injector::undo_replaced(const Fault& fault) {
  for (const FaultRecord& record : store_.load().records) {
    if (record.fault.id != fault.id) {
      continue;
    }
    if (record.network_namespace != host_.network_namespace()) {
      throw Error(ExitCode::conflict,
                  fmt::format("fault {} is active in another network namespace; choose another -id",
                              fault.id));
    }
    if (!can_change_in_place(record.fault, fault) && !undo(record)) {
      throw Error(ExitCode::undo_failed,
                  fmt::format("the earlier fault {} is still active", fault.id));
    }
  }
}

// ---- Injection ----

FaultRecord Injector::make_record(const ApplyRequest& request, const Plan& plan) const {
  FaultRecord record{.fault = request.fault,
                     .network_namespace = host_.network_namespace(),
                     .started_ms = host_.now_ms(),
                     .expires_ms = {},
                     .owner = host_.self(),
                     .commands = format_steps(plan.steps),
                     .undo_commands = format_steps(plan.undo),
                     .vizor_url = request.vizor_url};
  if (request.duration) {
    record.expires_ms =
        record.started_ms +
        std::chrono::duration_cast<std::chrono::milliseconds>(*request.duration).count();
  }
  return record;
}

void Injector::inject(const ApplyRequest& request) {
  PlanPolicy policy{.force = request.force};
  // Retry with another tc classifier each time the kernel turns out to lack the chosen one.
  for (;;) {
    const auto planned =
        plan_apply(request.fault, observe_state(request.fault, StaleRecords::include), policy);
    if (!planned) {
      throw Error(planned.error().exit_code, planned.error().message);
    }
    const Plan& plan = *planned;
    const std::vector<FaultRecord> previous_records = local_records(StaleRecords::include);
    const FaultRecord record = make_record(request, plan);
    store_.write(record);
    const StepsResult result = run_steps(host_, plan.steps);
    if (result.succeeded) {
      return;
    }
    const std::optional<Classifier> missing_classifier = find_classifier(result.failed_command);
    if (result.diagnosis.classifier_missing && missing_classifier &&
        policy.classifiers.size() > 1) {
      policy.classifiers.erase(*missing_classifier);
      if (run_all_steps(host_, plan.undo).succeeded) {
        store_.remove(request.fault.id);  // The next attempt must not see it as an active fault.
      }
      continue;
    }
    const auto previous =
        std::ranges::find(previous_records, request.fault.id, [](const FaultRecord& candidate) {
          return candidate.fault.id;
        });
    if (!result.changed && previous != previous_records.end()) {
      store_.write(*previous);
      throw Error(result.diagnosis.exit_code,
                  result.diagnosis.message + "\nthe earlier fault remains active");
    }
    roll_back_and_throw(request, plan, result);
  }
}

void Injector::roll_back_and_throw(const ApplyRequest& request,
                                   const Plan& plan,
                                   const StepsResult& result) {
  if (!result.changed) {
    store_.remove(request.fault.id);
    throw Error(result.diagnosis.exit_code, result.diagnosis.message);
  }
  const StepsResult undo_result = run_all_steps(host_, plan.undo);
  if (!undo_result.succeeded) {
    throw Error(ExitCode::undo_failed,
                result.diagnosis.message +
                    "\nthe rollback also failed: " + undo_result.diagnosis.message +
                    "\nto undo it manually, run:\n" + join_lines(format_steps(plan.undo), "  "));
  }
  store_.remove(request.fault.id);
  throw Error(result.diagnosis.exit_code,
              result.diagnosis.message + "\nthe completed steps were rolled back");
}

ExitCode Injector::dry_run_apply(const ApplyRequest& request) {
  const auto warn = [&](std::string_view message) {
    output_.err << "graftd chaos: check: " << message << "\n";
  };
  if (const auto valid = validate_preconditions(request.fault, request.force); !valid) {
    warn(valid.error().message);
  }
  ObservedState observed{.root = {}, .ifb_root = {}, .active = local_faults(StaleRecords::skip)};
  try {
    observed = observe_state(request.fault, StaleRecords::skip);
  } catch (const Error& error) {
    warn(error.what());
  }
  const auto planned = plan_apply(request.fault, observed, {.force = request.force});
  if (!planned) {
    throw Error(planned.error().exit_code, planned.error().message);
  }
  const Plan& plan = *planned;
  output_.out << join_lines(format_steps(plan.steps), "") << "# undo:\n"
              << join_lines(format_steps(plan.undo), "");
  return ExitCode::ok;
}

ExitCode Injector::apply(const ApplyRequest& request) {
  if (request.dry_run) {
    return dry_run_apply(request);
  }
  if (const auto valid = validate_preconditions(request.fault, request.force); !valid) {
    throw Error(valid.error().exit_code, valid.error().message);
  }
  {
    const RecordLock lock = store_.lock();
    prune_records();
    for (const FaultRecord& record : select_records({.stale = true})) {
      undo(record);
    }
    undo_replaced(request.fault);
    inject(request);
  }
  if (host_.interrupted()) {
    for (const FaultRecord& record : local_records(StaleRecords::include)) {
      if (record.fault.id == request.fault.id) {
        const ExitCode exit_code = undo_if_unchanged(record);
        return exit_code == ExitCode::ok ? ExitCode::interrupted : exit_code;
      }
    }
  }
  if (!request.duration) {
    return leave_active(request);
  }
  return request.detach ? detach_to_watcher(request) : wait_and_undo(request);
}

// ---- While the fault is active ----

ExitCode Injector::leave_active(const ApplyRequest& request) {
  const RecordLock lock = store_.lock();
  for (FaultRecord record : local_records(StaleRecords::include)) {
    if (record.fault.id == request.fault.id) {
      record.owner.reset();
      store_.write(record);
      emit_event(record, FaultPhase::begin);
      print_line(fmt::format("kernel fault {}: {}", record.fault.id, describe(record.fault)));
      print_line("undo:  graftd chaos clear " + record.fault.id);
      for (const std::string& line : record.undo_commands) {
        print_line("   or: " + line);
      }
    }
  }
  return ExitCode::ok;
}

ExitCode Injector::detach_to_watcher(const ApplyRequest& request) {
  for (const FaultRecord& record : local_records(StaleRecords::include)) {
    if (record.fault.id != request.fault.id) {
      continue;
    }
    emit_event(record, FaultPhase::begin);
    const Process watcher = host_.start_watcher([this, record] {
      host_.wait_until(*record.expires_ms);
      undo_if_unchanged(record);
    });
    const RecordLock lock = store_.lock();
    // The watcher or another command may have ended the fault already.
    if (std::optional<FaultRecord> active = find_unchanged(record)) {
      active->owner = watcher;
      store_.write(*active);
    }
    print_line(fmt::format("kernel fault {}: {}, undone by process {} after {}",
                           record.fault.id,
                           describe(record.fault),
                           watcher.pid,
                           format_tc_time(*request.duration)));
    print_line("undo earlier:  graftd chaos clear " + record.fault.id);
  }
  return ExitCode::ok;
}

ExitCode Injector::wait_and_undo(const ApplyRequest& request) {
  for (const FaultRecord& record : local_records(StaleRecords::include)) {
    if (record.fault.id != request.fault.id) {
      continue;
    }
    emit_event(record, FaultPhase::begin);
    print_line(fmt::format("kernel fault {}: {}, for {}; press Ctrl-C to end it early",
                           record.fault.id,
                           describe(record.fault),
                           format_tc_time(*request.duration)));
    const WakeReason wake_reason = host_.wait_until(*record.expires_ms);
    const ExitCode exit_code = undo_if_unchanged(record);
    return exit_code == ExitCode::ok && wake_reason == WakeReason::interrupted
               ? ExitCode::interrupted
               : exit_code;
  }
  return ExitCode::ok;
}

// ---- Undo ----

std::optional<FaultRecord> Injector::find_unchanged(const FaultRecord& original) const {
  for (FaultRecord& record : local_records(StaleRecords::include)) {
    if (record.fault == original.fault && record.started_ms == original.started_ms) {
      return std::move(record);
    }
  }
  return std::nullopt;
}

ExitCode Injector::undo_if_unchanged(const FaultRecord& original) {
  const RecordLock lock = store_.lock();
  const std::optional<FaultRecord> record = find_unchanged(original);
  if (!record) {
    print_line(fmt::format("kernel fault {} was already cleared or changed by another process",
                           original.fault.id));
    return ExitCode::ok;
  }
  return undo(*record) ? ExitCode::ok : ExitCode::undo_failed;
}

bool Injector::undo(const FaultRecord& record) {
  std::vector<Step> steps;
  StepsResult result;
  try {
    steps = plan_undo(record.fault, observe_state(record.fault, StaleRecords::include), {});
    result = run_all_steps(host_, steps);
  } catch (const Error& error) {
    // not_found is a success: the device is gone, and the fault was removed with it.
    if (error.exit_code() != ExitCode::not_found) {
      result.succeeded = false;
      result.diagnosis.message = error.what();
    }
  }
  if (!result.succeeded) {
    output_.err << "graftd chaos: fault " << record.fault.id
                << " could not be undone: " << result.diagnosis.message
                << "\nto undo it manually, run:\n"
                << join_lines(steps.empty() ? record.undo_commands : format_steps(steps), "  ");
    return false;
  }
  store_.remove(record.fault.id);
  emit_event(record, FaultPhase::end);
  print_line(fmt::format("kernel fault {} ended: {}", record.fault.id, describe(record.fault)));
  return true;
}

}  // namespace graftd::chaos
