#pragma once

#include "viz/raft/lessons/arrival.hpp"
#include "viz/raft/lessons/missing_rule.hpp"
#include "viz/raft/scenarios/scenario_cluster.hpp"

#include <boost/json/array.hpp>

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace graftd::lessons {

// Finds the log entries that the state machine skips because they repeat a write of a session.
// Not thread-safe.
class RetryFinder {
 public:
  // Returns a sentence for each such entry that no server has applied before. `log` is the log of
  // the server `node`, which has just applied the entries.
  std::vector<Sentence> on_apply(const NodeId& node,
                                 const event::Apply& apply,
                                 const raft::Log& log);

 private:
  Index applied_;
  std::set<std::string> sessions_;       // The IDs of those that were opened.
  std::map<std::string, Index> writes_;  // The entry of each write in a session, such as "c-3:1".
};

// Reports in a few sentences what has happened in one round. Not thread-safe.
class RoundReport final : public scenarios::Observer {
 public:
  // `cluster` must outlive this object.
  explicit RoundReport(const scenarios::ScenarioCluster& cluster) : cluster_(&cluster) {}

  void begin_step();
  // Forgets the sentences so far.
  void begin_round();

  // Continues a round that is not eventful yet. The next sentence replaces its routine ones.
  void extend_round() { is_outdated_ = true; }

  // Adds a sentence, or only its name if the round has a sentence like it.
  void add(Remark remark);

  // Returns true if something has happened that is not routine.
  bool is_eventful() const;

  // Returns true if a command has let time pass without running any timer.
  bool has_pause() const { return paused_ > Duration::zero(); }

  bool is_empty() const { return lines_.empty() && !has_pause(); }

  // Returns the last 60 sentences at most. The routine ones are omitted if there are others.
  boost::json::array to_json() const;

  void on_event(const event::Event& event) override;
  void on_send(const scenarios::Packet& packet) override;
  void on_delivery(const scenarios::Packet& packet) override;
  void on_loss(const scenarios::Packet& packet, scenarios::Loss loss) override;
  void on_hold(const scenarios::Packet& packet) override;
  void on_cut(const NodeId& a, const NodeId& b) override;
  void on_heal(const NodeId& a, const NodeId& b) override;
  void on_request(const NodeId& id, kv::RequestId request_id, const kv::Request& request) override;
  void on_response(kv::RequestId request_id, const kv::Response& response) override;
  void on_crash(const NodeId& id) override;
  void on_omission(scenarios::Rule rule) override;
  void on_deviation(const NodeId& id, scenarios::Rule rule) override;
  void on_vote_lost(const NodeId& id, const raft::HardState& lost) override;
  void on_pause(Duration duration) override;
  void on_idle() override;

 private:
  struct Line {
    Remark remark;
    std::vector<std::string> names;
  };

  struct Request {
    NodeId node;
    kv::Request request;
  };

  const scenarios::ScenarioCluster* cluster_;
  std::deque<Line> lines_;
  bool is_outdated_ = false;  // See extend_round().
  Duration paused_{};

  // What the server that is processing an input has received, done and sent. on_idle() reports
  // these in this order, although a server's messages and responses can precede its events.
  std::optional<Arrival> arrival_;
  std::vector<Sentence> effects_;
  std::vector<Remark> outputs_;

  std::set<std::string> losses_;  // The losses of this step. A repeated one is routine.
  std::map<kv::RequestId, Request> requests_;  // Those without a response.
  RetryFinder retries_;
  MissingRuleReport missing_rule_;
};

}  // namespace graftd::lessons
