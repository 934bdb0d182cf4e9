#pragma once

#include "viz/explain/clock_skew.hpp"
#include "viz/explain/initial_state.hpp"
#include "viz/explain/log_attribution.hpp"
#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"
#include "viz/explain/record_spool.hpp"
#include "viz/logformat/envelope.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace graftd::viz::foreign {

// Where facts go, and what all streams learn together.
struct Library {
  Names names;
  Owners owners;
  Clocks clocks;
  FactStore store;
  Openings openings = {};
  Clusters clusters = {};
  std::set<Key> nobody = {};  // lines of several members that do not say whose they are
};

// The lines of one file, or of one speaker in it, in their order. Gives facts their speaker, place
// and time: a line may not say who wrote it, and may know its time only to a second, but those
// around it do.
class Stream {
 public:
  // Facts that wait for a line that says who speaks, or when.
  static constexpr std::size_t waiting_max = 4096;

  // `title`: what the file or the speaker is called.
  Stream(Library& library, std::uint32_t file, std::string title, Names::Rank rank);

  void take(const Moment& time, Told& told, std::uint32_t line);
  // Nothing more will come.
  void flush();

 private:
  void begin_part();
  void begin_place();
  void settle_place();
  void settle_name();
  void learn_name(Told& told);
  void place(const Moment& time, Fact& fact) const;
  void learn_own(Told& told);
  void narrow(std::int64_t until_us);
  void release();

  Library* library_;
  std::uint32_t file_;
  std::string title_;
  Names::Rank rank_;
  std::uint32_t parts_ = 0;
  std::uint32_t run_ = 0;
  // Stands for whoever writes the lines that do not say whose they are. That is known at the end:
  // the one whom other lines name, if they all name the same.
  Key place_ = 0;
  Key owner_ = 0;
  Key own_ = 0;       // 0: a process began, and has not said yet who it is
  std::string name_;  // of the speaker, told without its id
  Owners::Log log_;   // for a speaker that is never named
  // Several members write here without saying who: lines that name nobody are nobody's.
  bool mixed_ = false;
  std::int64_t last_us_ = 0;
  std::vector<Fact> waiting_;
  std::size_t narrowed_ = 0;  // of those that wait: so many know their time as well as they can
};

}  // namespace graftd::viz::foreign
