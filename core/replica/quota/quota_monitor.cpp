#include "core/replica/quota/quota_monitor.hpp"

#include "core/replica/base/errors.hpp"

#include <algorithm>
#include <utility>

namespace graftd::replica {

namespace {

constexpr std::uint64_t nearly_full_percent = 80;
// The warning is repeated only after the usage has fallen below this level.
constexpr std::uint64_t nearly_full_reset_percent = 75;
constexpr Duration forced_warning_interval = std::chrono::minutes(1);
constexpr Duration idle_alarm_duration = std::chrono::seconds(5);

}  // namespace

void QuotaMonitor::advance(StepContext& ctx) {
  const kv::QuotaStatus& status = state_.store().quota().status();
  if (status.limit_bytes != previous_.limit_bytes && previous_.limit_bytes != 0) {
    log(ctx, "info", "cluster quota changed");
  }
  const std::uint64_t threshold = is_nearly_full_ ? nearly_full_reset_percent : nearly_full_percent;
  const bool is_nearly_full = std::max(status.used_percent(), status.memory_percent()) >= threshold;
  const bool was_nearly_full = is_nearly_full_;
  is_nearly_full_ = is_nearly_full;
  if (is_nearly_full && !was_nearly_full) {
    log(ctx, "warn", "store has reached 80% of its quota", quota_advice(status));
  }
  log_forced_compaction(ctx);
  if (status.alarms != previous_.alarms) {
    next_alarm_check_ = ctx.now.mono + idle_alarm_duration;
    log_alarm_changes(ctx, previous_.alarms, status.alarms);
  }
  if (status.alarms.has_automatic()) {
    clear_idle_alarm(ctx);
  }
  previous_ = status;
}

void QuotaMonitor::log_alarm_changes(StepContext& ctx,
                                     const kv::Alarms& before,
                                     const kv::Alarms& after) {
  if (after.has_persistent_no_space() && !before.has_persistent_no_space()) {
    log(ctx,
        "error",
        "NOSPACE alarm raised; puts are rejected until it is disarmed",
        "if the store is full: " + quota_advice(state_.store().quota().status()) +
            " (a stopped member's quota applies until it is restarted or removed); then run "
            "etcdctl alarm disarm");
  } else if (after.has_automatic() && !before.has_automatic()) {
    log(ctx,
        "error",
        "NOSPACE alarm raised; writes that add data are rejected",
        "delete keys or raise -quota-bytes on every member; the alarm clears below 90%");
  } else if (before.has(kv::AlarmType::no_space) && !after.has(kv::AlarmType::no_space)) {
    log(ctx, "info", "NOSPACE alarm cleared");
  }
  if (after.has(kv::AlarmType::corrupt) && !before.has(kv::AlarmType::corrupt)) {
    log(ctx,
        "error",
        "CORRUPT alarm raised; writes are rejected until it is disarmed",
        "replace the member that etcdctl alarm list names, then run etcdctl alarm disarm; if it "
        "names none, see graftd client status");
  } else if (before.has(kv::AlarmType::corrupt) && !after.has(kv::AlarmType::corrupt)) {
    log(ctx, "info", "CORRUPT alarm cleared");
  }
}

void QuotaMonitor::log_forced_compaction(StepContext& ctx) {
  const Revision forced = state_.store().quota().last_forced();
  if (forced <= logged_forced_ || ctx.now.mono < next_forced_warning_) {
    return;
  }
  logged_forced_ = forced;
  if (forced > compactor_.expired_revision()) {
    next_forced_warning_ = ctx.now.mono + forced_warning_interval;
    log(ctx,
        "warn",
        "quota forced a compaction of history that is within its retention",
        "slow watches and reads at old revisions may fail; raise -quota-bytes on every member");
  }
}

// A write that is larger than a tenth of the quota can raise the alarm below 90%. The next entry
// clears that alarm, so the leader of an idle cluster appends one.
void QuotaMonitor::clear_idle_alarm(StepContext& ctx) {
  const kv::QuotaStatus& status = state_.store().quota().status();
  if (status.can_resume() && ctx.now.mono >= next_alarm_check_ && raft_.state().is_leader() &&
      !raft_.state().is_transferring() && raft_.state().disk.space() != DiskSpace::none &&
      raft_.state().log.last_index() == state_.index()) {
    raft_.propose(ctx, kv::encode_command(kv::Noop{}), "");
  }
}

void QuotaMonitor::log(StepContext& ctx, std::string level, std::string message, std::string hint) {
  const kv::QuotaStatus& status = state_.store().quota().status();
  event::LogLine line{.level = std::move(level),
                      .module = "quota",
                      .message = std::move(message),
                      .fields = {{"quota_bytes", std::to_string(status.limit_bytes)},
                                 {"live_bytes", std::to_string(status.live_bytes)},
                                 {"history_bytes", std::to_string(status.history_bytes)},
                                 {"compacted_revision",
                                  std::to_string(state_.store().revisions().compacted.value)}}};
  if (!hint.empty() && status.memory_percent() > status.used_percent()) {
    line.fields.emplace_back("memory_limit_bytes", std::to_string(status.memory_limit_bytes));
    line.fields.emplace_back("memory_bytes", std::to_string(status.memory_bytes));
    hint += "; memory runs out before the quota does, so the smallest member needs more of it";
  }
  if (!hint.empty()) {
    line.fields.emplace_back("hint", std::move(hint));
  }
  recorder_.record(ctx, std::move(line));
}

// Logins can take a full store slightly beyond its quota. The tolerance of 1% lets a server of the
// same size replace a member of such a store.
std::expected<void, kv::Error> QuotaMonitor::admit_join(const kv::JoinRequest& join) const {
  const Member* existing = raft_.state().configuration().find(join.id);
  const kv::QuotaStatus& status = state_.store().quota().status();
  const auto fits = [](std::uint64_t used, std::uint64_t quota) {
    return quota == 0 || used - used / 100 <= quota;
  };
  const bool fits_memory = fits(status.memory_bytes, join.quota_bytes);
  const std::uint64_t quota = status.is_strict || join.strict_quota_bytes != 0
                                  ? join.strict_quota_bytes
                                  : std::max(join.quota_bytes, join.disk_quota_bytes);
  if ((existing != nullptr && existing->storage_id == join.storage_id) ||
      (fits_memory && fits(status.used_bytes(), quota))) {
    return {};
  }
  const std::uint64_t limit_bytes = fits_memory ? quota : join.quota_bytes;
  const std::uint64_t used_bytes = fits_memory ? status.used_bytes() : status.memory_bytes;
  const std::uint64_t history_bytes =
      fits_memory ? status.history_bytes : status.memory_history_bytes;
  return std::unexpected(kv::Error{
      kv::ErrorCode::conflict,
      "server " + join.id.text + " is too small for this cluster: its quota is " +
          std::to_string(limit_bytes) + " bytes, but the store holds " +
          std::to_string(used_bytes) + " bytes, of which " + std::to_string(history_bytes) +
          " are history; give the server more memory or a larger quota, or "
          "delete keys and compact first"});
}

void QuotaMonitor::fill_status(kv::StatusResponse& response) const {
  response.quota = state_.store().quota().status();
  response.delete_bytes = state_.store().quota().delete_bytes();
  response.forced_compactions = state_.store().quota().forced_compactions();
  if (const NodeId* limiting = kv::find_limiting_member(raft_.state().configuration())) {
    response.quota_member = *limiting;
  }
}

}  // namespace graftd::replica
