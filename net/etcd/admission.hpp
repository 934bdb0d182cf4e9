#pragma once

#include "net/access/visit.hpp"
#include "net/etcd/methods.hpp"

#include <memory>

namespace graftd {

// The call of a method, as far as its visitor may: it begins when they are admitted, asks the store
// in their name, and ends when they would not be admitted any more.
std::shared_ptr<EtcdCall> open_call(const EtcdMethod& method,
                                    const std::shared_ptr<EtcdStore>& store,
                                    Visitor visitor);

}  // namespace graftd
