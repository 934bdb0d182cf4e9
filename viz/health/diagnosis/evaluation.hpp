#pragma once

#include "core/base/types.hpp"
#include "viz/health/diagnosis/rules.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::diagnosis {

// One application of all rules: the reports that they read, and the findings so far.
class Evaluation {
 public:
  using ReportsById = std::map<std::string, const MemberReport*>;

  // The items with one key in the lists of several members, and the worst of them.
  template <class Item>
  struct Group {
    std::vector<std::string> members;
    std::vector<const Item*> items;
    const Item* worst = nullptr;
    std::string worst_member;
  };

  // See apply_rules(). `reports` must outlive this object.
  Evaluation(const std::vector<MemberReport>& reports, std::int64_t now_us);

  std::int64_t now_us() const { return now_us_; }

  // Returns all reports, including those that are no longer current.
  const std::vector<MemberReport>& all_reports() const { return reports_; }

  // Returns the current full reports.
  const ReportsById& current() const { return current_; }

  // Returns the current reports that have only the fields that need no permission.
  const ReportsById& public_reports() const { return public_; }

  // Returns the IDs in current().
  std::vector<std::string> current_members() const;

  // Returns the current report with the highest `key`. Requires: there is a current report.
  template <class Key>
  const MemberReport& highest(Key key) const {
    return *std::ranges::max_element(current_, {}, [&](const auto& entry) {
              return key(*entry.second);
            })->second;
  }

  // Groups the items in `list` of all current reports by `key`. Skips those whose `magnitude` is 0.
  template <class Item, class Magnitude>
  std::map<std::string, Group<Item>> group(std::vector<Item> MemberReport::* list,
                                           std::string Item::* key,
                                           Magnitude magnitude) const {
    std::map<std::string, Group<Item>> groups;
    for (const auto& [id, report] : current_) {
      for (const Item& item : report->*list) {
        if (magnitude(item) == 0) {
          continue;
        }
        Group<Item>& same = groups[item.*key];
        same.members.push_back(id);
        same.items.push_back(&item);
        if (same.worst == nullptr || magnitude(item) > magnitude(*same.worst)) {
          same.worst = &item;
          same.worst_member = id;
        }
      }
    }
    return groups;
  }

  // Records an ongoing finding that has lasted for `duration_us`. The result is valid until the
  // next call.
  Finding& add(Finding finding, std::int64_t magnitude = 0, std::int64_t duration_us = 0);
  // Records a finding that lasted for `length`, and ended at `end` on the observer's clock.
  void add_ended(Finding finding, WallInstant end, Duration length, std::int64_t magnitude = 0);
  // Like add(), for a fault that a member injects itself.
  void add_injected(Finding finding, std::int64_t magnitude = 0);

  // Returns true if an earlier rule has reported `cause` for `member`.
  bool has_finding(const std::string& member, CauseCode cause, Severity at_least) const;

  bool is_starved(const std::string& member) const {
    return has_finding(member, CauseCode::cpu_starvation, Severity::warning);
  }

  std::vector<RuleMatch> take_matches() { return std::move(matches_); }

 private:
  const std::vector<MemberReport>& reports_;
  const std::int64_t now_us_;
  ReportsById current_;
  ReportsById public_;
  std::vector<RuleMatch> matches_;
};

}  // namespace graftd::viz::diagnosis
