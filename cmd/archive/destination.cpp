#include "cmd/archive/destination.hpp"

#include "cmd/cli/logging/log.hpp"
#include "core/text/byte_size.hpp"
#include "core/time/time_format.hpp"
#include "net/loop/clock.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace graftd::archive {
namespace {

using namespace std::chrono_literals;
using store::archive::Check;
using store::archive::excess;
using store::archive::NoRoom;

constexpr Duration first_retry_delay = 1s;
constexpr Duration watch_delay_max = 5min;
constexpr Duration snapshot_delay_max = 30min;
constexpr Duration replacement_delay_max = 1h;
// These periods count intervals between segments, of which a minute has six by default.
constexpr int first_replacement_delay_intervals = 6;
constexpr int listing_intervals = 6;
constexpr int check_intervals = 60;
constexpr Duration check_period_max = 1h;
constexpr Duration contents_check_period = 24h;
// Bases that only save a change of the users take no more room than this.
constexpr double user_base_bytes_per_day = 1 << 30;

}  // namespace

Destination::Destination(const Settings& settings,
                         Measurements& measurements,
                         const std::atomic<bool>& is_stopping)
    : settings_(settings),
      measurements_(measurements),
      is_stopping_(is_stopping),
      state_(store::archive::load_archiver_state(settings.directory)),
      writer_(settings.directory,
              settings.retention,
              state_.others,
              [this](store::archive::Removal removal) { report_removal(removal); }) {
  for (const Condition found_again :
       {Condition::paused, Condition::base_postponed, Condition::damaged}) {
    clear(found_again);
  }
  for (const auto& [condition, clause] : state_.conditions) {
    measurements_.conditions.at(static_cast<std::size_t>(condition)) = true;
  }
  survey();
  if (newest_base_) {
    start_check();
    finish_check();
  }
}

void Destination::on_clean_stop() {
  if (state_.conditions.empty()) {
    store::archive::remove_archiver_state(writer_.path());
  } else {
    state_ = {.conditions = state_.conditions};
    save_state();
  }
}

// ---- Reports ----

void Destination::save_state() {
  state_.others = writer_.others();
  save_archiver_state(writer_.path(), state_);
}

void Destination::count_attempt(store::archive::Backoff& backoff) {
  ++backoff.attempts;
  backoff.since = net::wall_now();
  save_state();
}

// Returns true if the condition is new.
bool Destination::raise(Condition condition, const std::string& clause) {
  const bool is_new = state_.conditions.insert_or_assign(condition, clause).second;
  measurements_.conditions.at(static_cast<std::size_t>(condition)) = true;
  save_state();
  return is_new;
}

// Returns true if the condition had been raised.
bool Destination::clear(Condition condition) {
  if (!state_.conditions.contains(condition)) {
    return false;
  }
  state_.conditions.erase(condition);
  measurements_.conditions.at(static_cast<std::size_t>(condition)) = false;
  save_state();
  return true;
}

std::string Destination::describe(const NoRoom& shortage) const {
  const std::string reserve = format_bytes(writer_.reserve_bytes());
  switch (shortage.cause) {
    case NoRoom::Cause::other_programs:
      return fmt::format(
          "other programs have filled the disk, of which {} must stay free; free some space, "
          "enlarge the disk, lower -disk-reserve, or shrink the archive with -max-size",
          reserve);
    case NoRoom::Cause::no_inodes:
      return "the disk is running out of inodes; enlarge the disk";
    case NoRoom::Cause::disk_too_small:
      break;
  }
  return fmt::format(
      "the disk has too little space, of which {} must stay free; enlarge the disk, or lower "
      "-disk-reserve",
      reserve);
}

void Destination::report_damage(const std::string& message) {
  if (raise(Condition::damaged, message)) {
    ++measurements_.damage;
    measurements_.restorable_until_us = 0;
    logging::log_error("the archive is damaged, and needs a new base", {{"error", message}});
  }
}

// Call it after each change to the files.
void Destination::survey() {
  const std::vector<store::archive::ArchiveFile>& files = writer_.files();
  const std::vector<store::archive::Span> spans = find_spans(files);
  const auto span =
      std::find_if(spans.rbegin(), spans.rend(), [](auto& one) { return !one.bases.empty(); });
  const bool has_base = span != spans.rend();
  newest_base_.reset();
  if (has_base && span == spans.rbegin()) {
    newest_base_ = *span->bases.back();
  }
  const bool is_restorable = has_base && !state_.conditions.contains(Condition::damaged);
  measurements_.restorable_until_us =
      is_restorable ? span->back().time.time_since_epoch().count() : 0;
  measurements_.base_time_us = has_base ? span->bases.back()->time.time_since_epoch().count() : 0;
  measurements_.revision = is_restorable ? span->back().to.value : 0;
  measurements_.bytes = writer_.bytes();
}

void Destination::report_removal(store::archive::Removal removal) {
  const std::string oldest = writer_.files().front().name();
  if (removal == store::archive::Removal::expired) {
    clear(Condition::history_shortened);
    logging::log_info("removed expired files", {{"oldest_file", oldest}});
  } else {
    const std::string reason =
        "the archive has outgrown the space on its disk; enlarge the disk, or lower -keep";
    raise(Condition::history_shortened, "the oldest history was dropped early, because " + reason);
    logging::log_warning("dropped the oldest history",
                         {{"oldest_file", oldest}, {"reason", reason}});
  }
  survey();
}

// ---- Checks ----

void Destination::reload() {
  const bool had_base = newest_base_.has_value();
  writer_.reload();
  survey();
  if (had_base && !newest_base_) {
    report_damage("files that the latest restore needs are missing");
  }
}

bool Destination::check_files() {
  if (check_.valid() && check_.wait_for(0s) == std::future_status::ready) {
    finish_check();
  }
  if (!check_.valid() && newest_base_ && Clock::now() >= next_check_) {
    start_check();
  }
  if (Clock::now() < next_listing_) {
    return true;
  }
  if (store::archive::list_files(writer_.path()).size() != writer_.files().size()) {
    return false;
  }
  next_listing_ = Clock::now() + listing_intervals * settings_.interval;
  return true;
}

// Only the contents can show that an operator has replaced a damaged file.
void Destination::start_check() {
  Check check = Check::sizes;
  if (Clock::now() >= next_contents_check_ || state_.conditions.contains(Condition::damaged)) {
    check = Check::contents;
    next_contents_check_ = Clock::now() + contents_check_period;
  }
  next_check_ = Clock::now() + std::min(check_intervals * settings_.interval, check_period_max);
  checked_base_ = newest_base_->number;
  check_ = std::async(std::launch::async, [path = writer_.path(), check, this] {
    store::archive::Archive archive(path, [this](std::size_t, std::size_t) {
      if (is_stopping_) {
        throw std::runtime_error("the check was canceled");
      }
    });
    return find_damage(archive, archive.find({}), check);
  });
}

void Destination::finish_check() {
  std::optional<std::string> damage;
  try {
    damage = check_.get();
  } catch (const std::runtime_error& error) {
    next_contents_check_ = Clock::now();
    if (!is_stopping_) {
      logging::log_persistent_warning("cannot check the files; retrying",
                                      {{"error", error.what()}});
    }
    return;
  }
  if (!newest_base_ || newest_base_->number != checked_base_) {
    return;  // The latest restore no longer needs those files, which may have expired meanwhile.
  }
  if (damage) {
    report_damage(*damage);
  } else if (clear(Condition::damaged)) {
    logging::log_info("the damaged files have been replaced");
  }
}

// ---- Segments ----

Duration Destination::watch_delay() const {
  return state_.watches.remaining(net::wall_now(), first_retry_delay, watch_delay_max);
}

void Destination::prepare_watch() {
  writer_.make_room(awaited_bytes_);
  awaited_bytes_ = 1;
  if (clear(Condition::paused)) {
    logging::log_info("resuming, because the disk has room again");
  }
  writer_.check_writable();
}

void Destination::on_watch_started() { count_attempt(state_.watches); }

void Destination::on_watch_ended() { state_.watches.since = net::wall_now(); }

void Destination::on_progress() {
  if (state_.watches.attempts > 0) {
    state_.watches = {};
    save_state();
  }
}

void Destination::pause(const NoRoom& shortage) {
  awaited_bytes_ = shortage.needed_bytes;
  const std::string reason = describe(shortage);
  raise(Condition::paused, "the archiver has paused, because " + reason);
  logging::log_persistent_warning("paused until the disk has room", {{"reason", reason}});
}

void Destination::begin_generation(const store::archive::SegmentHeader& header,
                                   Revision revision,
                                   WallInstant time) {
  writer_.begin_generation(header, revision, time);
  survey();
}

void Destination::add_segment(const store::archive::Batch& batch, WallInstant time) {
  writer_.add_segment(batch, time);
  survey();
  try {
    writer_.remove_expired();
  } catch (const std::runtime_error& error) {  // That is no reason to fetch anything again.
    ++measurements_.errors;
    logging::log_persistent_warning("cannot remove expired files", {{"error", error.what()}});
  }
}

// ---- Bases ----

bool Destination::needs_replacement() const {
  return !newest_base_ || state_.conditions.contains(Condition::damaged);
}

bool Destination::is_base_due(std::uint64_t users_version) {
  const WallInstant now = net::wall_now();
  if (!needs_replacement() && !is_regular_base_due(users_version, now)) {
    clear(Condition::base_postponed);  // More room can make a base unnecessary.
    return false;
  }
  Duration delay = state_.snapshots.remaining(now, first_retry_delay, snapshot_delay_max);
  std::string reason = "the last attempts to save a base have failed";
  const Duration first = first_replacement_delay_intervals * settings_.interval;
  const Duration replacement_delay =
      state_.replacements.remaining(now, first, replacement_delay_max);
  if (needs_replacement() && replacement_delay > delay) {
    delay = replacement_delay;
    reason = "gaps or damage have made several bases necessary in a row";
  }
  if (delay == 0s) {
    return true;
  }
  logging::log_persistent_warning(
      "delaying the next base to spare the source; to end the wait, stop the archiver and start it "
      "again",
      {{"until", format_rfc3339_us(now + delay)}, {"reason", reason}});
  return false;
}

bool Destination::is_regular_base_due(std::uint64_t users_version, WallInstant now) const {
  std::size_t position = writer_.files().size() - 1;
  while (!writer_.files()[position].is_base) {
    --position;
  }
  const std::uint64_t later_bytes = writer_.bytes(position + 1);
  const std::uint64_t base_bytes = writer_.bytes(position) - later_bytes;
  // Only a later base lets segments be removed, so it must come while there is still room for it.
  const std::uint64_t segments_room = excess(writer_.room_bytes(), 2 * base_bytes);
  if (later_bytes > std::max(base_bytes, settings_.retention.bytes_max / 4) ||
      writer_.disk_bytes(position + 1) > std::max(base_bytes, segments_room) / 4) {
    return true;
  }
  const Duration age = std::chrono::abs(now - newest_base_->time);
  const auto users_delay = 24h * (static_cast<double>(base_bytes) / user_base_bytes_per_day);
  const bool have_users_changed = users_version != writer_.header().users_version;
  return age >= settings_.base_interval || (have_users_changed && age >= users_delay);
}

// graftd's snapshot is larger than the size that it reports, by up to the padding of each page. The
// margin is for the segments that are written meanwhile.
std::unique_ptr<store::PrivateFileWriter> Destination::try_start_base() {
  const std::uint64_t source_bytes = writer_.source_bytes();
  const std::uint64_t overhead_max = 2 * source_bytes + (1 << 20);
  const std::uint64_t base_bytes = source_bytes + std::min(snapshot_overhead_, overhead_max);
  const std::uint64_t margin_bytes = base_bytes / 16;
  try {
    writer_.make_room(base_bytes + margin_bytes);
  } catch (const NoRoom& shortage) {
    const std::string size = format_bytes(base_bytes);
    const std::string reason = describe(shortage);
    if (raise(Condition::base_postponed,
              fmt::format("a new base of {} does not fit, because {}", size, reason))) {
      logging::log_warning("postponed a base that does not fit; segments continue",
                           {{"size", size}, {"reason", reason}});
    }
    return nullptr;
  }
  clear(Condition::base_postponed);
  count_attempt(state_.snapshots);
  return writer_.create_base(base_bytes);
}

void Destination::on_base_ended(const BaseJob& job) {
  state_.snapshots.since = net::wall_now();
  if (job.snapshot_bytes() > 0) {
    snapshot_overhead_ = excess(job.snapshot_bytes(), writer_.source_bytes());
  }
}

void Destination::add_base(BaseJob& job, std::uint64_t users_version) {
  if (job.damage()) {
    report_damage(*job.damage());
  }
  const bool is_replacement = needs_replacement();
  job.publish(writer_, users_version);
  state_.snapshots = {};
  if (is_replacement) {
    count_attempt(state_.replacements);
  } else {
    state_.replacements = {};
    save_state();
  }
  clear(Condition::damaged);
  survey();
  logging::log_info("saved a base",
                    {{"file", writer_.files().back().name()},
                     {"size", format_bytes(writer_.bytes(writer_.files().size() - 1))}});
}

}  // namespace graftd::archive
