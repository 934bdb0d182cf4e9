#pragma once

#include "viz/timeline/timeline_builder.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::story {

inline RoleTaken becomes(Role role, RoleTaken::Why why) {
  return {.role = role, .why = why, .votes = {}, .by = {}};
}

inline Fault full_disk(bool begins, const std::string& member) {
  return {.begins = begins,
          .id = "disk-space of " + member,
          .kind = "disk-full",
          .text = "none",
          .members = {member}};
}

// Signs of a cluster, as a test tells them: at so many milliseconds after midnight.
class Tale {
 public:
  static constexpr std::int64_t midnight_us = 1'797'552'000'000'000;

  explicit Tale(Limits limits = {}) : teller(limits) {}

  Tale& say(std::int64_t ms, const std::string& member, std::uint64_t term, Body body) {
    Sign sign;
    sign.when = {midnight_us + ms * 1000, midnight_us + ms * 1000};
    sign.member = member;
    sign.run = run;
    sign.term = term;
    sign.proof = member + "/1/" + std::to_string(++told_);
    sign.inferred = inferred;
    sign.body = std::move(body);
    teller.take(sign);
    return *this;
  }

  // By a clock that tells whole seconds.
  Tale& say_in_second(std::int64_t s, const std::string& member, std::uint64_t term, Body body) {
    Sign sign;
    sign.when = {midnight_us + s * 1'000'000, midnight_us + (s + 1) * 1'000'000};
    sign.member = member;
    sign.term = term;
    sign.proof = member + ".log:" + std::to_string(++told_);
    sign.inferred = true;
    sign.body = std::move(body);
    teller.take(sign);
    return *this;
  }

  // Nodes that have nothing to say still speak once a second.
  Tale& wait(std::int64_t until_ms,
             const std::vector<std::string>& members = {"node0", "node1", "node2"}) {
    for (; now_ms_ <= until_ms; now_ms_ += 1000) {
      for (const std::string& member : members) {
        say(now_ms_, member, 0, Spoke{});
      }
    }
    return *this;
  }

  // node0 leads term 2 after 0.2 s; the others follow it.
  Tale& three_nodes() {
    const std::vector<std::string> all = {"node0", "node1", "node2"};
    for (const std::string& member : all) {
      say(0, member, 1, Started{.had_data = false, .voters = all});
    }
    lead(200, "node0", 2, {"node1", "node2"});
    return *this;
  }

  Tale& ask(std::int64_t ms, const std::string& member, std::uint64_t term) {
    return say(ms, member, term, RoleTaken{.role = Role::candidate, .votes = {}, .by = {}});
  }

  Tale& lead(std::int64_t ms,
             const std::string& member,
             std::uint64_t term,
             const std::vector<std::string>& others) {
    std::vector<std::string> votes = others;
    votes.push_back(member);
    say(ms, member, term, RoleTaken{.role = Role::leader, .votes = votes, .by = {}});
    for (const std::string& other : others) {
      say(ms + 1, other, term, Follows{member});
    }
    return *this;
  }

  Tale& loses(std::int64_t ms,
              const std::string& member,
              const std::string& peer,
              Connection::Loss how = Connection::Loss::refused) {
    return say(ms, member, 0, Connection{.peer = peer, .up = false, .loss = how});
  }

  Story live(std::int64_t ms) const { return teller.live(midnight_us + ms * 1000); }

  // The newest incident of the record, as text.
  std::string last() const { return text_of_last(teller.ended()); }

  static std::string text_of_last(const Story& story) {
    return story.incidents.empty() ? "" : to_text(story.incidents.front());
  }

  static std::string head(const Now& now) {
    std::string text;
    for (const Text& sentence : now.head) {
      text += (text.empty() ? "" : " ") + to_text(sentence);
    }
    return text;
  }

  Teller teller;
  bool inferred = false;
  std::string run;

 private:
  std::uint64_t told_ = 0;
  std::int64_t now_ms_ = 1000;
};

}  // namespace graftd::viz::story
