#pragma once

#include "viz/explain/member_names.hpp"
#include "viz/timeline/observation.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::foreign {

// What one log line says of the member that wrote it. Some of these only mean something with the
// lines around them; viz/explain/correlator.hpp puts them together.
enum class What : std::uint8_t {
  line,           // the line itself, before what it says; choice: Form; text: see text_of_line()
  native,         // text: an event of graftd, as it stood there
  began,          // a process; choice: Past; a: 1 for its very first line, 2 when such another
                  // one follows
  found,          // what it had on its disk: term, a: the last entry
  serves,         // a write of its own went through: its start is over
  ended,          // choice: story::Ended::Why; text: the error
  role,           // choice: story::Role
  higher_term,    // other: who is in it; a: the own term until then; b: 1 when there was none
  no_majority,    // it leads, and heard too few; choice: story::RoleTaken::Why, if it is another
  told_to_stand,  // other: by whom
  got_vote,       // other: from whom
  asked_vote,     // other: whom; b: the own last entry
  follows,        // other; 0: nobody; a: whom until now, if that is told, in this term; b: whom
                  // until then, if the line says so; choice: Following
  succeeds,       // other: who leads now, as this member was told; a: who did until then
  vote,           // other: the candidate; choice: story::VoteAnswered::Refusal; a: entries that it
                  // lacks, or 1 when it got the vote though its log was behind; b: the own last one
  pre_vote,       // the same, when it was only asked whether it could win
  connection,     // other; choice: story::Connection::Loss; b: 1 when there was one
  lost_too,       // other: another connection with it, for the reason that was told before; b: 1
  connected,      // other
  unanswered,     // other: a candidate did not reach it, which says nothing of that one
  unreachable,    // other, seen by a probe: what was measured some time ago
  transfer,       // other; choice: story::Transfer::Phase
  voters,         // text: their keys; b: 1 when that is new, and not read again
  added,          // other; a: 1 when it may not vote yet
  promoted,       // other
  removed,        // other
  thrown_away,    // a: from this entry on; b: how many; 0: not told
  slow_disk,      // a: µs
  late_heartbeat,  // other; a: µs
  caught_up,       // other: from whom; a: bytes, b: µs
  refused,         // text: why
  full,            // other: whose database; a: 1 when it begins
  rule_broken,     // text
  clock_ahead,     // other: of whom; a: µs
  stood_still,     // a: µs at least
};

// For Fact::choice.
std::uint8_t choice_of(auto value) { return static_cast<std::uint8_t>(value); }

// What a line says of the leader that a member follows.
enum class Following : std::uint8_t {
  begins,   // from now on
  goes_on,  // it has been so for some time
  named,    // the leader, as people call it; the line is of another part of the program
  misses,   // it has not heard the leader for too long; a: which one, if that is told
  late,     // nobody, for some time; it does not say since when
};

enum class Past : std::uint8_t { unknown, none, some };

// All but the text, so that it can be kept as it is.
struct FactHead {
  What what = What::native;
  std::uint8_t choice = 0;
  bool exact = true;   // false: the line tells whole seconds
  bool awake = false;  // the speaker surely ran while it did not hear the other
  bool terse =
      false;  // its program leaves much unsaid, which viz/explain/hashicorp_inference.hpp adds
  Key speaker = 0;
  Key other = 0;
  std::uint32_t file = 0;
  std::uint32_t line = 0;
  std::int64_t told_us = 0;  // when the line was written; never falls within a run of lines
  story::When when;          // when it began
  std::uint64_t term = 0;
  std::uint64_t a = 0;
  std::uint64_t b = 0;
};

struct Fact : FactHead {
  std::string text;
};

// Keys as the text of a fact, and back.
std::string text_of_keys(const std::vector<Key>& keys);
std::vector<Key> keys_in(std::string_view text);

// Everything that one line says. Facts lack what the stream knows: speaker, place and time; `when`
// holds how long before the line it began, in `from_us`, as a negative number.
struct Told {
  std::vector<Fact> facts;
  Key own = 0;          // who speaks, when the line names it
  bool begins = false;  // a process begins here: what was known of the speaker may be over
  bool terse = false;  // as the facts are (viz/explain/log_record.hpp); it may never say who speaks
  std::vector<Key> peers;  // others of the cluster
  std::string name;        // of the speaker
  std::string cluster;     // by its id
  std::string program;     // "etcd"
  std::string version;

  bool is_empty() const;
  void clear();
  Fact& add(What what, Key other = 0, std::uint64_t term = 0);
};

// Why a connection ended, by the words of Go's network library; nothing when they say that the
// speaker itself ended it, or that nothing is wrong.
std::optional<story::Connection::Loss> loss_in(std::string_view error);

}  // namespace graftd::viz::foreign
