#include "core/formation/formation.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

// The simulator (test/simulation/simulator/formation) tests the rules. These are the cases that it
// does not reach.

namespace graftd::formation {
namespace {

using namespace std::chrono_literals;

// Returns one member for each letter of `names`.
std::vector<UnstartedMember> listed(const std::string& names) {
  std::vector<UnstartedMember> members;
  for (const char letter : names) {
    const std::string name(1, letter);
    members.push_back({name, {"http://" + name + ":2380"}});
  }
  return members;
}

Settings settings_of(const std::string& name, const std::string& names) {
  return {.name = {name},
          .peer_address = name + ":2380",
          .members = listed(names),
          .listed_as = name,
          .join_timeout = 8s,
          .listen_addresses = {name + ":2380"}};
}

Record restored_with(const std::string& names) {
  return {.stage = Record::Stage::restored,
          .lineage = {.backup_id = 7},
          .backup_members = listed(names)};
}

const View restored_view{.cluster = {"restored"}, .storage_id = {1}, .has_data = true};

Rule decide_after_listening(Formation& formation,
                            const std::vector<Report>& reports,
                            const View& view = {}) {
  formation.begin_survey(Instant(1s), {});
  formation.begin_survey(Instant(2s), {});
  return formation.decide(Instant(2s), view, reports).rule;
}

}  // namespace

TEST_CASE("a record with any changed or missing byte is rejected") {
  Record record = restored_with("abc");
  record.lineage.forced_from = {{"old"}};
  record.lineage.admitted = {"d"};
  const std::string bytes = encode_record(record);
  CHECK(decode_record(bytes) == record);
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    std::string damaged = bytes;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    CHECK_FALSE(decode_record(damaged).has_value());
    CHECK_FALSE(decode_record(bytes.substr(0, i)).has_value());
  }
}

TEST_CASE("the log of a voter that has been removed leads to the member with the latest writes") {
  const auto view_of = [](std::uint64_t id, std::uint64_t last_index, const std::string& names) {
    EtcdLog log{.source_id = 7, .member_id = id, .last_term = {2}, .last_index = {last_index}};
    log.is_convertible = true;
    for (const UnstartedMember& member : listed(names)) {
      log.members[static_cast<std::uint64_t>(member.name[0])] = member;
    }
    return View{.etcd = log};
  };
  const View own = view_of('a', 20, "ab");
  Report removed = Formation(settings_of("b", "ab"), {}).report(view_of('b', 22, "ac"));
  removed.candidate = "a";
  Formation formation(settings_of("a", "ab"), {});
  formation.begin_survey(Instant(1s), own);
  CHECK(formation.decide(Instant(1s), own, {removed}).members == std::vector<std::string>{"c"});
  CHECK(formation.begin_survey(Instant(2s), own).endpoints ==
        std::vector<Endpoint>{{"b:2380"}, {"c:2380"}});
}

TEST_CASE("the checkpoint of an etcd member is compared with earlier and later states") {
  const EtcdHistory history{.revisions = {{{20}, {6}}, {{22}, {7}}, {{24}, {8}}},
                            .last_index = {23},
                            .first_revision = {5},
                            .digests = {{50}, {60}, {70}, {80}}};
  CHECK(history.matches({{10}, {5}, {50}}) == true);
  CHECK(history.matches({{21}, {6}, {60}}) == true);
  CHECK(history.matches({{23}, {7}, {70}}) == true);
  CHECK(history.matches({{10}, {5}, {51}}) == false);   // Other keys.
  CHECK(history.matches({{22}, {6}, {60}}) == false);   // An earlier revision at the same index.
  CHECK(history.matches({{20}, {2}, {20}}) == false);   // The same, although it is compacted.
  CHECK(history.matches({{19}, {99}, {70}}) == false);  // A later revision at an earlier index.
  CHECK(history.matches({{10}, {4}, {40}}) == std::nullopt);  // Compacted.
  CHECK(history.matches({{24}, {8}, {81}}) == std::nullopt);  // Beyond the log.
}

TEST_CASE("voters that have not learned of the latest commits do not count as differing") {
  const auto log_of = [](std::uint64_t id, std::uint64_t commit, std::uint64_t last) {
    EtcdLog log{.source_id = 7, .member_id = id, .last_term = {2}, .last_index = {last}};
    log.checkpoint.index = log.commit_index = {commit};
    log.is_convertible = true;
    for (const UnstartedMember& member : listed("abc")) {
      log.members[static_cast<std::uint64_t>(member.name[0])] = member;
    }
    return log;
  };
  const auto decide = [&](std::uint64_t last_index_of_others) {
    const View own{.etcd = log_of('a', 20, 21)};
    const std::vector<Report> reports = {
        {.node = {"b"}, .etcd = log_of('b', 10, last_index_of_others), .matching = {"c"}},
        {.node = {"c"}, .etcd = log_of('c', 10, last_index_of_others), .matching = {"b"}}};
    Formation formation(settings_of("a", "abc"), {});
    formation.begin_survey(Instant(1s), own);
    formation.decide(Instant(1s), own, reports);
    return formation.decide(Instant(3s), own, reports).rule;
  };
  CHECK(decide(20) == Rule::await_conversion);
  CHECK(decide(19) == Rule::differing_members);  // No majority has what `a` has applied.
}

TEST_CASE("a name replaces a registered IP address only after a peer has reached it") {
  const Member self{.raft_address = "10.0.0.1:2380", .storage_id = {1}};
  View view{.cluster = {"c"},
            .storage_id = {1},
            .configuration = {.members = {{{"a"}, self},
                                          {{"b"}, {.raft_address = "b:2380", .storage_id = {2}}}}},
            .has_data = true};
  Settings settings = settings_of("a", "ab");
  settings.listen_addresses.insert(self.raft_address);
  settings.follows_address = true;
  Formation formation(settings, {});
  REQUIRE(formation.decide({}, view, {}).rule == Rule::run);
  CHECK_FALSE(formation.is_moving(self));
  view.is_running = view.has_leader = true;
  formation.on_query(view, {.address = formation.begin_survey({}, view).query.call_back});
  CHECK(formation.is_moving(self));
}

TEST_CASE("a member with its registered name takes part unless another process answers as it") {
  const View view{
      .cluster = {"c"},
      .storage_id = {1},
      .configuration = {.members = {{{"a"}, {.raft_address = "a:2380", .storage_id = {1}}},
                                    {{"b"}, {.raft_address = "b:2380", .storage_id = {2}}}}},
      .has_data = true};
  Settings settings = settings_of("a", "ab");
  settings.listen_addresses = {"10.0.0.9:2380"};
  Formation formation(settings, {});
  const auto probe = [&](const std::vector<Report>& reports) {
    formation.begin_survey({}, view);
    return formation.decide({}, view, reports).rule;
  };
  REQUIRE(probe({}) == Rule::unreached);  // The first survey is too short to count.
  Report answer{.node = {"a"}, .endpoint = {"a:2380"}};
  SUBCASE("nobody answers") { CHECK(probe({}) == Rule::run); }
  SUBCASE("another member has the old IP address") {
    answer.node = {"b"};
    answer.stored_cluster = view.cluster;
    CHECK(probe({answer}) == Rule::run);
  }
  SUBCASE("a namesake in another cluster has it") {
    answer.stored_cluster = {"other"};
    CHECK(probe({answer}) == Rule::run);
  }
  SUBCASE("the original is starting, and then runs") {
    CHECK(probe({answer}) == Rule::unreached);
    answer.stored_cluster = view.cluster;
    CHECK(probe({answer}) == Rule::unreached);
    answer.cluster = view.cluster;
    answer.storage_id = view.storage_id;
    CHECK(probe({answer}) == Rule::clone);
  }
}

TEST_CASE("a member moves again if its move was overwritten by another configuration") {
  const auto registered_at = [](const std::string& address) {
    return Configuration{.members = {{{"a"}, {.raft_address = address, .storage_id = {1}}},
                                     {{"b"}, {.raft_address = "b:2380", .storage_id = {2}}}}};
  };
  const View view{.cluster = {"c"},
                  .storage_id = {1},
                  .configuration = registered_at("a:2380"),
                  .has_data = true,
                  .configuration_index = {9}};
  Report other{.node = {"b"}, .cluster = view.cluster, .endpoint = {"b:2380"}};
  other.configuration = registered_at("old:2380");
  other.configuration_index = view.configuration_index;
  other.is_committed = true;
  Settings settings = settings_of("a", "ab");
  settings.moved_from = "old:2380";
  Formation formation(settings, {});
  const auto decide_at = [&](Duration time) {
    formation.begin_survey(Instant(time), view);
    return formation.decide(Instant(time), view, {other}).rule;
  };
  CHECK(decide_at(1s) == Rule::unreached);  // The original may still run at the old address.
  CHECK(decide_at(2s) == Rule::suspect);
  CHECK(decide_at(4s) == Rule::move);
}

TEST_CASE("a converter that gives way to another cluster keeps asking that cluster") {
  EtcdLog log{.source_id = 7, .member_id = 1, .members = {{1, listed("a").front()}}};
  Report forced{.node = {"c"}, .cluster = {"forced"}, .endpoint = {"c:2380"}};
  forced.lineage.backup_id = log.source_id;
  forced.configuration.members = {{{"c"}, {.raft_address = "c:2380"}}};
  forced.is_established = true;
  Formation formation(settings_of("a", "abc"),
                      {.stage = Record::Stage::converted, .lineage = {.backup_id = log.source_id}});
  const Member voter{.role = MemberRole::voter};
  const View converted{.cluster = {"late"},
                       .storage_id = {1},
                       .configuration = {.members = {{{"a"}, voter}, {{"b"}, voter}}},
                       .has_data = true,
                       .may_have_writes = false};
  REQUIRE(decide_after_listening(formation, {forced}, converted) == Rule::leave_forming);
  CHECK(std::ranges::count(formation.begin_survey(Instant(3s), {.etcd = log}).endpoints,
                           forced.endpoint) == 1);
}

TEST_CASE("a force is ignored while a majority of the voters is electing a leader") {
  View member{.cluster = {"old"}, .storage_id = {1}, .has_data = true};
  for (const char* name : {"a", "b", "c"}) {
    member.configuration.members[{name}].role = MemberRole::voter;
  }
  const auto running = [](const std::string& name) {
    return Report{
        .node = {name}, .cluster = {"old"}, .is_established = true, .endpoint = {name + ":2380"}};
  };
  const auto decide = [&](const std::vector<Report>& reports) {
    Settings settings = settings_of("a", "abc");
    settings.force = true;
    Formation formation(settings, {});
    return decide_after_listening(formation, reports, member);
  };
  CHECK(decide({running("b"), running("c")}) == Rule::ignore_force);
  CHECK(decide({running("b"), running("b")}) == Rule::force);
}

TEST_CASE("a force is refused beside members that know of a rolled-back majority") {
  View member{.cluster = {"old"}, .storage_id = {1}, .has_data = true};
  for (const char* name : {"a", "b", "c"}) {
    member.configuration.members[{name}].role = MemberRole::voter;
  }
  std::vector<Report> others;
  for (const std::string name : {"b", "c"}) {
    others.push_back({.node = {name},
                      .cluster = {"old"},
                      .configuration = member.configuration,
                      .is_established = true,
                      .endpoint = {name + ":2380"}});
  }
  const auto decide = [&] {
    Settings settings = settings_of("a", "abc");
    settings.force = true;
    Formation formation(settings, {});
    return decide_after_listening(formation, others, member);
  };
  others[0].is_rolled_back = true;
  REQUIRE(decide() == Rule::ignore_force);
  SUBCASE("both others know of their own rollback") { others[1].is_rolled_back = true; }
  SUBCASE("an intact member has found both") { others[1].is_majority_rolled_back = true; }
  SUBCASE("this member's disk has lost fsynced writes too") { member.is_rolled_back = true; }
  CHECK(decide() == Rule::rolled_back_majority);
}

TEST_CASE("of two members with equal logs that are forced at once, only one goes ahead") {
  const View member{.cluster = {"old"}, .storage_id = {1}, .has_data = true};
  const auto make_forced = [](const std::string& name) {
    Settings settings = settings_of(name, "abc");
    settings.force = true;
    return Formation(settings, {});
  };
  const auto decide = [&](const std::string& name, const std::string& other) {
    Formation formation = make_forced(name);
    Report report = decode_report(encode_report(make_forced(other).report(member))).value();
    report.endpoint = {other + ":2380"};
    return decide_after_listening(formation, {report}, member);
  };
  CHECK(decide("a", "b") == Rule::force);
  CHECK(decide("b", "a") == Rule::await_log);
}

TEST_CASE("a report has what its node knows of rollbacks, unless that node runs 0.3.0") {
  std::string body =
      encode_report({.node = {"a"}, .is_rolled_back = true, .is_majority_rolled_back = true});
  CHECK(decode_report(body).value().is_rolled_back);
  CHECK(decode_report(body).value().is_majority_rolled_back);
  body.resize(body.size() - 2);
  CHECK_FALSE(decode_report(body).value().is_majority_rolled_back);
}

TEST_CASE("a report does not reveal the hash key") {
  const Report report{
      .node = {"a"}, .cluster = {"new"}, .configuration = {.members = {}, .hash_key = {1, 2}}};
  const Report decoded = decode_report(encode_report(report)).value();
  CHECK(decoded.configuration.hash_key == HashKey{});
}

TEST_CASE("a node that responds at several addresses counts once toward the majority") {
  const auto supporter = [](const std::string& name) {
    Report report = Formation(settings_of(name, "abcde"), {}).report({});
    report.candidate = "a";
    report.endpoint = {name + ":2380"};
    return report;
  };
  Formation formation(settings_of("a", "abcde"), {});
  CHECK(decide_after_listening(formation, {supporter("b"), supporter("b")}) ==
        Rule::await_majority);
  CHECK(decide_after_listening(formation, {supporter("b"), supporter("c")}) == Rule::create);
}

TEST_CASE(
    "a new member cannot create a cluster if its list has a majority of the backup's members") {
  CHECK_FALSE(Formation(settings_of("d", "abdef"), restored_with("abc")).report({}).can_create);
  CHECK(Formation(settings_of("d", "adefg"), restored_with("abc")).report({}).can_create);
}

TEST_CASE("a cluster forced from a backup admits the copies that the backup or its list names") {
  Settings settings = settings_of("a", "ad");
  settings.force = true;
  Formation formation(settings, restored_with("abc"));
  formation.begin_survey(Instant(1s), restored_view);
  formation.begin_survey(Instant(2s), restored_view);
  REQUIRE(formation.decide({}, restored_view, {}).rule == Rule::force);
  REQUIRE(formation.decide({}, {.cluster = {"forced"}, .has_data = true}, {}).rule == Rule::run);
  const auto admits = [&](const std::string& name, std::uint64_t backup_id) {
    return formation.admits(
        {}, {.join = kv::JoinRequest{.id = {name}}, .backup_id = backup_id}, true);
  };
  CHECK(admits("b", 7));
  CHECK(admits("d", 7));
  CHECK_FALSE(admits("d", 0));
  CHECK_FALSE(admits("e", 7));
}

TEST_CASE("a node does not support a candidate that was restored from another backup") {
  Record other_backup = restored_with("");
  other_backup.lineage.backup_id = 8;
  Report lowest = Formation(settings_of("a", "abc"), other_backup).report({});
  lowest.endpoint = {"a:2380"};
  Formation formation(settings_of("b", "abc"), restored_with(""));
  REQUIRE(decide_after_listening(formation, {lowest}) == Rule::await_majority);
  CHECK(formation.report({}).candidate == "b");
}

TEST_CASE("a member does not exit because of one report that omits it") {
  const View leaderless{.cluster = {"c"}, .storage_id = {1}, .has_data = true, .is_running = true};
  const Report omitting{.node = {"b"},
                        .cluster = {"c"},
                        .is_committed = true,
                        .is_current = true,
                        .endpoint = {"b:2380"}};
  Formation formation(settings_of("a", "abc"), {.has_seen_cluster = true});
  REQUIRE(formation.decide({}, {.cluster = {"c"}, .storage_id = {1}, .has_data = true}, {}).rule ==
          Rule::run);
  CHECK(formation.decide(Instant(1s), leaderless, {omitting}).rule == Rule::suspect);
  CHECK(formation.decide(Instant(2s), leaderless, {}).rule == Rule::stay);
  CHECK(formation.decide(Instant(3s), leaderless, {omitting}).rule == Rule::suspect);
  CHECK(formation.decide(Instant(5s), leaderless, {omitting}).rule == Rule::removed);
}

TEST_CASE("a rejoined first node that restarts while it replays the log is not an old copy") {
  const auto with_storage = [](std::uint64_t id) {
    return Configuration{
        .members = {
            {{"a"}, {.role = MemberRole::voter, .raft_address = "a:2380", .storage_id = {id}}},
            {{"b"}, {.role = MemberRole::learner}}}};
  };
  const View replaying{.cluster = {"c"},
                       .storage_id = {2},
                       .configuration = with_storage(1),
                       .has_data = true,
                       .last_index = {2}};
  const Report member{.node = {"b"},
                      .cluster = {"c"},
                      .configuration = with_storage(2),
                      .configuration_index = {9},
                      .is_committed = true,
                      .is_current = true,
                      .endpoint = {"b:2380"}};
  Formation formation(settings_of("a", "abc"), {.has_seen_cluster = true});
  CHECK(formation.decide({}, replaying, {member}).rule == Rule::run);
}

TEST_CASE("an interrupted force has no effect once the flag is removed") {
  const View member{.cluster = {"old"}, .storage_id = {1}, .has_data = true};
  Settings settings = settings_of("a", "abc");
  settings.force = true;
  Formation interrupted(settings, {});
  REQUIRE(decide_after_listening(interrupted, {}, member) == Rule::force);
  Formation repeated(settings, interrupted.record());
  CHECK(decide_after_listening(repeated, {}, member) == Rule::force);
  settings.force = false;
  Formation restarted(settings, interrupted.record());
  CHECK(restarted.decide({}, member, {}).rule == Rule::run);
  CHECK(restarted.record() == Record{});
}

TEST_CASE("a majority creates no cluster while a listed node is loading its store") {
  Report supporter = Formation(settings_of("c", "abc"), {}).report({});
  supporter.candidate = "b";
  supporter.endpoint = {"c:2380"};
  Formation formation(settings_of("b", "abc"), {});
  const Report loading{.node = {}, .is_starting = true, .endpoint = {"a:2380"}};
  CHECK(decide_after_listening(formation, {supporter, loading}) == Rule::await_rival);
  CHECK(decide_after_listening(formation, {supporter}) == Rule::create);
}

}  // namespace graftd::formation
