#pragma once

#include "cmd/node/options/certificates.hpp"
#include "core/base/types.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// `graftd etcd`: runs an ordinary node from etcd's flags, ETCD_* variables or YAML file, so that a
// deployment of etcd needs only another binary. This module contains no server.
//
//   flags.hpp        the table of all flags of etcd 3.4 to 3.7
//   settings.hpp     reads their values from the command line and the environment
//   config_file.hpp  reads their values from a YAML file
//   translate.hpp    validates the values and turns them into node::Options
//   command.cpp      the entry point: help, version, log lines and exit codes
//
// Every flag is honored, refused with a reason, or ignored with one log line. A flag is refused if
// ignoring it would admit clients that etcd rejects, lock out clients or peers, or misplace or
// split the data.
//
// The command line is not parsed with CLI11, because it must follow the rules of Go's flag package.
// docs/guides/etcd-compatibility.md lists the differences for operators.
namespace graftd::etcdmain {

// A list of URLs, in sorted order and without duplicates, as etcd lists them.
using Urls = std::vector<std::string>;

// The values of the honored flags, named after them. The table has their defaults.
struct FlagValues : node::TlsFlags {
  std::string name;
  std::string data_dir;
  std::string wal_dir;
  bool enable_v2 = false;
  std::string config_file;
  bool version = false;
  Urls listen_client_urls;
  Urls listen_client_http_urls;
  Urls listen_peer_urls;
  Urls listen_metrics_urls;
  Urls advertise_client_urls;
  Urls initial_advertise_peer_urls;
  std::string initial_cluster;
  std::string initial_cluster_state;
  std::string initial_cluster_token;
  bool force_new_cluster = false;
  bool strict_reconfig_check = false;
  std::int64_t max_learners = 0;
  std::int64_t heartbeat_interval = 0;
  std::int64_t election_timeout = 0;
  std::int64_t quota_backend_bytes = 0;
  std::string auto_compaction_mode;
  std::string auto_compaction_retention;
  std::int64_t max_request_bytes = 0;
  std::int64_t max_txn_ops = 0;
  Duration watch_progress_notify_interval{};
  Duration corrupt_check_time{};
  Duration compact_hash_check_time{};
  bool enable_grpc_gateway = false;
  bool client_cert_auth = false;
  bool peer_client_cert_auth = false;
  std::string auth_token;
  std::int64_t bcrypt_cost = 0;
  std::int64_t auth_token_ttl = 0;
  std::string metrics;
  std::string log_level;
  std::string log_format;
  Duration warning_apply_duration{};
  Duration warning_unary_request_duration{};
  std::string feature_gates;
};

// The syntax of a flag's value. An `obsolete` flag takes no value, or any value after '='.
enum class FlagType : std::uint8_t { text, boolean, integer, duration, urls, obsolete };

// The field of an honored flag. The alternatives are in the order of FlagType.
using Field = std::variant<std::string FlagValues::*,
                           bool FlagValues::*,
                           std::int64_t FlagValues::*,
                           Duration FlagValues::*,
                           Urls FlagValues::*>;

// The way in which graftd treats a flag that is set.
enum class Handling : std::uint8_t {
  honored,
  refused,
  refused_without_data,    // With data, etcd ignores the flag too.
  refused_at_first_start,  // Later, a refusal would only stop a member that works.
  ignored,
};

// One flag of etcd.
struct Flag {
  // Describes an honored flag.
  constexpr Flag(std::string_view name,
                 Field target,
                 std::string_view effect,
                 std::string_view initial = {})
      : pattern(name),
        type(static_cast<FlagType>(target.index())),
        handling(Handling::honored),
        field(target),
        help(effect),
        default_value(initial) {}

  // Describes a flag that is refused or ignored.
  constexpr Flag(std::string_view name,
                 FlagType syntax,
                 Handling treatment,
                 std::string_view reason,
                 std::string_view harmless = {})
      : pattern(name), type(syntax), handling(treatment), help(reason), default_value(harmless) {}

  // The name without dashes. "[experimental-]" at its start is an optional prefix.
  std::string_view pattern;
  FlagType type;
  Handling handling;
  std::optional<Field> field;      // Present if the flag is honored.
  std::string_view help;           // The flag's effect, or the reason why it is refused or ignored.
  std::string_view default_value;  // A refused flag is accepted with this value.

  // Returns the name without the optional prefix.
  std::string name() const;
};

// Returns the static table of all flags.
std::span<const Flag> all_flags();

// Returns the flag that is stored in `field`.
const Flag& flag_of(Field field);

// Returns the flag that is called `name`, without dashes, or null if etcd has no such flag.
const Flag* find_flag(std::string_view name);

// Returns the list of all flags for --help.
std::string flags_help();

}  // namespace graftd::etcdmain
