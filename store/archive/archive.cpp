#include "store/archive/archive.hpp"

#include "core/text/json_writer.hpp"
#include "core/time/time_format.hpp"
#include "store/archive/archiver_state.hpp"
#include "store/archive/state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <tuple>
#include <utility>

namespace graftd::store::archive {
namespace {

std::string describe(const When& when) {
  if (when.revision) {
    return fmt::format("revision {}", when.revision->value);
  }
  if (when.time) {
    return format_rfc3339_us(*when.time);
  }
  return "its latest state";
}

bool covers(const Span& span, const When& when) {
  return (when.generation.empty() || when.generation == span.back().generation) &&
         (when.revision ? span.has_state(*when.revision)
                        : !span.bases.empty() && span.first_time() <= *when.time &&
                              *when.time <= span.back().time);
}

// Returns the span whose file numbers directly precede those of `next`, or null. If there are
// branches, it need not be the neighbor in `spans`.
Span* find_previous(std::vector<Span>& spans, const Span& next) {
  Span* previous = nullptr;
  for (Span& span : spans) {
    const bool precedes = span.back().archive_id() == next.front().archive_id() &&
                          span.back().number < next.front().number;
    if (precedes && (previous == nullptr || span.back().number > previous->back().number)) {
      previous = &span;
    }
  }
  return previous;
}

// A change of the users does not advance the revision, so a base at `revision` itself can have
// users from long after that revision was written.
Moment moment_of_write(const Span& span, Revision revision) {
  Moment moment = moment_in(span, revision);
  if (revision > span.first_revision()) {
    moment.base = moment_in(span, revision.prev()).base;
  } else {
    moment.base = span.bases.front();
  }
  return moment;
}

}  // namespace

Moment moment_in(const Span& span, Revision revision, std::optional<WallInstant> time) {
  Moment moment{.span = &span, .base = span.bases.front(), .revision = revision};
  for (const ArchiveFile* base : span.bases) {
    if (base->to <= revision && (!time || base->time <= *time)) {
      moment.base = base;
    }
  }
  const auto holder = std::ranges::lower_bound(span.segments, revision, {}, &ArchiveFile::to);
  moment.time = time.value_or(holder == span.segments.end() ? moment.base->time : (*holder)->time);
  return moment;
}

std::vector<const ArchiveFile*> files_of(const Moment& moment) {
  std::vector<const ArchiveFile*> files = {moment.base};
  for (const ArchiveFile* file : moment.span->segments) {
    if (std::max(file->from, moment.base->to) < std::min(file->to, moment.revision)) {
      files.push_back(file);
    }
  }
  return files;
}

template <class Action>
decltype(auto) Archive::checked(const ArchiveFile& file, const Action& action) {
  try {
    return action();
  } catch (const CorruptionError& error) {
    throw_damage(file, error.what());
  } catch (const etcd::CorruptFileError& error) {
    throw_damage(file, error.what());
  }
}

template <class Parsed, class Argument>
Parsed& Archive::open(OpenFile<Parsed>& slot, const ArchiveFile& file, const Argument& argument) {
  if (slot.file != &file) {
    slot.file = nullptr;
    slot.parsed.reset();
    try {
      slot.input.emplace(path_of(file));
    } catch (const StoreError& error) {
      std::error_code failure;
      const bool is_gone = !is_backup() && !std::filesystem::exists(path_of(file), failure);
      throw ArchiveError(std::string(error.what()) +
                         (is_gone && !failure ? "; it may have just expired, so try again" : ""));
    }
    checked(file, [&] { slot.parsed.emplace(slot.input->bytes(), argument); });
    slot.file = &file;
  }
  return *slot.parsed;
}

Archive::Archive(std::string path, Progress progress)
    : path_(std::move(path)), progress_(std::move(progress)) {
  if (std::error_code ignored; std::filesystem::is_directory(path_, ignored)) {
    files_ = list_files(path_);
    if (files_.empty()) {
      if (const ArchiverState state = load_archiver_state(path_);
          state.conditions.contains(Condition::paused)) {
        throw ArchiveError(
            fmt::format("{} is still empty: {}", path_, state.conditions.at(Condition::paused)));
      }
      throw ArchiveError(fmt::format(
          "{} is not an archive, or is still empty; give the directory of `graftd archive run`",
          path_));
    }
    if (const auto real = std::filesystem::canonical(path_);
        real.filename() == files_.front().generation) {
      root_ = real.parent_path();
    }
  } else {
    ArchiveFile& file = files_.emplace_back(ArchiveFile{.is_base = true});
    const etcd::Summary& summary =
        open(base_, file, etcd::SnapshotFile::Checksum::verify_if_present).summary();
    file.from = std::max(summary.revisions.compacted, Revision{1});
    file.to = summary.revisions.current;
    file.time = WallInstant(Duration(summary.time_us));
  }
  spans_ = find_spans(files_);
  for (const Span& span : spans_) {
    Span* previous = find_previous(spans_, span);
    if (previous != nullptr && !previous->bases.empty() && first_header(span).refutes_previous) {
      std::erase_if(previous->segments,
                    [&](const ArchiveFile* file) { return file > previous->bases.back(); });
    }
  }
}

SegmentHeader Archive::first_header(const Span& span) {
  try {
    return span.front().is_base ? SegmentHeader{} : segment(span.front()).header();
  } catch (const ArchiveError&) {
    return {.reason = "of a reason whose record is damaged"};
  }
}

std::string Archive::path_of(const ArchiveFile& file) const {
  return is_backup() ? path_ : (std::filesystem::path(root_) / file.name()).string();
}

void Archive::throw_damage(const ArchiveFile& file, std::string_view defect) const {
  throw ArchiveError(
      is_backup()
          ? fmt::format("{} is not a valid backup: {}", path_, defect)
          : fmt::format("{} is damaged: {}. Replace it from a copy, or move it away, after which "
                        "`graftd archive status` shows what can still be restored",
                        path_of(file),
                        defect));
}

void Archive::report_progress(std::size_t done, std::size_t total) const {
  if (progress_) {
    progress_(done, total);
  }
}

const etcd::SnapshotFile& Archive::base(const ArchiveFile& file) {
  const etcd::SnapshotFile& parsed = open(base_, file, etcd::SnapshotFile::Checksum::require);
  const auto [current, compacted] = parsed.summary().revisions;
  if (current != file.to || std::max(compacted, Revision{1}) != file.from) {
    throw_damage(file, "it was written under another name");
  }
  return parsed;
}

Segment& Archive::segment(const ArchiveFile& file, bool with_values) {
  Segment& parsed = open(segment_, file, file);
  if (with_values) {
    checked(file, [&] { parsed.verify_values(); });
  }
  return parsed;
}

void Archive::read(const ArchiveFile& file, const std::function<void(const Change&)>& visit) {
  if (!file.is_base) {
    return checked(file, [&] { segment(file).for_each(visit); });
  }
  Change change;
  checked(file, [&] {
    base(file).for_each_version([&](const kv::VersionHeader& header, std::string_view value) {
      change.key = header.key;
      change.version = {
          .revision = header.revision,
          .metadata = header.metadata,
          .file = &file,
          .value_offset = static_cast<std::uint64_t>(value.data() - base_.input->bytes().data()),
          .value_bytes = value.size()};
      change.stamp = header.stamp;
      visit(change);
    });
  });
}

std::string_view Archive::value(const Version& version) {
  const ArchiveFile& file = *version.file;
  if (!file.is_base) {
    return checked(file, [&] { return segment(file).value(version); });
  }
  base(file);
  return base_.input->bytes().substr(version.value_offset, version.value_bytes);
}

void Archive::for_each_change(const Span& span,
                              const kv::KeyRange& range,
                              Revision newest,
                              const When& since,
                              const std::function<bool(const Change&)>& visit) {
  // Returns false if no older file is needed.
  const auto visit_file = [&](const ArchiveFile& file, Revision oldest) {
    if (file.to < since.revision.value_or(Revision{})) {
      return false;
    }
    std::vector<Change> found;
    read(file, [&](const Change& change) {
      const Revision revision = change.version.revision;
      if (oldest <= revision && revision <= newest && range.contains(change.key)) {
        found.push_back(change);
      }
    });
    newest = std::min(newest, file.from);
    // Like a server, list the keys of one revision in ascending order.
    std::ranges::stable_sort(found, [](const Change& a, const Change& b) {
      return std::tie(a.version.revision, b.key) < std::tie(b.version.revision, a.key);
    });
    return std::all_of(found.rbegin(), found.rend(), visit);
  };
  // A segment's own time is too early for the changes that the archiver received late.
  const auto is_too_old = [&](std::size_t count) {
    return since.time && count < span.segments.size() &&
           span.segments[count]->time > span.segments[count - 1]->time &&
           span.segments[count]->time + clock_tolerance < *since.time;
  };
  for (std::size_t count = span.segments.size(); count > 0; --count) {
    const ArchiveFile& file = *span.segments[count - 1];
    report_progress(span.segments.size() - count, span.segments.size());
    if (is_too_old(count) ||
        (file.from < std::min(file.to, newest) && !visit_file(file, Revision{}))) {
      return;
    }
  }
  if (!span.bases.empty()) {
    newest = std::min(newest, span.segments.empty() ? newest : span.front().from);
    visit_file(*span.bases.front(), kv::is_one_key(range) ? Revision{} : span.first_revision());
  }
}

Moment Archive::find(const When& when) {
  if (when.is_latest()) {
    const Span& span = spans_.back();
    if (span.bases.empty()) {
      throw_missing(when);
    }
    Moment moment = moment_in(span, span.back().to);
    moment.time = span.back().time;
    return moment;
  }
  if (is_backup() && !when.revision) {
    return find_time_in_backup(*when.time);
  }
  std::optional<Moment> found;
  for (const Span& span : spans_) {
    if (!covers(span, when)) {
      continue;
    }
    if (found && !when.revision && are_branches(*found->span, span)) {
      continue;  // The older branch was recording at that time; this one caught up later.
    }
    Moment moment =
        when.revision ? moment_of_write(span, *when.revision) : find_time(span, *when.time);
    if (found && digest_at(*this, *found) != digest_at(*this, moment)) {
      if (found->base->generation == moment.base->generation) {
        throw ArchiveError(describe(when) +
                           " is ambiguous, because two branches of the archive have different "
                           "keys; give a time instead");
      }
      throw ArchiveError(fmt::format(
          "{0} is ambiguous, because the source had different keys in two generations; give {1}the "
          "directory of one generation: {2}/{3} or {2}/{4}",
          describe(when),
          when.revision ? "a time instead, or " : "",
          root_,
          found->base->generation,
          moment.base->generation));
    }
    // A later span can have the revision in the history of its base, but with later users.
    if (!found || !when.revision) {
      found = std::move(moment);
    }
  }
  if (!found) {
    throw_missing(when);
  }
  return *found;
}

// Times can descend by a few seconds. The newest match wins, as in kv::Stamps.
Moment Archive::find_time(const Span& span, WallInstant time) {
  const std::vector<const ArchiveFile*>& segments = span.segments;
  std::size_t count = segments.size();
  while (count > 1 && segments[count - 2]->time > time + clock_tolerance) {
    --count;
  }
  std::optional<Revision> found;
  std::optional<Change> next;  // The oldest change after `found`.
  for (; count > 0 && !found; --count) {
    std::optional<Change> next_in_file;
    if (const ArchiveFile& file = *segments[count - 1]; file.from < file.to) {
      read(file, [&](const Change& change) {
        if (change.stamp.time <= time) {
          found = change.version.revision;
          next_in_file.reset();
        } else if (!next_in_file) {
          next_in_file = change;
        }
      });
    }
    if (next_in_file) {
      next = next_in_file;
    }
  }
  const ArchiveFile& base = *span.bases.front();
  const Revision revision =
      std::max(found.value_or(span.front().from), base.time <= time ? base.to : base.from);
  Moment moment = moment_in(span, revision, time);
  if (next && next->not_before != WallInstant{} && next->not_before < time) {
    moment.caveat = fmt::format(
        "The archiver was behind from {} to {}, so the source may already have been past revision "
        "{} at the requested time.",
        format_rfc3339_us(next->not_before),
        format_rfc3339_us(next->stamp.time),
        revision.value);
  }
  return moment;
}

Moment Archive::find_time_in_backup(WallInstant time) {
  const ArchiveFile& file = files_.front();
  std::optional<Revision> found;
  read(file, [&](const Change& change) {
    if (change.version.revision >= file.from && change.stamp.time <= time) {
      found = change.stamp.is_known() ? std::optional(change.version.revision) : std::nullopt;
    }
  });
  if (!found || time > file.time) {
    throw_missing({.time = time});
  }
  return moment_in(spans_.front(), *found, time);
}

void Archive::throw_missing(const When& when) const {
  if (is_backup()) {
    const ArchiveFile& file = files_.front();
    throw ArchiveError(fmt::format("{} does not have {}; it has only the revisions {} to {}{}",
                                   path_,
                                   describe(when),
                                   file.from.value,
                                   file.to.value,
                                   file.time == WallInstant{}
                                       ? ", without times"
                                       : ", and was saved at " + format_rfc3339_us(file.time)));
  }
  constexpr std::size_t listed_max = 5;
  std::string list;
  std::size_t listed = 0;
  for (auto span = spans_.rbegin(); span != spans_.rend(); ++span) {
    if (span->bases.empty()) {
      continue;
    }
    ++listed;
    if (listed <= listed_max) {
      list.insert(0,
                  fmt::format("\n  {} to {}, revisions {} to {}",
                              format_rfc3339_us(span->first_time()),
                              format_rfc3339_us(span->back().time),
                              span->first_revision().value,
                              span->back().to.value));
    }
  }
  const char* reason =
      when.is_latest() || list.empty()
          ? "because the newest changes have no base: the archiver has yet to save one, or files "
            "are missing, which `graftd archive verify` shows"
          : "which is in a gap, or before or after the archive";
  std::string message = fmt::format("{} does not have {}, {}", path_, describe(when), reason);
  if (!list.empty()) {
    message += fmt::format(". You can choose a time or a revision from {}:{}",
                           listed > listed_max ? "`graftd archive status`, such as" : "these",
                           list);
  }
  throw ArchiveError(message);
}

std::string Archive::describe_gap_before(const Span& span) {
  const ArchiveFile& before = (&span - 1)->back();
  if (before.archive_id() != span.front().archive_id()) {
    return "an archiver began in an empty directory";
  }
  if (span.front().number <= before.number) {
    return "the archiver's directory was rolled back, or two archivers share this copy";
  }
  const std::string reason = first_header(span).reason;
  return reason.empty() ? "files are missing" : escape_controls(reason);
}

}  // namespace graftd::store::archive
