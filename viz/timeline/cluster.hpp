#pragma once

#include "viz/timeline/observation.hpp"
#include "viz/timeline/timeline.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::story {

inline bool holds(const std::vector<std::string>& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

// Somebody is not heard any more, since then, as this event proves.
struct Lost {
  When when;
  std::string proof;
  Connection::Loss how = Connection::Loss::other;
  // Of a node of graftd that hears no leader: when it said so last. It says so again and again, and
  // nothing when the leader is back. 0: others say when it is.
  std::int64_t again_us = 0;
  bool had = false;   // there was a connection until then
  bool late = false;  // it was lost at some time before
};

struct Member {
  std::string name;
  bool belongs = true;  // to the cluster, as far as anybody has told
  bool votes = true;
  bool removed = false;   // whom it does not hear since then says nothing
  bool speaks = false;    // its own log is there, so what it does not say means something
  bool seen = false;      // it was there once: who has never been cannot go away
  bool down = false;      // its process is gone
  bool silent = false;    // nothing comes from it any more, and that is not usual
  bool isolated = false;  // it has heard no leader for long, though others hear one
  MemberState::Is role = MemberState::Is::unknown;
  std::uint64_t term = 0;
  std::string follows;
  bool has_followed = false;  // somebody, since it began
  std::optional<Lost> lost_leader;
  std::map<std::string, Lost> unreached_by;
  // Faults in force, by their ids.
  std::set<std::string> cut_by;
  std::set<std::string> paused_by;
  std::int64_t up_us = 0;     // since when it has been there
  std::int64_t ended_us = 0;  // when it said farewell; 0: not since its last start
  std::int64_t still_us = 0;  // it stands still until then, as its log shows
};

struct Reigned {
  std::string leader;
  std::uint64_t term = 0;
  When since;
  std::string proof;
};

// Voters that are away, as far as anybody can tell.
struct Missed {
  std::vector<std::string> names;
  bool all_down = true;
  bool all_cut_off = true;
  bool all_still = true;
};

// What the members are at a moment, as their signs add up. Signs come in the order of time.
class Cluster {
 public:
  explicit Cluster(std::size_t members_max) : members_max_(members_max) {}

  // Fills in who is new and who is gone, where a sign only says who belongs, and who leads, where
  // it only says that somebody does.
  void complete(Sign& sign) const;
  void take(const Sign& sign);
  // Another one of the same servers. None belongs to it yet.
  Cluster begun_anew() const;
  // Whom only that one knows gets the same place here, without belonging to it.
  void keep_places_of(const Cluster& other);
  // Who has heard no leader for long, although there is one, is cut off.
  void pass(std::int64_t now_us);
  // Makes room. Only who is absent can be forgotten.
  void forget(std::size_t place);

  const std::vector<Member>& members() const { return members_; }

  const Member* find(std::string_view name) const;

  // The last leader that is known, whether it still serves or not.
  const std::optional<Reigned>& reign() const { return reign_; }

  bool is_away(const Member& member) const;
  // Its process runs, and says so itself.
  static bool is_heard(const Member& member);
  std::size_t heard() const;
  // Whether the last leader still takes itself for one and can be heard.
  bool is_led() const;
  std::size_t voters() const;
  std::vector<std::string> voter_names() const;
  Missed voters_missing() const;
  bool has_majority() const;
  States states() const;

  // What happened was read out of logs for people. Some may be missing.
  bool is_inferred() const { return inferred_; }

  // Enough members tell: what none of them says did not happen.
  bool is_witnessed() const;
  // When a member that stood still goes on, which no sign has to say.
  std::optional<std::int64_t> due_us() const;

 private:
  static constexpr std::size_t faults_max = 16;

  void complete(MembersChanged& change) const;
  void hear(const Sign& sign);
  static bool is_last_word(const Member& member, const Sign& sign);
  Member* member_named(std::string_view name);
  Member* place_for(const std::string& name);
  void see_leader(const Sign& sign, const std::string& leader, std::uint64_t term);
  bool is_deposed(const Member& member) const;
  MemberState state_of(const Member& member) const;
  bool can_tell(const Member& member) const;
  bool is_unheard(const Member& member) const;
  bool is_missed(const Member& leader) const;
  bool is_vouched(const Member& member) const;
  std::int64_t goes_on_us(const Member& member) const;

  void on(const Sign& sign, Member& member, const Started& it);
  void on(const Sign& sign, Member& member, const Ended& it);
  void on(const Sign& sign, Member& member, const RoleTaken& it);
  void on(const Sign& sign, Member& member, const Follows& it);
  void on(const Sign& sign, Member& member, const StoodStill& it);

  template <class Body>
  void on(const Sign&, Member&, const Body&) {}

  void on_connection(const Sign& sign, const Connection& it);
  void on_fault(const Fault& it);
  void on_members(const MembersChanged& it);

  std::size_t members_max_;
  std::vector<Member> members_;
  std::optional<Reigned> reign_;
  // Who belongs and who votes, as far as anybody has told.
  std::set<std::string> told_;
  std::set<std::string> told_voters_;
  std::uint64_t members_index_ = 0;
  bool inferred_ = false;
  bool has_beginning_ = false;  // somebody was seen to start
};

// Whether a fault cuts its members off, or stops them; by its name.
bool cuts_off(const Fault& fault);
bool stops(const Fault& fault);
bool kills(const Fault& fault);

}  // namespace graftd::viz::story
