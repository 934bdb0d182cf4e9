#include "cmd/sim/clients.hpp"

#include "cmd/sim/violation.hpp"
#include "core/overloaded.hpp"
#include "core/replica/request_traits.hpp"

#include <string>
#include <utility>
#include <vector>

namespace graftd::sim {

Clients::Clients(const Nodes& nodes,
                 const ClientPlan& plan,
                 FrontDesk& desk,
                 Schedule& schedule,
                 Chance& chance,
                 Counts& counts)
    : nodes_(nodes),
      plan_(plan),
      desk_(desk),
      schedule_(schedule),
      chance_(chance),
      counts_(counts),
      sessions_(plan.clients) {}

void Clients::start() {
  for (std::size_t client = 0; client < plan_.clients; ++client) {
    rest(client);
  }
  for (std::size_t watcher = 0; watcher < plan_.watchers; ++watcher) {
    watch({.keys = draw_watched()});
  }
  for (std::size_t holder = 0; holder < plan_.holders; ++holder) {
    hold({});
  }
}

void Clients::rest(std::size_t client) {
  schedule_.after(chance_.time(Duration(0), plan_.think_max), [this, client] { act(client); });
}

void Clients::act(std::size_t client) {
  if (stopped_) {
    return;
  }
  Node& node = *nodes_[chance_.below(nodes_.size())];
  if (!node.running()) {
    rest(client);
    return;
  }
  Request request = draw_request(client);
  put_in_session(client, request);
  const bool in_session = graftd::session_of(request).has_value();
  const std::size_t operation = call(request);
  ask(node,
      {.client = client,
       .operation = operation,
       .request = std::move(request),
       .attempts_left = in_session ? plan_.retries_max : 0});
}

void Clients::ask(Node& node, Errand errand) {
  Request request = errand.request;
  desk_.ask(node,
            std::move(request),
            chance_.time(plan_.timeout_min, plan_.timeout_max),
            [this, errand = std::move(errand)](const std::optional<Outcome>& outcome) {
              count(outcome);
              told(errand, outcome);
            });
}

// At any server: also one that was never asked before.
void Clients::try_again(Errand errand) {
  schedule_.after(chance_.time(Duration(0), plan_.think_max),
                  [this, errand = std::move(errand)]() mutable {
                    if (stopped_) {
                      return;
                    }
                    Node& node = *nodes_[chance_.below(nodes_.size())];
                    if (!node.running()) {
                      try_again(std::move(errand));
                      return;
                    }
                    counts_.add(Mark::session_retries);
                    --errand.attempts_left;
                    ask(node, std::move(errand));
                  });
}

// A write in a session is asked for until its outcome is clear, and now and then once more.
void Clients::told(Errand errand, const std::optional<Outcome>& outcome) {
  const bool clear = outcome && !std::holds_alternative<Unknown>(*outcome);
  const auto* refused = clear ? std::get_if<Refused>(&*outcome) : nullptr;
  const bool applied = clear && (std::holds_alternative<Applied>(*outcome) ||
                                 std::holds_alternative<Decided>(*outcome));
  const bool denied = refused != nullptr && refused->code == ErrorCode::conflict;
  // In the log, that it has no effect: to ask again would tell no more.
  const bool in_vain = refused != nullptr && (refused->code == ErrorCode::key_missing ||
                                              refused->code == ErrorCode::not_yet);
  if (errand.acknowledged) {
    if (outcome) {
      history_.repeated(errand.operation, *outcome);
      counts_.add(Mark::session_repeats_answered, applied ? 1 : 0);
    }
  } else if (applied || errand.attempts_left == 0 || denied || in_vain) {
    finish(errand, outcome);
    errand.acknowledged = applied;
  } else {
    errand.may_be_done = errand.may_be_done || !clear;
  }
  if (denied) {
    counts_.add(Mark::session_conflicts);
    session_of(errand.client) = {};
  }
  const bool go_on = errand.acknowledged ? chance_.happens(200'000) : !denied && !in_vain;
  if (go_on && errand.attempts_left > 0) {
    try_again(std::move(errand));
  } else {
    rest(errand.client);
  }
}

// A refusal speaks of the last attempt only.
void Clients::finish(const Errand& errand, const std::optional<Outcome>& outcome) {
  const bool refused = outcome && std::holds_alternative<Refused>(*outcome);
  end(errand.operation, errand.may_be_done && refused ? std::nullopt : outcome);
}

Clients::Session& Clients::session_of(std::size_t client) {
  return sessions_[plan_.one_session ? 0 : client];
}

void Clients::put_in_session(std::size_t client, Request& request) {
  if (changes_nothing(request) || !chance_.happens(plan_.in_session)) {
    return;
  }
  Session& session = session_of(client);
  if (session.name.empty()) {
    session = {.name = "s" + std::to_string(++sessions_named_)};
  }
  SessionKey key{.client = session.name, .sequence = ++session.sequence};
  counts_.add(Mark::session_writes);
  if (auto* put = std::get_if<PutRequest>(&request)) {
    put->session = std::move(key);
  } else if (auto* del = std::get_if<DeleteRequest>(&request)) {
    del->session = std::move(key);
  } else if (auto* transaction = std::get_if<TransactionRequest>(&request)) {
    transaction->session = std::move(key);
  }
}

void Clients::put_now(Node& node, Duration patience, std::function<void(bool)> done) {
  PutRequest put{{{draw_key(), new_value(plan_.clients)}}};
  const std::size_t operation = call(put);
  desk_.ask(node,
            std::move(put),
            patience,
            [this, operation, done = std::move(done)](const std::optional<Outcome>& outcome) {
              count(outcome);
              end(operation, outcome);
              done(outcome && std::holds_alternative<Applied>(*outcome));
            });
}

std::size_t Clients::call(Request request) {
  const std::size_t operation = history_.called(std::move(request));
  if (lines_ != nullptr) {
    lines_->called(operation, history_.request(operation));
  }
  return operation;
}

void Clients::end(std::size_t operation, const std::optional<Outcome>& outcome) {
  history_.returned(operation, outcome);
  if (lines_ != nullptr) {
    lines_->returned(operation, history_.request(operation), outcome);
  }
}

// Of keys that only they use: of the others each write is known by its value.
Request Clients::draw_with_history(std::size_t client) {
  if (chance_.happens(400'000)) {
    return draw_list();
  }
  return TransactionRequest{draw_transaction(new_value(client))};
}

ListRequest Clients::draw_list() {
  ListRequest list{.keys = beginning_with("t"), .keys_max = chance_.below(4)};
  if (chance_.happens(500'000)) {
    list.at = {last_seen_.value - chance_.below(std::min<std::uint64_t>(last_seen_.value, 50) + 1)};
  }
  if (chance_.happens(100'000)) {
    list.level = ReadLevel::local;
  }
  list.extent = static_cast<Extent>(chance_.below(3));
  return list;
}

KeyTransaction Clients::draw_transaction(const std::string& value) {
  const auto draw = [&] { return "t" + std::to_string(chance_.below(5)); };
  const std::string key = draw();
  KeyTransaction it;
  switch (chance_.below(4)) {
    case 0:  // compare and swap
      it.comparisons.push_back({.keys = only(key),
                                .field = KeyField::revision,
                                .relation = Relation::equal,
                                .value = {},
                                .number = seen_[key].value});
      break;
    case 1:
      it.comparisons.push_back(
          {.keys = beginning_with("t"),
           .field = chance_.happens(500'000) ? KeyField::version : KeyField::created,
           .relation = static_cast<Relation>(chance_.below(4)),
           .value = {},
           .number = chance_.below(4)});
      break;
    case 2:
      it.comparisons.push_back({.keys = only(draw()),
                                .field = KeyField::value,
                                .relation = static_cast<Relation>(chance_.below(4)),
                                .value = std::to_string(chance_.below(5))});
      break;
    default:
      break;
  }
  it.then.emplace_back(KeyValue{key, value});
  it.then.emplace_back(ReadKeys{beginning_with("t"), chance_.below(4)});
  if (chance_.happens(100'000)) {
    it.then.emplace_back(ReadKeys{.keys = beginning_with("t"), .at = last_seen_});
  }
  it.otherwise.emplace_back(ReadKeys{only(key), 0});
  // What is put must not be put again, or erased; now and then it is, and refused.
  const bool is_wrong = chance_.happens(20'000);
  KeyRange erased{draw(), draw()};
  const std::string other = draw();
  if (chance_.happens(300'000) && (is_wrong || !erased.holds(key))) {
    it.then.push_back(EraseKeys{erased});
  } else {
    erased = {"u", "u"};
  }
  if (chance_.happens(300'000) && (is_wrong || (other != key && !erased.holds(other)))) {
    it.then.push_back(KeyValue{other, value + "b"});
    it.otherwise.push_back(EraseKeys{only(draw())});
  } else if (chance_.happens(100'000)) {
    it.otherwise.push_back(ChangeKey{.key = key, .value = value + "c", .lease = {}});
  } else if (chance_.happens(100'000)) {
    KeyTransaction inner;
    inner.comparisons.push_back({.keys = only(key), .field = KeyField::version, .number = 1});
    inner.then.emplace_back(KeyValue{"tt", value});
    inner.otherwise.emplace_back(EraseKeys{only("tt")});
    it.then.emplace_back(InnerTransaction{{inner}});
  }
  return it;
}

void Clients::note_revisions(const Outcome& outcome) {
  const auto note = [&](const Listing& listing) {
    for (const Cell& cell : listing.cells) {
      seen_[cell.key] = cell.versioned.revision;
    }
  };
  if (const auto* listed = std::get_if<Listed>(&outcome)) {
    last_seen_ = listed->revision;
    note(listed->listing);
  } else if (const auto* decided = std::get_if<Decided>(&outcome)) {
    last_seen_ = decided->revision;
    for (const OperationResult& result : decided->decision.results) {
      if (const auto* listing = std::get_if<Listing>(&result)) {
        note(*listing);
      }
    }
  }
}

Request Clients::draw_request(std::size_t client) {
  if (plan_.with_history > 0 && chance_.happens(plan_.with_history)) {
    return draw_with_history(client);
  }
  const std::uint64_t choice = chance_.below(1'000'000);
  if (choice < plan_.gets) {
    const bool local = chance_.happens(plan_.local_gets);
    return GetRequest{draw_key(), local ? ReadLevel::local : ReadLevel::linearizable};
  }
  if (choice < plan_.gets + plan_.deletes) {
    return DeleteRequest{draw_key()};
  }
  PutRequest put;
  const std::string value = new_value(client);
  const std::uint64_t pairs = chance_.number(1, plan_.pairs_max);
  const std::uint64_t first = chance_.below(plan_.keys);
  for (std::uint64_t i = 0; i < pairs && i < plan_.keys; ++i) {
    put.pairs.push_back({"k" + std::to_string((first + i) % plan_.keys), value});
  }
  return put;
}

std::string Clients::draw_key() { return "k" + std::to_string(chance_.below(plan_.keys)); }

std::string Clients::new_value(std::size_t client) {
  std::string value = std::to_string(client) + "." + std::to_string(++values_);
  value.append(chance_.below(plan_.value_bytes_max + 1), '.');
  return value;
}

void Clients::count(const std::optional<Outcome>& outcome) {
  if (!outcome) {
    return;
  }
  note_revisions(*outcome);
  std::visit(
      overloaded{
          [&](const Applied&) { counts_.add(Mark::applied_answers); },
          [&](const Decided& it) {
            counts_.add(Mark::applied_answers);
            counts_.add(it.decision.held ? Mark::transactions_held : Mark::transactions_otherwise);
          },
          [&](const Listed&) { counts_.add(Mark::listings); },
          [&](const Watched& it) { counts_.add(Mark::changes_watched, it.told.events.size()); },
          [&](const Found&) { counts_.add(Mark::reads_answered); },
          [&](const Missing&) { counts_.add(Mark::reads_answered); },
          [&](const Refused& it) {
            const bool forgotten = it.code == ErrorCode::compacted;
            counts_.add(forgotten ? Mark::revisions_forgotten : Mark::refused);
          },
          [&](const Unknown&) { counts_.add(Mark::unknown); },
          [](const auto&) {},
      },
      *outcome);
}

void FrontDesk::ask(Node& node, Request request, Duration patience, Told told) {
  const std::uint64_t id = ++asked_;
  const Instant deadline = node.now().mono + patience;
  waiting_.emplace(id, Waiting{&node, deadline, std::move(told)});
  counts_.add(Mark::asked);
  schedule_.at(node.time_of(deadline) + slack, [this, id] { check_in_time(id); });
  node.take(ClientRequest{{id}, std::move(request), deadline, ""});
}

// A pause, or a clock that was slowed down, excuses; a check that comes again decides.
void FrontDesk::check_in_time(std::uint64_t id) {
  const auto found = waiting_.find(id);
  if (found == waiting_.end()) {
    return;
  }
  const Waiting& waiting = found->second;
  if (waiting.node->paused()) {
    schedule_.after(std::chrono::milliseconds(500), [this, id] { check_in_time(id); });
    return;
  }
  if (waiting.node->now().mono < waiting.deadline + slack / 2 ||
      schedule_.now() < waiting.node->awake_since() + slack) {
    schedule_.after(slack, [this, id] { check_in_time(id); });
    return;
  }
  throw Broken("each request is answered by its deadline",
               waiting.node->id().text + " request " + std::to_string(id));
}

void FrontDesk::answered(const Node& node, const Answer& answer) {
  auto found = waiting_.extract(answer.id.value);
  require(!found.empty() && found.mapped().node == &node, "each request is answered once", [&] {
    return node.id().text + " request " + std::to_string(answer.id.value);
  });
  counts_.add(Mark::answered);
  found.mapped().told(answer.outcome);
}

void FrontDesk::died(const Node& node) {
  std::vector<Told> told;
  std::erase_if(waiting_, [&](auto& item) {
    if (item.second.node == &node) {
      told.push_back(std::move(item.second.told));
      return true;
    }
    return false;
  });
  for (const Told& one : told) {
    counts_.add(Mark::lost_with_server);
    one(std::nullopt);
  }
}

}  // namespace graftd::sim
