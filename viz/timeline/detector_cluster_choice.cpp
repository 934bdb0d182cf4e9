// Of which cluster it is told, where the same servers were in several.
#include "viz/timeline/detector.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::story {

// Its terms, entries and members say nothing of the one that is told of. What names no cluster, as
// log lines and faults do, is about that one.
bool Chronicle::is_of_another(const Sign& sign) {
  if (sign.member.empty()) {
    for (Other& other : others_) {
      other.cluster.take(sign);  // who is silent, or was cut off, is so in all of them
    }
  }
  if (sign.run.empty() || sign.member.empty()) {
    return false;
  }
  run_ = run_.empty() ? sign.run : run_;
  leave_others(sign);
  if (sign.run == run_) {
    return false;
  }
  Other& other = other_of(sign.run);
  const Member* speaker = other.cluster.find(sign.member);
  const bool is_known = speaker != nullptr && Cluster::is_heard(*speaker);
  if (is_better(other.cluster, is_known ? 0 : 1)) {
    tell_of(other, sign.when);
    return false;
  }
  Sign known = sign;
  other.cluster.complete(known);
  other.cluster.take(known);
  other.recent.push_back({std::move(known), other.cluster.states()});
  while (other.recent.size() > recent_max ||
         end_of(other.recent.front().sign) < sign.when.from_us - recent_us) {
    other.recent.pop_front();
  }
  keep_places();
  return true;
}

// A server is in one cluster at a time, and for the others its process is gone.
void Chronicle::leave_others(const Sign& sign) {
  const auto is_there = [&](const Cluster& cluster) {
    const Member* member = cluster.find(sign.member);
    return member != nullptr && Cluster::is_heard(*member);
  };
  const Sign end{.when = sign.when,
                 .member = sign.member,
                 .proof = sign.proof,
                 .body = Ended{.why = Ended::Why::unseen, .error = {}}};
  for (Other& other : others_) {
    if (other.run != sign.run && is_there(other.cluster)) {
      other.cluster.take(end);
    }
  }
  if (run_ != sign.run && is_there(cluster_)) {
    take(end);
  }
}

Chronicle::Other& Chronicle::other_of(const std::string& run) {
  const auto known = std::ranges::find(others_, run, &Other::run);
  if (known != others_.end()) {
    std::rotate(known, known + 1, others_.end());
    return others_.back();
  }
  if (others_.size() >= others_max) {
    others_.pop_front();
  }
  others_.push_back({.run = run, .cluster = cluster_.begun_anew(), .recent = {}});
  return others_.back();
}

// With so many more than are heard there by now.
bool Chronicle::is_better(const Cluster& other, std::size_t more) const {
  const std::size_t heard = other.heard() + more;
  return heard > cluster_.heard() ||
         (heard == cluster_.heard() && other.is_led() && !cluster_.is_led());
}

void Chronicle::choose_cluster(const When& when) {
  const auto better = std::ranges::find_if(
      others_, [this](const Other& other) { return is_better(other.cluster, 0); });
  if (better != others_.end()) {
    tell_of(*better, when);
  }
}

// What went on in the old one is over, as far as anybody can tell.
void Chronicle::tell_of(Other& other, const When& when) {
  for (Episode& episode : episodes_) {
    episode.to = episode.to.value_or(when);
  }
  end_reign(when);
  std::swap(run_, other.run);
  std::swap(cluster_, other.cluster);
  std::swap(recent_, other.recent);
  earlier_.clear();
  if (const std::optional<Reigned>& reign = cluster_.reign()) {
    note_reign(*reign);
    begin({}, {.when = reign->since, .member = reign->leader, .proof = reign->proof, .body = {}});
  }
}

// So that the states of all of them can stand side by side.
void Chronicle::keep_places() {
  for (Other& other : others_) {
    cluster_.keep_places_of(other.cluster);
  }
  for (Other& other : others_) {
    other.cluster.keep_places_of(cluster_);
  }
}

}  // namespace graftd::viz::story
