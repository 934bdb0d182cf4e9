#include "viz/check/property.hpp"

#include <algorithm>
#include <iterator>
#include <string>

namespace graftd::viz::check {
namespace {

// Any majority before a change meets any majority after it: one voter at a time, no change while
// another one is not committed, none before the leader has committed in its own term (thesis §4.1,
// Ongaro 2015), and a change that is cut off is undone. Who leads decides on changes, so only
// leaders are judged: `-force-new-cluster` writes one that drops many voters, and all who join copy
// it.
class MembershipSafety final : public Rule {
 public:
  void look(const Seen& seen, const Model& model, Report& report) override {
    const NodeModel& node = model.teller(seen);
    const auto* change = std::get_if<Membership>(&seen.body);
    if (node.cut_off) {
      look_at_roll_back(seen, change, *node.cut_off, report);
    }
    if (change != nullptr && change->phase == Membership::Phase::appended) {
      appended(seen, *change, node, report);
    }
  }

 private:
  // The event after one that cuts off a change says that the change is rolled back.
  static void look_at_roll_back(const Seen& seen,
                                const Membership* change,
                                const CutOff& cut_off,
                                Report& report) {
    if (change != nullptr && change->phase == Membership::Phase::rolled_back) {
      report.held();
    } else {
      report.violated(seen.node + " removes entries from " + std::to_string(cut_off.from) +
                          ", including a membership change that stays in effect",
                      {cut_off.id, id_of(seen)});
    }
  }

  static std::vector<Voter> without_directories(const std::vector<Voter>& voters) {
    std::vector<Voter> names;
    for (const Voter& voter : voters) {
      names.push_back({voter.name, 0});
    }
    return names;
  }

  static std::size_t differences(std::vector<Voter> a, std::vector<Voter> b) {
    const auto unnamed = [](const Voter& voter) { return voter.directory == 0; };
    if (std::any_of(a.begin(), a.end(), unnamed) || std::any_of(b.begin(), b.end(), unnamed)) {
      a = without_directories(a);
      b = without_directories(b);
    }
    std::vector<Voter> changed;
    std::set_symmetric_difference(
        a.begin(), a.end(), b.begin(), b.end(), std::back_inserter(changed));
    return changed.size();
  }

  static void appended(const Seen& seen,
                       const Membership& change,
                       const NodeModel& node,
                       Report& report) {
    std::vector<Voter> old;
    for (const std::string& name : change.old_voters) {
      old.push_back({name, 0});
    }
    std::sort(old.begin(), old.end());
    if (!node.configurations.empty()) {
      old = node.configurations.back().voters;
    }
    const std::string where = " at entry " + std::to_string(change.index);
    if (node.role.empty()) {
      report.unknown("whether " + seen.node + " leads is not known", {id_of(seen)});
    } else if (node.role != "leader") {
      report.held();  // it copies what a leader decided, or a recovery long ago
    } else if (!old.empty() && differences(old, change.voters) > 1) {
      report.violated(seen.node + " changes more than one voter" + where, {id_of(seen)});
    } else if (!node.commit || node.configurations.empty()) {
      report.unknown("the commit index of " + seen.node + " is not known", {id_of(seen)});
    } else if (node.configurations.back().index > *node.commit) {
      report.violated(seen.node + " changes the membership" + where +
                          " while the change at entry " +
                          std::to_string(node.configurations.back().index) + " is not committed",
                      {id_of(seen)});
    } else if (node.committed_in != seen.term) {
      report.violated(seen.node + " changes the membership" + where +
                          " before it has committed an entry in its own term",
                      {id_of(seen)});
    } else {
      report.held();
    }
  }
};

}  // namespace

void add_membership_properties(std::vector<Property>& properties) {
  properties.push_back({"membership", "Membership", std::make_unique<MembershipSafety>(), {}});
}

}  // namespace graftd::viz::check
