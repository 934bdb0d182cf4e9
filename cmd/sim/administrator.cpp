#include "cmd/sim/administrator.hpp"

#include <algorithm>

namespace graftd::sim {

namespace {

constexpr Duration patience = std::chrono::seconds(3);
// A removal that nobody heard of the end of may still be on its way for that long.
constexpr Duration removal_settles = std::chrono::seconds(12);
// As cmd/node/shutdown.cpp has it.
constexpr Duration drain_time = std::chrono::seconds(1);
constexpr Duration before_retry = std::chrono::milliseconds(300);

}  // namespace

Administrator::Administrator(Cluster& cluster)
    : cluster_(cluster), standings_(cluster.nodes.size(), Standing::outside) {
  const std::size_t first = cluster.plan.grows ? 1 : cluster.plan.voters;
  std::fill_n(standings_.begin(), first, Standing::member);
}

void Administrator::grow() {
  for (std::size_t i = 1; cluster_.plan.grows && i < cluster_.plan.voters; ++i) {
    join(i);
  }
}

std::vector<std::size_t> Administrator::all(Standing standing) const {
  std::vector<std::size_t> numbers;
  for (std::size_t i = 0; i < standings_.size(); ++i) {
    if (standings_[i] == standing) {
      numbers.push_back(i);
    }
  }
  return numbers;
}

bool Administrator::idle() const { return all(Standing::joining).empty(); }

void Administrator::join(std::size_t number) {
  standings_[number] = Standing::joining;
  if (!cluster_.nodes[number]->running()) {
    cluster_.start(number);
  }
  cluster_.note("# " + cluster_.nodes[number]->id().text + " is to join");
  pursue_join(number);
}

void Administrator::pursue_join(std::size_t number) {
  if (asks_around_) {
    cluster_.places.ask_around(number);
  }
  Node* through = contact_for(number);
  const auto retry = [this, number] {
    cluster_.schedule.after(before_retry, [this, number] { pursue_join(number); });
  };
  if (through == nullptr) {
    retry();
    return;
  }
  cluster_.desk.ask(*through,
                    cluster_.join_request_of(number),
                    patience,
                    [this, number, retry](const std::optional<Outcome>& outcome) {
                      if (outcome && std::holds_alternative<Applied>(*outcome)) {
                        standings_[number] = Standing::member;
                        cluster_.counts.add(Mark::joins);
                      } else {
                        retry();
                      }
                    });
}

// Nothing while there is nobody to ask. A server that is joining may be in already: the answer got
// lost, or a removal that nobody heard of the end of did not happen.
Node* Administrator::contact_for(std::size_t joining) {
  Node* joiner = cluster_.nodes[joining].get();
  if (!by_the_book_) {
    Node* through = cluster_.any_running();
    return through == joiner ? nullptr : through;
  }
  // The last member was to leave, and nobody else can say that it stayed.
  const Configuration known = joiner->running() ? joiner->configuration() : Configuration();
  if (known.members.size() == 1 && known.contains(joiner->id())) {
    return joiner;
  }
  std::vector<Node*> contacts;
  for (const Standing standing : {Standing::member, Standing::leaving, Standing::joining}) {
    for (const std::size_t number : all(standing)) {
      Node* node = cluster_.nodes[number].get();
      if (node != joiner && node->running()) {
        contacts.push_back(node);
      }
    }
  }
  return contacts.empty() ? nullptr : contacts[contacts_asked_++ % contacts.size()];
}

// A server that was removed comes back with what it had, or as a new one.
void Administrator::add_member() {
  const std::vector<std::size_t> outside = all(Standing::outside);
  if (outside.empty()) {
    return;
  }
  const std::size_t number = cluster_.chance.one_of(outside);
  if (cluster_.chance.happens(500'000)) {
    Node& node = *cluster_.nodes[number];
    standings_[number] = Standing::joining;
    node.crash("killed");
    cluster_.wipe(number);
  }
  join(number);
}

void Administrator::remove_member() {
  const std::vector<std::size_t> members = all(Standing::member);
  Node* through = cluster_.any_running();
  if (!idle() || members.size() < 2 || through == nullptr) {
    return;
  }
  const std::size_t number = cluster_.chance.one_of(members);
  standings_[number] = Standing::leaving;
  last_removal_ = cluster_.schedule.now();
  cluster_.note("# " + cluster_.nodes[number]->id().text + " is to leave");
  cluster_.desk.ask(*through,
                    RemoveRequest{cluster_.nodes[number]->id()},
                    patience,
                    [this, number](const std::optional<Outcome>& outcome) {
                      const bool gone = outcome && std::holds_alternative<Applied>(*outcome);
                      const bool refused = outcome && std::holds_alternative<Refused>(*outcome);
                      cluster_.counts.add(Mark::removals, gone ? 1 : 0);
                      // Unknown: to join again settles it either way.
                      standings_[number] = gone ? Standing::outside : Standing::member;
                      if (!gone && !refused) {
                        cluster_.schedule.after(Duration(0), [this, number] { join(number); });
                      }
                    });
}

// A wiped or forgetful voter is a voter less until it is let in again, so there must be enough
// others, and no other change on its way that could need it.
bool Administrator::safe_to_wipe() const {
  if (!idle() || !all(Standing::leaving).empty() ||
      cluster_.schedule.now() - last_removal_ < removal_settles) {
    return false;
  }
  const Index committed = cluster_.checker.canon().last();
  const Disk::ConfigurationAt* first = nullptr;
  for (const std::size_t number : all(Standing::member)) {
    const Disk& disk = cluster_.nodes[number]->disk();
    const Disk::ConfigurationAt& there = disk.configuration();
    const Member* member = there.configuration.find(cluster_.nodes[number]->id());
    if (there.index > committed || (first != nullptr && first->index != there.index) ||
        (member != nullptr && disk.is_forgetful(*member))) {
      return false;
    }
    first = &there;
  }
  return first != nullptr && first->configuration.voters().size() >= 3;
}

// It is down then.
std::optional<std::size_t> Administrator::draw_victim() {
  if (!safe_to_wipe()) {
    return std::nullopt;
  }
  const std::size_t number = cluster_.chance.one_of(all(Standing::member));
  cluster_.nodes[number]->crash("killed");
  return number;
}

void Administrator::replace_disk(std::size_t number) {
  standings_[number] = Standing::joining;
  cluster_.note("# the disk of " + cluster_.nodes[number]->id().text + " is taken away");
  cluster_.wipe(number);
  join(number);
}

void Administrator::wipe_member() {
  if (const std::optional<std::size_t> number = draw_victim()) {
    replace_disk(*number);
  }
}

void Administrator::damage_member() {
  if (const std::optional<std::size_t> number = draw_victim()) {
    cluster_.try_damaged_disk(*number);
    replace_disk(*number);
  }
}

void Administrator::put_back_member() {
  if (!safe_to_wipe()) {
    return;
  }
  const std::size_t number = cluster_.chance.one_of(all(Standing::member));
  if (cluster_.can_put_back(number)) {
    cluster_.nodes[number]->crash("killed");
    cluster_.put_back(number);
    cluster_.start(number);
  }
}

// In the configuration that each member has on its disk.
bool Administrator::are_addresses_known() const {
  const std::vector<std::size_t> members = all(Standing::member);
  return std::ranges::all_of(members, [&](std::size_t number) {
    const Configuration& known = cluster_.nodes[number]->disk().configuration().configuration;
    return std::ranges::all_of(members, [&](std::size_t other) {
      const Member* member = known.find(cluster_.nodes[other]->id());
      return member != nullptr && member->raft_address == cluster_.places.raft_address_of(other);
    });
  });
}

void Administrator::move_members() {
  std::vector<std::size_t> moving = all(Standing::member);
  if (!idle() || moving.empty()) {
    return;
  }
  if (cluster_.chance.happens(400'000)) {
    moving = {cluster_.chance.one_of(moving)};
  }
  for (const std::size_t number : moving) {
    cluster_.nodes[number]->crash("killed");
  }
  // Where the old addresses lead to other members, these tell where everybody is.
  const bool exchanged = are_addresses_known() && cluster_.chance.happens(500'000);
  exchanged ? cluster_.places.exchange(moving) : cluster_.places.move(moving);
  asks_around_ = !exchanged;
  cluster_.counts.add(Mark::moves);
  cluster_.note(exchanged ? "# members exchange their addresses" : "# members get new addresses");
  for (const std::size_t number : moving) {
    standings_[number] = Standing::joining;
    cluster_.schedule.after(cluster_.chance.time(Duration(0), before_retry),
                            [this, number] { join(number); });
  }
}

void Administrator::call_namesake() {
  Node* through = cluster_.any_running();
  if (through == nullptr || !safe_to_wipe()) {
    return;
  }
  const std::size_t number = cluster_.chance.one_of(all(Standing::member));
  standings_[number] = Standing::joining;
  cluster_.note("# another server calls itself " + cluster_.nodes[number]->id().text);
  cluster_.desk.ask(*through,
                    cluster_.join_request_of_namesake(number),
                    patience,
                    [this, number](const std::optional<Outcome>& outcome) {
                      if (outcome && std::holds_alternative<Refused>(*outcome)) {
                        cluster_.counts.add(Mark::namesakes_refused);
                        standings_[number] = Standing::member;
                        return;
                      }
                      // It may have got the name. Then the older one is over.
                      cluster_.counts.add(Mark::names_taken_over);
                      cluster_.schedule.after(Duration(0), [this, number] {
                        cluster_.nodes[number]->crash("killed");
                        replace_disk(number);
                      });
                    });
}

void Administrator::transfer() {
  Node* through = cluster_.any_running();
  if (through == nullptr) {
    return;
  }
  TransferRequest request;
  if (cluster_.chance.happens(700'000)) {
    request.to = cluster_.chance.one_of(cluster_.nodes)->id();
  }
  ++transfers_;
  cluster_.desk.ask(*through, request, patience, [this](const std::optional<Outcome>&) {
    --transfers_;
    last_transfer_ = cluster_.schedule.now();
  });
}

// What cmd/node/shutdown.cpp does.
void Administrator::stop_member(std::size_t number) {
  Node& node = *cluster_.nodes[number];
  if (!node.running() || node.paused() || has_told_to_end(number, node.life())) {
    return;
  }
  const std::uint64_t life = node.life();
  told_to_end_[number] = life;
  cluster_.note("# " + node.id().text + " is told to end");
  const auto then_end = [this, number, life](const std::optional<Outcome>&) {
    cluster_.schedule.after(Duration(0), [this, number, life] { end(number, life); });
  };
  if (node.replica().status(node.now().mono).role == RoleName::leader) {
    const Duration most = 2 * cluster_.plan.options.election_timeout;
    cluster_.desk.ask(node, TransferRequest{}, most, then_end);
  } else {
    then_end({});
  }
}

void Administrator::end(std::size_t number, std::uint64_t life) {
  Node& node = *cluster_.nodes[number];
  if (!node.running() || node.life() != life) {
    return;
  }
  node.take(Report{event::NodeStop{.reason = "asked"}});
  farewells_[number] = life;
  // It is gone when that is told, and a disk that hangs is not waited for.
  cluster_.schedule.after(drain_time, [&node, life] {
    if (node.life() == life) {
      node.crash(in_good_order);
    }
  });
}

bool Administrator::has_told_to_end(std::size_t number, std::uint64_t life) const {
  const auto told = told_to_end_.find(number);
  return told != told_to_end_.end() && told->second == life;
}

bool Administrator::has_said_farewell(std::size_t number, std::uint64_t life) const {
  const auto farewell = farewells_.find(number);
  return farewell != farewells_.end() && farewell->second == life;
}

}  // namespace graftd::sim
