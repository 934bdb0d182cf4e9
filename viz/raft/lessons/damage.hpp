#pragma once

#include "viz/raft/lessons/rounds.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace graftd::lessons {

// Finds what the picture must show when a missing rule has done harm: two leaders of one term, the
// committed entries that a leader lacks, or a stale read. It adds that to the history. The verdict
// on the invariants is not its job, but that of InvariantChecks.
//
// It must observe after the observers of the history do. Not thread-safe.
class DamageFinder final : public scenarios::Observer {
 public:
  // `history` must outlive this object.
  explicit DamageFinder(History& history) : history_(&history) {}

  void on_clear() override { *this = DamageFinder(*history_); }

  void on_event(const event::Event& event) override;
  void on_response(kv::RequestId request_id, const kv::Response& response) override;
  void on_idle() override;

 private:
  using EntryId = std::pair<Index, Term>;

  struct Committed {
    Term in_term;
    std::string content;
  };

  // A leader, with its log at the time of its election.
  struct Leader {
    NodeId id;
    Term term;
    Index base;
    std::vector<Term> terms;

    bool lacks(const EntryId& entry) const;
  };

  void on_elected(const NodeId& id, Term term);
  void on_commit(const event::Event& event, const event::Commit& commit);
  void find_lost_entries(const Leader& leader, Index from);
  void report(const std::vector<std::string>& servers,
              const Sentence& sentence,
              boost::json::array entries = {});

  History* history_;
  std::map<EntryId, Committed> committed_;
  std::multimap<Term, Leader> leaders_;
  std::map<EntryId, kv::RequestId> acknowledged_;  // The writes whose clients have an OK.
  std::set<EntryId> lost_;
  std::vector<Remark> remarks_;  // They follow the other sentences about the same input.
};

}  // namespace graftd::lessons
