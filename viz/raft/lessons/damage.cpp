#include "viz/raft/lessons/damage.hpp"

#include "core/base/to_size.hpp"
#include "core/replica/requests/request_tracer.hpp"
#include "core/text/list_text.hpp"
#include "viz/json_value.hpp"
#include "viz/raft/lessons/wording.hpp"

#include <fmt/format.h>

namespace graftd::lessons {

namespace {

constexpr std::size_t entries_named_max = 4;

}  // namespace

// A snapshot does not show its entries, so they count as present.
bool DamageFinder::Leader::lacks(const EntryId& entry) const {
  if (entry.first <= base) {
    return false;
  }
  const std::size_t offset = to_size(entry.first.value - base.value - 1);
  return offset >= terms.size() || terms[offset] != entry.second;
}

void DamageFinder::on_event(const event::Event& event) {
  const auto* change = std::get_if<event::RoleChange>(&event.body);
  const auto* commit = std::get_if<event::Commit>(&event.body);
  if (change != nullptr && change->to == RaftRole::leader) {
    on_elected(event.node, event.term);
  } else if (commit != nullptr && commit->source == "quorum") {
    on_commit(event, *commit);
  }
}

void DamageFinder::on_elected(const NodeId& id, Term term) {
  const raft::Log& log = history_->cluster->replica_of(id).raft().log;
  Leader leader{.id = id, .term = term, .base = log.base().index, .terms = {}};
  for (Index i = leader.base.next(); log.contains(i); i = i.next()) {
    leader.terms.push_back(log.at(i).term);
  }
  find_lost_entries(leader, {});
  if (const auto other = leaders_.find(term); other != leaders_.end()) {
    const std::string& first = other->second.id.text;
    report({first, id.text},
           {id.text, "{0} and @ have both been elected in term {1}.", first, term.value});
  }
  leaders_.emplace(term, std::move(leader));
}

// A deposed leader can still commit after the election of its successor.
void DamageFinder::on_commit(const event::Event& event, const event::Commit& commit) {
  const raft::Log& log = history_->cluster->replica_of(event.node).raft().log;
  for (Index i = commit.from.next(); i <= commit.to; i = i.next()) {
    if (log.contains(i)) {
      committed_.try_emplace(
          {i, log.at(i).term}, event.term, word_entry(replica::summarize_entry(log.at(i))));
    }
  }
  for (auto later = leaders_.upper_bound(event.term); later != leaders_.end(); ++later) {
    find_lost_entries(later->second, commit.from.next());
  }
}

void DamageFinder::find_lost_entries(const Leader& leader, Index from) {
  boost::json::array entries;
  std::vector<std::string> names;
  for (auto each = committed_.lower_bound({from, {}}); each != committed_.end(); ++each) {
    const auto& [entry, committed] = *each;
    if (committed.in_term < leader.term && leader.lacks(entry)) {
      lost_.insert(entry);
      names.push_back(fmt::format("{} ({})", entry.first.value, committed.content));
      entries.push_back(boost::json::object{{"index", entry.first.value},
                                            {"term", entry.second.value},
                                            {"content", viz::string_value(committed.content)}});
    }
  }
  if (entries.empty()) {
    return;
  }
  if (names.size() > entries_named_max) {
    names.resize(entries_named_max - 1);
    names.push_back(fmt::format("{} more", entries.size() - names.size()));
  }
  const Sentence sentence(leader.id.text,
                          "@ ha[s|ve] been elected in term {0} without the committed {1} {2}.",
                          leader.term.value,
                          entries.size() == 1 ? "entry" : "entries",
                          list_text(names));
  report({leader.id.text}, sentence, std::move(entries));
}

void DamageFinder::on_response(kv::RequestId request_id, const kv::Response& response) {
  const NodeId& id = history_->clients.server_of(request_id);
  if (history_->clients.breaks_linearizability(request_id)) {
    report({id.text},
           {id.text, "@ ha[s|ve] answered a read that misses a write which already had its OK."});
  }
  if (const auto* applied = std::get_if<kv::AppliedResponse>(&response)) {
    const raft::Log& log = history_->cluster->replica_of(id).raft().log;
    acknowledged_[{applied->index, log.term_at(applied->index).value_or(Term{})}] = request_id;
  }
}

// Correct Raft can suffer the same harm from logs that a script makes up or from restored disks.
// The invariants report that.
void DamageFinder::report(const std::vector<std::string>& servers,
                          const Sentence& sentence,
                          boost::json::array entries) {
  if (!history_->cluster->missing_rule()) {
    return;
  }
  // A lost entry stays in the picture when a read misses it.
  if (!entries.empty() || lost_.empty()) {
    history_->damage = {{"text", viz::string_value(sentence.text({&sentence.name(), 1}))},
                        {"servers", viz::to_json_array(servers, viz::string_value)},
                        {"entries", std::move(entries)}};
  }
  remarks_.push_back({sentence});
}

void DamageFinder::on_idle() {
  for (Remark& remark : std::exchange(remarks_, {})) {
    history_->report.add(std::move(remark));
  }
  if (history_->damage.empty()) {
    return;
  }
  for (const EntryId& entry : lost_) {
    if (const auto write = acknowledged_.find(entry); write != acknowledged_.end()) {
      history_->clients.mark_lost(write->second);
    }
  }
}

}  // namespace graftd::lessons
