#include "cmd/demo/rounds/report.hpp"

#include "core/text/json_writer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <span>

namespace graftd::demo {
namespace {

constexpr std::string_view margin = "       ";  // As wide as the column of names.
constexpr std::size_t line_width = 100;

constexpr std::string_view timeout_note =
    "If the program simply stopped at \"request timed out\": etcd gives this error whenever a "
    "leader "
    "fails during a write, so your product must handle it. Most client libraries pass it on, and "
    "some "
    "repeat the write unasked. Repeat a Lock or a Campaign with the same lease. A write that only "
    "prepares a test can use `graftd client put` or graftd's HTTP API, which have no faults.";

constexpr std::string_view compaction_note =
    "The compaction also makes a read of an older revision fail, with \"required revision has been "
    "compacted\". If that is the only error, it depends on your policy whether it is a bug, "
    "because "
    "etcd compacts only if it is told to, as it is under Kubernetes.";

constexpr std::string_view no_fault_note =
    "No fault had disturbed the program, and it passed without faults. It may be flaky, or depend "
    "on what an earlier run left behind or read from standard input.";

constexpr std::string_view lag_note =
    "The follower got every message 300 ms late, so its watches and its answers were that late "
    "too.";

// Returns `text` as an indented paragraph, with an empty line after it.
std::string paragraph(std::string_view text) {
  std::string lines;
  std::string line;
  for (const auto word : text | std::views::split(' ')) {
    if (!line.empty() && margin.size() + line.size() + 1 + word.size() > line_width) {
      lines += fmt::format("{}{}\n", margin, line);
      line.clear();
    }
    line += fmt::format("{}{}", line.empty() ? "" : " ", std::string_view(word));
  }
  return fmt::format("{}{}{}\n\n", lines, margin, line);
}

std::string format_hits(std::span<const Hit> hits, std::int64_t started_us) {
  std::string text;
  for (const Hit& hit : hits) {
    const std::chrono::duration<double> time = Duration(hit.at_us - started_us);
    text += fmt::format(
        "{}{:6.2f} s  {}  {}\n", margin, time.count(), hit.node, escape_controls(hit.text));
  }
  return text;
}

// A long test can have thousands of hits. A bug usually shows at the first or just after the last.
std::string format_all_hits(const RoundResult& result) {
  constexpr std::size_t shown_at_each_end = 40;
  const std::span<const Hit> hits = result.effects.hits;
  if (hits.size() <= 2 * shown_at_each_end) {
    return format_hits(hits, result.started_us);
  }
  return fmt::format("{}{}          ... and {} more\n{}",
                     format_hits(hits.first(shown_at_each_end), result.started_us),
                     margin,
                     hits.size() - (2 * shown_at_each_end),
                     format_hits(hits.last(shown_at_each_end), result.started_us));
}

std::string_view choose_note(const RoundResult& result) {
  switch (result.round->kind) {
    case RoundKind::lose:
    case RoundKind::late:
      return result.was_interrupted ? "" : timeout_note;
    case RoundKind::watch:
      return std::ranges::contains(result.effects.hits, "compacted", &Hit::effect) ? compaction_note
                                                                                   : "";
    case RoundKind::lease:
      break;
    case RoundKind::stale:
      return lag_note;
  }
  return "";
}

std::string explain(const RoundResult& result) {
  std::string text = "\n";
  const bool has_hits = !result.effects.hits.empty();
  if (has_hits || result.round->kind == RoundKind::stale) {
    text += paragraph(fmt::format("The rule: {}", result.round->rule));
    text += has_hits ? format_all_hits(result) + "\n" : "";
    if (const std::string_view note = choose_note(result); !note.empty()) {
      text += paragraph(note);
    }
  } else if (!result.was_interrupted) {
    text += paragraph(no_fault_note);
  }
  text += fmt::format("{}Repeat the round:   {}\n", margin, result.repeat_command);
  if (!result.replay_command.empty()) {
    text += fmt::format("{}See the recording:  {}\n", margin, result.replay_command);
  }
  return text + "\n";
}

// A round with few faults says little, so the user should see their number.
std::string count_faults(const std::vector<Hit>& hits) {
  const auto count = std::ranges::count_if(hits, [](const Hit& hit) {
    return hit.effect != "released" && hit.effect != "waited" && hit.effect != "expired" &&
           hit.effect != "revoked";
  });
  return count == 0 ? "" : fmt::format(" ({} fault{})", count, count == 1 ? "" : "s");
}

std::string format_result(const RoundResult& result) {
  const std::string name = fmt::format("{:{}}", result.round->name, margin.size());
  switch (result.outcome()) {
    case RoundOutcome::passed:
      return name + "passed" + count_faults(result.effects.hits) + "\n";
    case RoundOutcome::not_exercised:
      return fmt::format("{}not exercised: {}\n", name, result.effects.why_not_exercised);
    case RoundOutcome::failed:
      return fmt::format(
          "{}failed: the program exited with code {}\n{}", name, result.exit_code, explain(result));
    case RoundOutcome::interrupted:
      return fmt::format("{}interrupted\n{}", name, explain(result));
  }
  return {};
}

bool has_outcome(const std::vector<RoundResult>& results, RoundOutcome outcome) {
  return std::ranges::contains(results, outcome, &RoundResult::outcome);
}

}  // namespace

RoundOutcome RoundResult::outcome() const {
  if (was_interrupted) {
    return RoundOutcome::interrupted;
  }
  if (exit_code != 0) {
    return RoundOutcome::failed;
  }
  return effects.why_not_exercised.empty() ? RoundOutcome::passed : RoundOutcome::not_exercised;
}

std::string format_report(const std::vector<RoundResult>& results) {
  std::string text;
  for (const RoundResult& result : results) {
    text += format_result(result);
  }
  if (has_outcome(results, RoundOutcome::failed)) {
    text += "A repeated round can hit other requests, so check a cure more than once.\n";
  }
  if (!results.empty() && std::ranges::all_of(results, [](const RoundResult& result) {
        return result.outcome() == RoundOutcome::not_exercised;
      })) {
    text += "\nNo fault reached the program, so nothing was tested.\n";
  }
  return text;
}

bool has_passed(const std::vector<RoundResult>& results) {
  return has_outcome(results, RoundOutcome::passed) && !has_outcome(results, RoundOutcome::failed);
}

}  // namespace graftd::demo
