#include "cmd/client/verbs.hpp"

#include "cmd/client/login.hpp"

#include <algorithm>

namespace graftd {
namespace {

Manual members_manual() {
  return {
      .name = "members",
      .operands = "[COMMAND ...]",
      .summary = "list the members, add, remove or promote one",
      .text =
          "A learner follows and never votes. What would leave the cluster without a quorum "
          "is refused. The leader is asked; -local asks any node what it knows, as when there is "
          "no leader.",
      .flags = flags_of_verb("members"),
      .examples =
          "graftd client members\n"
          "graftd client members -local\n"
          "graftd client members add node3 10.0.0.4:12000 learner\n"
          "graftd client members promote node3\n"
          "graftd client members remove node2",
      .commands = {{.name = "list", .aliases = {"ls"}, .summary = "the same as without a command"},
                   {.name = "add",
                    .operands = "ID ADDRESS [learner]",
                    .summary = "add a member before it is started; ADDRESS is its -raddr",
                    .changes = true},
                   {.name = "remove",
                    .aliases = {"rm"},
                    .operands = "ID",
                    .summary = "remove a member",
                    .changes = true,
                    .offer = members_to_offer},
                   {.name = "promote",
                    .operands = "ID",
                    .summary = "make a learner a voter",
                    .changes = true,
                    .offer = members_to_offer}}};
}

Manual put_manual() {
  return {.name = "put",
          .aliases = {"set"},
          .operands = "KEY VALUE [KEY VALUE ...]",
          .summary = "write a key, or several as one atomic entry",
          .text =
              "VALUE is the text itself; @FILE is the content of a file, - the standard input, "
              "@@x the text @x. Without VALUE, what comes from a pipe or a file is written.",
          .flags = flags_of_verb("put"),
          .changes = true,
          .examples =
              "graftd client put user kj\n"
              "graftd client put a 1 b 2\n"
              "graftd client put -if-revision 12 user kj\n"
              "graftd client put -ttl 30s alive/$(hostname) yes\n"
              "graftd client put photo @photo.png\n"
              "date | graftd client put started"};
}

Manual get_manual() {
  return {.name = "get",
          .operands = "KEY...",
          .summary = "print a value and a newline; with -o raw just the bytes",
          .text =
              "The newest value that anybody was told is written, unless -local asks for what "
              "the node has. Of several keys, each is printed before its value, with a tab "
              "between them.",
          .flags = flags_of_verb("get"),
          .examples =
              "graftd client get user\n"
              "graftd client get a b\n"
              "graftd client get -prefix app/\n"
              "graftd client -o raw get photo > photo.png"};
}

Manual transaction_manual() {
  return {.name = "txn",
          .operands = "[@FILE]",
          .summary = "read, write and delete keys at once, if conditions hold",
          .text =
              "The transaction is JSON: a list of conditions (if), and what is done if all hold "
              "(then) or not (else). Exit code 1 when they do not.",
          .flags = flags_of_verb("txn"),
          .changes = true,
          .examples =
              "graftd client txn @change.json\n"
              R"(echo '{"if":[{"key":"a","revision":7}],"then":[{"put":"a","value":"x"}]}' )"
              "| graftd client txn"};
}

Manual watch_manual() {
  return {
      .name = "watch",
      .operands = "KEY [-- PROGRAM ...]",
      .summary = "print what happens to a key, or run a program for each change",
      .text =
          "Goes on until it is ended, also when nodes come and go: no change is missed, and none "
          "is told twice. The program finds the change in GRAFTD_EVENT (put or del), GRAFTD_KEY, "
          "GRAFTD_VALUE and GRAFTD_REVISION, and the value in its standard input.",
      .flags = flags_of_verb("watch"),
      .examples =
          "graftd client watch app/config\n"
          "graftd client watch -prefix app/\n"
          "graftd client watch app/config -- systemctl reload app"};
}

Manual lock_manual() {
  return {
      .name = "lock",
      .operands = "NAME -- PROGRAM ...",
      .summary = "run a program while nobody else holds the name",
      .text =
          "Waits for its turn. When the cluster cannot be reached, the program gets SIGTERM, and "
          "then SIGKILL, before anybody else can hold the name, also when this command is stopped "
          "or dead. GRAFTD_FENCE only grows from holder to holder: what the program writes to can "
          "refuse an older one. The exit code is the program's, or 1 when the lock was lost.",
      .flags = flags_of_verb("lock"),
      .changes = true,
      .examples = "graftd client lock backup -- ./backup.sh"};
}

Manual elect_manual() {
  return {
      .name = "elect",
      .operands = "NAME -- PROGRAM ...",
      .summary = "run a program wherever this one is elected",
      .text =
          "Start it on each machine: one of them runs the program, and another one when that is "
          "gone. It is ended as by lock when the cluster cannot be reached, and stands again.",
      .flags = flags_of_verb("elect"),
      .changes = true,
      .examples = "graftd client elect -ttl 5s scheduler -- ./scheduler"};
}

Manual lease_manual() {
  return {
      .name = "lease",
      .operands = "[COMMAND ...]",
      .summary = "list leases, grant, show, renew or end one",
      .text = "Keys that are tied to a lease go when it ends: after its time without a renewal.",
      .flags = flags_of_verb("lease"),
      .examples =
          "graftd client lease grant 30s\n"
          "graftd client put -lease 17 alive/worker1 yes\n"
          "graftd client lease renew 17",
      .commands = {{.name = "list", .summary = "the same as without a command"},
                   {.name = "grant",
                    .operands = "TIME",
                    .summary = "make one, and print its number",
                    .changes = true},
                   {.name = "show", .operands = "ID", .summary = "its time and its keys"},
                   {.name = "renew",
                    .aliases = {"keepalive", "keep-alive"},
                    .operands = "ID",
                    .summary = "give it its whole time again",
                    .changes = true},
                   {.name = "end",
                    .aliases = {"revoke"},
                    .operands = "ID",
                    .summary = "now, with all its keys",
                    .changes = true}}};
}

Manual snapshot_manual() {
  return {.name = "snapshot",
          .operands = "COMMAND FILE",
          .summary = "save the whole store into a file, or tell what one has",
          .text =
              "The store goes on meanwhile; the file has it as it was at one moment. `graftd "
              "restore` makes a new cluster out of it.",
          .flags = flags_of_verb("snapshot"),
          .examples =
              "graftd client snapshot save store.backup\n"
              "graftd client snapshot inspect store.backup",
          .commands = {{.name = "save", .operands = "FILE", .summary = "all keys, as they are now"},
                       {.name = "inspect",
                        .aliases = {"status"},
                        .operands = "FILE",
                        .summary = "check the file, and tell what it has"}},
          .lacks = {{"restore",
                     "`graftd restore -id ID FILE DATA-DIR` makes a new cluster out of a backup"}}};
}

Manual check_manual() {
  return {
      .name = "check",
      .operands = "linearizable|etcd",
      .summary = "run concurrent clients and check that all responses are consistent",
      .text =
          "`check linearizable` reads, writes and compare-and-sets keys through the HTTP API and "
          "searches for one order that explains all responses; with -local it reads stale values "
          "on purpose. `check etcd` compares the reads, transactions, leases and watches of any "
          "etcd-compatible store with a model of etcd's gRPC API. Both use keys of their own and "
          "delete them afterwards, and both must pass while members are killed or partitioned. "
          "A violation is printed, and the exit code is 1.",
      .flags = flags_of_verb("check"),
      .changes = true,
      .examples =
          "graftd client check linearizable -duration 60s\n"
          "graftd client -endpoints 10.0.0.1:2379,10.0.0.2:2379 check etcd -compact"};
}

Manual compact_manual() {
  return {.name = "compact",
          .aliases = {"compaction"},
          .operands = "[REVISION]",
          .summary = "forget what keys were before a revision, or up to now",
          .text =
              "Nobody has to: a node keeps as much of the past as -history-bytes-max and "
              "-history-min say.",
          .flags = flags_of_verb("compact"),
          .changes = true,
          .examples = "graftd client compact 4711"};
}

Manual migrate_manual() {
  return {.name = "migrate",
          .summary = "copy the keys of a running etcd, and follow it until the switch",
          .text =
              "Afterwards it goes on and does what is done there, leases included, until it is "
              "ended. It says up to which revision it is in step: end the programs that write to "
              "etcd, wait for its last revision, and start them again with these endpoints. Keys "
              "get revisions of their own; `graftd restore` keeps those of a snapshot.",
          .flags = flags_of_verb("migrate"),
          .changes = true,
          .examples = "graftd client migrate -from 10.0.0.1:2379,10.0.0.2:2379"};
}

Manual bench_manual() {
  return {.name = "bench",
          .summary = "load the endpoints and tell how fast they answered",
          .text =
              "Tells times to the 99.9th percentile, and what failed. It writes keys bench-0, "
              "bench-1 and so on, and deletes them afterwards. Exit code 1 when something "
              "failed.",
          .flags = flags_of_verb("bench"),
          .changes = true,
          .examples =
              "graftd client bench -connections 64 -duration 30s\n"
              "graftd client bench -rate 5000 -reads 90 -distribution zipf -o json"};
}

std::vector<ClientVerb> all_verbs() {
  return {
      {put_manual(), put_keys},
      {get_manual(), get_keys, true},
      {{.name = "ls",
        .aliases = {"keys"},
        .operands = "[PREFIX]",
        .summary = "list the keys, or those that begin so",
        .flags = flags_of_verb("ls"),
        .examples = "graftd client ls app/"},
       list_keys,
       true},
      {{.name = "del",
        .aliases = {"delete", "rm"},
        .operands = "KEY",
        .summary = "delete a key; it is no error if there is none",
        .flags = flags_of_verb("del"),
        .changes = true,
        .examples = "graftd client del user\n"
                    "graftd client del -prefix app/"},
       delete_key},
      {watch_manual(), watch_keys},
      {lock_manual(), hold_lock},
      {elect_manual(), stand_for_election},
      {lease_manual(), manage_leases, true},
      {transaction_manual(), run_transaction},
      {compact_manual(), compact_history},
      {check_manual(), check_consistency},
      {snapshot_manual(), manage_snapshots},
      {migrate_manual(), migrate},
      {{.name = "status",
        .aliases = {"health"},
        .summary = "show how every endpoint is, and what is wrong",
        .text = "With -cluster, the members that no endpoint names are asked too. Exit code 0 when "
                "all is well, 1 when there is some trouble, 3 when nobody answers.",
        .flags = flags_of_verb("status"),
        .examples = "graftd client status -cluster\n"
                    "graftd client -endpoints 127.0.0.1:11000,127.0.0.1:11001 status -w"},
       show_status,
       true},
      {members_manual(), manage_members, true},
      {{.name = "leader",
        .operands = "[transfer [ID]]",
        .summary = "print the leader, or move leadership",
        .flags = flags_of_verb("leader"),
        .examples = "graftd client leader\n"
                    "graftd client leader transfer node1",
        .commands = {{.name = "transfer",
                      .operands = "[ID]",
                      .summary = "move leadership to ID, or to whoever is ready",
                      .changes = true,
                      .offer = members_to_offer}}},
       lead,
       true},
      login_verb(),
      logout_verb(),
      user_verb(),
      role_verb(),
      token_verb(),
      {bench_manual(), load_cluster},
  };
}

}  // namespace

const std::vector<ClientVerb>& client_verbs() {
  static const std::vector<ClientVerb> verbs = all_verbs();
  return verbs;
}

const ClientVerb* find_verb(const std::vector<std::string>& words) {
  const auto& verbs = client_verbs();
  const auto found = std::ranges::find_if(verbs, [&](const ClientVerb& verb) {
    return !words.empty() && is_called(verb.manual, words.front());
  });
  return found == verbs.end() ? nullptr : &*found;
}

}  // namespace graftd
