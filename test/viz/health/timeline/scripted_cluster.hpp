#pragma once

#include "test/viz/fixture.hpp"
#include "viz/server/eventlog/event_log.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace graftd::test {

// Passes scripted events to an EventLog, each at the time set by at(). Times are in milliseconds
// since start_us. The members send health reports only after start_reports().
class ScriptedCluster {
 public:
  using Names = std::vector<std::string>;

  static constexpr std::int64_t us(std::int64_t ms) { return start_us + 1000 * ms; }

  // Returns the members `all` at 10 s. The first, node0, has led term 2 since 0.2 s.
  static ScriptedCluster of(const Names& all) {
    ScriptedCluster cluster;
    for (const std::string& node : all) {
      cluster.start(node, all);
    }
    cluster.at(200).elect("node0", 2, {all.begin() + 1, all.end()}).at(10'000);
    return cluster;
  }

  static ScriptedCluster three_nodes() { return of({"node0", "node1", "node2"}); }

  // Advances the time, and sends each of `reports` at every full second on the way.
  ScriptedCluster& at(std::int64_t ms) {
    while ((now_ms_ / 1000 + 1) * 1000 <= ms) {
      now_ms_ = (now_ms_ / 1000 + 1) * 1000;
      for (const auto& [node, report] : reports) {
        send_report(node);
      }
      log.flush_ordered(us(now_ms_));
    }
    now_ms_ = ms;
    return *this;
  }

  ScriptedCluster& send_report(const std::string& node) {
    reports.at(node).time_us = us(now_ms_);
    const std::string json = health::encode_report(reports.at(node));
    return emit(node, "node.stat", json.substr(1, json.size() - 2));
  }

  ScriptedCluster& emit(const std::string& node,
                        const std::string& type,
                        const std::string& details = "") {
    Process& process = processes_[node];
    viz::ingest::StoredEvent event = stored_event({.node = node,
                                                   .incarnation = process.incarnation,
                                                   .seq = ++process.seq,
                                                   .hlc_us = us(now_ms_),
                                                   .counter = ++counter_,
                                                   .type = type,
                                                   .term = process.term,
                                                   .details = details,
                                                   .cluster_id = cluster_id});
    event.mono_us = us(now_ms_);
    event.check_event.reset();  // A script is too incomplete for the safety checker.
    log.add({std::move(event)}, us(now_ms_));
    return *this;
  }

  // Starts a process with an empty directory.
  ScriptedCluster& start(const std::string& node, const Names& voters) {
    processes_[node] = {.incarnation = processes_[node].incarnation + 1};
    return emit(node, "node.start", fmt::format(R"("config":{{"voters":{}}})", to_list(voters)));
  }

  ScriptedCluster& restart(const std::string& node) {
    ++processes_[node].incarnation;
    processes_[node].seq = 0;
    return emit(node, "node.start", R"("restored":{"last":9})");
  }

  ScriptedCluster& stop(const std::string& node, const std::string& reason = "asked") {
    return emit(node, "node.stop", fmt::format(R"("reason":"{}")", reason));
  }

  ScriptedCluster& become(const std::string& node,
                          const std::string& role,
                          std::uint64_t term,
                          const std::string& why = "",
                          const Names& votes = {}) {
    processes_[node].term = term;
    return emit(node,
                "role.change",
                fmt::format(R"("to":"{}","why":"{}","votes":{})", role, why, to_list(votes)));
  }

  ScriptedCluster& follow(const std::string& node, const std::string& leader, std::uint64_t term) {
    processes_[node].term = term;
    return emit(node, "leader.seen", fmt::format(R"("leader":"{}")", leader));
  }

  // Lets `leader` campaign and win with the votes of `voters`, which then follow it.
  ScriptedCluster& elect(const std::string& leader,
                         std::uint64_t term,
                         const Names& voters,
                         const std::string& why = "timeout") {
    become(leader, "candidate", term, why);
    Names votes = voters;
    votes.push_back(leader);
    for (const std::string& voter : voters) {
      emit(voter, "vote", fmt::format(R"("for":"{}","term":{},"granted":true)", leader, term));
    }
    become(leader, "leader", term, "election-won", votes);
    for (const std::string& voter : voters) {
      follow(voter, leader, term);
    }
    for (auto& [node, report] : reports) {
      if (std::ranges::count(votes, node) > 0) {
        report.role = node == leader ? "leader" : "follower";
        report.leader = leader;
        report.term = static_cast<std::int64_t>(term);
      }
    }
    return *this;
  }

  // Lets node0 hand term 2 over to node1, which takes 5 ms.
  ScriptedCluster& transfer() {
    emit("node0", "transfer", R"("to":"node1","phase":"started")");
    at(now_ms_ + 5).become("node0", "follower", 3, "message");
    return elect("node1", 3, {"node0", "node2"}, "transfer");
  }

  ScriptedCluster& configure(const std::string& node,
                             std::uint64_t index,
                             const Names& voters,
                             const Names& learners = {}) {
    return emit(node,
                "config.change",
                fmt::format(R"("phase":"committed","index":{},"voters":{},"learners":{})",
                            index,
                            to_list(voters),
                            to_list(learners)));
  }

  // Announces a fault as `graftd chaos` does. `node` is empty for a fault in the kernel.
  ScriptedCluster& inject(const std::string& id,
                          const std::string& kind,
                          const std::string& node,
                          const std::string& peer = "*") {
    return emit(
        "chaos",
        "fault.begin",
        fmt::format(
            R"("id":"{}","kind":"{}","params":{{"node":"{}","peer":"{}"}})", id, kind, node, peer));
  }

  // Makes `node` announce and report a delay of its messages, whose ID is "delay".
  ScriptedCluster& delay(const std::string& node, std::int64_t delay_us) {
    emit(node,
         "fault.begin",
         fmt::format(R"("id":"delay","kind":"delay","params":{{"delay_us":"{}"}})", delay_us));
    reports.at(node).faults = {
        {.peer = "*", .is_outgoing = true, .is_incoming = true, .delay_us = delay_us}};
    return at(now_ms_ + 10).send_report(node);
  }

  ScriptedCluster& end_delay(const std::string& node) {
    emit(node, "fault.end", R"("id":"delay")").reports.at(node).faults.clear();
    return at(now_ms_ + 50).send_report(node);
  }

  ScriptedCluster& heal(const std::string& id) {
    return emit("chaos", "fault.end", fmt::format(R"("id":"{}")", id));
  }

  // Makes the members `all` report good health, with node0 as their leader.
  ScriptedCluster& start_reports(const Names& all = {"node0", "node1", "node2"}) {
    for (const std::string& node : all) {
      health::MemberReport& report = reports[node];
      report = {.id = node,
                .role = node == "node0" ? "leader" : "follower",
                .running_us = 600 * second_us,
                .term = 2,
                .leader = "node0",
                .uptime_us = 600 * second_us};
      for (const std::string& peer : all) {
        if (peer != node) {
          report.peers.push_back({.id = peer, .rtt_us = 100});
        }
      }
    }
    return *this;
  }

  // Replaces what all other members report about the peer `metrics.id`.
  ScriptedCluster& report_peer(const health::PeerMetrics& metrics) {
    for (auto& [node, report] : reports) {
      std::ranges::replace_if(
          report.peers, [&](const auto& peer) { return peer.id == metrics.id; }, metrics);
    }
    return *this;
  }

  // Lets the reorder buffer drain, which takes 2 s, and returns the timeline.
  viz::timeline::Timeline timeline() {
    at(now_ms_ + 2000).log.flush_ordered(us(now_ms_));
    return log.timeline(us(now_ms_));
  }

  std::string headline() {
    std::string text;
    for (const viz::timeline::Text& sentence : timeline().now.title) {
      text += (text.empty() ? "" : " ") + to_text(sentence);
    }
    return text;
  }

  // Returns a line "KIND (CAUSE): TITLE" for each incident but the first election, oldest first.
  std::string story() {
    std::string text;
    for (const viz::timeline::Incident& incident : timeline().incidents) {
      if (incident.kind != "first-election") {
        text = fmt::format("{} ({}): {}{}{}",
                           incident.kind,
                           incident.cause ? name_of(*incident.cause) : "none",
                           to_text(incident.title),
                           text.empty() ? "" : "\n",
                           text);
      }
    }
    return text;
  }

  viz::eventlog::EventLog log;
  std::string cluster_id = "01RUN";
  std::map<std::string, health::MemberReport> reports;

 private:
  struct Process {
    std::uint64_t incarnation = 1;
    std::uint64_t seq = 0;
    std::uint64_t term = 1;
  };

  static std::string to_list(const Names& names) {
    return names.empty() ? "[]" : fmt::format(R"(["{}"])", fmt::join(names, R"(",")"));
  }

  std::int64_t now_ms_ = 0;
  std::uint32_t counter_ = 0;
  std::map<std::string, Process> processes_;
};

}  // namespace graftd::test
