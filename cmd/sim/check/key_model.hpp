#pragma once

#include "core/entry.hpp"
#include "core/kv/command.hpp"
#include "core/kv/request.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::sim {

// What a store of keys has to be, told another way than the store does it: a whole copy of the keys
// for each revision that there was.
class KeyModel {
 public:
  using Keys = std::map<std::string, Versioned>;

  struct Told {
    Revision revision;                 // after the entry
    std::optional<Decision> decision;  // of a transaction
  };

  // The next entry of the log. `counts`: it is no repetition of a write in a session.
  Told carry_out(const Entry& entry, const Command& command, bool counts = true);

  // Null for a revision that never was.
  const Keys* at(Revision revision) const;

  Listing list(const ReadKeys& read) const;

  // What happened in a range, from one revision up to another.
  std::vector<KeyEvent> events(const WatchRequest& watch, Revision from, Revision next) const;

  // Those that nobody has ended.
  std::size_t leases() const { return leases_.size(); }

  // The entry that made this revision.
  Index index_of(Revision revision) const;

 private:
  struct Step {
    Index index;
    Keys keys;
    std::vector<std::string> changed;  // in the order of the operations
  };

  using LeasesGiven = std::map<LeaseId, Duration>;

  // A transaction that is carried out.
  struct Doing {
    const Keys& before;
    Keys& keys;
    LeasesGiven& leases;
    Revision at;
    Index index;
    LeaseId granted{};
    Flaw flaw = Flaw::none;
    std::vector<std::string> changed{};
  };

  static void put(Keys& keys, const KeyValue& pair, Revision at);
  Decision carry_out(const KeyTransaction& transaction, Doing& doing) const;
  OperationResult carry_out(const Operation& operation, Doing& doing) const;
  // Leases are given and ended in `leases`, as far as the transaction does that.
  Decision decide(Keys& keys,
                  LeasesGiven& leases,
                  const KeyTransaction& transaction,
                  Revision at,
                  Index index,
                  std::vector<std::string>& changed) const;

  Revision last_{1};
  Revision compacted_;
  LeasesGiven leases_;
  std::map<Revision, Step> steps_;
};

// What a client asked and was told, in the order of all calls and returns.
struct AskedOfKeys {
  const Request* request = nullptr;
  const Outcome* outcome = nullptr;
  std::uint64_t called = 0;
  std::uint64_t returned = 0;
};

// `log`: all committed entries; `told`: what the model says of each. Throws Broken.
void check_revisions(const std::vector<Entry>& log,
                     const KeyModel& model,
                     const std::vector<KeyModel::Told>& told,
                     const std::vector<AskedOfKeys>& asked);

}  // namespace graftd::sim
