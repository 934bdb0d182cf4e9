#include "viz/raft/lessons/rounds.hpp"

#include "viz/json_value.hpp"
#include "viz/raft/lessons/state.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>

namespace graftd::lessons {

namespace {

constexpr std::size_t rounds_max = 100;
constexpr std::size_t states_bytes_max = 1 << 20;

}  // namespace

void Rounds::begin() {
  is_shown_ = !history_.cluster->node_ids().empty();
  if (is_shown_) {
    history_.report.begin_step();
    bytes_left_ = states_bytes_max;
    keep_state(nullptr);
    begin_round();
  }
}

void Rounds::on_clear() {
  is_shown_ = false;
  states_.clear();
  bytes_left_ = 0;
}

void Rounds::before_command(scenarios::CommandKind kind) {
  if (kind == scenarios::CommandKind::inspection) {
    return;
  }
  const bool delivers = kind == scenarios::CommandKind::delivery;
  if (delivers != was_delivering_) {
    end_round(nullptr);
  }
  was_delivering_ = delivers;
}

void Rounds::before_delivery(const scenarios::Packet& packet) {
  if (packet.number > last_sent_before_ || history_.is_goal_met != was_goal_met_) {
    end_round(&packet);
  }
}

// Consecutive pauses are one.
void Rounds::before_time_passes() {
  if (history_.report.is_eventful() || !history_.report.has_pause()) {
    end_round(nullptr);
  }
}

void Rounds::end_round(const scenarios::Packet* arriving) {
  // No server becomes idle after the loss of a message.
  history_.report.on_idle();
  history_.diagram.on_idle();
  last_sent_before_ = last_sent_;
  const bool has_room = bytes_left_ > 0 && states_.size() < rounds_max;
  if (!history_.report.is_eventful() && !history_.report.has_pause()) {
    history_.report.extend_round();
  } else if (has_room && keep_state(arriving)) {
    begin_round();
  }
}

void Rounds::begin_round() {
  last_sent_before_ = last_sent_;
  was_goal_met_ = history_.is_goal_met;
  history_.report.begin_round();
  history_.diagram.begin_round();
}

bool Rounds::keep_state(const scenarios::Packet* arriving) {
  boost::json::object state = make_state(arriving);
  const std::size_t bytes = boost::json::serialize(state).size();
  if (bytes > bytes_left_) {
    bytes_left_ = 0;
    return false;
  }
  bytes_left_ -= bytes;
  states_.push_back(std::move(state));
  return true;
}

boost::json::object Rounds::make_state(const scenarios::Packet* arriving) const {
  const scenarios::ScenarioCluster& cluster = *history_.cluster;
  std::vector<const scenarios::Packet*> packets;
  for (const scenarios::Packet& packet : cluster.network.in_flight()) {
    packets.push_back(&packet);
  }
  if (arriving != nullptr) {
    const auto later =
        std::ranges::lower_bound(packets, arriving->number, {}, &scenarios::Packet::number);
    packets.insert(later, arriving);
  }
  const auto to_json = [&](const scenarios::Packet* packet) {
    return message_to_json(*packet, cluster.now());
  };
  boost::json::object state{
      {"time_us", cluster.now().count()},
      {"servers", servers_to_json(cluster, history_.removals.removed())},
      {"messages", viz::to_json_array(packets, to_json)},
      {"cuts", cuts_to_json(cluster.network)},
      {"calls", history_.clients.to_json()},
      {"sentences", is_shown_ ? history_.report.to_json() : boost::json::array()},
      {"is_goal_met", history_.is_goal_met}};
  if (!history_.damage.empty()) {
    state["damage"] = history_.damage;
  }
  return state;
}

boost::json::object Rounds::finish() {
  boost::json::object result = make_state(nullptr);
  // If nothing has happened since the latest round, that round is the last.
  if (history_.report.is_empty() && states_.size() > 1) {
    result["sentences"] = states_.back().at("sentences");
    states_.pop_back();
  }
  result["earlier_states"] = std::move(states_);
  return result;
}

}  // namespace graftd::lessons
