#include "viz/health/diagnosis/network_rules.hpp"

#include "core/text/list_text.hpp"
#include "core/time/duration.hpp"
#include "net/health/links.hpp"
#include "viz/health/diagnosis/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace graftd::viz::diagnosis {

namespace {

// The links on which no messages arrive, each as its sender and its receiver.
using BrokenLinks = std::set<std::pair<std::string, std::string>>;

// Returns for how long both members were running while `receiver` received nothing from `sender`.
std::int64_t silence_while_running_us(const MemberReport& receiver, const MemberReport& sender) {
  const health::PeerMetrics* peer = receiver.find_peer(sender.id);
  if (peer == nullptr) {
    return 0;
  }
  return std::min(receiver.observed_us, sender.observed_us) -
         std::max(receiver.observed_us - std::min(peer->silent_us, receiver.running_us),
                  sender.observed_us - sender.running_us);
}

// Returns the members that are an end of the most links, such as the smaller side of a split.
std::vector<std::string> partitioned_members(const BrokenLinks& links) {
  std::map<std::string, std::size_t> counts;
  for (const auto& [sender, receiver] : links) {
    ++counts[sender];
    ++counts[receiver];
  }
  std::vector<std::string> members;
  std::size_t most = 0;
  for (const auto& [name, count] : counts) {
    if (count > most) {
      members.clear();
      most = count;
    }
    if (count == most) {
      members.push_back(name);
    }
  }
  return members;
}

bool are_one_way(const BrokenLinks& links) {
  return std::ranges::none_of(
      links, [&](const auto& link) { return links.contains({link.second, link.first}); });
}

// Returns a text such as "from a to b and c".
std::string describe_directions(const BrokenLinks& links) {
  std::map<std::string, NameSet> receivers_by_sender;
  for (const auto& [sender, receiver] : links) {
    receivers_by_sender[sender].insert(receiver);
  }
  const std::vector<std::string> ends = partitioned_members(links);
  if (ends.size() > 2 && ends.size() == receivers_by_sender.size() &&
      links.size() == ends.size() * (ends.size() - 1)) {
    return "among " + list_text(NameSet(ends.begin(), ends.end()));
  }
  std::map<NameSet, NameSet> senders_by_receivers;
  for (const auto& [sender, receivers] : receivers_by_sender) {
    senders_by_receivers[receivers].insert(sender);
  }
  NameSet directions;
  for (const auto& [receivers, senders] : senders_by_receivers) {
    const std::string text = fmt::format("from {} to {}", list_text(senders), list_text(receivers));
    const auto reverse = senders_by_receivers.find(senders);
    if (senders_by_receivers.size() == 2 && senders.size() <= receivers.size() &&
        reverse != senders_by_receivers.end() && reverse->second == receivers) {
      return text + ", and back";
    }
    directions.insert(text);
  }
  return list_text(directions);
}

constexpr const char* partition_consequence =
    "A member that cannot exchange messages with the leader serves neither writes nor linearizable "
    "reads.";

// Returns a text such as "the vote messages from a to its peers".
std::string describe_messages(const health::InjectedFault& fault, const std::string& member) {
  const std::string messages =
      fault.rpc.empty() ? "the messages" : "the " + fault.rpc + " messages";
  const std::string peer = fault.peer == "*" ? "its peers" : fault.peer;
  if (fault.is_outgoing && fault.is_incoming) {
    return fmt::format("{} between {} and {}", messages, member, peer);
  }
  return fault.is_outgoing ? fmt::format("{} from {} to {}", messages, member, peer)
                           : fmt::format("{} to {} from {}", messages, member, peer);
}

// Returns a `slow-link` finding without its members, explanation and advice.
Finding make_slow_link(std::int64_t round_trip_us, std::int64_t election_timeout_us) {
  const bool is_critical = round_trip_us >= election_timeout_us;
  return {
      .cause = CauseCode::slow_link,
      .severity = is_critical ? Severity::critical : Severity::warning,
      .worst_us = round_trip_us,
      .consequence =
          is_critical
              ? fmt::format(
                    "A round trip exceeds the election timeout of {}, so votes arrive too late. "
                    "Requests that need these links are slow or time out.",
                    describe_duration(Duration(election_timeout_us)))
              : "Requests that need these links are slow, and elections that need them may fail.",
      .sample = fmt::format("rtt_us={}", round_trip_us)};
}

bool is_lossy(const BrokenLinks& lossy, const std::string& a, const std::string& b) {
  return lossy.contains({a, b}) || lossy.contains({b, a});
}

bool has_invalid_certificate(const Evaluation& evaluation, const std::string& member) {
  return evaluation.has_finding(member, CauseCode::peer_certificate, Severity::critical);
}

void add_rejection(Evaluation& evaluation,
                   const BrokenLinks& links,
                   const std::string& error,
                   bool is_about_certificate,
                   std::int64_t duration_us) {
  const std::vector<std::string> members = partitioned_members(links);
  evaluation.add(
      {.cause = is_about_certificate ? CauseCode::peer_certificate : CauseCode::peer_unreachable,
       .severity = Severity::critical,
       .members = members,
       .explanation = fmt::format("Peer connections of {} are rejected: {}.",
                                  list_text(NameSet(members.begin(), members.end())),
                                  error),
       .consequence = "A member without peer connections cannot vote or replicate the log.",
       .advice = "Search the members' logs for `peer connection rejected`, and correct the "
                 "certificate or setting that the message names.",
       .sample = error},
      std::ssize(links),
      duration_us);
}

// Returns the time since any member last received a message from `id`. A partitioned observer lost
// contact earlier.
std::int64_t time_since_contact_us(const Evaluation& evaluation, const std::string& id) {
  std::int64_t shortest_us = std::numeric_limits<std::int64_t>::max();
  for (const auto& [observer, report] : evaluation.current()) {
    if (const health::PeerMetrics* peer = report->find_peer(id);
        peer != nullptr && peer->silent_us < report->running_us) {
      shortest_us = std::min(shortest_us, peer->silent_us);
    }
  }
  return shortest_us;
}

// Returns the lasting round-trip time from `report` to `peer`, or 0 if it says nothing about the
// network: a probe may have waited for a start, the end of a pause or the CPU.
std::int64_t network_round_trip_us(const Evaluation& evaluation,
                                   const MemberReport& report,
                                   const std::string& peer) {
  const health::PeerMetrics* link = report.find_peer(peer);
  if (link == nullptr || report.running_us < threshold::silence_us ||
      evaluation.is_starved(report.id)) {
    return 0;
  }
  // Later probes would have returned together with one that was held up only once.
  const std::int64_t latest_us = link->rtt_us.value_or(0);
  return latest_us >= threshold::silence_us ? latest_us : link->rtt_min_us.value_or(latest_us);
}

// A split consists of faults in many members.
void check_injected_partitions(Evaluation& evaluation) {
  BrokenLinks links;
  for (const auto& [id, report] : evaluation.current()) {
    for (const health::InjectedFault& fault : report->faults) {
      for (const health::PeerMetrics& peer : report->peers) {
        const bool is_cut = fault.is_partition() && !fault.has_ended && fault.affects(peer.id);
        if (is_cut && fault.is_outgoing) {
          links.emplace(id, peer.id);
        }
        if (is_cut && fault.is_incoming) {
          links.emplace(peer.id, id);
        }
      }
    }
  }
  if (!links.empty()) {
    evaluation.add_injected(
        {.cause = CauseCode::network_partition,
         .severity = Severity::critical,
         .members = partitioned_members(links),
         .subject = "injected",
         .explanation = fmt::format("An injected {}partition blocks messages {}.",
                                    are_one_way(links) ? "one-way " : "",
                                    describe_directions(links)),
         .consequence = partition_consequence},
        std::ssize(links));
  }
}

// A connection that is accepted but stalls in its TLS handshake has lost the certificates, which
// are its first large packets.
BrokenLinks check_losses(Evaluation& evaluation) {
  BrokenLinks lossy;
  std::int64_t retransmissions = 0;
  std::int64_t black_holes = 0;
  for (const auto& [from, sender] : evaluation.current()) {
    for (const auto& [to, receiver] : evaluation.current()) {
      const health::PeerMetrics* peer = sender->find_peer(to);
      if (peer == nullptr) {
        continue;
      }
      const bool stalls_in_handshake =
          peer->error_code == DialError::tls_timeout &&
          silence_while_running_us(*receiver, *sender) >= threshold::silence_us;
      // A link that cannot be opened at all is partitioned, whatever it lost before.
      const bool is_black_hole =
          stalls_in_handshake ||
          (peer->error.empty() && peer->black_holes >= threshold::black_holes);
      if (is_black_hole ||
          (peer->error.empty() && peer->lossy_seconds >= threshold::lossy_seconds)) {
        lossy.emplace(from, to);
        retransmissions += peer->retransmissions;
        black_holes += is_black_hole ? std::max<std::int64_t>(peer->black_holes, 1) : 0;
      }
    }
  }
  if (lossy.empty()) {
    return lossy;
  }
  const std::string directions = describe_directions(lossy);
  Finding& finding = evaluation.add(
      {.cause = CauseCode::lossy_link,
       .members = partitioned_members(lossy),
       .explanation = fmt::format("The network loses packets {}.", directions),
       .consequence =
           "Messages wait for retransmissions, which delays requests and can cause elections.",
       .advice = "Look for packet loss with `mtr`, and for dropped packets with `ip -s link`, on "
                 "both ends.",
       .sample = fmt::format("retransmissions={} black_holes={}", retransmissions, black_holes)},
      std::ssize(lossy));
  if (black_holes > 0) {
    finding.severity = Severity::critical;
    finding.explanation = fmt::format(
        "Connections {} open at once, but then stall. This suggests an MTU black hole, in which "
        "the network loses large packets.",
        directions);
    finding.consequence = "Large writes time out, and block the messages behind them.";
    finding.advice =
        "Find the largest packet that passes with `ping -M do -s SIZE`. Lower the MTU of the "
        "members' interfaces to it, or let ICMP through. If a proxy accepts the connections, "
        "check that it reaches the member.";
  }
  return lossy;
}

void add_failed_lookup(Evaluation& evaluation,
                       const BrokenLinks& links,
                       const std::string& error,
                       std::int64_t duration_us) {
  evaluation.add(
      {.cause = CauseCode::peer_unreachable,
       .severity = Severity::critical,
       .members = partitioned_members(links),
       .explanation = fmt::format("No messages arrive {}, because a DNS lookup fails: {}.",
                                  describe_directions(links),
                                  error),
       .consequence = partition_consequence,
       .advice = "Check the name servers, and try `getent hosts NAME` on the members' machines.",
       .sample = error},
      std::ssize(links),
      duration_us);
}

// Checks the links between members that are known to run.
void check_links(Evaluation& evaluation, const BrokenLinks& lossy) {
  BrokenLinks blocked;
  BrokenLinks rejected;
  std::string rejection;
  BrokenLinks unresolved;
  std::string lookup_error;
  bool is_about_certificate = false;
  std::string sample;
  std::int64_t longest_us = 0;
  bool is_one_way = true;
  for (const auto& [to, receiver] : evaluation.current()) {
    for (const auto& [from, sender] : evaluation.current()) {
      const std::int64_t silent_us = silence_while_running_us(*receiver, *sender);
      const health::PeerMetrics* forward = sender->find_peer(to);
      if (silent_us < threshold::silence_us || forward == nullptr ||
          has_invalid_certificate(evaluation, from) || has_invalid_certificate(evaluation, to) ||
          is_lossy(lossy, from, to)) {
        continue;
      }
      const health::InjectedEffect injected = injected_effect(*sender, *receiver);
      if (injected.is_blocked || 2 * injected.delay_us >= silent_us || sender->netem_delay_us ||
          receiver->netem_delay_us) {
        continue;
      }
      longest_us = std::max(longest_us, silent_us);
      const health::PeerMetrics* backward = receiver->find_peer(from);
      if (forward->rejected || backward->rejected) {
        rejected.emplace(from, to);
        rejection = forward->rejected ? forward->error : backward->error;
        is_about_certificate = forward->error_code == DialError::certificate ||
                               backward->error_code == DialError::certificate;
      } else if (forward->error_code == DialError::dns || backward->error_code == DialError::dns) {
        unresolved.emplace(from, to);
        lookup_error = forward->error_code == DialError::dns ? forward->error : backward->error;
      } else {
        blocked.emplace(from, to);
        // The two directions of a full partition do not reach the threshold at the same time.
        is_one_way &= silence_while_running_us(*sender, *receiver) < silent_us / 2;
        sample = fmt::format("{} received nothing from {} for {}{}",
                             to,
                             from,
                             describe_duration(Duration(silent_us)),
                             forward->error.empty() ? "" : "; " + forward->error);
      }
    }
  }
  if (!rejected.empty()) {
    add_rejection(evaluation, rejected, rejection, is_about_certificate, longest_us);
  }
  if (!unresolved.empty()) {
    add_failed_lookup(evaluation, unresolved, lookup_error, longest_us);
  }
  if (!blocked.empty()) {
    evaluation.add(
        {.cause = CauseCode::network_partition,
         .severity = Severity::critical,
         .members = partitioned_members(blocked),
         .explanation =
             fmt::format("A {}network partition blocks messages {}. Both sides are running.",
                         is_one_way ? "one-way " : "",
                         describe_directions(blocked)),
         .consequence = partition_consequence,
         .advice = "Check firewall rules, routes and the advertised peer addresses, in both "
                   "directions. A delay of several seconds or an MTU black hole can look the "
                   "same; `ping -M do -s SIZE` shows both.",
         .sample = sample},
        std::ssize(blocked),
        longest_us);
  }
}

// Checks the members that have no current report.
void check_unreachable(Evaluation& evaluation) {
  struct Silence {
    NameSet observers;
    std::int64_t us = 0;
    bool shut_down = false;
    std::string error;
    DialError error_code = DialError::none;
  };

  std::map<std::string, Silence> silences;
  for (const auto& [id, report] : evaluation.current()) {
    for (const health::PeerMetrics& peer : report->peers) {
      if (!evaluation.current().contains(peer.id) &&
          std::min(peer.silent_us, report->running_us) >= threshold::silence_us) {
        Silence& silence = silences[peer.id];
        silence.us =
            silence.observers.empty() ? peer.silent_us : std::min(silence.us, peer.silent_us);
        silence.observers.insert(id);
        silence.shut_down = silence.shut_down || peer.shut_down;
        silence.error = peer.error;
        silence.error_code = peer.error_code;
      }
    }
  }
  for (const auto& [id, silence] : silences) {
    if (silence.shut_down && silence.us < threshold::restart_us) {
      continue;
    }
    std::string explanation =
        fmt::format("{} is unreachable{}: {} received nothing from it for {}.",
                    id,
                    silence.shut_down ? " after a clean shutdown" : "",
                    list_text(silence.observers),
                    describe_duration(Duration(silence.us)));
    std::string sample = fmt::format("silent_us={}", silence.us);
    if (!silence.error.empty()) {
      explanation += " Connecting fails: " + silence.error + ".";
      sample = silence.error;
    }
    std::string advice = silence.shut_down
                             ? "Start the member again, or remove it from the cluster."
                             : "Check the member's process, its network and the end of its log.";
    if (silence.error_code == DialError::refused) {
      advice += " If it exits or cannot start, its log says why.";
    }
    // This code covers another node at the member's address, and also a machine that does not
    // answer. In both cases the member may still run, so the operator must decide.
    if (silence.error_code == DialError::other && !silence.shut_down) {
      advice += fmt::format(" If it is gone for good, run `graftd client members remove {}`.", id);
    }
    if (evaluation.public_reports().contains(id) &&
        !evaluation.public_reports().at(id)->service.is_serving()) {
      explanation = fmt::format("{} does not respond to its peers, and says: {}.",
                                id,
                                reason_for(evaluation.public_reports().at(id)->service.state()));
      advice = "Its log shows its progress, or what it waits for.";
    }
    evaluation.add(
        {.cause = CauseCode::peer_unreachable,
         .severity = Severity::critical,
         .members = {id},
         .explanation = explanation,
         .consequence = "Writes need a quorum, which is a majority of the voters. A member that "
                        "cannot be reached does not count toward it.",
         .advice = advice,
         .sample = sample},
        silence.us,
        std::min(silence.us, time_since_contact_us(evaluation, id)));
  }
}

// Members use a connection in both directions, which hides a wrong or blocked address. A
// delayed member still receives the messages of a peer that has exited.
void check_dialing(Evaluation& evaluation) {
  BrokenLinks links;
  std::string error;
  for (const auto& [id, report] : evaluation.current()) {
    for (const health::PeerMetrics& peer : report->peers) {
      if (peer.error_us >= threshold::grace_us && !peer.lost &&
          peer.silent_us < threshold::silence_us &&
          !evaluation.has_finding(id, CauseCode::slow_link, Severity::critical)) {
        links.emplace(id, peer.id);
        error = peer.error;
      }
    }
  }
  if (!links.empty()) {
    evaluation.add(
        {.cause = CauseCode::failing_link,
         .members = partitioned_members(links),
         .explanation =
             fmt::format("Connections {} keep failing: {}.", describe_directions(links), error),
         .consequence = "These members depend on their connections in the other direction.",
         .advice = "Check name resolution, the advertised peer addresses, their certificates and "
                   "the firewall."},
        std::ssize(links),
        threshold::grace_us);
  }
}

// Reports the links that are slow as measured from both ends.
void check_round_trips(Evaluation& evaluation, const BrokenLinks& lossy) {
  BrokenLinks links;
  std::int64_t slowest_us = 0;
  for (const auto& [from, a] : evaluation.current()) {
    for (const auto& [to, b] : evaluation.current()) {
      const std::int64_t rtt_us = std::min(network_round_trip_us(evaluation, *a, to),
                                           network_round_trip_us(evaluation, *b, from));
      const std::int64_t injected_us =
          injected_effect(*a, *b).delay_us + injected_effect(*b, *a).delay_us;
      if (rtt_us >= std::min(threshold::round_trip_us, round_trip_limit_us(*a)) &&
          rtt_us > 2 * injected_us && !is_lossy(lossy, from, to)) {
        links.emplace(from, to);
        slowest_us = std::max(slowest_us, rtt_us);
      }
    }
  }
  if (links.empty()) {
    return;
  }
  Finding finding = make_slow_link(
      slowest_us, evaluation.current().at(links.begin()->first)->election_timeout_us);
  finding.members = partitioned_members(links);
  finding.explanation = fmt::format("The network delays messages {}: a round trip takes up to {}.",
                                    describe_directions(links),
                                    describe_duration(Duration(slowest_us)));
  finding.advice =
      "Measure the latency with `ping` or `mtr`, look for a delay in `tc qdisc`, and check the "
      "CPU load.";
  evaluation.add(std::move(finding), slowest_us);
}

}  // namespace

void check_netem(Evaluation& evaluation, const MemberReport& report) {
  if (!report.netem_delay_us || !is_cut_off(report)) {
    return;
  }
  Finding finding = make_slow_link(*report.netem_delay_us, report.election_timeout_us);
  finding.members = {report.id};
  finding.explanation = fmt::format("tc netem delays the packets of {} by {}.",
                                    report.id,
                                    describe_duration(Duration(*report.netem_delay_us)));
  finding.advice = fmt::format(
      "On the machine of {}, run `graftd chaos clear`. If tc added the delay directly, run `tc "
      "qdisc del dev {} root`.",
      report.id,
      report.netem_device);
  evaluation.add(std::move(finding), *report.netem_delay_us, threshold::silence_us);
}

void check_injected_fault(Evaluation& evaluation,
                          const MemberReport& report,
                          const health::InjectedFault& fault) {
  if (fault.has_ended || fault.is_partition()) {
    return;
  }
  std::vector<std::string> members = {report.id};
  if (fault.peer != "*") {
    members.push_back(fault.peer);
  }
  const std::string messages = describe_messages(fault, report.id);
  if (fault.round_trip_us() >= threshold::injected_round_trip_us) {
    Finding finding = make_slow_link(fault.round_trip_us(), report.election_timeout_us);
    if (fault.rpc == "vote") {
      finding.severity = Severity::warning;
      finding.consequence = "Elections that need these links are slow or fail.";
    }
    finding.members = members;
    finding.explanation = fmt::format("An injected delay holds back {} for {}{}.",
                                      messages,
                                      fault.has_jitter ? "up to " : "",
                                      describe_duration(Duration(fault.delay_us)));
    finding.subject = finding.explanation;
    evaluation.add_injected(std::move(finding));
  }
  if (fault.loss_percent > 0) {
    const std::string explanation =
        fmt::format("An injected loss drops {}% of {}.", fault.loss_percent, messages);
    evaluation.add_injected(
        {.cause = CauseCode::lossy_link,
         .severity = fault.loss_percent >= threshold::disruptive_loss_percent ? Severity::critical
                                                                              : Severity::warning,
         .members = members,
         .subject = explanation,
         .explanation = explanation,
         .consequence =
             "Lost messages must be sent again, which delays requests and can cause elections."});
  }
}

void check_network(Evaluation& evaluation) {
  check_injected_partitions(evaluation);
  const BrokenLinks lossy = check_losses(evaluation);
  check_links(evaluation, lossy);
  check_unreachable(evaluation);
  check_dialing(evaluation);
  check_round_trips(evaluation, lossy);
}

}  // namespace graftd::viz::diagnosis
