#include "test/sim/timeline/ground_truth.hpp"

#include <algorithm>
#include <utility>

namespace graftd::sim {

namespace {

// Whatever is over sooner costs no leader.
constexpr Duration look_every = std::chrono::milliseconds(5);

}  // namespace

Witness::Witness(Cluster& cluster, const Administrator& administrator)
    : cluster_(cluster),
      administrator_(administrator),
      lives_(cluster.nodes.size()),
      ended_(cluster.nodes.size()),
      spells_(cluster.nodes.size()),
      reigns_(cluster.nodes.size()) {}

// As long as it has led without any trouble, nothing from before can matter any more.
Troubles Witness::why_gone(std::size_t leader, Duration at) const {
  Duration from{};
  for (const Spell& reign : reigns_[leader]) {
    const Duration to = std::min(reign.to, at);
    if (to - reign.from >= cluster_.plan.options.election_timeout) {
      from = to;
    }
  }
  return of(leader, from, at);
}

Troubles Witness::of(std::size_t server, Duration from, Duration to) const {
  Troubles found;
  for (std::size_t i = 0; i < troubles; ++i) {
    const std::vector<Spell>& spells = spells_[server][i];
    if (std::any_of(spells.begin(), spells.end(), [&](const Spell& spell) {
          return spell.from <= to + look_every && spell.to >= from;  // it may have begun in between
        })) {
      found.insert(static_cast<Trouble>(i));
    }
  }
  return found;
}

std::optional<Duration> Witness::killed_unheard(std::size_t server, Duration at) const {
  for (const Trouble trouble : {Trouble::stood_still, Trouble::cut_off}) {
    for (const Spell& spell : spells_[server][static_cast<std::size_t>(trouble)]) {
      const bool lasts = spell.from <= at && at <= spell.to;
      for (const Spell& killed : spells_[server][static_cast<std::size_t>(Trouble::killed)]) {
        if (lasts && killed.from >= at && killed.from <= spell.to + 2 * look_every) {
          return killed.from;
        }
      }
    }
  }
  return std::nullopt;
}

void Witness::look() {
  voters_ = voters();
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    ended_[i] = life_that_ended(i);
  }
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    look_at(i);
  }
  cluster_.schedule.after(look_every, [this] { look(); });
}

void Witness::look_at(std::size_t server) {
  const Node& node = *cluster_.nodes[server];
  is_troubled_ = false;
  const std::uint64_t life = ended_[server].value_or(node.life());
  const bool is_told = administrator_.has_told_to_end(server, life);
  if (is_told) {
    note(server, Trouble::told_to_end);
  }
  if (ended_[server] && !administrator_.has_said_farewell(server, life)) {
    note(server, Trouble::killed);
    if (is_told) {
      note(server, Trouble::asked_to_hand_over);  // it came no further than that
    }
  }
  if (node.paused()) {
    note(server, Trouble::stood_still);
  }
  count_the_others(server);
  const Duration write_max = cluster_.plan.pace.write_max;
  if (node.disk_blocked_until > cluster_.schedule.now() || node.pace.write_max > write_max ||
      (node.space() != DiskSpace::none && node.waits_for_disk() > write_max)) {
    note(server, Trouble::slow_disk);
  }
  if (node.space() != DiskSpace::enough || node.space_told() != DiskSpace::enough) {
    note(server, Trouble::full_disk);
  }
  if (std::find(voters_.begin(), voters_.end(), server) == voters_.end()) {
    note(server, Trouble::removed);
  }
  if (administrator_.asked_to_hand_over_until() >= cluster_.schedule.now() - look_every) {
    note(server, Trouble::asked_to_hand_over);
  }
  if (!is_troubled_ && cluster_.checker.last_leader() == server &&
      node.replica().status(node.now().mono).role == RoleName::leader) {
    prolong(reigns_[server]);
  }
}

// Since the last look, or long ago. A life ends, and to be down is another one.
std::optional<std::uint64_t> Witness::life_that_ended(std::size_t server) {
  const Node& node = *cluster_.nodes[server];
  const std::uint64_t before = std::exchange(lives_[server], node.life());
  if (!node.running()) {
    return node.life() == 0 ? 0 : node.life() - 1;
  }
  return before != 0 && before != node.life() ? std::optional(node.life() - 2) : std::nullopt;
}

bool Witness::works(std::size_t server) const {
  const Node& node = *cluster_.nodes[server];
  return !ended_[server] && !node.paused() && node.space() != DiskSpace::none &&
         node.disk_blocked_until <= cluster_.schedule.now();
}

// A leader needs a majority that it hears and that hears it.
void Witness::count_the_others(std::size_t server) {
  std::size_t cut = 0;
  std::size_t idle = 0;
  std::size_t known = 0;  // of these, since they said so or are gone
  for (const std::size_t other : voters_) {
    if (other == server) {
      continue;
    }
    if (cluster_.network.is_cut(server, other) || cluster_.network.is_cut(other, server)) {
      ++cut;
    } else if (!works(other)) {
      ++idle;
      known += ended_[other] ? 1U : 0U;
    }
  }
  if (cut > 0 && 2 * (cut + idle) >= voters_.size()) {
    note(server, Trouble::cut_off);
  }
  idle += works(server) ? 0U : 1U;
  known += ended_[server] ? 1U : 0U;
  if (idle > 0 && 2 * (cut + idle) >= voters_.size()) {
    const bool is_known = known > 0 && 2 * (cut + known) >= voters_.size();
    note(server, is_known ? Trouble::too_few_left : Trouble::too_few_awake);
  }
}

// As whoever led last knows them; its disk only when it is down, since that may lag behind.
std::vector<std::size_t> Witness::voters() const {
  const Node& leader = *cluster_.nodes[cluster_.checker.last_leader().value_or(0)];
  const Configuration known =
      leader.running() ? leader.configuration() : leader.disk().configuration().configuration;
  std::vector<std::size_t> numbers;
  for (const NodeId& voter : known.voters()) {
    numbers.push_back(number_of(voter));
  }
  return numbers;
}

void Witness::note(std::size_t server, Trouble trouble) {
  is_troubled_ = true;
  prolong(spells_[server][static_cast<std::size_t>(trouble)]);
}

void Witness::prolong(std::vector<Spell>& spells) const {
  const Duration now = cluster_.schedule.now();
  if (spells.empty() || spells.back().to + look_every < now) {
    spells.push_back({now, now});
  }
  spells.back().to = now;
}

}  // namespace graftd::sim
