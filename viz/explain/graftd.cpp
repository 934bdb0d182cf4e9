#include "viz/explain/graftd.hpp"

#include "viz/scanner.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::viz::foreign {

namespace {

using WhyTaken = story::RoleTaken::Why;

Key node(std::string_view name, Names& names) { return names.key(Names::Kind::id, name); }

// Parses a field such as "node0,node1,node2".
std::vector<Key> nodes_in(std::string_view list, Names& names) {
  std::vector<Key> nodes;
  while (!list.empty()) {
    const std::size_t end = std::min(list.find(','), list.size());
    nodes.push_back(node(list.substr(0, end), names));
    list.remove_prefix(std::min(end + 1, list.size()));
  }
  return nodes;
}

// Records that there is no leader. `before` is the leader of the previous term, or 0 if unknown.
void add_loss(Key before, std::uint64_t term, std::string_view for_how_long, Told& told) {
  Fact& fact = told.add(What::follows, 0, term > 0 ? term - 1 : 0);
  fact.a = before;
  fact.when.from_us = -read_duration(for_how_long).value_or(0);
  // Short periods without a leader are not logged (cmd/nodelog/operator_log.cpp).
  fact.choice = choice_of(for_how_long.empty() ? Following::late : Following::begins);
}

// Reads "elected leader" and "following leader".
void read_leader(Key leader, Fields& fields, Names& names, Told& told) {
  const std::uint64_t term = Words(fields["term"]).number().value_or(0);
  const bool is_transfer = fields["reason"] == "transfer";
  told.add(What::serves);
  if (fields.has("previous_leader")) {
    const Key before = node(fields["previous_leader"], names);
    add_loss(before, term, fields["leaderless_for"], told);
    if (is_transfer) {
      told.facts.back().choice = choice_of(Following::begins);
      told.add(What::told_to_stand, before);
    }
  }
  if (leader == told.own) {
    told.add(What::role, 0, term).choice = choice_of(story::Role::candidate);
    for (const Key voter : nodes_in(fields["voted_by"], names)) {
      told.add(What::got_vote, voter, term);
    }
    told.add(What::role, 0, term).choice = choice_of(story::Role::leader);
  }
  told.add(What::follows, leader, term);
}

// Reads "stepped down as leader".
void read_loss_of_leadership(Fields& fields, Names& names, Told& told) {
  constexpr std::array<std::pair<std::string_view, WhyTaken>, 4> reasons = {{
      {"quorum-lost", WhyTaken::no_majority},
      {"disk-stalled", WhyTaken::disk},
      {"removed", WhyTaken::removed},
      {"higher-term", WhyTaken::higher_term},
  }};
  const std::string_view why = fields["reason"];
  if (why == "transfer") {
    told.add(What::transfer, node(fields["successor"], names)).choice =
        choice_of(story::Transfer::Phase::done);
  }
  for (const auto& [name, reason] : reasons) {
    if (why == name) {
      told.add(What::no_majority).choice = choice_of(reason);
    }
  }
  told.add(What::role).choice = choice_of(story::Role::follower);
  const bool is_order = why == "transfer" || why == "removed";
  told.add(What::follows).choice = choice_of(is_order ? Following::begins : Following::late);
}

// Classifies the `error` field of a lost connection, which quotes the operating system.
story::Connection::Loss graftd_connection_loss(std::string_view error) {
  using Loss = story::Connection::Loss;
  const bool is_silent = error.find("timed out") != nowhere ||
                         error.find("unreachable") != nowhere ||
                         error.find("No route") != nowhere || error.find("silent") != nowhere;
  return error.find("Connection refused") != nowhere ? Loss::refused
         : is_silent                                 ? Loss::silence
                                                     : Loss::other;
}

// A loss is logged after it has lasted for a second, which a node checks once a second.
void read_lost(Key peer, story::Connection::Loss loss, Told& told) {
  Fact& fact = told.add(What::connection, peer);
  fact.choice = choice_of(loss);
  fact.awake = true;
  fact.when = {-2 * us_per_s, -us_per_s};
}

// Reads "member added", "member promoted" and "member removed".
void read_member(What what, Fields& fields, Names& names, Told& told) {
  told.add(what, node(fields["member"], names)).a = fields["role"] == "learner" ? 1 : 0;
  if (fields.has("voters")) {
    Fact& fact = told.add(What::voters);
    fact.text = text_of_keys(nodes_in(fields["voters"], names));
    fact.b = 1;
  }
}

// A start has two lines when there is no data yet.
void read_first_start(bool founds, Told& told) {
  told.begins = true;
  Fact& fact = told.add(What::began);
  fact.a = 2;
  fact.choice = choice_of(Past::none);
  if (founds) {
    told.add(What::voters).text = text_of_keys({told.own});
  }
}

}  // namespace

void read_graftd(Line& line, Names& names, Told& told) {
  told.own = node(line.speaker, names);
  const std::string_view message = line.message;
  Fields& fields = line.fields;
  if (message == "started graftd") {
    told.begins = true;
    told.version = fields["version"];
    Fact& fact = told.add(What::began);
    fact.a = 1;
    fact.choice = choice_of(Past::some);
  } else if (message == "bootstrapping cluster from -peers") {
    read_first_start(true, told);
  } else if (message == "looking for a cluster to join") {
    read_first_start(false, told);
  } else if (message == "no leader; writes are unavailable on this node") {
    add_loss(0, 0, fields["duration"], told);
  } else if (message == "shutting down") {
    told.add(What::ended).choice = choice_of(story::Ended::Why::asked);
  } else if (message == "stopped" && fields["exit_code"] != "0") {
    Fact& fact = told.add(What::ended);
    fact.choice = choice_of(story::Ended::Why::failed);
    fact.text = "exit code " + std::string(fields["exit_code"]);
  } else if (message == "elected leader") {
    read_leader(told.own, fields, names, told);
  } else if (message == "following leader") {
    read_leader(node(fields["leader"], names), fields, names, told);
  } else if (message == "stepped down as leader") {
    read_loss_of_leadership(fields, names, told);
  } else if (message == "lost connection to peer") {
    read_lost(node(fields["peer"], names), graftd_connection_loss(fields["error"]), told);
  } else if (message == "peer is connected but not responding") {
    read_lost(node(fields["peer"], names), story::Connection::Loss::silence, told);
  } else if (message == "peer is reachable again" || message == "connected to peer") {
    told.add(What::connected, node(fields["peer"], names));
  } else if (message == "member added") {
    read_member(What::added, fields, names, told);
  } else if (message == "member promoted") {
    read_member(What::promoted, fields, names, told);
  } else if (message == "member removed") {
    read_member(What::removed, fields, names, told);
  }
}

}  // namespace graftd::viz::foreign
