#include "cmd/node/bootstrap_machine.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the transitions of BootstrapMachine, the state machine that controls how a node forms,
// leaves and rejoins a cluster.

using namespace graftd::node;

namespace graftd::bootstrap_machine_test {

using State = BootstrapMachine::State;
using Action = BootstrapMachine::Action;
using Access = BootstrapMachine::Access;
using View = BootstrapMachine::View;

const OtherCluster older{.cluster = {"a"}, .endpoints = {{"old", 1}}, .members = 3};
const OtherCluster own{.cluster = {"b"}, .endpoints = {{"own", 1}}, .members = 3};
const OtherCluster newer{.cluster = {"c"}, .endpoints = {{"new", 1}}, .members = 3};

const BootstrapRecord first_of_peers{.awaiting_quorum = true, .bootstrapped_here = true};
const BootstrapRecord second_of_peers{.awaiting_quorum = true};
const BootstrapRecord first_node{.bootstrapped_here = true};
const BootstrapRecord later_node{};

// Returns a machine with five nodes in -peers, so the quorum is three.
BootstrapMachine start(const BootstrapRecord& record) { return {own.cluster, 5, record}; }

// Returns a view of a committed configuration with `count` voters and no learners.
View voters(std::size_t count) { return {.members = count, .voters = count}; }

// Returns a view of an uncommitted configuration with `count` voters and no learners.
View uncommitted(std::size_t count) {
  return {.members = count, .committed = false, .voters = count};
}

// Returns the error message for a request, or an empty string if it is accepted.
std::string rejection(BootstrapMachine& machine, Access access, const View& view) {
  const std::optional<kv::Error> error = machine.on_request(access, view);
  CHECK((!error || error->code == kv::ErrorCode::no_quorum));
  return error ? error->message : "";
}

TEST_CASE("bootstrap starts in the state that the data directory records") {
  CHECK(start(first_of_peers).state() == State::awaiting_quorum);
  CHECK(start(second_of_peers).state() == State::awaiting_quorum);
  CHECK(start(first_node).state() == State::bootstrapped);
  CHECK(start(later_node).state() == State::joined);
  CHECK_FALSE(start(first_node).destination());
  CHECK(start(first_node).on_tick(voters(1)) == Action::none);
}

TEST_CASE("a cluster that awaits a quorum serves only local requests") {
  BootstrapMachine machine = start(first_of_peers);
  CHECK(rejection(machine, Access::local, voters(2)).empty());
  for (const Access access : {Access::linearizable_read, Access::write}) {
    CHECK(rejection(machine, access, voters(2))
              .starts_with("the cluster is waiting for a quorum: it has 2 of the 5 nodes in -peers "
                           "and needs 3 voters"));
  }
  CHECK(machine.state() == State::awaiting_quorum);
}

TEST_CASE("a node without a configuration leaves requests to the replica and does not search") {
  BootstrapMachine machine = start(second_of_peers);
  CHECK(rejection(machine, Access::write, voters(0)).empty());
  CHECK(machine.on_tick(voters(0)) == Action::none);
  CHECK(machine.state() == State::awaiting_quorum);
}

TEST_CASE("the wait ends with a majority of voters that cannot be undone, or with keys") {
  const auto state_after = [](const BootstrapRecord& record, const View& view) {
    BootstrapMachine machine = start(record);
    machine.on_tick(view);
    return machine.state();
  };
  CHECK(state_after(first_of_peers, voters(2)) == State::awaiting_quorum);
  CHECK(state_after(first_of_peers, {.members = 5, .voters = 2}) == State::awaiting_quorum);
  CHECK(state_after(first_of_peers, uncommitted(3)) == State::awaiting_quorum);
  CHECK(state_after(first_of_peers, uncommitted(4)) == State::bootstrapped);
  CHECK(state_after(first_of_peers, voters(3)) == State::bootstrapped);
  CHECK(state_after(second_of_peers, voters(3)) == State::joined);
  CHECK(state_after(second_of_peers, {.members = 1, .voters = 1, .has_data = true}) ==
        State::joined);
}

TEST_CASE("a request ends the wait for a quorum before the next tick, and the wait never resumes") {
  BootstrapMachine machine = start(second_of_peers);
  CHECK(rejection(machine, Access::write, voters(3)).empty());
  CHECK(machine.state() == State::joined);
  CHECK(rejection(machine, Access::write, voters(1)).empty());
  CHECK_FALSE(machine.inspects_requests());
}

TEST_CASE("the removal of the quorum marker is requested until it is done") {
  BootstrapMachine machine = start(first_of_peers);
  CHECK(machine.on_tick(voters(3)) == Action::remove_quorum_marker);
  CHECK(machine.on_tick(voters(1)) == Action::remove_quorum_marker);
  machine.on_quorum_marker_removed();
  CHECK(machine.on_tick(voters(3)) == Action::none);
}

TEST_CASE("a node that awaits a quorum leaves for a better cluster") {
  BootstrapMachine machine = start(second_of_peers);
  CHECK(machine.on_tick(uncommitted(2)) == Action::none);
  CHECK(machine.on_tick(voters(2)) == Action::search_peers);
  CHECK(machine.on_better_cluster(older, 2, voters(2)) == Action::leave);
  CHECK(machine.state() == State::leaving);
  CHECK(machine.destination().value().endpoints == older.endpoints);
}

TEST_CASE("a better cluster is ignored if this cluster changed during the search") {
  BootstrapMachine machine = start(first_of_peers);
  CHECK(machine.on_better_cluster(older, 1, voters(2)) == Action::none);
  CHECK(machine.on_better_cluster(older, 2, uncommitted(2)) == Action::none);
  CHECK(machine.state() == State::awaiting_quorum);
  CHECK(machine.on_better_cluster(older, 3, voters(3)) == Action::none);
  CHECK(machine.state() == State::bootstrapped);
}

TEST_CASE("only a node that bootstrapped a serving cluster verifies claims") {
  for (const BootstrapRecord& record : {first_of_peers, later_node}) {
    BootstrapMachine machine = start(record);
    CHECK(machine.on_claim(older.cluster, voters(1)) == Action::none);
    CHECK(machine.on_claim_verified(older, voters(1)) == Action::none);
  }
  const BootstrapMachine machine = start(first_node);
  CHECK(machine.on_claim(older.cluster, voters(0)) == Action::none);
  CHECK(machine.on_claim(older.cluster, voters(1)) == Action::verify_claim);
  CHECK(machine.on_claim(newer.cluster, voters(1)) == Action::verify_claim);
  CHECK(machine.on_claim(older.cluster, voters(2)) == Action::verify_claim);
  CHECK(machine.on_claim(newer.cluster, voters(2)) == Action::none);
}

TEST_CASE("a single node without writes returns to the cluster that claims it") {
  BootstrapMachine machine = start(first_node);
  CHECK(rejection(machine, Access::linearizable_read, voters(1)).empty());
  CHECK(machine.on_claim_verified(older, voters(1)) == Action::leave);
  CHECK(machine.state() == State::leaving);
  CHECK(machine.destination().value().cluster == older.cluster);
}

TEST_CASE("a rejected write does not keep a node from returning to its cluster") {
  BootstrapMachine machine = start(first_of_peers);
  CHECK_FALSE(rejection(machine, Access::write, voters(1)).empty());
  machine.on_tick(voters(3));
  CHECK(machine.on_claim_verified(older, voters(1)) == Action::leave);
}

TEST_CASE("a claimed node that has accepted writes exits") {
  BootstrapMachine running = start(first_node);
  running.on_members_changed(1);
  CHECK(rejection(running, Access::write, voters(1)).empty());
  running.on_members_changed(2);
  BootstrapMachine restarted = start({.bootstrapped_here = true, .accepted_writes = true});
  for (BootstrapMachine* machine : {&running, &restarted}) {
    CHECK_FALSE(machine->inspects_requests());
    CHECK(machine->on_claim_verified(older, voters(1)) == Action::exit);
    CHECK(machine->state() == State::conflict);
    CHECK_FALSE(machine->destination());
  }
}

TEST_CASE("a claimed node whose cluster has shrunk to one member keeps its data and exits") {
  BootstrapMachine running = start(first_node);
  running.on_members_changed(2);
  running.on_members_changed(1);
  BootstrapMachine restarted = start({.bootstrapped_here = true, .had_other_members = true});
  for (BootstrapMachine* machine : {&running, &restarted}) {
    CHECK(machine->on_claim_verified(older, voters(1)) == Action::exit);
    CHECK_FALSE(machine->destination());
  }
}

TEST_CASE("a claimed node with other members exits only for an older, larger cluster") {
  BootstrapMachine machine = start(first_node);
  machine.on_members_changed(2);
  CHECK_FALSE(machine.inspects_requests());
  CHECK(machine.on_claim_verified(newer, voters(2)) == Action::none);
  CHECK(machine.on_claim_verified(older, voters(3)) == Action::none);
  CHECK(machine.state() == State::bootstrapped);
  CHECK(machine.on_claim_verified(older, voters(2)) == Action::exit);
  CHECK(machine.state() == State::conflict);
}

TEST_CASE("a node rejoins its own cluster after a lasting, confirmed divergence") {
  for (const BootstrapRecord& record : {first_of_peers, first_node, later_node}) {
    BootstrapMachine machine = start(record);
    CHECK(machine.on_divergence_sample(true, true) == Action::none);
    CHECK(machine.on_divergence_sample(true, false) == Action::none);
    CHECK(machine.on_divergence_sample(true, true) == Action::verify_divergence);
    CHECK(machine.on_divergence_verified(own) == Action::leave);
    CHECK(machine.state() == State::leaving);
    CHECK(machine.destination().value().cluster == own.cluster);
  }
}

TEST_CASE("a divergence that ends is ignored") {
  BootstrapMachine machine = start(later_node);
  machine.on_divergence_sample(true, true);
  CHECK(machine.on_divergence_sample(false, true) == Action::none);
  CHECK(machine.on_divergence_verified(own) == Action::none);
  CHECK(machine.on_divergence_sample(true, true) == Action::none);
  CHECK(machine.state() == State::joined);
}

TEST_CASE("a node that is leaving serves only local requests") {
  BootstrapMachine machine = start(first_node);
  machine.on_claim_verified(older, voters(1));
  CHECK(rejection(machine, Access::local, voters(1)).empty());
  for (const Access access : {Access::linearizable_read, Access::write}) {
    CHECK(rejection(machine, access, voters(1)) ==
          "this node is rejoining cluster a; retry the request");
  }
}

TEST_CASE("no input changes the final bootstrap states") {
  for (const std::size_t members : {1U, 2U}) {
    BootstrapMachine machine = start(first_of_peers);
    machine.on_tick(voters(3));
    machine.on_claim_verified(older, voters(members));
    machine.on_divergence_sample(true, true);
    CHECK(machine.on_tick(voters(3)) == Action::none);
    CHECK(machine.on_better_cluster(newer, 1, voters(1)) == Action::none);
    CHECK(machine.on_claim(newer.cluster, voters(1)) == Action::none);
    CHECK(machine.on_claim_verified(newer, voters(1)) == Action::none);
    CHECK(machine.on_divergence_sample(true, true) == Action::none);
    CHECK(machine.on_divergence_verified(own) == Action::none);
    CHECK(machine.state() == (members == 1 ? State::leaving : State::conflict));
  }
}

}  // namespace graftd::bootstrap_machine_test
