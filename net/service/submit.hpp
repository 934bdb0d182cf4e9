#pragma once

#include "core/base/types.hpp"
#include "core/replica/base/client_response.hpp"

#include <functional>

namespace graftd::service {

// Submits `request` to the replica with the given timeout. `done` receives the response, which may
// be an error, later and on the calling thread.
using SubmitFunction =
    std::function<void(kv::Request request,
                       Duration timeout,
                       std::function<void(const replica::ClientResponse&)> done)>;

}  // namespace graftd::service
