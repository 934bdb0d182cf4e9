#pragma once

#include "core/formation/report.hpp"
#include "core/kv/state_machine.hpp"
#include "store/etcd/raft_state.hpp"
#include "store/etcd/snapshot_file.hpp"

#include <expected>
#include <map>
#include <string>

namespace graftd::node {

// Applies `tail`, the requests in etcd's log that its `db` lacks, to `store`, which was loaded from
// that `db`. The log also has the requests that etcd denied, so each is authorized as etcd does it.
// No size limit or quota applies. `election_timeout` determines etcd's shortest TTL. Adds to
// `log`, which must have its last index, the digests that the members compare.
//
// Fails, with the reason, if the result may differ from etcd's; `store` is then useless.
std::expected<void, std::string> replay_etcd_requests(
    const std::map<Index, etcd_log::Request>& tail,
    const store::etcd::Summary& database,
    Duration election_timeout,
    kv::StateMachine& store,
    formation::EtcdLog& log);

}  // namespace graftd::node
