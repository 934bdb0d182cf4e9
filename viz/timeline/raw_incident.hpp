#pragma once

#include "viz/timeline/cluster.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace graftd::viz::story {

// A sign, and what the members were after it.
struct Moment {
  Sign sign;
  States states;
};

// All signs of one incident: what it was, why and what it cost is read from them when it is told.
struct Episode {
  enum class About : std::uint8_t {
    beginning,  // the first leader that is known
    leader,     // it changed, or is missing
    others,     // members were away
    members,    // who belongs to the cluster has changed
    note,       // anything else that is worth a line
  };

  static constexpr std::size_t moments_max = 400;

  std::string id;
  About about = About::note;
  When from;
  std::optional<When> to;            // all is well again
  std::optional<Reigned> before;     // who led when it began
  std::optional<Reigned> after;      // who leads since
  std::optional<When> no_majority;   // since when too few were there
  std::optional<When> majority;      // since when there were enough again
  std::set<std::string> waits_for;   // who is not back yet
  std::vector<std::string> members;  // whom it happened to
  std::vector<std::string> voters;   // when it began, or when too few were left
  Missed missing;                    // of these, when too few were left
  States states;                     // before it
  std::vector<Moment> moments;
  std::size_t left_out = 0;
  bool by_one = false;         // a beginning: one member founded it, and others joined
  bool too_few_later = false;  // others went away, and then no majority was left
  bool unseen = false;         // nobody whose log is there took part in electing `after`
  bool late = false;           // the leader was lost at some time before `from`
  bool by_others = false;      // they missed the leader, whose own log had not begun
};

// Of too many, the first are kept.
void append(Episode& episode, const Moment& moment);
// Until when a sign tells of something.
std::int64_t end_of(const Sign& sign);

}  // namespace graftd::viz::story
