#pragma once

#include "viz/explain/initial_state.hpp"
#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"
#include "viz/explain/order.hpp"
#include "viz/timeline/observation.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::foreign {

// Puts the facts of all members together and makes signs of them: what a start reads again is no
// change, what several members say is told once, and a reason belongs to what follows from it.
class Meaning {
 public:
  // "node0.log:17"
  using Place = std::function<std::string(const Fact&)>;

  Meaning(const Names& names, const Openings& openings, Place place, SignOrder::Take take);

  // In the order of `told_us`.
  void take(const Fact& fact);
  // The line proves that a rule of Raft did not hold.
  void tell_broken(const Fact& fact, std::string_view rule, std::string text);
  void finish();

 private:
  enum class Link : std::uint8_t { unknown, up, down };

  struct Connected {
    Link link = Link::unknown;
    story::Connection::Loss loss = story::Connection::Loss::other;
    story::When since;
  };

  struct Start {
    std::int64_t told_us = 0;
    story::Sign sign;
    Past past = Past::unknown;
    bool goes_on = false;  // another first line follows
  };

  struct Member {
    std::optional<std::int64_t> first_us;  // its first line
    std::optional<Start> start;            // not told yet: its lines still say with what
    bool reads_past = false;               // what it says of members is what it knew before
    bool ended = false;
    std::uint64_t term = 0;
    std::uint64_t last = 0;  // entry of its log, as far as it is known
    story::RoleTaken::Why why = story::RoleTaken::Why::unknown;
    Key by = 0;
    bool hands_over = false;
    bool leaves = false;  // it was removed: whom it loses then says nothing
    std::vector<Key> votes;
    std::vector<Key> voters;
    std::optional<std::string> leader;
    std::map<Key, Connected> connections;
    story::When spoke;           // it said something then
    std::int64_t before_us = 0;  // and before that
    std::optional<Fact> farewell;
    std::int64_t spoke_us = 0;            // before it heard of silences
    std::vector<Fact> silences;           // of others, as it says: it may have stood still itself
    std::optional<std::string> followed;  // when it told the first of them
    std::vector<Fact> reached;            // connections since then: what they mean is open too
    std::int64_t mute_us = 0;             // it sent its last heartbeat then, as it says afterwards
  };

  void tell(const Fact& fact, story::Body body, std::uint64_t term = 0);
  std::vector<std::string> names_of(const std::vector<Key>& keys) const;

  void open(const Fact& first, Member& member);
  void tell_unseen_end(const Fact& begin, const Member& member);
  void on_began(const Fact& fact, Member& member);
  void on_role(const Fact& fact, Member& member);
  void on_reason(const Fact& fact, Member& member);
  void on_follows(const Fact& fact, Member& member);
  void on_vote(const Fact& fact, Member& member);
  void on_connection(const Fact& fact, Member& member);
  void reach(const Fact& fact, Member& member);
  void hear_silence(const Fact& fact, Member& member);
  void judge_silences(Member& member);
  void judge(Member& member, const std::vector<Fact>& reached);
  bool has_slept(const Member& member, const std::map<Key, Fact>& silences) const;
  void lose(const Fact& fact, Member& member, story::Connection::Loss loss);
  void on_transfer(const Fact& fact, Member& member);
  void learn_voters(const std::vector<Key>& voters, const Fact& fact, Member& member);
  bool is_confirmed(const Fact& change);
  bool is_repeated(const Fact& change);
  void join(const Fact& fact, const Member& member);
  void on_membership(const Fact& fact, Member& member);
  void on_end(const Fact& fact, Member& member);
  void tell_farewell(Member& member);
  void pass(const Fact& fact);
  void on_native(const Fact& fact);
  void on_other(const Fact& fact, Member& member);
  void tell_start(Member& member);

  const Names* names_;
  const Openings* openings_;
  Place place_;
  SignOrder order_;
  std::map<Key, Member> members_;
  std::map<Key, bool> belongs_;                         // to the cluster, as the last change says
  std::set<Key> votes_;                                 // who may vote, as far as that was told
  std::int64_t learned_us_ = 0;                         // by a line that another one may explain
  std::map<Key, std::pair<Key, std::int64_t>> joined_;  // who was said to be new, by whom and when
  std::int64_t told_us_ = 0;
  std::int64_t began_us_ = 0;          // the last process
  std::int64_t first_began_us_ = 0;    // of those that began with it
  std::map<Key, std::int64_t> heard_;  // when a member that fell silent was heard last, by anyone
  std::size_t waiting_ = 0;  // silences, what is reached after them and farewells: not told yet
};

}  // namespace graftd::viz::foreign
