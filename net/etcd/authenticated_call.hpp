#pragma once

#include "net/auth/auth_context.hpp"
#include "net/etcd/methods.hpp"

#include <memory>

namespace graftd {

// The call of a method, as far as its visitor may: it begins when they are admitted, asks the store
// in their name, and ends when they would not be admitted any more. With `requires_leader`,
// the call fails at once if this member has no leader, and a stream ends when the leader is lost.
std::shared_ptr<EtcdCall> open_call(const EtcdMethod& method,
                                    const std::shared_ptr<EtcdStore>& store,
                                    Visitor visitor,
                                    bool requires_leader = false);

}  // namespace graftd
