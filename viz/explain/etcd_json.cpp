#include "viz/explain/etcd.hpp"
#include "viz/scanner.hpp"

#include <string>
#include <string_view>
#include <unordered_map>

namespace graftd::viz::foreign {

namespace {

using Phase = story::Transfer::Phase;
using Why = story::Ended::Why;

std::int64_t duration_in(std::string_view text) { return read_duration(text).value_or(0); }

// "node0=http://127.0.0.1:2380,node1=http://..." also names members whose log is missing.
void learn_cluster(std::string_view list, Names& names) {
  while (!list.empty()) {
    const std::string_view one = list.substr(0, list.find(','));
    list.remove_prefix(std::min(one.size() + 1, list.size()));
    const std::size_t equals = one.find('=');
    if (equals != std::string_view::npos) {
      names.call(names.key(Names::Kind::address, one.substr(equals + 1)),
                 Names::Rank::name,
                 one.substr(0, equals));
    }
  }
}

void read_start(Fields& fields, Names& names, Told& told) {
  told.begins = true;
  told.program = "etcd";
  told.version = fields["etcd-version"];
  told.name = fields["name"];
  const std::string_view initialized = fields["member-initialized"];
  Fact& fact = told.add(What::began);
  fact.a = 1;
  fact.choice = choice_of(initialized == "true"    ? Past::some
                          : initialized == "false" ? Past::none
                                                   : Past::unknown);
  learn_cluster(fields["initial-cluster"], names);
}

void read_published(Fields& fields, Names&, Told& told) {
  told.name = between(fields["local-member-attributes"], "{Name:", " ClientURLs:");
  told.add(What::serves);
}

void read_lost_stream(Fields& fields, Names& names, Told& told) {
  add_loss(fields["remote-peer-id"], fields["error"], names, told);
}

void read_inactive(Fields& fields, Names& names, Told& told) {
  add_loss(fields["peer-id"], fields["error"], names, told);
}

void read_active(Fields& fields, Names& names, Told& told) {
  told.add(What::connected, id_key(names, fields["peer-id"]));
}

void read_probe(Fields& fields, Names& names, Told& told) {
  const std::string_view peer = fields["remote-peer-id"];
  add_probe(peer.empty() ? fields["remote-member-id"] : peer, fields["error"], names, told);
}

void read_drift(Fields& fields, Names& names, Told& told) {
  add_slow(What::clock_ahead,
           id_key(names, fields["remote-peer-id"]),
           duration_in(fields["clock-drift"]),
           0,
           told);
}

void read_slow_sync(Fields& fields, Names&, Told& told) {
  const std::int64_t took_us = duration_in(fields["took"]);
  add_slow(What::slow_disk, 0, took_us, took_us, told);
}

// It was allowed two intervals, and exceeded them by so much.
void read_late_heartbeat(Fields& fields, Names& names, Told& told) {
  const std::int64_t late_us = duration_in(fields["exceeded-duration"]);
  const std::int64_t interval_us = duration_in(fields["heartbeat-interval"]);
  add_slow(
      What::late_heartbeat, id_key(names, fields["to"]), late_us, late_us + 2 * interval_us, told);
}

void read_added(Fields& fields, Names& names, Told& told) {
  const Key member = id_key(names, fields["added-peer-id"]);
  std::string_view urls = fields["added-peer-peer-urls"];
  urls.remove_prefix(std::min(urls.find_first_not_of("[\""), urls.size()));
  names.same(member, names.key(Names::Kind::address, urls));
  told.add(What::added, member).a = fields["added-peer-is-learner"] == "true" ? 1 : 0;
}

void read_removed(Fields& fields, Names& names, Told& told) {
  told.add(What::removed, id_key(names, fields["removed-remote-peer-id"]));
}

void read_promoted(Fields& fields, Names& names, Told& told) {
  told.add(What::promoted, id_key(names, fields["promoted-member-id"]));
}

void read_transfer(Fields& fields, Names& names, Told& told, Phase phase) {
  const std::string_view to = fields["transferee-member-id"];
  told.add(What::transfer, id_key(names, to.empty() ? fields["new-leader-member-id"] : to)).choice =
      choice_of(phase);
}

void read_snapshot(Fields& fields, Names& names, Told& told) {
  const std::int64_t took_us = duration_in(fields["download-took"]);
  Fact& fact = told.add(What::caught_up, id_key(names, fields["remote-snapshot-sender-id"]));
  fact.a = Words(fields["incoming-snapshot-size-bytes"]).number().value_or(0);
  fact.b = static_cast<std::uint64_t>(std::max<std::int64_t>(took_us, 0));
  fact.when.from_us = -std::max<std::int64_t>(took_us, 0);
}

void read_alarm(Fields& fields, Names& names, Told& told, bool begins) {
  if (fields["alarm"] == "NOSPACE") {
    told.add(What::full, id_key(names, fields["from"])).a = begins ? 1 : 0;
  }
}

void read_hashes(Fields&, Names&, Told& told) {
  told.add(What::rule_broken).text = "the data of two members differ";
}

void read_server_error(Fields& fields, Names&, Told& told) { add_failure(fields["error"], told); }

using Read = void (*)(Fields&, Names&, Told&);

const std::unordered_map<std::string_view, Read>& json_readers() {
  static const std::unordered_map<std::string_view, Read> all = {
      {"starting an etcd server", read_start},
      {"starting local member",
       [](Fields&, Names&, Told& told) { told.add(What::began).choice = choice_of(Past::none); }},
      {"restarting local member",
       [](Fields&, Names&, Told& told) { told.add(What::began).choice = choice_of(Past::some); }},
      {"published local member to cluster through raft", read_published},
      {"received signal; shutting down",
       [](Fields&, Names&, Told& told) { told.add(What::ended).choice = choice_of(Why::asked); }},
      {"lost TCP streaming connection with remote peer", read_lost_stream},
      {"peer became inactive (message send to peer failed)", read_inactive},
      {"peer became active", read_active},
      {"prober detected unhealthy status", read_probe},
      {"failed to reach the peer URL", read_probe},
      {"prober found high clock drift", read_drift},
      {"slow fdatasync", read_slow_sync},
      {"leader failed to send out heartbeat on time; took too long, leader is overloaded likely "
       "from slow disk",
       read_late_heartbeat},
      {"added member", read_added},
      {"removed member", read_removed},
      {"promote member", read_promoted},
      {"leadership transfer starting",
       [](Fields& fields, Names& names, Told& told) {
         read_transfer(fields, names, told, Phase::begun);
       }},
      {"leadership transfer finished",
       [](Fields& fields, Names& names, Told& told) {
         read_transfer(fields, names, told, Phase::done);
       }},
      {"leadership transfer failed",
       [](Fields& fields, Names& names, Told& told) {
         read_transfer(fields, names, told, Phase::failed);
       }},
      {"received and saved database snapshot", read_snapshot},
      {"alarm raised",
       [](Fields& fields, Names& names, Told& told) { read_alarm(fields, names, told, true); }},
      {"alarm disarmed",
       [](Fields& fields, Names& names, Told& told) { read_alarm(fields, names, told, false); }},
      {"found different hash values from remote peer", read_hashes},
      {"same compact revision then hashes must match", read_hashes},
      {"Detected compaction hash mismatch", read_hashes},
      {"server error", read_server_error},
  };
  return all;
}

// zap ends the process after these.
bool is_last(std::string_view level) { return level == "fatal" || level == "panic"; }

}  // namespace

bool read_server_fields(Line& line, Names& names, Told& told) {
  const auto reader = json_readers().find(line.message);
  if (reader != json_readers().end()) {
    reader->second(line.fields, names, told);
    told.cluster = line.fields["cluster-id"];
  } else if (is_last(line.level)) {
    const std::string_view error = line.fields["error"];
    add_failure(std::string(line.message) + (error.empty() ? "" : ": " + std::string(error)), told);
  }
  if (const std::string_view own = line.fields["local-member-id"]; !own.empty()) {
    told.own = id_key(names, own);
  }
  return reader != json_readers().end();
}

}  // namespace graftd::viz::foreign
