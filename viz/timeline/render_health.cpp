#include "viz/timeline/format.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::story {

namespace {

class Headline {
 public:
  Headline(const Cluster& cluster, bool live, std::int64_t at_us)
      : cluster_(cluster), live_(live), at_us_(at_us) {
    const States states = cluster.states();
    for (std::size_t i = 0; i < states.size(); ++i) {
      const std::string& name = cluster.members()[i].name;
      if (states[i].is == MemberState::Is::down && !cluster.members()[i].down) {
        unheard_.push_back(name);
      } else if (states[i].is == MemberState::Is::down) {
        down_.push_back(name);
      } else if (states[i].stands_still) {
        still_.push_back(name);
      } else if (states[i].cut_off) {
        cut_.push_back(name);
      }
      if (states[i].is == MemberState::Is::asks && !states[i].cut_off) {
        asking_.push_back(name);
      }
    }
  }

  Now tell() const {
    Now now{
        .at_us = at_us_, .level = level(), .head = {}, .facts = {}, .states = cluster_.states()};
    if (cluster_.members().empty()) {
      now.head = {phrase("Nothing has happened here yet.")};
      now.level = Level::warn;  // nobody knows whether it is well
      return now;
    }
    now.head = {trouble(), leadership()};
    now.facts = facts();
    return now;
  }

 private:
  bool is_well() const {
    return down_.empty() && unheard_.empty() && still_.empty() && cut_.empty();
  }

  Level level() const {
    return !cluster_.is_led() || !cluster_.has_majority() ? Level::bad
           : is_well()                                    ? Level::ok
                                                          : Level::warn;
  }

  std::string be(std::size_t count) const {
    return live_ ? (count > 1 ? "are" : "is") : (count > 1 ? "were" : "was");
  }

  Text state(const std::vector<std::string>& names, const char* what) const {
    return phrase("{} {} {}.", {plain(list_text(names)), plain(be(names.size())), plain(what)});
  }

  Text trouble() const {
    if (!cluster_.has_majority()) {
      return phrase(live_ ? "Writes are unavailable." : "Writes were unavailable.");
    }
    if (!down_.empty()) {
      return state(down_, "down");
    }
    if (!unheard_.empty()) {
      return state(unheard_, live_ ? "not responding" : "unresponsive");
    }
    if (!cut_.empty()) {
      return state(cut_, "partitioned");
    }
    if (!still_.empty()) {
      return phrase("{} {} paused.", {plain(list_text(still_)), plain(be(still_.size()))});
    }
    if (!cluster_.is_led()) {
      return phrase(live_ ? "There is no leader." : "There was no leader.");
    }
    return phrase(live_ ? "All is well." : "All was well.");
  }

  Text leadership() const {
    if (!cluster_.has_majority()) {
      const std::size_t away = cluster_.voters_missing().names.size();
      return phrase(
          "{} of {} nodes {} {}.",
          {plain(std::to_string(away)),
           plain(std::to_string(cluster_.voters())),
           plain(be(away)),
           plain(cut_.empty() && still_.empty() && unheard_.empty() ? "down" : "unavailable")});
    }
    if (cluster_.is_led()) {
      const Reigned& reign = *cluster_.reign();
      return phrase(live_ ? "{} is the leader." : "{} was the leader.",
                    {proved(reign.leader, {reign.proof})});
    }
    if (!asking_.empty()) {
      const bool many = asking_.size() > 1;
      return phrase("{} {} {}.",
                    {plain(list_text(asking_)),
                     plain(be(asking_.size())),
                     plain(many ? "candidates" : "a candidate")});
    }
    return phrase(live_ ? "No node is the leader." : "No node was the leader.");
  }

  // ---- since when, in which term, and how many more may fail ----

  Text since() const {
    const Reigned& reign = *cluster_.reign();
    const std::int64_t length_us = at_us_ - reign.since.from_us;
    constexpr std::int64_t just_now_us = 1'000'000;
    if (length_us < just_now_us) {
      return phrase(live_ ? "It took over just now, in {}." : "It had just taken over, in {}.",
                    {named_term(reign.term)});
    }
    return phrase("For {}, in {}.", {strong(duration_text(length_us)), named_term(reign.term)});
  }

  Text may_fail() const {
    const std::size_t voters = cluster_.voters();
    const std::size_t bearable = voters == 0 ? 0 : (voters - 1) / 2;
    const std::size_t away = cluster_.voters_missing().names.size();
    const std::size_t more = bearable > away ? bearable - away : 0;
    if (voters == 1) {
      return phrase("It is the only node.");
    }
    if (away == 0) {
      return phrase("{} nodes are up; {} may fail.",
                    {plain(voters == 2 ? "Both" : "All " + count_text(voters)),
                     plain(more == 0 ? "none" : count_text(more))});
    }
    std::vector<std::string> missing = down_;
    missing.insert(missing.end(), unheard_.begin(), unheard_.end());
    missing.insert(missing.end(), cut_.begin(), cut_.end());
    missing.insert(missing.end(), still_.begin(), still_.end());
    return more == 0
               ? phrase("Writes continue, but {} until {} {} back.",
                        {strong("no other node may fail"),
                         plain(list_text(missing)),
                         plain(missing.size() > 1 ? "are" : "is")})
               : phrase("Writes continue. {} of the {} may fail.",
                        {strong(capital(count_text(more)) + " more"), plain(count_text(voters))});
  }

  // Who has not heard yet that its term is over.
  const Member* deposed() const {
    const auto found = std::find_if(
        cluster_.members().begin(), cluster_.members().end(), [this](const Member& member) {
          return member.belongs && member.role == MemberState::Is::leads && !member.down &&
                 !member.silent && member.term < cluster_.reign()->term;
        });
    return found == cluster_.members().end() ? nullptr : &*found;
  }

  Text facts() const {
    if (!cluster_.is_led() || !cluster_.has_majority()) {
      return {};
    }
    Text text = since();
    if (!live_) {
      return text;
    }
    if (const Member* stale = deposed()) {
      add_sentence(
          text,
          phrase("{} still believes it is the leader of {}, but {}.",
                 {plain(stale->name), named_term(stale->term), strong("cannot commit writes")}));
    } else {
      add_sentence(text, may_fail());
    }
    return text;
  }

  const Cluster& cluster_;
  bool live_;
  std::int64_t at_us_;
  std::vector<std::string> down_;
  std::vector<std::string> unheard_;
  std::vector<std::string> still_;
  std::vector<std::string> cut_;
  std::vector<std::string> asking_;
};

}  // namespace

Now headline(const Cluster& cluster,
             const std::vector<Incident>& incidents,
             bool live,
             std::int64_t at_us) {
  Now now = Headline(cluster, live, at_us).tell();
  const auto broken = std::find_if(incidents.begin(), incidents.end(), [](const Incident& it) {
    return it.kind == "invariant-violated" || (it.kind == "database-full" && !it.to);
  });
  if (broken != incidents.end() && !now.head.empty()) {
    now.level = Level::bad;
    now.head.front() = broken->head;
  }
  return now;
}

}  // namespace graftd::viz::story
