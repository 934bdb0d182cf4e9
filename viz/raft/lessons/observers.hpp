#pragma once

#include "viz/raft/check/checker.hpp"
#include "viz/raft/scenarios/observer.hpp"

#include <boost/json/array.hpp>

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

// The observers of a replay. Each collects one part of what the lessons show about the past, and
// returns it as JSON. None is thread-safe.

namespace graftd::lessons {

// Records the latest contents of the message diagram in the order in which they happened:
//
//   {"type": "send", "message", "from", "to", "kind", "label", "is_positive", "is_repeated"}
//   {"type": "arrival" or "loss", "message"}
//   {"type": "role", "node", "term", "role"}     The role may be "down".
//   {"type": "mark", "node", "label", "is_bad"}
//
// Each item also has its "round", which is 0 before the shown step. Of the heartbeats and replies
// that the shown step repeats, only the first and the latest remain.
class Diagram final : public scenarios::Observer {
 public:
  void begin_round() { ++round_; }

  // Returns the items. They begin with each server's role at that time.
  boost::json::array to_json() const;

  void on_event(const event::Event& event) override;
  void on_send(const scenarios::Packet& packet) override;
  void on_delivery(const scenarios::Packet& packet) override;
  void on_loss(const scenarios::Packet& packet, scenarios::Loss loss) override;
  void on_crash(const NodeId& id) override;
  void on_idle() override;

 private:
  struct Role {
    Term term;
    std::string name;
  };

  void set_role(const NodeId& id, Role role);
  void add(boost::json::object item);
  bool replace_repetition(const scenarios::Packet& packet);

  std::deque<boost::json::object> items_;
  // The items about the messages that a server has just sent. They follow those of its events.
  std::vector<boost::json::object> about_sent_;
  std::map<NodeId, Role> roles_;
  std::map<std::string, boost::json::object> roles_before_items_;
  // The number of the latest repetition of each message content, or 0 if it was sent only once.
  std::map<std::uint32_t, std::uint64_t> repetitions_;
  std::uint64_t round_ = 0;
};

// Records the requests of clients and their responses.
class ClientLog final : public scenarios::Observer {
 public:
  // Returns {"request", "node", "result", "reason", "is_stale"} for the latest requests, oldest
  // first. The result is empty while the client waits. A read is stale if it has missed a write
  // that was acknowledged before it began. A write may also have "is_lost".
  boost::json::array to_json() const;

  // These three require that the request has been made.
  const NodeId& server_of(kv::RequestId request_id) const { return calls_.at(request_id).node; }

  // Returns true if the request is a read that is stale although it is not a local one.
  bool breaks_linearizability(kv::RequestId request_id) const;

  // Records that a later leader lacks the entry of a write that has succeeded.
  void mark_lost(kv::RequestId request_id) { calls_.at(request_id).is_lost = true; }

  // Returns a digest of all results, in any order.
  std::uint32_t digest() const { return digest_; }

  void on_event(const event::Event& event) override;
  void on_request(const NodeId& id, kv::RequestId request_id, const kv::Request& request) override;
  void on_response(kv::RequestId request_id, const kv::Response& response) override;
  void on_crash(const NodeId& id) override;

 private:
  struct Write {
    Revision revision;
    std::string value;
  };

  struct Call {
    kv::Request request;
    NodeId node;
    std::string result{};
    std::string reason{};
    Write acknowledged{};  // For a read, the key's latest write when the read began.
    bool is_stale = false;
    bool is_lost = false;
  };

  bool is_stale(const Call& call, const kv::Response& response) const;

  std::map<kv::RequestId, Call> calls_;
  std::set<NodeId> down_;
  std::map<std::string, Write> acknowledged_;  // By key.
  bool has_deleted_ = false;  // A client has requested a delete, so any key may rightly be missing.
  std::uint32_t digest_ = 0;
};

// Finds the servers whose removal is committed. Such a server may never learn of it.
class Removals final : public scenarios::Observer {
 public:
  const std::set<NodeId>& removed() const { return removed_; }

  void on_event(const event::Event& event) override;

 private:
  Index index_;  // That of the latest committed configuration, which is `members_`.
  Configuration members_;
  std::set<NodeId> removed_;
};

// Feeds the events, and the writes and linearizable reads of clients, to vizor's checker.
class InvariantChecks final : public scenarios::Observer {
 public:
  // Ends the stream, and returns {"title", "verdict", "violation"} for each property. `violation`
  // describes the first one, or is empty.
  boost::json::array finish();

  // Returns true if the property with this title is violated so far. Requires: it exists.
  bool is_broken(std::string_view title);

  void on_omission(scenarios::Rule) override { is_rule_missing_ = true; }

  void on_event(const event::Event& event) override;
  void on_request(const NodeId& id, kv::RequestId request_id, const kv::Request& request) override;
  void on_response(kv::RequestId request_id, const kv::Response& response) override;

 private:
  template <class ClientEvent>
  void add_client_event(const ClientEvent& client_event);
  void declare_absent(const std::string& key);

  viz::check::Checker checker_{/*recorded=*/true};
  std::set<kv::RequestId> open_operations_;
  std::uint64_t client_events_ = 0;
  std::vector<viz::Event> client_history_;
  bool has_unchecked_read_ = false;  // A read has returned since is_broken() checked the history.
  bool is_history_broken_ = false;
  std::set<std::string> used_keys_;
  bool is_rule_missing_ = false;
};

}  // namespace graftd::lessons
