#pragma once

#include "viz/timeline/timeline_builder.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::timeline {

inline RoleChanged role_change(Role role, RoleChanged::Reason reason) {
  return {.role = role, .reason = reason, .votes = {}};
}

// Returns the fault observation for a member's disk becoming full (`active`) or recovering.
inline Fault full_disk(bool active, const std::string& member) {
  return {.active = active,
          .id = "disk-space of " + member,
          .kind = "disk-full",
          .detail = "none",
          .members = {member}};
}

// Feeds scripted observations to a timeline Builder. Times in ms and s count from midnight_us.
class ObservationBuilder {
 public:
  static constexpr std::int64_t midnight_us = 1'797'552'000'000'000;

  explicit ObservationBuilder(Limits limits = {}) : builder(limits) {}

  ObservationBuilder& observe(std::int64_t at_ms,
                              const std::string& member,
                              std::uint64_t term,
                              Body body,
                              std::vector<PeerContact> contacts = {}) {
    Observation observation;
    observation.contacts = std::move(contacts);
    observation.when = {midnight_us + at_ms * 1000, midnight_us + at_ms * 1000};
    observation.member = member;
    observation.cluster_id = cluster_id;
    observation.term = term;
    observation.evidence = member + "/1/" + std::to_string(++observation_count_);
    observation.body = std::move(body);
    builder.add(observation);
    return *this;
  }

  // Emits Alive for each of `members` once per second up to `until_ms`, as idle graftd nodes do.
  ObservationBuilder& advance_to(std::int64_t until_ms,
                                 const std::vector<std::string>& members = {
                                     "node0", "node1", "node2"}) {
    for (; now_ms_ <= until_ms; now_ms_ += 1000) {
      for (const std::string& member : members) {
        observe(now_ms_, member, 0, Alive{});
      }
    }
    return *this;
  }

  // Starts node0, node1 and node2 at time 0. node0 wins term 2 at 0.2 s, and the others follow it.
  ObservationBuilder& start_three_nodes() {
    const std::vector<std::string> all = {"node0", "node1", "node2"};
    for (const std::string& member : all) {
      observe(0, member, 1, Started{.had_data = false, .voters = all});
    }
    elect(200, "node0", 2, {"node1", "node2"});
    return *this;
  }

  ObservationBuilder& campaign(std::int64_t at_ms, const std::string& member, std::uint64_t term) {
    return observe(at_ms, member, term, RoleChanged{.role = Role::candidate, .votes = {}});
  }

  // Makes `member` the leader of `term` with its own vote and those of `voters`, which follow it 1
  // ms later.
  ObservationBuilder& elect(std::int64_t at_ms,
                            const std::string& member,
                            std::uint64_t term,
                            const std::vector<std::string>& voters) {
    std::vector<std::string> votes = voters;
    votes.push_back(member);
    observe(at_ms, member, term, RoleChanged{.role = Role::leader, .votes = votes});
    for (const std::string& other : voters) {
      observe(at_ms + 1, other, term, Following{member});
    }
    return *this;
  }

  // Records that `member` has lost its connection to `peer`.
  ObservationBuilder& lose_connection(std::int64_t at_ms,
                                      const std::string& member,
                                      const std::string& peer,
                                      Connection::Loss loss = Connection::Loss::refused) {
    return observe(at_ms, member, 0, Connection{.peer = peer, .up = false, .loss = loss});
  }

  // Adds a health report in which node0, the leader of term 2, has lost `peer`.
  ObservationBuilder& report_lost(std::int64_t at_ms, const std::string& peer) {
    return observe(at_ms, "node0", 2, Following{"node0"}, {{.peer = peer, .lost = true}});
  }

  Timeline build_live(std::int64_t at_ms) const {
    return builder.build_live(midnight_us + at_ms * 1000);
  }

  // Returns the newest incident of the final timeline as text, or "" if there is none.
  std::string last_incident_text() const { return format_last_incident(builder.build_final()); }

  static std::string format_last_incident(const Timeline& timeline) {
    return timeline.incidents.empty() ? "" : to_text(timeline.incidents.front());
  }

  static std::string title(const Health& health) {
    std::string text;
    for (const Text& part : health.title) {
      text += (text.empty() ? "" : " ") + to_text(part);
    }
    return text;
  }

  Builder builder;
  std::string cluster_id;  // Copied into each observation that observe() adds.

 private:
  std::uint64_t observation_count_ = 0;
  std::int64_t now_ms_ = 1000;
};

}  // namespace graftd::viz::timeline
