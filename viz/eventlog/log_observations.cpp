#include "viz/eventlog/log_observations.hpp"

#include "viz/timeline/timeline_builder.hpp"

#include <optional>
#include <utility>

namespace graftd::viz {
namespace {

std::vector<story::Body> news_in(const StoredEvent& event, const NodeState& known) {
  const NodeChange& change = event.change;
  const bool later = event.term > known.term;
  std::vector<story::Body> news;
  // Of the lines that a program says when it starts, one counts.
  const bool starts = event.type == "node.start";
  if (starts) {
    news.emplace_back(story::Started{.had_data = event.term > 0, .voters = {}});
  }
  if (change.stopped && !known.stopped) {
    news.emplace_back(story::Ended{});
  }
  const std::optional<story::Role> role = story::role_named(change.role.value_or(""));
  if (role && !starts && !change.stopped && (change.role != known.role || known.stopped)) {
    news.emplace_back(story::RoleTaken{.role = *role});
  }
  const std::string& leader = change.leader ? *change.leader : known.leader;
  if (!leader.empty() && leader != event.node && (leader != known.leader || later)) {
    news.emplace_back(story::Follows{leader});
  }
  if (change.vote && !change.vote->empty() && (change.vote != known.vote || later)) {
    news.emplace_back(story::VoteAnswered{.candidate = *change.vote, .granted = true});
  }
  if (news.empty() && (later || known.stopped)) {
    news.emplace_back(story::Spoke{});
  }
  return news;
}

}  // namespace

std::vector<story::Sign> signs_of_line(const StoredEvent& event, const View& before) {
  std::vector<story::Sign> signs;
  if (!event.of_member) {
    return signs;
  }
  const auto known = before.nodes().find(event.node);
  const std::int64_t at_us = event.time_ns / 1000;
  for (story::Body& body :
       news_in(event, known == before.nodes().end() ? NodeState() : known->second)) {
    signs.push_back({.when = {at_us, at_us},
                     .member = event.node,
                     .term = event.term,
                     .proof = "",
                     .inferred = true,
                     .body = std::move(body)});
  }
  return signs;
}

}  // namespace graftd::viz
