#include "cmd/sim/cluster.hpp"

#include "cmd/sim/forged_messages.hpp"
#include "cmd/sim/network.hpp"
#include "cmd/sim/output/describe.hpp"
#include "cmd/sim/violation.hpp"
#include "core/raft/message.hpp"
#include "core/replica/payloads.hpp"

#include <cstdio>
#include <utility>

namespace graftd::sim {

namespace {

const ClusterId cluster_id{"simulated"};

// One log entry that holds the whole first configuration: what a cluster has that was grown and
// then stopped.
Recovered grown(const Configuration& configuration) {
  const Term first{1};
  Entry entry{.index = {1},
              .term = first,
              .chain = {},
              .payload = encode_command(ChangeConfiguration{configuration})};
  entry.chain = chain_after({}, first, entry.payload);
  return {RecoveredLog{.hard_state = {first, std::nullopt}, .base = {}, .entries = {entry}}};
}

}  // namespace

Cluster::Cluster(const Plan& wanted, MakeStorage make_storage)
    : plan(wanted),
      chance(wanted.seed * 0xd1342543de82ef95U + 7),
      network(wanted.voters + wanted.spares,
              wanted.network,
              schedule,
              chance,
              [this](const Parcel& parcel) { deliver(parcel); }),
      places(nodes, network, wanted.voters + wanted.spares),
      checker(nodes, wanted.voters + wanted.spares, counts),
      desk(schedule, counts),
      make_storage_(std::move(make_storage)) {
  make_nodes();
}

void Cluster::make_nodes() {
  for (std::size_t i = 0; i < plan.voters + plan.spares; ++i) {
    const std::uint64_t spread = plan.clock_rate_spread;
    const auto rate = static_cast<std::int64_t>(1'000'000 - spread + chance.below(2 * spread + 1));
    const Duration up_since = chance.time(Duration(1), std::chrono::hours(1));
    const Duration wall = plan.wall_start + chance.time(Duration(0), plan.wall_spread);
    const Clock clock(rate, up_since, wall - up_since);
    nodes.push_back(std::make_unique<Node>(NodeId{plan.called + std::to_string(i)},
                                           Disk({++directories_made_}, Recovered()),
                                           clock,
                                           schedule,
                                           chance,
                                           *this));
    nodes.back()->pace = plan.pace;
    give_disk(*nodes.back(), Disk({directories_made_}, Recovered()), Recovered());
  }
}

void Cluster::give_disk(Node& node, Disk disk, const Recovered& content) {
  std::unique_ptr<Storage> storage;
  if (make_storage_) {
    storage = make_storage_({.node = node.id(),
                             .directory = disk.directory(),
                             .starts = disk.incarnation(),
                             .first = content,
                             .seed = plan.seed * 0x2545f4914f6cdd1dU + disk.directory().value,
                             .counts = &counts});
  }
  node.replace_disk(std::move(disk), std::move(storage));
}

Member Cluster::member_of(std::size_t number, MemberRole role) const {
  return {.role = role,
          .raft_address = places.raft_address_of(number),
          .http_address = "service" + std::to_string(number) + ":11000",
          .directory = nodes[number]->disk().directory(),
          .promote = false};
}

void Cluster::boot() {
  Configuration configuration;
  const std::size_t first = plan.grows ? 1 : plan.voters;
  for (std::size_t i = 0; i < first; ++i) {
    configuration.members[nodes[i]->id()] = member_of(i, MemberRole::voter);
  }
  for (std::size_t i = 0; i < first; ++i) {
    const Recovered content = plan.grows
                                  ? bootstrap(nodes[0]->id(), member_of(0, MemberRole::voter))
                                  : grown(configuration);
    checker.keep(content.entries);
    give_disk(*nodes[i], Disk(nodes[i]->disk().directory(), content), content);
    start(i);
  }
}

void Cluster::start(std::size_t number) {
  if (plan.fault_weights[static_cast<std::size_t>(FaultKind::old_copy)] > 0 && !make_storage_) {
    copies_.insert_or_assign(number, nodes[number]->disk());
  }
  nodes[number]->recover(cluster_id);
  checker.starts(*nodes[number]);
  places.begin(number);
  nodes[number]->start(cluster_id, plan.options);
  counts.add(Mark::restarts);
  if (const auto told = deaths_told_.extract(number); !told.empty()) {
    faults_told->ends(told.mapped());
  }
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (i != number && chance.happens(plan.link_hints)) {
      hint(i, number, true);
      hint(number, i, true);
    }
    if (i != number && !network.is_cut(i, number) && !network.is_cut(number, i)) {
      greet(i, number);
    }
  }
}

// Before anything else flows between two servers, and once for each pair of their lives.
void Cluster::greet(std::size_t a, std::size_t b) {
  if (!nodes[a]->running() || !nodes[b]->running()) {
    return;
  }
  const std::pair lives(nodes[std::min(a, b)]->life(), nodes[std::max(a, b)]->life());
  if (std::exchange(met_[{std::min(a, b), std::max(a, b)}], lives) == lives) {
    return;
  }
  const auto greeter = [](const Node& node) {
    return Greeter{node.id(), node.disk(), node.replica()};
  };
  Introduction to_a = introduce(greeter(*nodes[b]), greeter(*nodes[a]));
  Introduction to_b = introduce(greeter(*nodes[a]), greeter(*nodes[b]));
  nodes[a]->take(std::move(to_a));
  nodes[b]->take(std::move(to_b));
}

void Cluster::wipe(std::size_t number) {
  // The count of starts goes on, as the store sees to it (cmd/node/store).
  const Incarnation before{nodes[number]->disk().incarnation().value + 1000};
  give_disk(*nodes[number], Disk({++directories_made_}, Recovered(), before), Recovered());
  counts.add(Mark::wipes);
}

bool Cluster::can_put_back(std::size_t number) const {
  const Node& node = *nodes[number];
  const auto copy = copies_.find(number);
  if (!node.running() || copy == copies_.end() ||
      copy->second.directory() != node.disk().directory() || copy->second.starts().empty()) {
    return false;
  }
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const KnownStarts& known = nodes[i]->disk().known_starts();
    const auto start = known.find(node.id());
    if (i != number && node.configuration().contains(nodes[i]->id()) &&
        (nodes[i]->paused() || network.is_cut(i, number) || network.is_cut(number, i) ||
         start == known.end() || start->second.last != node.disk().incarnation())) {
      return false;
    }
  }
  return true;
}

void Cluster::put_back(std::size_t number) {
  Disk old = copies_.at(number);
  old.put_back_for(nodes[number]->disk());
  note("# the disk of " + nodes[number]->id().text + " is put back to an older copy");
  nodes[number]->replace_disk(std::move(old), nullptr);
  counts.add(Mark::old_copies);
}

void Cluster::try_damaged_disk(std::size_t number) { nodes[number]->try_damaged_disk(cluster_id); }

void Cluster::hint(std::size_t to, std::size_t about, bool up) {
  schedule.after(chance.time(plan.network.delay_min, plan.network.delay_max),
                 [this, to, about, up] {
                   counts.add(Mark::link_hints);
                   nodes[to]->take(PeerLink{nodes[about]->id(), up});
                 });
}

Node* Cluster::any_running() {
  std::vector<Node*> running;
  for (const auto& node : nodes) {
    if (node->running()) {
      running.push_back(node.get());
    }
  }
  return running.empty() ? nullptr : chance.one_of(running);
}

JoinRequest Cluster::join_request_of(std::size_t number) const {
  const Member member = member_of(number, MemberRole::learner);
  return {nodes[number]->id(), member.raft_address, member.http_address, member.directory};
}

JoinRequest Cluster::join_request_of_namesake(std::size_t number) {
  return {.id = nodes[number]->id(),
          .raft_address = "elsewhere:12000",
          .http_address = "elsewhere:11000",
          .directory = {++directories_made_},
          .enlist_only = true};
}

template <class Check>
void Cluster::judge(const Check& check) {
  if (!only_lines_count_) {
    check();
    return;
  }
  try {
    check();
  } catch (const Broken&) {
    // The reader of the lines has to find it.
  }
}

void Cluster::sends(Node& node, const Message& message) {
  if (print_) {
    note("  " + describe(message));
  }
  judge([&] { checker.sends(node, message); });
  if (std::holds_alternative<ForwardRequest>(message.body)) {
    counts.add(Mark::forwarded);
  }
  const std::size_t to = number_of(message.to);
  const Member* known = node.configuration().find(message.to);
  Parcel parcel{.from = number_of(node.id()),
                .to = to,
                .from_directory = node.disk().directory(),
                .expected = known != nullptr ? known->directory : DirectoryId{},
                .bytes = {}};
  encoded_.clear();
  encode_message(message, encoded_);
  parcel.bytes = encoded_;  // as long as it has to be
  hash.add(parcel.bytes);
  if (counts.of(Mark::moves) > 0 && !places.reaches(parcel.from, to)) {
    counts.add(Mark::not_found);
    return;
  }
  network.send(std::move(parcel));
}

void Cluster::deliver(const Parcel& parcel) {
  Node& to = *nodes[parcel.to];
  const NodeId& from = nodes[parcel.from]->id();
  if (!to.running()) {
    return;
  }
  std::optional<Message> message = decode_message(parcel.bytes, from, to.id());
  require(message && decode_payload(message->body), "what was encoded can be decoded", [&] {
    return from.text;
  });
  const Endpoints ends{.from = from,
                       .from_directory = parcel.from_directory,
                       .to_directory = to.disk().directory(),
                       .expected = parcel.expected};
  greet(parcel.from, parcel.to);
  if (!to.running()) {
    return;
  }
  if (!admits(ends, to.configuration(), message->body)) {
    counts.add(Mark::wrong_directory);
    return;
  }
  if (print_) {
    note("> " + describe(*message));
  }
  to.take(Received{std::move(*message), parcel.from_directory});
}

void Cluster::deliver_from_stranger(std::size_t number, std::size_t as) {
  Node& to = *nodes[number];
  if (!to.running()) {
    return;
  }
  const HardState& state = to.disk().hard_state();
  Message message =
      draw_hostile(chance, nodes[as]->id(), to.id(), state.term, to.disk().last_index());
  const DirectoryId directory{~std::uint64_t{0}};
  const Endpoints ends{.from = message.from,
                       .from_directory = directory,
                       .to_directory = to.disk().directory(),
                       .expected = {}};
  if (admits(ends, to.configuration(), message.body)) {
    counts.add(Mark::hostile_messages);
    note("> stranger: " + describe(message));
    to.take(Received{std::move(message), directory});
  }
}

void Cluster::answers(Node& node, Answer answer) {
  if (print_) {
    note("  " + node.id().text + " answers " + std::to_string(answer.id.value) + ": " +
         describe(answer.outcome));
  }
  desk.answered(node, answer);
}

void Cluster::tells(Node& node, std::vector<Event> events) {
  if (lines_told_ != nullptr) {
    lines_told_->tells(events, [&](Instant instant) { return node.past_time_of(instant); });
  }
  judge([&] { checker.tells(node, events); });
  for (const Event& event : events) {
    if (std::holds_alternative<event::NodeStop>(event.body)) {  // these are its last words
      schedule.after(Duration(0), [&node, life = node.life()] {
        if (node.life() == life) {
          node.crash(in_good_order);
        }
      });
    }
    hash.add(event);
    if (print_) {
      print(describe(event));
    }
  }
}

void Cluster::wrote(Node& node, const Write& write) {
  judge([&] { checker.wrote(node, write); });
}

void Cluster::wrote_state(Node& node, const StateWrite& write) { checker.wrote_state(node, write); }

void Cluster::died(Node& node, std::string_view why) {
  const bool is_between_batches = why == "killed" || why == in_good_order;
  counts.add(is_between_batches ? Mark::crashes : Mark::crashes_in_batch);
  note("! " + node.id().text + " dies: " + std::string(why));
  desk.died(node);
  const std::size_t number = number_of(node.id());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (i != number && chance.happens(plan.link_hints)) {
      hint(i, number, false);
    }
  }
  if (faults_told != nullptr && why != in_good_order) {
    deaths_told_.emplace(number, faults_told->begins("kill", node.id().text));
  }
  on_death(number);
}

void Cluster::found_untold(Node& node) {
  counts.add(Mark::written_though_untold);
  note("# " + node.id().text + " has more on its disk than it was told");
}

void Cluster::found_no_space(Node&) { counts.add(Mark::waits_for_space); }

void Cluster::note(const std::string& text) {
  if (print_) {
    print(text);
  }
}

// Some events say nothing of their own.
void Cluster::print(const std::string& text) {
  if (text.empty()) {
    return;
  }
  char time[32];
  std::snprintf(time, sizeof time, "%10.6f ", static_cast<double>(schedule.now().count()) / 1e6);
  print_(time + text);
}

}  // namespace graftd::sim
