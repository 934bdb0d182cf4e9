#include "viz/compare/comparison.hpp"

#include "core/json_writer.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

namespace graftd::viz::compare {

namespace {

// Maximum number of milestones shown of each kind: leaders, commits and faults.
constexpr std::size_t milestones_max = 16;

// The placeholder for a milestone that only the other run has.
const Milestone no_milestone{"nothing", "", 0};

std::string format_seconds(std::int64_t us) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.3f s", static_cast<double>(us) / 1e6);
  return text.data();
}

std::string format_milliseconds(std::uint64_t us) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.1f ms", static_cast<double>(us) / 1e3);
  return text.data();
}

// Formats the times of one run relative to the election of its first leader, or to its first event
// if it had no leader.
class TimeFormatter {
 public:
  explicit TimeFormatter(const RunSummary& summary)
      : has_leader_(!summary.leaders.empty()),
        origin_us_(has_leader_ ? summary.leaders.front().offset_us : 0) {}

  std::string operator()(std::int64_t us) const {
    if (!has_leader_) {
      return "after " + format_seconds(us);
    }
    return us < origin_us_ ? format_seconds(origin_us_ - us) + " before the first leader"
                           : "+" + format_seconds(us - origin_us_);
  }

 private:
  bool has_leader_;
  std::int64_t origin_us_;
};

class Comparer {
 public:
  Comparer(const RunSummary& left, const RunSummary& right)
      : left_(left), right_(right), left_time_(left), right_time_(right) {}

  Comparison run() {
    compare_histories();
    compare_milestones();
    compare_stats();
    return std::move(result_);
  }

 private:
  // Adds a "First difference" row. `same_count` is the number of matching items, and `left` and
  // `right` are the first that differ, each null if that history has ended.
  void add_difference(std::string label,
                      std::string same_count,
                      const Milestone* left,
                      const Milestone* right) {
    Row row{.section = "First difference", .label = std::move(label)};
    row.same = left == nullptr && right == nullptr;
    if (row.same) {
      row.left = row.right = same_count + " matching";
    } else {
      fill(row, left ? *left : no_milestone, right ? *right : no_milestone);
      row.label += same_count == "0" ? ": differ from the start"
                                     : fmt::format(": differ after the first {}", same_count);
      result_.same_histories = false;
    }
    result_.rows.push_back(std::move(row));
  }

  void fill(Row& row, const Milestone& left, const Milestone& right) const {
    const auto describe = [](const Milestone& milestone, const TimeFormatter& format_time) {
      return milestone.id.empty()
                 ? milestone.description
                 : fmt::format("{}, {}", milestone.description, format_time(milestone.offset_us));
    };
    row.left = describe(left, left_time_);
    row.right = describe(right, right_time_);
    row.left_id = left.id;
    row.right_id = right.id;
  }

  void compare_histories() {
    compare_history("leaders", left_.leaders, right_.leaders);
    compare_entries();
    std::set<std::string> nodes;
    for (const RunSummary* summary : {&left_, &right_}) {
      for (const auto& [node, milestones] : summary->roles) {
        nodes.insert(node);
      }
    }
    for (const std::string& node : nodes) {
      compare_history("roles of " + node, roles_of(left_, node), roles_of(right_, node));
    }
  }

  static const std::vector<Milestone>& roles_of(const RunSummary& summary,
                                                const std::string& node) {
    static const std::vector<Milestone> none;
    const auto found = summary.roles.find(node);
    return found == summary.roles.end() ? none : found->second;
  }

  void compare_history(std::string label,
                       const std::vector<Milestone>& left,
                       const std::vector<Milestone>& right) {
    const auto same_milestone = [](const Milestone& a, const Milestone& b) {
      return a.description == b.description;
    };
    const auto [left_it, right_it] =
        std::mismatch(left.begin(), left.end(), right.begin(), right.end(), same_milestone);
    add_difference(std::move(label),
                   std::to_string(left_it - left.begin()),
                   left_it == left.end() ? nullptr : &*left_it,
                   right_it == right.end() ? nullptr : &*right_it);
  }

  // Compares only the indexes that both runs report, because a recording may begin after a
  // snapshot.
  void compare_entries() {
    std::uint64_t same_count = 0;
    for (const auto& [index, entry] : left_.entries) {
      const auto found = right_.entries.find(index);
      if (found == right_.entries.end()) {
        continue;
      }
      if (found->second.log_hash != entry.log_hash) {
        const std::string description = fmt::format("different entry {}", index);
        const Milestone left_item{description, entry.id, entry.offset_us};
        const Milestone right_item{description, found->second.id, found->second.offset_us};
        return add_difference(
            "applied entries", std::to_string(same_count), &left_item, &right_item);
      }
      ++same_count;
    }
    add_difference("applied entries", std::to_string(same_count), nullptr, nullptr);
  }

  void compare_milestones() {
    add_first_leader();
    compare_each("leader ", left_.leaders, right_.leaders, 1);
    compare_each("", left_.commits, right_.commits, 0);
    compare_each("fault ", left_.faults, right_.faults, 0);
  }

  void add_first_leader() {
    if (left_.leaders.empty() && right_.leaders.empty()) {
      return;
    }
    const auto describe = [](const RunSummary& summary) {
      return summary.leaders.empty()
                 ? no_milestone.description
                 : fmt::format("{}, {} after the first event",
                               summary.leaders.front().description,
                               format_seconds(summary.leaders.front().offset_us));
    };
    const auto id = [](const RunSummary& summary) {
      return summary.leaders.empty() ? "" : summary.leaders.front().id;
    };
    add({.section = "Milestone",
         .label = "first leader",
         .left = describe(left_),
         .right = describe(right_),
         .left_id = id(left_),
         .right_id = id(right_)});
  }

  // Adds a row for each pair of milestones, starting at position `from`. The label is `name` plus a
  // number, or the milestone's description if `name` is empty.
  void compare_each(const std::string& name,
                    const std::vector<Milestone>& left,
                    const std::vector<Milestone>& right,
                    std::size_t from) {
    const std::size_t until = std::min(std::max(left.size(), right.size()), milestones_max);
    for (std::size_t i = from; i < until; ++i) {
      const Milestone& left_item = i < left.size() ? left[i] : no_milestone;
      const Milestone& right_item = i < right.size() ? right[i] : no_milestone;
      Row row{.section = "Milestone"};
      fill(row, left_item, right_item);
      if (name.empty()) {
        row.label = i < left.size() ? left_item.description : right_item.description;
        strip_label(row.left, row.label);
        strip_label(row.right, row.label);
      } else {
        row.label = name + std::to_string(i + 1);
      }
      add(std::move(row));
    }
  }

  // Removes `label` from the start of `text`, because the row's label already shows it.
  static void strip_label(std::string& text, const std::string& label) {
    if (text.starts_with(label + ", ")) {
      text.erase(0, label.size() + 2);
    }
  }

  void compare_stats() {
    add_counter("nodes", &RunSummary::nodes);
    add_counter("events", &RunSummary::events);
    add_stat("duration", format_seconds(left_.duration_us), format_seconds(right_.duration_us));
    add_stat("leaders elected",
             std::to_string(left_.leaders.size()),
             std::to_string(right_.leaders.size()));
    add_counter("highest term", &RunSummary::term_max);
    add_counter("commit index", &RunSummary::commit_index);
    add_counter("ok responses", &RunSummary::responses_ok);
    add_counter("other responses", &RunSummary::responses_other);
    add_stat("p50 latency", format_percentile(left_, 0.5), format_percentile(right_, 0.5));
    add_stat("p99 latency", format_percentile(left_, 0.99), format_percentile(right_, 0.99));
    add_counter("messages sent", &RunSummary::messages_sent);
    add_counter("messages lost", &RunSummary::messages_lost);
    add_stat("faults", std::to_string(left_.faults.size()), std::to_string(right_.faults.size()));
    add_counter("log truncations", &RunSummary::truncations);
    add_counter("snapshots installed", &RunSummary::snapshots_installed);
    add_stat("checks",
             std::string(check::name_of(left_.verdict)),
             std::string(check::name_of(right_.verdict)));
  }

  static std::string format_percentile(const RunSummary& summary, double quantile) {
    const std::vector<std::uint64_t>& sorted = summary.latencies_us;
    if (sorted.empty()) {
      return "none";
    }
    const auto index = static_cast<std::size_t>(quantile * static_cast<double>(sorted.size()));
    return format_milliseconds(sorted[std::min(index, sorted.size() - 1)]);
  }

  void add_counter(const char* label, std::uint64_t RunSummary::*value) {
    add_stat(label, std::to_string(left_.*value), std::to_string(right_.*value));
  }

  void add_stat(std::string label, std::string left, std::string right) {
    add({.section = "Statistic",
         .label = std::move(label),
         .left = std::move(left),
         .right = std::move(right)});
  }

  void add(Row row) {
    row.same = row.left == row.right;
    result_.rows.push_back(std::move(row));
  }

  const RunSummary& left_;
  const RunSummary& right_;
  const TimeFormatter left_time_;
  const TimeFormatter right_time_;
  Comparison result_;
};

}  // namespace

Comparison compare_runs(const RunSummary& left, const RunSummary& right) {
  return Comparer(left, right).run();
}

namespace {

using Cells = std::array<std::string, 4>;  // Difference marker, label, left run, right run.

Cells to_cells(const Row& row) {
  const auto with_id = [](const std::string& text, const std::string& id) {
    return id.empty() ? text : fmt::format("{} ({})", text, id);
  };
  return {row.same ? " " : "*",
          row.label,
          with_id(row.left, row.left_id),
          with_id(row.right, row.right_id)};
}

std::string format_line(const Cells& cells, const std::array<std::size_t, 4>& widths) {
  std::string line;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    line += cells[i];
    line.append(i + 1 < cells.size() ? widths[i] + 2 - cells[i].size() : 0, ' ');
  }
  return line + "\n";
}

}  // namespace

std::string render_json(const Comparison& comparison,
                        const std::string& left_name,
                        const std::string& right_name) {
  std::string out = "{\"names\":[";
  append_ascii_json_string(out, left_name);
  out += ',';
  append_ascii_json_string(out, right_name);
  out += "],\"rows\":[";
  for (const Row& row : comparison.rows) {
    if (&row != &comparison.rows.front()) {
      out += ',';
    }
    const std::pair<std::string_view, const std::string&> fields[] = {
        {"{\"part\":", row.section},
        {",\"what\":", row.label},
        {",\"one\":", row.left},
        {",\"other\":", row.right},
        {",\"id\":", row.left_id},
        {",\"other_id\":", row.right_id}};
    for (const auto& [name, text] : fields) {
      out += name;
      append_ascii_json_string(out, text);
    }
    out += row.same ? ",\"same\":true}" : ",\"same\":false}";
  }
  return out + "]}";
}

std::string render_table(const Comparison& comparison,
                         const std::string& left_name,
                         const std::string& right_name) {
  const Cells header{"", "", left_name, right_name};
  std::array<std::size_t, 4> widths{};
  const auto widen = [&](const Cells& cells) {
    for (std::size_t i = 0; i < cells.size(); ++i) {
      widths[i] = std::max(widths[i], cells[i].size());
    }
  };
  widen(header);
  for (const Row& row : comparison.rows) {
    widen(to_cells(row));
  }
  std::string out = format_line(header, widths);
  std::string_view section;
  for (const Row& row : comparison.rows) {
    if (section != row.section) {
      section = row.section;
      out += row.section + "s\n";
    }
    out += format_line(to_cells(row), widths);
  }
  return out;
}

}  // namespace graftd::viz::compare
