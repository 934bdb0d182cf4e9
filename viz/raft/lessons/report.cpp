#include "viz/raft/lessons/report.hpp"

#include "core/kv/command.hpp"
#include "core/raft/state.hpp"
#include "viz/json_value.hpp"
#include "viz/raft/lessons/state.hpp"
#include "viz/raft/lessons/wording.hpp"

#include <algorithm>
#include <utility>

namespace graftd::lessons {

namespace {

using scenarios::Loss;
using scenarios::Packet;

constexpr std::size_t sentences_max = 60;

Sentence word_lost_message(const raft::Message& message, Loss loss) {
  const std::string& from = message.from.text;
  const std::string& to = message.to.text;
  switch (loss) {
    case Loss::dropped:
      break;
    case Loss::link_cut:
      return {to, "{0}’s messages to @ are lost on the cut link[|s].", from};
    case Loss::receiver_down:
      return {to, "@ [is|are] down, so the messages to [it|them] are lost."};
    case Loss::wrong_storage_id:
      return {to, "@ discard[s|] {0}’s message: a wiped disk makes another server.", from};
  }
  return {to, "The network drops {0}’s {1} to @.", from, word_message(message).title};
}

}  // namespace

std::vector<Sentence> RetryFinder::on_apply(const NodeId& node,
                                            const event::Apply& apply,
                                            const raft::Log& log) {
  std::vector<Sentence> sentences;
  for (Index index = std::max(apply.first, applied_.next()); index <= apply.last;
       index = index.next()) {
    applied_ = index;
    const std::optional<kv::Command> command =
        log.contains(index) ? kv::decode_command(log.at(index).payload) : std::nullopt;
    if (!command) {
      continue;
    }
    if (const auto* open = std::get_if<kv::OpenSession>(&*command)) {
      sessions_.insert(kv::session_id(open->nonce, index));
    }
    const auto* write = std::get_if<kv::SessionWrite>(&*command);
    if (write == nullptr || !sessions_.contains(write->key.id)) {
      continue;
    }
    const std::string key = fmt::format("{}:{}", write->key.id, write->key.sequence);
    if (const auto [first, is_new] = writes_.emplace(key, index); !is_new) {
      sentences.emplace_back(node.text,
                             "@ skip[s|] entry {0}: entry {1} has already made the write {2}.",
                             index.value,
                             first->second.value,
                             key);
    }
  }
  return sentences;
}

void RoundReport::begin_step() {
  losses_.clear();
  begin_round();
}

void RoundReport::begin_round() {
  lines_.clear();
  paused_ = {};
}

void RoundReport::add(Remark remark) {
  if (is_outdated_) {
    lines_.clear();
    is_outdated_ = false;
  }
  const std::string name = remark.sentence.name();
  const auto is_like = [&](const Line& line) {
    return line.remark.is_routine == remark.is_routine &&
           line.remark.sentence.is_like(remark.sentence);
  };
  // The sentences about one server must keep their order, so the search stops at its latest one.
  const auto has_name = [&](const Line& line) { return std::ranges::contains(line.names, name); };
  const auto line = std::find_if(lines_.rbegin(), lines_.rend(), [&](const Line& each) {
    return is_like(each) || has_name(each);
  });
  if (line == lines_.rend() || !is_like(*line)) {
    lines_.push_back({std::move(remark), {name}});
  } else if (!has_name(*line)) {
    line->names.push_back(name);
  }
  if (lines_.size() > sentences_max) {
    lines_.pop_front();
  }
}

bool RoundReport::is_eventful() const {
  return std::ranges::any_of(lines_, [](const Line& line) { return !line.remark.is_routine; });
}

boost::json::array RoundReport::to_json() const {
  boost::json::array texts;
  if (has_pause()) {
    texts.emplace_back(fmt::format("{} ms pass, in which no message arrives.",
                                   std::chrono::ceil<std::chrono::milliseconds>(paused_).count()));
  }
  const bool shows_routine = !is_eventful();
  for (const Line& line : lines_) {
    if (shows_routine || !line.remark.is_routine) {
      texts.push_back(viz::string_value(line.remark.sentence.text(line.names)));
    }
  }
  return texts;
}

void RoundReport::on_event(const event::Event& event) {
  const auto* receive = std::get_if<event::MessageReceive>(&event.body);
  if (receive != nullptr && arrival_) {
    arrival_->result = receive->result;
    arrival_->incarnation = event.incarnation;
  }
  if (const auto* apply = std::get_if<event::Apply>(&event.body)) {
    const raft::Log& log = cluster_->replica_of(event.node).raft().log;
    std::ranges::move(retries_.on_apply(event.node, *apply, log), std::back_inserter(effects_));
  }
  const auto* append = std::get_if<event::LogAppend>(&event.body);
  const bool changes_members = append != nullptr && append->entries.front().op == "config";
  const std::string label = changes_members ? change_at(*cluster_, event.node, append->first) : "";
  // The sentence about the arrival of a follower's request says enough.
  const bool is_repetition = arrival_ && std::holds_alternative<event::ReadIndex>(event.body);
  std::optional<Sentence> sentence = word_event(event, {label, cluster_->missing_rule()});
  if (sentence && !is_repetition) {
    effects_.push_back(*std::move(sentence));
  }
  missing_rule_.on_event(event);
}

void RoundReport::on_send(const Packet& packet) {
  const raft::Message& message = packet.message;
  const std::string& from = message.from.text;
  const std::string& to = message.to.text;
  const auto* reply = std::get_if<raft::AppendReply>(&message.body);
  const auto* request = std::get_if<raft::AppendRequest>(&message.body);
  const auto* snapshot = std::get_if<raft::InstallSnapshotRequest>(&message.body);
  if (reply != nullptr && arrival_) {
    arrival_->is_answered = true;
  }
  if (packet.is_copy) {
    add({{to, "The network duplicates {0}’s {1} to @.", from, word_message(message).title}});
  } else if (reply != nullptr && !reply->accepted && reply->match != Index{}) {
    outputs_.push_back({{from,
                         "@ reject[s|] the request: [its|their] entry {0} is missing or from "
                         "another term.",
                         reply->match.value}});
  } else if (request != nullptr && request->entries.empty()) {
    outputs_.push_back({{to, "{0} sends a heartbeat to @.", from}, true});
  } else if (snapshot != nullptr && snapshot->chunk == 0) {
    outputs_.push_back(
        {{to, "{0} has discarded entries that @ need[s|], and sends a snapshot.", from}});
  } else if (std::holds_alternative<raft::ForwardRequest>(message.body)) {
    outputs_.push_back({{from, "@ forward[s|] the request to {0}.", to}});
  }
}

void RoundReport::on_delivery(const Packet& packet) {
  const raft::Message& message = packet.message;
  const raft::State& receiver = cluster_->replica_of(message.to).raft();
  arrival_.emplace(message, receiver, cluster_->missing_rule());
  missing_rule_.on_delivery(message, receiver);
}

void RoundReport::on_loss(const Packet& packet, Loss loss) {
  Sentence sentence = word_lost_message(packet.message, loss);
  const bool is_new = losses_.insert(sentence.text({&sentence.name(), 1})).second;
  outputs_.push_back({std::move(sentence), !is_new && loss != Loss::dropped});
}

void RoundReport::on_hold(const Packet& packet) {
  const raft::Message& message = packet.message;
  add({{message.to.text,
        "The network delays {0}’s {1} to @.",
        message.from.text,
        word_message(message).title}});
}

void RoundReport::on_cut(const NodeId& a, const NodeId& b) {
  add({{b.text, "The network cuts {0}’s link[|s] to @.", a.text}});
}

void RoundReport::on_heal(const NodeId& a, const NodeId& b) {
  add({{b.text, "{0}’s link[|s] to @ work[s|] again.", a.text}});
}

void RoundReport::on_request(const NodeId& id,
                             kv::RequestId request_id,
                             const kv::Request& request) {
  if (!cluster_->is_running(id)) {
    return add({{id.text, "@ [is|are] down, so a client’s request fails."}});
  }
  add({{word_request(request), "{0} gets [a request|requests] from a client: @.", id.text}});
  requests_.emplace(request_id, Request{id, request});
}

void RoundReport::on_response(kv::RequestId request_id, const kv::Response& response) {
  const auto waiting = requests_.extract(request_id);
  if (!waiting.empty()) {
    const auto& [node, request] = waiting.mapped();
    outputs_.push_back(
        {{node.text, "@ answer[s|] the client: {0}.", word_response(request, response).result}});
  }
}

void RoundReport::on_crash(const NodeId& id) {
  add({{id.text, "@ crash[es|], and keep[s|] only what is on [its|their] disk[|s]."}});
}

void RoundReport::on_omission(scenarios::Rule rule) {
  add({{"Raft", "From now on, @ runs without {0}.", scenarios::description_of(rule).title}});
}

void RoundReport::on_deviation(const NodeId& id, scenarios::Rule rule) {
  missing_rule_.on_deviation(id, rule);
}

void RoundReport::on_vote_lost(const NodeId& id, const raft::HardState& lost) {
  add({{id.text, "@ forget[s|] [its|their] vote[|s]."}});
  missing_rule_.on_vote_lost(id, lost);
}

void RoundReport::on_pause(Duration duration) { paused_ += duration; }

void RoundReport::on_idle() {
  if (arrival_) {
    const raft::Message& message = arrival_->message;
    const Receiver after(cluster_->replica_of(message.to).raft(), message.from);
    const bool has_effect =
        !effects_.empty() || !std::ranges::all_of(outputs_, &Remark::is_routine);
    std::optional<Remark> remark = word_arrival(*arrival_, after, has_effect);
    if (remark && arrival_->divergence) {
      outputs_.push_back(*std::move(remark));  // The receiver adopts the term before it finds that.
    } else if (remark) {
      add(*std::move(remark));
    }
    arrival_.reset();
  }
  for (Sentence& sentence : std::exchange(effects_, {})) {
    add({std::move(sentence)});
  }
  for (Remark& remark : std::exchange(outputs_, {})) {
    add(std::move(remark));
  }
  for (Sentence& sentence : missing_rule_.drain()) {
    add({std::move(sentence)});
  }
}

}  // namespace graftd::lessons
