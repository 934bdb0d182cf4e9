#include "cmd/node/cluster/formation_messages.hpp"

#include "core/base/random.hpp"

#include <doctest/doctest.h>

#include <set>
#include <string>

// Formats every message about a decision of core/formation. Their patterns are parsed at run time.

using namespace graftd;

namespace {

// Explains `rule` in a random situation.
node::Explanation explain_at_random(formation::Rule rule, Random& random) {
  const auto toss = [&] { return random.next() % 2 == 0; };
  node::Options options;
  options.id = {"self"};
  options.raft_advertised = {"own", 1};
  options.force_new_cluster = toss();
  options.may_create_cluster = toss();
  options.join.resize(toss() ? 1 : 0);
  options.policy.joins_freely = toss();
  formation::Record record;
  record.has_seen_cluster = toss();
  record.lineage.backup_id = toss() ? 1 : 0;
  formation::View view;
  view.has_data = toss();
  view.is_running = toss();
  formation::Decision decision{rule};
  decision.members.resize(toss() ? 1 : 0, "missing");
  formation::Report& peer = decision.evidence;
  peer.node = {toss() ? "peer" : ""};
  peer.endpoint.address = toss() ? "own:1" : "other:1";
  peer.is_starting = toss();
  peer.can_create = toss();
  peer.is_current = toss();
  peer.configuration.members[{toss() ? "self" : "other"}] = {};
  for (std::optional<formation::EtcdLog>* log : {&view.etcd, &peer.etcd}) {
    if (toss()) {
      *log = {.source_id = 1, .members = {{1, {}}, {2, {}}, {3, {}}}, .is_convertible = toss()};
    }
  }
  return node::explain(decision, view, record, options, "");
}

}  // namespace

TEST_CASE("every message about a decision of formation can be formatted") {
  Random random(1);
  for (std::size_t number = 0; number < formation::rule_count; ++number) {
    const auto rule = static_cast<formation::Rule>(number);
    CAPTURE(formation::info_of(rule).name);
    std::set<std::string> details;
    for (int i = 0; i < 500; ++i) {
      const node::Explanation explanation = explain_at_random(rule, random);
      if (formation::info_of(rule).action == formation::Action::exit) {
        REQUIRE_FALSE(explanation.message.empty());
      }
      details.insert(explanation.detail);
    }
    for (const std::string& detail : details) {
      CHECK(detail.find_first_of("{}") == std::string::npos);
    }
  }
}
