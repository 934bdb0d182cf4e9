#pragma once

#include "net/auth/access_rules.hpp"

namespace graftd::node {

// The decisions in which `graftd node` and `graftd etcd` differ. Code reads the decision that it
// needs, and never asks which command started it. The defaults are those of `graftd node`.
// docs/guides/etcd-compatibility.md says who needs each difference.
struct Policy {
  auth::AccessRules access{};
  // The quota follows etcd's rules in the whole cluster; see core/kv/quota/quota.hpp.
  bool strict_quota = false;
  // The node starts on the data directory of a stopped etcd member.
  bool converts_etcd_data = false;
  // A node can join without a reserved place, and can replace a member that has lost its data.
  bool joins_freely = true;
  // See formation::Settings::follows_address. etcd's flag gives only the initial peer URLs.
  bool follows_peer_address = true;
  // If the data directory has another name than Options::id, the node uses it instead of failing.
  bool prefers_stored_id = false;
  // The node also logs the messages of etcd that scripts wait for, whatever the log level.
  bool etcd_log_lines = false;
  // Operators set etcd's flags and GRAFTD_* variables, not the flags of `graftd node`. Only
  // Options::name_of() and Options::can_set() read this.
  bool uses_etcd_flags = false;
  // The default of -trace is `auto`. Only `raftnode`, the command of the original demo, sets this.
  bool defaults_to_auto_trace = false;
};

// The decisions of `graftd etcd`.
constexpr Policy etcd_policy{
    .access = auth::etcd_access_rules,
    .strict_quota = true,
    .converts_etcd_data = true,
    .joins_freely = false,
    .follows_peer_address = false,
    .prefers_stored_id = true,
    .etcd_log_lines = true,
    .uses_etcd_flags = true,
};

}  // namespace graftd::node
