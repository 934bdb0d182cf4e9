#pragma once

#include "viz/timeline/activity.hpp"
#include "viz/timeline/raw_incident.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// What the signs of an incident say of a member: the causes (cause.cpp) are judged by it.

namespace graftd::viz::story {

// What there is to judge by: the signs of an incident, and when it was over for the others.
struct Question {
  const Episode& episode;
  const std::string& member;
  const Cluster& cluster;
  const Voices& voices;
  std::int64_t from_us = 0;
  std::int64_t until_us = 0;  // another leads, or it is back
};

// The first sign with such a body for which `fits` holds.
template <class Body, class Fits>
const Sign* first(const Question& it, Fits fits) {
  for (const Moment& moment : it.episode.moments) {
    const auto* body = std::get_if<Body>(&moment.sign.body);
    if (body != nullptr && fits(moment.sign, *body)) {
      return &moment.sign;
    }
  }
  return nullptr;
}

template <class Body, class Fits>
const Sign* own(const Question& it, Fits fits) {
  return first<Body>(it, [&](const Sign& sign, const Body& body) {
    return sign.member == it.member && fits(sign, body);
  });
}

template <class Kinds>
const Sign* fault(const Question& it, Kinds of_kind) {
  return first<Fault>(it, [&](const Sign& sign, const Fault& fault) {
    const bool is_hit =
        std::find(fault.members.begin(), fault.members.end(), it.member) != fault.members.end();
    return fault.begins && of_kind(fault) && is_hit && sign.when.from_us <= it.until_us;
  });
}

// Somebody began anew when the incident began, and nobody had lost it before.
const Sign* began_unseen(const Episode& episode, std::string_view member = {});
// Who lost the connection with it: of a process that ended, all do at once.
std::vector<std::string> broken_links(const Question& it);
const Sign* began_anew(const Question& it);
// Its process was still there when another one had taken over.
bool ended_later(const Question& it);
// Somebody missed it and asked for votes, and it answered. Its own words may be missing: what it
// has to tell waits for its disk.
const Sign* answer_of(const Question& it);
// Another was elected while those that were missing had not begun anew: so there was a majority,
// and more members vote than anybody has told yet. That is so for a moment after each that joins.
bool was_elected_without(const Question& it);
// The leader heard too few, and gave up by itself.
const Sign* gave_up(const Question& it);
// Whether the member said anything of interest between the two.
bool spoke_between(const Question& it, std::int64_t from_us, std::int64_t to_us);
// A disk at that time, as its node says itself: what a process knows ends with it. `space`: "none"
// when it can store nothing, "" when it may also be short of it.
bool is_full(const Question& it,
             const std::string& member,
             std::int64_t at_us,
             std::string_view space = "");
// Whether enough of the others were there to follow the member.
bool others_were_there(const Question& it, std::int64_t at_us);

}  // namespace graftd::viz::story
