#include "viz/health/diagnosis/configuration_rules.hpp"

#include "core/text/list_text.hpp"
#include "net/health/links.hpp"
#include "viz/health/diagnosis/text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <string>
#include <vector>

namespace graftd::viz::diagnosis {

namespace {

// The members that have each value of something on which all should agree.
using MembersByValue = std::map<std::string, NameSet>;

// Returns a text such as "1s on a and b; 5s on c".
std::string describe_values(const MembersByValue& values) {
  std::vector<std::string> parts;
  for (const auto& [value, members] : values) {
    parts.push_back(fmt::format("{} on {}", value, list_text(members)));
  }
  return fmt::to_string(fmt::join(parts, "; "));
}

// Returns the members that do not have the most common value.
std::vector<std::string> dissenters(const MembersByValue& values) {
  const auto common =
      std::ranges::max_element(values, {}, [](const auto& entry) { return entry.second.size(); });
  std::vector<std::string> names;
  for (const auto& [value, members] : values) {
    if (value != common->first) {
      names.insert(names.end(), members.begin(), members.end());
    }
  }
  return names;
}

}  // namespace

void check_split(Evaluation& evaluation) {
  MembersByValue observers;
  for (const auto& [id, report] : evaluation.current()) {
    if (!report->foreign_peers.empty()) {
      observers[report->foreign_peers].insert(id);
    }
  }
  for (const auto& [addresses, members] : observers) {
    evaluation.add(
        {.cause = CauseCode::cluster_id_mismatch,
         .severity = Severity::critical,
         .members = {members.begin(), members.end()},
         .subject = addresses,
         .explanation = fmt::format(
             "Another cluster runs among the peers of {}, at {}.", list_text(members), addresses),
         .consequence = "A client that reaches both clusters sees data come and go. Each cluster "
                        "may have the only copy of some writes.",
         .advice = "Keep all data directories. If that cluster is unrelated, restart these members "
                   "without its address in their flags. Otherwise "
                   "back up both clusters, and merge them as "
                   "docs/operations/disaster-recovery.md describes."});
  }
}

bool check_clusters(Evaluation& evaluation) {
  MembersByValue clusters;
  for (const MemberReport& report : evaluation.all_reports()) {
    if (is_current(report, evaluation.now_us()) && !report.is_public) {
      clusters[report.cluster].insert(report.id);
    }
  }
  if (clusters.size() < 2) {
    return false;
  }
  evaluation.add({.cause = CauseCode::cluster_id_mismatch,
                  .severity = Severity::critical,
                  .members = dissenters(clusters),
                  .explanation = fmt::format("These members belong to different clusters: {}.",
                                             describe_values(clusters)),
                  .consequence =
                      "The clusters do not share their keys, so a client that uses both sees "
                      "data come and go.",
                  .advice = "Give each client, including this one, the addresses of only one "
                            "cluster. If these members should be one cluster, merge them first, as "
                            "docs/operations/disaster-recovery.md describes."});
  return true;
}

void check_versions(Evaluation& evaluation) {
  MembersByValue members_by_version;
  for (const auto& [id, report] : evaluation.current()) {
    members_by_version[report->version].insert(id);
  }
  if (members_by_version.size() < 2) {
    return;
  }
  const std::string versions = describe_values(members_by_version);
  evaluation.add(
      {.cause = CauseCode::version_skew,
       .severity = Severity::info,
       .members = evaluation.current_members(),
       .explanation = fmt::format("The members run different versions: {}.", versions),
       .consequence = "Features of the newer version may be unavailable until all members run it.",
       .advice = "Complete the rolling upgrade.",
       .sample = versions});
}

void check_settings(Evaluation& evaluation) {
  std::map<std::string, MembersByValue> settings;
  for (const auto& [id, report] : evaluation.current()) {
    std::istringstream text(report->settings);
    for (std::string name, value; std::getline(text >> std::ws, name, '=') >> value;) {
      settings[name][value].insert(id);
    }
  }
  for (const auto& [name, values] : settings) {
    if (values.size() > 1) {
      evaluation.add(
          {.cause = CauseCode::settings_skew,
           .members = dissenters(values),
           .subject = name,
           .explanation = fmt::format(
               "The members differ in the setting {}: {}.", name, describe_values(values)),
           .consequence =
               "The cluster's behavior depends on which member leads or serves a request.",
           .advice = "Give all members the same value, and restart them one at a time."});
    }
  }
}

void check_addresses(Evaluation& evaluation, const MemberReport& report) {
  MembersByValue addresses = {{report.address, {report.id}}};
  for (const health::PeerMetrics& peer : report.peers) {
    addresses[peer.address].insert(peer.id);
  }
  for (const auto& [address, members] : addresses) {
    if (!address.empty() && members.size() > 1) {
      evaluation.add({.cause = CauseCode::wrong_address,
                      .members = {members.begin(), members.end()},
                      .explanation = fmt::format(
                          "{} advertise the same client address, {}.", list_text(members), address),
                      .consequence = "Clients that read the member list cannot reach each of them.",
                      .advice = "Let each member advertise an address of its own."});
    }
  }
}

void check_unstarted(Evaluation& evaluation, const MemberReport& report) {
  for (const health::UnstartedPeer& peer : report.unstarted) {
    if (peer.waiting_us >= threshold::grace_us) {
      const char* role = peer.is_learner ? "learner" : "voter";
      const std::string location = peer.peer_url.empty() ? "" : " at " + peer.peer_url;
      evaluation.add(
          {.cause = CauseCode::member_unstarted,
           .severity = peer.is_learner ? Severity::warning : Severity::critical,
           .members = {peer.id},
           .explanation =
               fmt::format("The {} {}{} was added, but has never started or cannot join.",
                           role,
                           peer.id,
                           location),
           .consequence =
               "The cluster has fewer members than intended, and may refuse to add another.",
           .advice = "Start it with that peer address, and read its log. `etcdctl member list` "
                     "shows its entry."},
          0,
          peer.waiting_us);
    }
  }
}

}  // namespace graftd::viz::diagnosis
