#include "viz/explain/logs.hpp"

#include "viz/diagnosis/monitor.hpp"
#include "viz/event.hpp"
#include "viz/explain/correlator.hpp"
#include "viz/explain/etcd.hpp"
#include "viz/explain/events.hpp"
#include "viz/explain/graftd.hpp"
#include "viz/explain/hashicorp.hpp"
#include "viz/explain/hashicorp_inference.hpp"
#include "viz/logformat/format_detection.hpp"
#include "viz/logformat/log_time.hpp"
#include "viz/scanner.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <iterator>
#include <numeric>
#include <utility>

namespace graftd::viz::explain {

namespace {

// Returns a file's name without its directory, extensions and rotation number:
// "logs/node0.log.1.gz" yields "node0". Standard input ("-") yields "log".
std::string title_from_file_name(std::string_view name) {
  constexpr std::array<std::string_view, 7> extensions = {
      ".gz", ".log", ".txt", ".json", ".jsonl", ".ndjson", ".out"};
  name.remove_prefix(name.rfind('/') + 1);
  bool stripped = true;
  while (stripped) {
    stripped = false;
    for (const std::string_view extension : extensions) {
      if (name.size() > extension.size() && name.ends_with(extension)) {
        name.remove_suffix(extension.size());
        stripped = true;
      }
    }
    const std::size_t dot = name.rfind('.');  // A rotation number, as in "node0.log.1".
    if (dot != std::string_view::npos && dot > 0 &&
        name.find_first_not_of("0123456789", dot + 1) == std::string_view::npos) {
      name = name.substr(0, dot);
      stripped = true;
    }
  }
  return std::string(name == "-" ? "log" : name);
}

bool is_etcd_format(logformat::Format format) {
  return format == logformat::Format::etcd_json || format == logformat::Format::etcd_text ||
         format == logformat::Format::raft_text || format == logformat::Format::bare;
}

}  // namespace

LogAnalyzer::LogAnalyzer(Options options)
    : options_(options),
      context_{.names = {},
               .attribution = {},
               .clock_skew = {},
               .spool = RecordSpool(options.memory_bytes_max)},
      parser_(options.now_us) {}

void LogAnalyzer::open_file(const std::string& name) {
  close_file();
  ++stats_.files;
  file_names_.push_back(name);
  file_ = File{.name = name,
               .index = static_cast<std::uint32_t>(file_names_.size() - 1),
               .lines = 0,
               .title = title_from_file_name(name),
               .location_prefix = name + ":",
               .member_logs = {}};
  splitter_.emplace([this](std::string_view line) { on_line(line); });
}

void LogAnalyzer::feed(std::string_view bytes) { splitter_->feed(bytes); }

void LogAnalyzer::close_file() {
  if (!splitter_) {
    return;
  }
  splitter_->finish();
  if (splitter_->is_corrupt()) {
    stats_.corrupt_files.push_back(file_.name);
  }
  splitter_.reset();
  // If only one source is named in a file, the lines without a source belong to it too.
  if (file_.sources.size() == 2 && file_.sources.contains("")) {
    const MemberKey named = member_log_for(*file_.sources.rbegin()).segment();
    context_.names.merge(named, member_log_for("").segment());
  }
  for (auto& [source, member_log] : file_.member_logs) {
    member_log.flush();
  }
  file_.member_logs.clear();
}

void LogAnalyzer::finish() {
  close_file();
  context_.attribution.finalize(context_.names);
  context_.names.finalize();
  context_.clock_skew.finalize(context_.names);
  context_.initial_states.finalize(context_.names);
  context_.clusters.finalize(context_.names);
  diagnose();
  if (has_native_events_) {
    diagnose_health_reports();
  }
}

// Adds the findings that vizor would have derived from the live stream of the graftd events.
void LogAnalyzer::diagnose_health_reports() {
  diagnosis::Monitor monitor;
  const auto on_record = [&](const LogRecord& record) {
    if (record.kind == RecordKind::native) {
      monitor.add_recorded(record.text);
    }
  };
  for_each_record(on_record, [] {});
  for (diagnosis::Finding& finding : monitor.final_findings()) {
    finding.evidence = "node.stat";
    findings_.findings.push_back(std::move(finding));
  }
  diagnosis::sort_worst_first(findings_.findings);
}

// Gives the bursts their final member names and corrected times, and derives the findings. The logs
// of excluded clusters count too, because a wrong cluster ID is itself a problem.
void LogAnalyzer::diagnose() {
  constexpr std::uint64_t excerpt_lines_max = 60;
  const MemberNames& names = context_.names;
  std::vector<Burst> bursts = collector_.bursts();
  for (Burst& burst : bursts) {
    if (const auto first = first_segments_.find(burst.writer);
        burst.writer_key == 0 && first != first_segments_.end()) {
      burst.writer_key = first->second;
    }
    if (context_.ambiguous_segments.contains(burst.writer_key)) {
      burst.writer.clear();
    } else if (burst.writer_key != 0) {
      burst.writer = names.name_of(burst.writer_key);
      const std::int64_t shift = burst.from_us == 0 ? 0 : shift_us(burst.writer_key);
      burst.from_us += shift;
      burst.to_us += shift;
    }
    if (const MemberKey peer = names.find(burst.peer); peer != 0) {
      burst.peer = names.name_of(peer);
    }
  }
  findings_ = diagnose_bursts(std::move(bursts), stats_.lines <= excerpt_lines_max);
  findings_.unlisted_lines += collector_.overflow();
}

// Parses one physical line. It can contain several log lines if a program was stopped before it
// wrote a newline.
void LogAnalyzer::on_line(std::string_view text) {
  constexpr int joined_max = 8;
  ++file_.lines;
  ++stats_.lines;
  std::string rest;
  bool recognized = parse_text(text, rest);
  for (int joined = 1; joined < joined_max && rest.find('{') != std::string::npos; ++joined) {
    const std::string next = std::exchange(rest, {});
    recognized = parse_text(next, rest) && recognized;
  }
  if (!recognized && stats_.unparsed++ == 0) {
    stats_.first_unparsed = fmt::format("{}:{}", file_.name, file_.lines);
  }
}

// Parses one log line and stores its records. Sets `rest` to any text that follows a JSON object.
// Returns false if the line is in no recognized format.
bool LogAnalyzer::parse_text(std::string_view text, std::string& rest) {
  std::string_view remainder;
  const logformat::LineParser::Outcome outcome = parser_.parse(text, line_, remainder);
  rest = remainder;
  if (outcome == logformat::LineParser::Outcome::line) {
    extract_records();
    collect_signals(parsed_.self);
  }
  return outcome != logformat::LineParser::Outcome::unrecognized || collect_signals(0);
}

// Passes line_, which `self` wrote (0 if unknown), to the BurstCollector. Returns true if the line
// is a known message, a warning or an error.
bool LogAnalyzer::collect_signals(MemberKey self) {
  if (line_.format == logformat::Format::native) {
    return false;
  }
  std::string_view source = line_.source;
  if (source.empty() && !line_.time) {
    // `docker compose` names the container in the message instead of in a prefix.
    source = Scanner(line_.text).consume_until(" exited with code ");
  }
  if (const auto log = file_.member_logs.find(source);
      self == 0 && log != file_.member_logs.end()) {
    self = log->second.segment();
  }
  file_.last_us = line_.time ? line_.time->us : file_.last_us;
  const bool is_known =
      collector_.add(line_,
                     {.writer = source.empty() ? std::string_view(file_.title) : source,
                      .writer_key = self,
                      .at_us = file_.last_us,
                      .location_prefix = file_.location_prefix,
                      .number = file_.lines});
  if (is_known && file_.sources.size() <= 2) {
    file_.sources.emplace(source);
  }
  return is_known;
}

// Runs the parser for the format of line_, updates the statistics, and passes the records to the
// MemberLog of the line's source.
void LogAnalyzer::extract_records() {
  parsed_.clear();
  if (line_.format == logformat::Format::native) {
    if (!parse_native_line()) {
      return;
    }
  } else if (line_.format == logformat::Format::graftd) {
    parse_graftd_line(line_, context_.names, parsed_);
  } else if (is_etcd_format(line_.format)) {
    parse_etcd_line(line_, context_.names, parsed_);
    if (line_.format == logformat::Format::bare && parsed_.is_empty()) {
      parse_bare_hashicorp_line();
    }
  } else if (line_.format != logformat::Format::kubernetes) {
    parse_hashicorp_line(line_, context_.names, parsed_);
  }
  stats_.assumed_utc = stats_.assumed_utc || !line_.time->has_zone;
  stats_.first_us =
      stats_.first_us == 0 ? line_.time->us : std::min(stats_.first_us, line_.time->us);
  stats_.last_us = std::max(stats_.last_us, line_.time->us);
  if (!parsed_.records.empty()) {
    ++lines_with_records_;
    const bool is_graftd =
        line_.format == logformat::Format::native || line_.format == logformat::Format::graftd;
    count_program(is_graftd                      ? "graftd"
                  : is_etcd_format(line_.format) ? "etcd"
                  : parsed_.program.empty()      ? "hashicorp/raft"
                                                 : parsed_.program);
  }
  if (options_.keep_lines && line_.format != logformat::Format::native) {
    LogRecord record;
    record.kind = RecordKind::line;
    record.subtype = static_cast<std::uint8_t>(line_.format);
    record.arg1 = parsed_.records.empty() ? 0 : 1;
    record.text = encode_line(line_);
    parsed_.records.insert(parsed_.records.begin(), std::move(record));
  }
  if (!parsed_.is_empty()) {
    member_log_for(line_.source).add(*line_.time, parsed_, file_.lines);
  }
}

// Parses line_ as a hashicorp/raft line. In syslog, HashiCorp's servers omit the time and level, so
// their lines look like bare etcd lines from which the etcd parser extracts nothing.
void LogAnalyzer::parse_bare_hashicorp_line() {
  logformat::parse_hclog_format(line_.text, line_);
  parse_hashicorp_line(line_, context_.names, parsed_);
  if (parsed_.is_empty()) {
    parsed_.clear();
  }
}

// Adds a record for the graftd event in line_ if the event is needed later. Returns false if the
// line is not a JSON object or repeats an earlier event.
bool LogAnalyzer::parse_native_line() {
  const std::optional<Event> event = parse_event_text(line_.text);
  if (!event || !seen_.insert(std::string(line_.source), event->incarnation, event->seq)) {
    return false;
  }
  if (options_.keep_lines || timeline::to_observation(*event)) {
    has_native_events_ = true;
    parsed_.add(RecordKind::native).text = line_.text;
  }
  return true;
}

// Returns the current file's MemberLog for `source`, and creates it if necessary.
MemberLog& LogAnalyzer::member_log_for(std::string_view source) {
  const auto found = file_.member_logs.find(source);
  if (found != file_.member_logs.end()) {
    return found->second;
  }
  if (file_.member_logs.size() >= sources_max) {
    return file_.member_logs.begin()->second;
  }
  const bool has_source = !source.empty();
  const std::string title = has_source ? std::string(source) : file_.title;
  MemberLog& log = file_.member_logs
                       .try_emplace(std::string(source),
                                    context_,
                                    file_.index,
                                    title,
                                    has_source ? MemberNames::NameRank::log_source
                                               : MemberNames::NameRank::file_name)
                       .first->second;
  first_segments_.emplace(title, log.segment());
  return log;
}

void LogAnalyzer::count_program(std::string_view program) {
  auto& versions = stats_.programs[std::string(program)];
  if (!parsed_.version.empty()) {
    versions.insert(parsed_.version);
  }
}

// Returns the clock correction to add to the timestamps of `source`.
std::int64_t LogAnalyzer::shift_us(MemberKey source) const {
  if (context_.clock_skew.has_single_source()) {
    return 0;
  }
  const auto& shifts = context_.clock_skew.shifts();
  const auto shift = shifts.empty() ? shifts.end() : shifts.find(context_.names.resolve(source));
  return shift == shifts.end() ? 0 : shift->second;
}

std::string LogAnalyzer::format_location(const LogRecord& record) const {
  return fmt::format("{}:{}", file_names_[record.file_index], record.line_number);
}

void LogAnalyzer::for_each_record(const std::function<void(const LogRecord&)>& callback,
                                  const std::function<void()>& on_skip) const {
  DuplicateFilter duplicates(context_.names);
  const auto is_included = [&](const LogRecord& record) {
    const MemberKey source = context_.names.resolve(record.source);
    return !context_.ambiguous_segments.contains(record.source) &&
           !context_.clusters.is_excluded(source) &&
           (stats_.files < 2 || !duplicates.is_duplicate(record));
  };
  context_.spool.for_each([this](MemberKey source) { return shift_us(source); },
                          [&](const LogRecord& record) {
                            if (is_included(record)) {
                              callback(record);
                            } else {
                              on_skip();
                            }
                          });
}

void LogAnalyzer::for_each_observation(
    const std::function<void(const timeline::Observation&)>& callback) {
  const MemberNames& names = context_.names;
  members_with_logs_.clear();
  mentioned_members_.clear();
  violation_counts_ = {};
  Correlator correlator(
      names,
      context_.initial_states,
      [this](const LogRecord& record) { return format_location(record); },
      [&](const timeline::Observation& observation) {
        members_with_logs_.insert(observation.member);
        callback(observation);
      });
  InvariantChecker checker(names,
                           [&](Invariant invariant, const LogRecord& record, std::string text) {
                             ++violation_counts_.at(static_cast<std::size_t>(invariant));
                             correlator.emit_violation(record, name_of(invariant), std::move(text));
                           });
  HashicorpInference inference(names, [&](const LogRecord& record) { correlator.add(record); });
  const auto on_record = [&](const LogRecord& record) {
    if (record.kind == RecordKind::line) {
      return;  // Only for_each_event() uses these records.
    }
    inference.add(record);
    if (record.kind != RecordKind::native) {
      checker.observe(record);
    }
    for (const MemberKey voter :
         record.kind == RecordKind::voters ? decode_keys(record.text) : std::vector<MemberKey>()) {
      mentioned_members_.insert(names.name_of(voter));
    }
  };
  for_each_record(on_record, [] {});
  inference.finish();
  correlator.finish();
  members_with_logs_.erase("");
  check_counts_ = checker.check_counts();
}

std::uint64_t LogAnalyzer::for_each_event(
    std::size_t events_max, const std::function<void(ingest::StoredEvent)>& callback) const {
  EventBuilder events(context_.names, callback);
  const bool fits_all = stats_.lines <= events_max;
  std::uint64_t to_skip =
      !fits_all && lines_with_records_ > events_max ? lines_with_records_ - events_max : 0;
  const std::uint64_t omitted =
      fits_all ? 0 : stats_.lines - std::min<std::uint64_t>(lines_with_records_, events_max);
  const auto on_record = [&](const LogRecord& record) {
    const bool begins_event = record.kind == RecordKind::line || record.kind == RecordKind::native;
    if (!fits_all && begins_event &&
        (to_skip > 0 || (record.kind == RecordKind::line && record.arg1 == 0))) {
      to_skip -= to_skip > 0 && (record.kind == RecordKind::native || record.arg1 == 1) ? 1 : 0;
      events.skip();
      return;
    }
    events.add(record, format_location(record));
  };
  for_each_record(on_record, [&] { events.skip(); });
  events.finish();
  return omitted;
}

std::uint64_t LogAnalyzer::total_violations() const {
  return std::accumulate(violation_counts_.begin(), violation_counts_.end(), std::uint64_t{0});
}

std::map<std::string, std::int64_t> LogAnalyzer::clock_shifts() const {
  // With a single log, the shifts come from that member's drift warnings, which are accurate only
  // to a second.
  const std::int64_t shift_min_us =
      context_.clock_skew.has_single_source() ? logformat::us_per_s : 0;
  std::map<std::string, std::int64_t> shifts;
  for (const auto& [member, shift_us] : context_.clock_skew.shifts()) {
    if (std::abs(shift_us) > shift_min_us) {
      shifts.emplace(context_.names.name_of(member), shift_us);
    }
  }
  return shifts;
}

std::vector<std::string> LogAnalyzer::uncompared_clocks() const {
  std::set<std::string> names;
  for (const MemberKey member : context_.clock_skew.uncompared()) {
    if (members_with_logs_.size() > 1 &&
        members_with_logs_.contains(context_.names.name_of(member))) {
      names.insert(context_.names.name_of(member));
    }
  }
  return {names.begin(), names.end()};
}

std::vector<std::string> LogAnalyzer::excluded_members() const {
  std::set<std::string> names;
  for (const MemberKey member : context_.clusters.excluded()) {
    names.insert(context_.names.name_of(member));
  }
  return {names.begin(), names.end()};
}

std::string LogAnalyzer::cluster_id() const { return context_.clusters.selected(); }

std::vector<std::string> LogAnalyzer::members_with_logs() const {
  return {members_with_logs_.begin(), members_with_logs_.end()};
}

std::vector<std::string> LogAnalyzer::members_without_logs() const {
  std::vector<std::string> missing;
  std::set_difference(mentioned_members_.begin(),
                      mentioned_members_.end(),
                      members_with_logs_.begin(),
                      members_with_logs_.end(),
                      std::back_inserter(missing));
  return missing;
}

}  // namespace graftd::viz::explain
