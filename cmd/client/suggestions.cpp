#include "cmd/client/suggestions.hpp"

#include <utility>

namespace graftd {
namespace {

constexpr std::string_view in_order =
    "keys are always sorted by name; select them by prefix with `graftd client ls PREFIX`, `get "
    "-prefix` or `del -prefix`";
constexpr std::string_view by_watch =
    "`graftd client watch -prefix PREFIX` prints every change to keys with that prefix; an empty "
    "prefix matches all keys";
constexpr std::string_view by_condition =
    "use a conditional write: `graftd client put -if-revision N KEY VALUE` writes only if the key "
    "is unchanged, `put -if-absent` only if it does not exist, and `txn` updates several keys "
    "atomically";
constexpr std::string_view by_lease =
    "`graftd client put -ttl 30s KEY VALUE` writes a key that expires, and `graftd client lease` "
    "manages leases";
constexpr std::string_view by_program =
    "`graftd client lock NAME -- PROGRAM` holds a lock while a program runs";
constexpr std::string_view no_previous =
    "the response does not include the previous value; `graftd client get -revision N KEY` reads "
    "it";
constexpr std::string_view by_login =
    "to enable authentication, run `graftd client token new admin -role admin`; to authenticate, "
    "use `graftd client login NAME` or a token; see docs/operations/security.md";
constexpr std::string_view by_certs =
    "TLS is configured with one flag, -certs DIR: a directory with ca.crt, tls.crt and tls.key, as "
    "created by `graftd cert new`";
constexpr std::string_view by_snapshot =
    "`graftd client snapshot save FILE` saves the whole store, and `graftd restore -id ID FILE "
    "DATA-DIR` creates a new cluster from the backup";
constexpr std::string_view by_itself =
    "graftd needs no defragmentation and has no alarms to clear: nodes reclaim space "
    "automatically, and `graftd client status` reports problems";
constexpr std::string_view leaving =
    "a stopped node remains a member; `graftd client members remove ID` removes it permanently";

}  // namespace

std::vector<Habit> client_habits() {
  return {{"kv put", "put"},
          {"kv get", "get"},
          {"kv delete", "del"},
          {"kv del", "del"},
          {"mset", "put"},
          {"write", "put"},
          {"kv list", "ls"},
          {"list", "ls"},
          {"kv get -keys", "ls"},
          {"kv get --keys", "ls"},
          {"scan 0", "ls"},
          {"scan", "ls"},
          {"mget", "get"},
          {"read", "get"},
          {"exists", "get"},
          {"cat", "get"},
          {"unlink", "del"},
          {"endpoint status", "status"},
          {"endpoint health", "status"},
          {"cluster-health", "status"},
          {"cluster info", "status"},
          {"info", "status"},
          {"ping", "status"},
          {"member list", "members"},
          {"member add", "members add"},
          {"member remove", "members remove"},
          {"member promote", "members promote"},
          {"member", "members"},
          {"nodes", "members"},
          {"peers", "members"},
          {"cluster nodes", "members"},
          {"dbsize", "status"},
          {"subscribe", "watch"},
          {"psubscribe", "watch -prefix"},
          {"operator raft list-peers", "members"},
          {"operator raft remove-peer", "members remove"},
          {"operator raft transfer-leader", "leader transfer"},
          {"move-leader", "leader transfer"},
          {"failover", "leader transfer"},
          {"check perf", "bench"},
          {"benchmark", "bench"}};
}

std::vector<Lack> client_lacks() {
  using Words = std::vector<std::string_view>;
  const std::vector<std::pair<std::string_view, Words>> all = {
      {in_order,
       {"dump",
        "flushall",
        "flushdb",
        "-from-key",
        "-limit",
        "-order",
        "-separator",
        "-sort-by",
        "-range",
        "-count-only"}},
      {by_watch, {"monitor", "publish"}},
      {by_condition,
       {"cas",
        "multi",
        "exec",
        "setnx",
        "msetnx",
        "getset",
        "incr",
        "incrby",
        "decr",
        "decrby",
        "append",
        "-cas",
        "-swap-with-value"}},
      {by_lease, {"expire", "pexpire", "persist", "ttl", "pttl", "setex", "psetex"}},
      {by_program, {"unlock", "session", "-acquire", "-release"}},
      {no_previous, {"-prev-kv"}},
      {by_login, {"auth", "acl", "-user", "-password", "-a"}},
      {by_certs, {"-cacert", "-cert", "-key", "-tls", "-ca-file", "-client-cert", "-client-key"}},
      {by_snapshot,
       {"backup", "restore", "save", "bgsave", "export", "import", "kv export", "kv import"}},
      {by_itself, {"defrag", "alarm", "bgrewriteaof"}},
      {leaving, {"leave", "force-leave"}}};
  std::vector<Lack> lacks;
  for (const auto& [sentence, words] : all) {
    for (const std::string_view typed : words) {
      lacks.push_back({typed, sentence});
    }
  }
  return lacks;
}

}  // namespace graftd
