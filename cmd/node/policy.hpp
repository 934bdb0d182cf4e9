#pragma once

#include "net/auth/access_rules.hpp"

namespace graftd::node {

// The decisions in which `graftd node` and `graftd etcd` differ. Code reads the decision that it
// needs, and never asks which command started it. The defaults are those of `graftd node`.
struct Policy {
  auth::AccessRules access{};
  // The quota follows etcd's rules in the whole cluster; see core/kv/quota.hpp.
  bool strict_quota = false;
  // Operators restore a backup on every member. If false, they restore it on one, which the others
  // join.
  bool restores_every_member = false;
  // Operators set etcd's flags and GRAFTD_* variables, not the flags of `graftd node`. Only
  // Options::name_of() and Options::can_set() read this.
  bool uses_etcd_flags = false;
};

// The decisions of `graftd etcd`.
constexpr Policy etcd_policy{
    .access = auth::etcd_access_rules,
    .strict_quota = true,
    .restores_every_member = true,
    .uses_etcd_flags = true,
};

}  // namespace graftd::node
