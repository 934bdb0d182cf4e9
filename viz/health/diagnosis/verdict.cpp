#include "viz/health/diagnosis/verdict.hpp"

#include "core/text/list_text.hpp"
#include "core/time/duration.hpp"
#include "net/health/links.hpp"
#include "viz/health/diagnosis/rules.hpp"
#include "viz/health/diagnosis/text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>
#include <tuple>
#include <utility>

namespace graftd::viz::diagnosis {
namespace {

// A member's last signs of life reach different receivers within this time, because it sends probes
// and reports once per second.
constexpr std::int64_t last_signs_us = 1'300'000;
constexpr const char* writes_unavailable = "Writes are unavailable.";
constexpr const char* writes_unknown = "It is unknown whether writes are available.";
constexpr const char* writes_rejected = "Writes that add data are rejected.";

bool is_lost(const health::PeerMetrics& peer, const MemberReport& by) {
  return peer.lost || std::min(peer.silent_us, by.running_us) >= threshold::silence_us;
}

bool holds_up_writes(const MemberReport& leader) {
  const ServiceState state = leader.service.state();
  return leader.stalled_us >= threshold::stalled_us || state == ServiceState::blocked ||
         state == ServiceState::awaiting_voters || state == ServiceState::backlog;
}

// The leader's service state also covers the disks of the quorum.
bool rejects_writes(const MemberReport& leader) {
  return leader.alarm != health::SpaceAlarm::none ||
         leader.service.has(ServiceState::corrupt_alarm) ||
         leader.service.has(ServiceState::disk_full);
}

// Returns a sentence such as "a and b are down."
std::string state_sentence(const NameSet& names, Standing standing) {
  const char* verb = names.size() > 1 ? "are" : "is";
  if (standing == Standing::leaderless || standing == Standing::unstarted) {
    verb = names.size() > 1 ? "have" : "has";
  }
  return fmt::format("{} {} {}.", list_text(names), verb, describe(standing));
}

bool has_finding(const Verdict& verdict,
                 const std::string& id,
                 CauseCode cause,
                 Severity at_least) {
  return std::ranges::any_of(verdict.findings, [&](const Finding& finding) {
    return finding.cause == cause && finding.severity >= at_least &&
           std::ranges::contains(finding.members, id);
  });
}

Standing worst_standing(const Verdict& verdict) {
  Standing worst = Standing::serving;
  for (const auto& [id, standing] : verdict.members) {
    worst = std::min(worst, standing);
  }
  return worst;
}

const Finding* find_lost_quorum(const Verdict& verdict) {
  const auto found = std::ranges::find(verdict.findings, CauseCode::quorum_lost, &Finding::cause);
  return found == verdict.findings.end() ? nullptr : &*found;
}

NameSet voters_known_to(const MemberReport& report) {
  NameSet names;
  if (report.is_voter()) {
    names.insert(report.id);
  }
  for (const health::PeerMetrics& peer : report.peers) {
    if (!peer.is_learner) {
      names.insert(peer.id);
    }
  }
  return names;
}

// The current reports of one cluster, and what follows from them.
class Testimony {
 public:
  Testimony(const std::vector<MemberReport>& reports,
            std::int64_t now_us,
            const Standings& witnessed,
            const NameSet& healed)
      : witnessed_(witnessed), healed_(healed) {
    for (const MemberReport& report : reports) {
      const bool is_running =
          !witnessed.contains(report.id) || witnessed.at(report.id) == Standing::cut_off;
      if (is_current(report, now_us) && !report.is_public && is_running) {
        current_.emplace(report.id, &report);
      }
    }
    for (const auto& [id, report] : current_) {
      for (const health::PeerMetrics& peer : report->peers) {
        if (has_exited(peer, *report)) {
          down_.insert(peer.id);
        }
      }
    }
    std::erase_if(current_, [this](const auto& entry) { return down_.contains(entry.first); });
    const auto rank = [this](const MemberReport* report) {
      return std::tuple(report->is_voter() || report->role == "learner",
                        !witnessed_.contains(report->id),
                        !report->leader.empty(),
                        report->term,
                        report->leader == report->id,
                        report->observed_us);
    };
    for (const auto& [id, report] : current_) {
      if (witness_ == nullptr || rank(report) > rank(witness_)) {
        witness_ = report;
      }
    }
  }

  bool empty() const { return current_.empty(); }

  // Sets `writes`, `leader` and `members`. This and the following functions require a report.
  void assess(Verdict& verdict) const {
    const NameSet voting = voters();
    verdict.voters = voting;
    std::size_t in_contact = 0;
    std::size_t not_ruled_out = 0;
    for (const std::string& id : voting) {
      if (witnessed_.contains(id)) {
        continue;
      }
      const health::PeerMetrics* peer = witness_->find_peer(id);
      if (peer == nullptr || !is_lost(*peer, *witness_)) {
        ++in_contact;
      }
      if (!denies_leader(id, verdict)) {
        ++not_ruled_out;
      }
    }
    if (!voting.empty() && 2 * not_ruled_out <= voting.size()) {
      verdict.writes = Writes::unavailable;
    } else if (witness_->leader == witness_->id && !witnessed_.contains(witness_->id) &&
               2 * in_contact > voting.size()) {
      verdict.leader = witness_->id;
      if (holds_up_writes(*witness_)) {
        verdict.writes = Writes::unavailable;
      } else if (rejects_writes(*witness_)) {
        verdict.writes = Writes::rejected;
      } else {
        verdict.writes = Writes::available;
      }
    }
    for (const health::UnstartedPeer& peer : witness_->unstarted) {
      verdict.members[peer.id] = Standing::unstarted;
    }
    for (const health::PeerMetrics& peer : witness_->peers) {
      verdict.members[peer.id] = assess_member(peer.id, !verdict.leader.empty());
    }
    for (const auto& [id, report] : current_) {
      const bool is_delayed = id != verdict.leader && !healed_.contains(id) &&
                              has_finding(verdict, id, CauseCode::slow_link, Severity::critical) &&
                              !has_sound_link(id, verdict.leader);
      verdict.members[id] =
          is_delayed ? Standing::delayed : assess_member(id, !verdict.leader.empty());
    }
    for (const auto& [id, standing] : witnessed_) {
      if (verdict.members.contains(id)) {
        verdict.members[id] = standing;
      }
    }
    const auto count_voters = [&](const auto& has_standing) {
      return std::ranges::count_if(
          voting, [&](const std::string& id) { return has_standing(verdict.members.at(id)); });
    };
    const auto absent = count_voters(is_absent);
    const auto delayed = count_voters([](Standing each) { return each == Standing::delayed; });
    verdict.needs_delayed_voter =
        2 * absent >= std::ssize(voting) && 2 * (absent - delayed) < std::ssize(voting);
  }

  NameSet voters() const { return voters_known_to(*witness_); }

  const MemberReport& witness() const { return *witness_; }

  bool has_sound_link(const std::string& a, const std::string& b) const {
    return find(a) != nullptr && find(b) != nullptr &&
           (a == b || is_link_sound(*find(a), *find(b)));
  }

  // Returns true if a voter has lost its leader so recently that an election may still succeed.
  bool is_electing() const {
    return std::ranges::any_of(voters(), [this](const std::string& id) {
      const MemberReport* report = find(id);
      return report != nullptr && !witnessed_.contains(id) &&
             (witnessed_.contains(report->leader) ||
              (report->leaderless_us && !is_election_overdue(*report)));
    });
  }

  // Returns true if the election is overdue for some voter, and for all that are not absent. Late
  // messages keep restarting the wait of a delayed voter, so is_electing() would come and go.
  bool has_waited_in_vain(const Verdict& verdict) const {
    bool is_any_overdue = false;
    for (const std::string& id : verdict.voters) {
      const MemberReport* report = find(id);
      if (report != nullptr && is_election_overdue(*report)) {
        is_any_overdue = true;
      } else if (report != nullptr && !is_absent(verdict.members.at(id))) {
        return false;
      }
    }
    return is_any_overdue;
  }

  // Returns the current report of `id`, or null.
  const MemberReport* find(const std::string& id) const {
    const auto found = current_.find(id);
    return found == current_.end() ? nullptr : found->second;
  }

 private:
  // A firewall refuses connections too, but then the peer shows later signs of life.
  bool has_exited(const health::PeerMetrics& peer, const MemberReport& by) const {
    if (!is_lost(peer, by) || peer.error_code != DialError::refused) {
      return false;
    }
    const std::int64_t contact_us = by.observed_us - peer.silent_us;
    return std::ranges::none_of(current_, [&](const auto& entry) {
      const MemberReport& other = *entry.second;
      const std::int64_t later_us = other.observed_us - contact_us;
      if (other.id == peer.id) {
        return later_us > std::min(last_signs_us, other.running_us);
      }
      const health::PeerMetrics* link = other.find_peer(peer.id);
      return link != nullptr && link->rtt_us && later_us - link->silent_us > last_signs_us;
    });
  }

  // A delayed link keeps delivering the heartbeats of a leader that has long stepped down.
  bool follows_former_leader(const MemberReport& member, const Verdict& verdict) const {
    const MemberReport* leader = find(member.leader);
    const auto is_slow = [&](const std::string& id) {
      return has_finding(verdict, id, CauseCode::slow_link, Severity::critical);
    };
    return leader != nullptr && (is_slow(member.id) || is_slow(leader->id)) &&
           leader->leader != leader->id &&
           (leader->term > member.term ||
            (leader->term == member.term && leader->role != "candidate"));
  }

  // Returns true if `id` reports having no leader that can serve, unless the witness has found one
  // since.
  bool denies_leader(const std::string& id, const Verdict& verdict) const {
    const MemberReport* report = find(id);
    const auto lacks_leader = [&](const MemberReport& member) {
      return member.leader.empty() || witnessed_.contains(member.leader) ||
             follows_former_leader(member, verdict);
    };
    return report != nullptr && lacks_leader(*report) &&
           (lacks_leader(*witness_) || std::tie(report->term, report->observed_us) >=
                                           std::tie(witness_->term, witness_->observed_us));
  }

  Standing assess_silence(const std::string& id) const {
    return healed_.contains(id) ? Standing::recovering : Standing::unreachable;
  }

  Standing assess_member(const std::string& id, bool witness_leads) const {
    const health::PeerMetrics* link = witness_->find_peer(id);
    const bool is_out_of_contact = link != nullptr && is_lost(*link, *witness_);
    const MemberReport* report = find(id);
    if (report == nullptr) {
      // A minority that is refused by all others may be behind a firewall.
      if (down_.contains(id) &&
          (witness_leads || 2 * current_.size() > witness_->peers.size() + 1)) {
        return Standing::down;
      }
      if (down_.contains(id)) {
        return Standing::unreachable;
      }
      return is_out_of_contact ? assess_silence(id) : Standing::unreported;
    }
    const Standing own = standing_of(report->service);
    if (own <= Standing::outside) {
      return own;
    }
    // The leader and a member that has just started need a moment to learn of each other.
    const bool follows = own == Standing::serving && report->leader == witness_->id;
    if (witness_leads && (own == Standing::recovering || own == Standing::joining || follows) &&
        report->running_us < last_signs_us) {
      return own;
    }
    if (witness_leads && link == nullptr && report != witness_) {
      return Standing::outside;
    }
    if (is_join_stuck(*report)) {
      return Standing::stuck;
    }
    if (is_out_of_contact &&
        (report->disk_full || report->fsync_pending_us >= health::slow_fsync_us)) {
      return Standing::stalled;
    }
    // An old leader that the new one has just heard from has merely not reported its step-down yet.
    const bool is_stale_leader =
        report->leader == id && link != nullptr && link->silent_us >= witness_->election_timeout_us;
    if (witness_leads && (is_out_of_contact || is_stale_leader)) {
      return assess_silence(id);
    }
    if (report->leader.empty()) {
      return Standing::leaderless;
    }
    return report->stalled_us >= threshold::stalled_us ? std::min(own, Standing::stalled) : own;
  }

  const Standings& witnessed_;
  const NameSet& healed_;
  std::map<std::string, const MemberReport*> current_;  // By ID, without the members that are down.
  NameSet down_;
  // The best-informed report: that of the leader of the highest term, or else of a follower of it.
  const MemberReport* witness_ = nullptr;
};

// Returns the voters that are known to be able to stand in for one that fails. All links among them
// are sound, so that any majority of them can elect a leader.
NameSet working_voters(const Verdict& verdict, const Testimony& testimony) {
  constexpr std::array impairments = {
      CauseCode::slow_disk, CauseCode::disk_full, CauseCode::replication_lag};
  NameSet working = testimony.voters();
  std::erase_if(working, [&](const std::string& id) {
    return verdict.members.at(id) != Standing::serving || testimony.find(id)->is_rolled_back ||
           has_finding(verdict, id, CauseCode::data_corrupt, Severity::critical) ||
           std::ranges::any_of(impairments, [&](CauseCode cause) {
             return has_finding(verdict, id, cause, Severity::warning);
           });
  });
  const auto unsound_links = [&](const std::string& id) {
    return std::ranges::count_if(
        working, [&](const std::string& other) { return !testimony.has_sound_link(id, other); });
  };
  while (!working.empty()) {
    const auto worst = std::ranges::max_element(working, {}, unsound_links);
    if (unsound_links(*worst) == 0) {
      break;
    }
    working.erase(worst);
  }
  return working;
}

std::string describe_tolerance(const Verdict& verdict, const Testimony& testimony) {
  const NameSet voters = testimony.voters();
  if (voters.size() == 1) {
    return "It is the only voter.";
  }
  const NameSet working = working_voters(verdict, testimony);
  // Late replies keep a leader in office, so its links count even if it is not among those voters.
  const auto usable = std::ranges::count_if(
      working, [&](const std::string& id) { return testimony.has_sound_link(id, verdict.leader); });
  const auto spare = usable - std::ssize(voters) / 2 - 1;
  const auto is_unreported = [&](const std::string& id) {
    return verdict.members.at(id) == Standing::unreported;
  };
  if (spare <= 0 && std::ranges::any_of(voters, is_unreported)) {
    return "It is unknown whether the cluster would survive a failure.";
  }
  return fmt::format("{} of {} voters work normally, and {} may fail.",
                     working.size(),
                     voters.size(),
                     spare > 0 ? std::to_string(spare) : "none");
}

using Sentences = std::vector<std::string>;

// Adds a sentence for each standing other than `serving` and `implied`, the worst first. The absent
// members share one sentence, because only together do they explain a lost quorum.
void add_standings(const Verdict& verdict,
                   Sentences& sentences,
                   Standing implied = Standing::serving) {
  std::map<Standing, NameSet> impaired;
  for (const auto& [id, standing] : verdict.members) {
    if (standing != Standing::serving && standing != implied) {
      impaired[standing].insert(id);
    }
  }
  bool follows_absence = false;
  for (const auto& [standing, names] : impaired) {
    if (follows_absence && is_absent(standing)) {
      sentences.back().pop_back();
      sentences.back() += ", and " + state_sentence(names, standing);
    } else {
      sentences.push_back(state_sentence(names, standing));
    }
    follows_absence = is_absent(standing);
  }
}

// Adds the injected faults, except those that are too mild to explain the state of the cluster.
void add_injected_faults(const Verdict& verdict, Sentences& sentences) {
  const Finding* lost_quorum = find_lost_quorum(verdict);
  for (const Finding& fault : verdict.findings) {
    const bool is_headline =
        &fault == &verdict.findings.front() && worst_standing(verdict) >= Standing::joining;
    const bool explains_state = lost_quorum != nullptr
                                    ? lost_quorum->is_injected
                                    : is_headline || fault.severity == Severity::critical;
    if (fault.is_injected && fault.cause != CauseCode::quorum_lost && explains_state) {
      sentences.push_back(fault.explanation);
    }
  }
}

Sentences explain_leadership(const Verdict& verdict, const Testimony& testimony) {
  Sentences sentences;
  if (verdict.writes == Writes::rejected) {
    sentences.emplace_back(writes_rejected);
  }
  const std::string problem = describe_worst(verdict.findings);
  if (sentences.empty() && !problem.empty() && worst_standing(verdict) >= Standing::joining) {
    sentences.push_back(problem);
  }
  add_standings(verdict, sentences);
  if (sentences.empty()) {
    // A link can be unsound without a finding, as it briefly is after a restart.
    const bool all_work = working_voters(verdict, testimony) == testimony.voters();
    sentences.emplace_back(all_work ? "All is well." : "Writes are available.");
  }
  sentences.insert(sentences.begin() + 1, verdict.leader + " is the leader.");
  add_injected_faults(verdict, sentences);
  NameSet cut_off;
  for (const auto& [id, standing] : verdict.members) {
    const MemberReport* report = testimony.find(id);
    if (report != nullptr && is_election_overdue(*report)) {
      cut_off.insert(id);
    }
  }
  if (!cut_off.empty()) {
    sentences.push_back(fmt::format("Writes to {} fail.", list_text(cut_off)));
  }
  sentences.push_back(describe_tolerance(verdict, testimony));
  return sentences;
}

// Returns true unless at least half of the voters are known to be unable to vote.
bool can_elect(const Verdict& verdict) {
  const auto missing = std::ranges::count_if(verdict.voters, [&](const std::string& id) {
    return verdict.members.contains(id) && verdict.members.at(id) <= Standing::cut_off;
  });
  return 2 * missing < std::ssize(verdict.voters);
}

bool is_ordinary_election(const Verdict& verdict, const Testimony& testimony) {
  const bool is_electing = verdict.needs_delayed_voter ? !testimony.has_waited_in_vain(verdict)
                                                       : testimony.is_electing();
  return verdict.writes == Writes::unavailable && verdict.leader.empty() && is_electing &&
         can_elect(verdict);
}

// With a delayed voter in every majority, leaders and contacts come and go several times a second.
// The headline therefore says only what holds throughout.
Sentences explain_delayed_quorum(const Verdict& verdict, const Testimony& testimony) {
  Sentences sentences;
  add_standings(verdict, sentences, Standing::leaderless);
  if (verdict.writes == Writes::unavailable && !is_ordinary_election(verdict, testimony)) {
    sentences.insert(sentences.begin(), writes_unavailable);
  } else {
    sentences.insert(sentences.begin() + 1, "Writes are slow or fail.");
  }
  if (verdict.writes == Writes::available) {
    sentences.push_back(verdict.leader + " is the leader.");
    sentences.push_back(describe_tolerance(verdict, testimony));
  }
  for (const Finding& finding : verdict.findings) {
    if (finding.cause == CauseCode::slow_link || finding.cause == CauseCode::network_partition) {
      sentences.push_back(finding.explanation);
    }
  }
  return sentences;
}

// Returns the sentences of the verdict, the most important first. There are at least two.
Sentences explain_verdict(const Verdict& verdict, const Testimony& testimony) {
  if (verdict.needs_delayed_voter && verdict.writes != Writes::rejected) {
    return explain_delayed_quorum(verdict, testimony);
  }
  if (verdict.writes == Writes::available || verdict.writes == Writes::rejected) {
    return explain_leadership(verdict, testimony);
  }
  Sentences sentences;
  if (const Finding* lost_quorum = find_lost_quorum(verdict)) {
    if (verdict.writes == Writes::unavailable) {
      sentences.emplace_back(writes_unavailable);
    }
    sentences.push_back(lost_quorum->explanation);
    add_standings(verdict, sentences, Standing::leaderless);
    add_injected_faults(verdict, sentences);
    sentences.push_back(lost_quorum->advice);
    return sentences;
  }
  if (verdict.writes == Writes::unavailable) {
    sentences.emplace_back(is_ordinary_election(verdict, testimony) ? "Writes wait for an election."
                                                                    : writes_unavailable);
  }
  add_standings(verdict, sentences);
  if (is_ordinary_election(verdict, testimony) && is_absent(worst_standing(verdict))) {
    std::swap(sentences[0], sentences[1]);  // The cause comes first.
  }
  const MemberReport& witness = testimony.witness();
  if (witness.service.state() == ServiceState::awaiting_voters) {
    sentences.push_back(witness.id + " waits for added voters.");
  }
  if (verdict.writes == Writes::unknown) {
    if (!witness.leader.empty()) {
      sentences.push_back(witness.leader == witness.id
                              ? witness.id + " leads without a quorum."
                              : fmt::format("{} follows {}.", witness.id, witness.leader));
    }
    sentences.emplace_back(writes_unknown);
  }
  add_injected_faults(verdict, sentences);
  return sentences;
}

// Returns the standings of the members that have a current public report.
Standings public_standings(const std::vector<MemberReport>& reports, std::int64_t now_us) {
  Standings standings;
  for (const MemberReport& report : reports) {
    if (report.is_public && is_current(report, now_us)) {
      standings[report.id] = standing_of(report.service);
    }
  }
  return standings;
}

// Like explain_verdict(), if all reports are public.
Sentences explain_public_verdict(const Verdict& verdict) {
  Sentences sentences;
  add_standings(verdict, sentences);
  const Finding* lost_quorum = find_lost_quorum(verdict);
  sentences.emplace_back(lost_quorum != nullptr ? "No reachable member can write."
                                                : writes_unknown);
  sentences.emplace_back("Only the members' public health is known.");
  return sentences;
}

void set_text(Verdict& verdict, const Sentences& sentences) {
  const auto details = std::ranges::next(sentences.begin(), 2, sentences.end());
  verdict.headline.assign(sentences.begin(), details);
  verdict.details = fmt::to_string(fmt::join(details, sentences.end(), " "));
}

// Sets the standings and the text if no member has a current report.
void explain_silence(Verdict& verdict,
                     const std::vector<MemberReport>& reports,
                     std::int64_t now_us,
                     const Standings& witnessed) {
  const auto add = [&](const std::string& id) {
    verdict.members[id] = witnessed.contains(id) ? witnessed.at(id) : Standing::unreported;
  };
  for (const MemberReport& report : reports) {
    add(report.id);
    for (const health::PeerMetrics& peer : report.peers) {
      add(peer.id);
    }
  }
  const auto newest = std::ranges::max_element(reports, {}, &MemberReport::observed_us);
  Sentences sentences;
  add_standings(verdict, sentences, Standing::unreported);
  if (!reports.empty() && std::ranges::all_of(verdict.members, [](const auto& member) {
        return is_absent(member.second);
      })) {
    verdict.writes = Writes::unavailable;
    verdict.voters = voters_known_to(*newest);
    verdict.level = Level::bad;
    sentences.insert(sentences.begin(), writes_unavailable);
    return set_text(verdict, sentences);
  }
  sentences.insert(sentences.begin(),
                   {"The state of the cluster is unknown.", "No member is reachable from here."});
  if (!reports.empty()) {
    sentences.push_back(fmt::format("The newest report seems to be {} old.",
                                    describe_duration(Duration(now_us - newest->observed_us))));
  }
  set_text(verdict, sentences);
}

}  // namespace

Verdict judge(const std::vector<MemberReport>& reports,
              std::int64_t now_us,
              const Standings& witnessed,
              const NameSet& healed) {
  Verdict verdict;
  for (RuleMatch& match : apply_rules(reports, now_us)) {
    verdict.findings.push_back(std::move(match.finding));
  }
  sort_worst_first(verdict.findings);
  const Testimony testimony(reports, now_us, witnessed, healed);
  const Standings reported = public_standings(reports, now_us);
  if (testimony.empty() && !reported.empty()) {
    verdict.members = witnessed;
    verdict.members.insert(reported.begin(), reported.end());
    verdict.level = find_lost_quorum(verdict) != nullptr ? Level::bad : Level::warn;
    set_text(verdict, explain_public_verdict(verdict));
    return verdict;
  }
  if (testimony.empty()) {
    explain_silence(verdict, reports, now_us, witnessed);
    return verdict;
  }
  if (std::ranges::any_of(reports, [&](const MemberReport& report) {
        return is_current(report, now_us) && !report.is_public &&
               report.cluster != testimony.witness().cluster;
      })) {
    verdict.level = Level::bad;
    verdict.headline = {"These members belong to different clusters.",
                        "They do not share their keys."};
    return verdict;
  }
  testimony.assess(verdict);
  // A member without an open store looks dead to its peers.
  for (const auto& [id, standing] : reported) {
    if (verdict.members.contains(id) && !witnessed.contains(id) && standing <= Standing::starting) {
      verdict.members[id] = standing;
    }
  }
  set_text(verdict, explain_verdict(verdict, testimony));
  const Standing worst = worst_standing(verdict);
  if (verdict.writes == Writes::available) {
    const bool is_well = worst >= Standing::joining && describe_worst(verdict.findings).empty();
    verdict.level = is_well ? Level::ok : Level::warn;
    const bool is_recovery_overdue = std::ranges::any_of(reports, [&](const MemberReport& report) {
      return is_current(report, now_us) && standing_of(report.service) == Standing::recovering &&
             report.running_us >= threshold::grace_us;
    });
    verdict.needs_action =
        worst <= Standing::stalled || is_recovery_overdue ||
        std::ranges::contains(verdict.findings, Severity::critical, &Finding::severity);
  } else if (find_lost_quorum(verdict) != nullptr ||
             (verdict.writes != Writes::unknown && !is_ordinary_election(verdict, testimony))) {
    verdict.level = Level::bad;
  }
  if (std::ranges::contains(verdict.findings, CauseCode::cluster_id_mismatch, &Finding::cause)) {
    verdict.level = Level::bad;
  }
  return verdict;
}

Verdict judge_without_reports(const Standings& witnessed,
                              const NameSet& voters,
                              const std::string& leader) {
  Verdict verdict{.voters = voters, .rests_on_reports = false};
  if (voters.empty() && leader.empty()) {
    verdict.headline = {"Nothing has happened here yet."};
    return verdict;
  }
  for (const std::string& id : voters) {
    verdict.members[id] = witnessed.contains(id) ? witnessed.at(id) : Standing::serving;
  }
  Sentences sentences;
  add_standings(verdict, sentences);
  if (!voters.empty() && !can_elect(verdict)) {
    verdict.writes = Writes::unavailable;
    verdict.level = Level::bad;
    sentences.insert(sentences.begin(), writes_unavailable);
  } else if (leader.empty() || witnessed.contains(leader)) {
    verdict.writes = Writes::unavailable;
    sentences.emplace_back("Writes wait for an election.");
  } else {
    verdict.leader = leader;
    if (sentences.empty()) {
      verdict.level = Level::ok;
      sentences.emplace_back("No failure is known.");
    }
    sentences.insert(sentences.begin() + 1, leader + " is the leader.");
  }
  set_text(verdict, sentences);
  return verdict;
}

bool is_absent(Standing standing) {
  return standing <= Standing::reloading || standing == Standing::delayed;
}

Standing standing_of(Service service) {
  // In the order of ServiceState. Findings describe the other states.
  constexpr auto standings = std::to_array<std::pair<ServiceState, Standing>>({
      {ServiceState::excluded, Standing::excluded},
      {ServiceState::reloading, Standing::reloading},
      {ServiceState::repairing, Standing::repairing},
      {ServiceState::verifying, Standing::verifying},
      {ServiceState::starting, Standing::starting},
      {ServiceState::blocked, Standing::blocked},
      {ServiceState::awaiting_leader, Standing::leaderless},
      {ServiceState::joining, Standing::joining},
      {ServiceState::recovering, Standing::recovering},
      {ServiceState::outside, Standing::outside},
      {ServiceState::no_leader, Standing::leaderless},
      {ServiceState::electing, Standing::leaderless},
      {ServiceState::backlog, Standing::backlog},
  });
  for (const auto& [state, standing] : standings) {
    if (service.has(state)) {
      return standing;
    }
  }
  return Standing::serving;
}

std::string_view name_of(Writes writes) {
  return std::array{"available", "rejected", "unavailable", "unknown"}.at(
      static_cast<std::size_t>(writes));
}

std::string_view name_of(Level level) {
  return std::array{"ok", "warn", "bad"}.at(static_cast<std::size_t>(level));
}

std::string_view describe(Standing standing) {
  constexpr std::array labels = {"down",
                                 "paused",
                                 "cut off",
                                 "unreachable",
                                 "excluded",
                                 "reloading",
                                 "repairing",
                                 "verifying",
                                 "starting",
                                 "blocked",
                                 "not in the cluster",
                                 "delayed",
                                 "no leader",
                                 "applying a backlog",
                                 "stuck joining",
                                 "not applying writes",
                                 "not reachable from here",
                                 "never started",
                                 "catching up",
                                 "joining",
                                 ""};
  static_assert(labels.size() == static_cast<std::size_t>(Standing::serving) + 1);
  return labels.at(static_cast<std::size_t>(standing));
}

std::string describe_worst(const std::vector<Finding>& findings) {
  if (findings.empty() || !findings.front().ongoing ||
      findings.front().severity == Severity::info) {
    return "";
  }
  const CauseCode cause = findings.front().cause;
  if (cause == CauseCode::quota_exceeded && findings.front().severity == Severity::critical) {
    return writes_rejected;
  }
  if (cause == CauseCode::leader_churn) {
    return fmt::format("The cluster has {}.", describe_problem(cause));
  }
  NameSet names;
  for (const Finding& finding : findings) {
    if (finding.ongoing && finding.cause == cause) {
      names.insert(finding.members.begin(), finding.members.end());
    }
  }
  return fmt::format("{} {} {}.",
                     names.empty() ? "The cluster" : list_text(names),
                     names.size() > 1 ? "have" : "has",
                     describe_problem(cause));
}

}  // namespace graftd::viz::diagnosis
