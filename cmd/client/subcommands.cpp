#include "cmd/client/subcommands.hpp"

#include "cmd/client/login.hpp"

namespace graftd::client {
namespace {

cli::CommandSpec members_spec() {
  return {.name = "members",
          .operands = "[COMMAND ...]",
          .summary = "list, add, remove or promote members",
          .description =
              "A learner replicates the log but does not vote. A change that would leave the "
              "cluster without a quorum is rejected. The list comes from the leader; -local "
              "returns any node's own view, which also works without a leader.",
          .examples =
              "graftd client members\n"
              "graftd client members -local\n"
              "graftd client members add node3 10.0.0.4:12000 learner\n"
              "graftd client members promote node3\n"
              "graftd client members remove node2",
          .commands = {{.name = "list", .aliases = {"ls"}, .summary = "list the members (default)"},
                       {.name = "add",
                        .operands = "ID ADDRESS [learner]",
                        .summary = "add a member before it is started; ADDRESS is its -raddr"},
                       {.name = "remove",
                        .aliases = {"rm"},
                        .operands = "ID",
                        .summary = "remove a member",
                        .complete = complete_member_ids},
                       {.name = "promote",
                        .operands = "ID",
                        .summary = "promote a learner to voter",
                        .complete = complete_member_ids}}};
}

cli::CommandSpec put_spec() {
  return {
      .name = "put",
      .aliases = {"set"},
      .operands = "KEY VALUE [KEY VALUE ...]",
      .summary = "write a key, or several keys atomically",
      .description =
          "If VALUE is - or is omitted, it is read from piped or redirected input. After --, every "
          "operand is literal text. A value that begins with @ or resembles a flag needs --, so "
          "scripts should write: put -- KEY \"$value\"",
      .examples =
          "graftd client put user kj\n"
          "graftd client put a 1 b 2\n"
          "graftd client put -if-revision 12 user kj\n"
          "graftd client put -ttl 30s alive/$(hostname) yes\n"
          "graftd client put photo < photo.png\n"
          "date | graftd client put started",
      .operand_kind = cli::OperandKind::key_value_pairs};
}

cli::CommandSpec get_spec() {
  return {
      .name = "get",
      .operands = "KEY...",
      .summary = "print the value of a key; -o raw omits the newline",
      .description =
          "Reads are linearizable: they see every acknowledged write. -local reads the node's own "
          "state, which may be stale. With several keys, each line has a key, a tab and the value.",
      .examples =
          "graftd client get user\n"
          "graftd client get a b\n"
          "graftd client get -prefix app/\n"
          "graftd client get -at 10m user\n"
          "graftd client get -from archive -at 26h -decode /registry/deployments/shop/web\n"
          "graftd client -o raw get photo > photo.png",
      .operand_kind = cli::OperandKind::data};
}

cli::CommandSpec txn_spec() {
  return {.name = "txn",
          .operands = "[@FILE]",
          .summary = "run a transaction: conditional reads, writes and deletes",
          .description =
              "The transaction is JSON: a list of conditions (if), the operations to run if all "
              "are true (then), and those to run otherwise (else). The exit code is 1 if a "
              "condition is false.",
          .examples =
              "graftd client txn @change.json\n"
              R"(echo '{"if":[{"key":"a","mod_revision":7}],"then":[{"put":"a","value":"x"}]}' )"
              "| graftd client txn"};
}

cli::CommandSpec watch_spec() {
  return {
      .name = "watch",
      .operands = "KEY [-- PROGRAM ...]",
      .summary = "print the changes to a key, or run a program for each change",
      .description =
          "Runs until interrupted and resumes on another endpoint if a node fails; every change is "
          "delivered exactly once. The program receives the change in GRAFTD_EVENT (put or del), "
          "GRAFTD_KEY, GRAFTD_VALUE and GRAFTD_REVISION, and the value on standard input. "
          "GRAFTD_VALUE is not set if the value is too large for a variable or contains a NUL "
          "byte. SIGTERM also ends the program and its descendants.",
      .examples =
          "graftd client watch app/config\n"
          "graftd client watch -prefix app/\n"
          "graftd client watch app/config -- systemctl reload app",
      .operand_kind = cli::OperandKind::name_and_program};
}

cli::CommandSpec lock_spec() {
  return {.name = "lock",
          .operands = "NAME -- PROGRAM ...",
          .summary = "run a program while holding a distributed lock",
          .description =
              "Waits until the lock is free, without limit unless -timeout is given. If the "
              "cluster becomes unreachable, the program and its descendants receive SIGTERM and "
              "then SIGKILL before another client can acquire the lock, even if this command is "
              "paused or killed. After SIGTERM, the command holds the lock until they are gone. "
              "GRAFTD_FENCE is a fencing token that increases with each holder, so other systems "
              "can reject requests from a previous holder. The exit code is the program's, or 1 if "
              "the wait timed out or the lock was lost.",
          .examples = "graftd client lock backup -- ./backup.sh",
          .operand_kind = cli::OperandKind::name_and_program};
}

cli::CommandSpec elect_spec() {
  return {.name = "elect",
          .operands = "NAME -- PROGRAM ...",
          .summary = "join a leader election and run a program while elected",
          .description =
              "Run this command on each machine: one runs the program, and another takes over if "
              "it fails. If the cluster becomes unreachable, the program is terminated as with "
              "lock, and the command rejoins the election unless it has received SIGTERM.",
          .examples = "graftd client elect -ttl 5s scheduler -- ./scheduler",
          .operand_kind = cli::OperandKind::name_and_program};
}

cli::CommandSpec lease_spec() {
  return {
      .name = "lease",
      .operands = "[COMMAND ...]",
      .summary = "list, grant, show, renew or revoke leases",
      .description =
          "A lease expires if it is not renewed within its TTL. Its keys are deleted when it "
          "expires or is revoked.",
      .examples =
          "graftd client lease grant 30s\n"
          "graftd client put -lease 000000000000002a alive/worker1 yes\n"
          "graftd client lease renew 000000000000002a",
      .commands = {
          {.name = "list", .summary = "list the leases (default)"},
          {.name = "grant",
           .operands = "TIME",
           .summary = "create a lease with this TTL and print its ID"},
          {.name = "show",
           .hidden_aliases = {"timetolive"},
           .operands = "ID",
           .summary = "show a lease's TTL, remaining time and keys"},
          {.name = "renew",
           .aliases = {"keepalive", "keep-alive"},
           .operands = "ID",
           .summary = "reset a lease's remaining time to its TTL"},
          {.name = "revoke", .operands = "ID", .summary = "revoke a lease and delete its keys"}}};
}

cli::CommandSpec snapshot_spec() {
  return {
      .name = "snapshot",
      .operands = "COMMAND FILE",
      .summary = "save a backup of the store to a file, or inspect one",
      .description =
          "The backup is a consistent point-in-time copy, taken while the cluster keeps "
          "serving requests. It is an etcd snapshot, from which `graftd restore` or etcd's etcdutl "
          "creates a new cluster. `save` first makes a linearizable read on the member, so that "
          "the backup has every acknowledged write. Without a quorum, -local saves what the member "
          "has, which may be stale.",
      .examples =
          "graftd client snapshot save store.backup\n"
          "graftd client snapshot inspect store.backup",
      .commands = {{.name = "save", .operands = "FILE", .summary = "save a backup to FILE"},
                   {.name = "inspect",
                    .aliases = {"status"},
                    .operands = "FILE",
                    .summary = "verify a backup and print a summary"}}};
}

cli::CommandSpec compact_spec() {
  return {.name = "compact",
          .aliases = {"compaction"},
          .operands = "[REVISION]",
          .summary = "discard key history before a revision (default: the current one)",
          .description =
              "Manual compaction is optional: the cluster compacts automatically according to "
              "the node flag -auto-compaction.",
          .examples = "graftd client compact 4711"};
}

cli::CommandSpec bench_spec() {
  return {.name = "bench",
          .summary = "measure throughput and latency",
          .description =
              "Reports throughput, latency up to p99.9, and errors. Uses only keys of its own, "
              "named bench-RUN-N with a random RUN, and deletes them afterward. The exit code is 1 "
              "if a request failed.",
          .examples =
              "graftd client bench -connections 64 -duration 30s\n"
              "graftd client bench -rate 5000 -reads 90 -distribution zipf -o json"};
}

cli::CommandSpec history_spec() {
  return {
      .name = "history",
      .operands = "KEY",
      .summary = "list the changes to a key or a prefix, with their times and authors",
      .description =
          "Lists the puts and deletes that have not been compacted, or those in an archive, the "
          "newest first. Only graftd records authors, and only administrators see them.",
      .examples =
          "graftd client history app/config\n"
          "graftd client history -prefix -limit 20 app/\n"
          "graftd client history -from archive -prefix -since 26h -until 25h -diff /registry/",
      .operand_kind = cli::OperandKind::data};
}

cli::CommandSpec revert_spec() {
  return {.name = "revert",
          .operands = "PREFIX...",
          .summary = "put the keys with a prefix back as they were, on graftd or etcd",
          .description =
              "Shows what would change and asks first. Deleted keys return, changed keys get their "
              "old values, and newer keys are deleted, all in new revisions that watchers see. "
              "Under Kubernetes, first pause the operators and kube-controller-manager, as the "
              "preview says; while the latter runs, only -force writes an object. Of its objects, "
              "only the missing ones return, unless you pass -exact or "
              "-destructive. Jobs, Pods that have an owner or are encrypted, and ReplicaSets and "
              "EndpointSlices whose owner is live return only with -exact. The preview lists the "
              "keys that are unsafe to write as skipped. A key is also skipped if it changes after "
              "the preview. The exit code is 1 then, or if a missing Secret or namespace cannot "
              "return, or an object is still being deleted. After an interruption, run it again "
              "with the revision that the preview printed, not with an age.",
          .examples =
              "graftd client revert app/ jobs/ -to 10m\n"
              "graftd client revert -exact app/color -to 4711\n"
              "graftd client revert -deleted -glob 'users/*/email' -from store.backup\n"
              "graftd client revert -namespace shop -from archive -to 26h",
          .operand_kind = cli::OperandKind::data};
}

cli::CommandSpec du_spec() {
  return {.name = "du",
          .operands = "[PREFIX]",
          .summary = "show what fills the store, by path segment",
          .description =
              "Sizes are as the quota counts them, with a fixed overhead for each key and change. "
              "Compaction frees the history.",
          .examples =
              "graftd client du\n"
              "graftd client du /registry/"};
}

cli::CommandSpec top_spec() {
  return {.name = "top",
          .summary = "show the heaviest clients and prefixes of the last minute",
          .description =
              "Adds up all members, and also lists their latest slow requests. TIME is the sum of "
              "the requests' durations, "
              "LAG the revisions that a watch is behind, and LEASES the number granted. Requires "
              "an administrator.",
          .examples = "graftd client top -w"};
}

std::vector<Subcommand> make_subcommands() {
  return {
      {put_spec(), run_put},
      {get_spec(), run_get, true},
      {{.name = "ls",
        .aliases = {"keys"},
        .operands = "[PREFIX]",
        .summary = "list all keys, or those with a prefix",
        .description = "To list only the next level of a hierarchy, use `graftd client du PREFIX`.",
        .examples = "graftd client ls app/"},
       run_ls,
       true},
      {{.name = "del",
        .aliases = {"delete", "rm"},
        .operands = "KEY",
        .summary = "delete a key; a missing key is not an error",
        .examples = "graftd client del user\n"
                    "graftd client del -prefix app/",
        .operand_kind = cli::OperandKind::data},
       run_del},
      {history_spec(), run_history, true},
      {revert_spec(), run_revert},
      {du_spec(), run_du, true},
      {top_spec(), run_top, true},
      {watch_spec(), run_watch},
      {lock_spec(), run_lock},
      {elect_spec(), run_elect},
      {lease_spec(), run_lease, true},
      {txn_spec(), run_txn},
      {compact_spec(), run_compact},
      {snapshot_spec(), run_snapshot},
      {{.name = "status",
        .aliases = {"health"},
        .summary = "show the status and problems of each endpoint",
        .description =
            "-cluster also shows the members that are not in -endpoints, and -o json shows every "
            "field. The exit code is 0 "
            "if all members serve or are joining, 1 if there is a problem or the state is unknown, "
            "and 3 if no endpoint responds.",
        .examples = "graftd client status -cluster\n"
                    "graftd client -endpoints 127.0.0.1:11000,127.0.0.1:11001 status -w"},
       run_status,
       true},
      {members_spec(), run_members, true},
      {{.name = "leader",
        .operands = "[transfer [ID]]",
        .summary = "print the leader, or transfer leadership",
        .examples = "graftd client leader\n"
                    "graftd client leader transfer node1",
        .commands = {{.name = "transfer",
                      .operands = "[ID]",
                      .summary = "transfer leadership to ID, or to an up-to-date voter",
                      .complete = complete_member_ids}}},
       run_leader,
       true},
      login_subcommand(),
      logout_subcommand(),
      user_subcommand(),
      role_subcommand(),
      token_subcommand(),
      {bench_spec(), run_bench},
  };
}

}  // namespace

const std::vector<Subcommand>& subcommands() {
  static const std::vector<Subcommand> table = make_subcommands();
  return table;
}

}  // namespace graftd::client
