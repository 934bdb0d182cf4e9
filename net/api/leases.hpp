#pragma once

#include "core/kv/request.hpp"
#include "net/api/route_request.hpp"
#include "net/api/routes.hpp"
#include "net/http/message.hpp"

namespace graftd {

Reading read_grant(const Asked& asked);
Reading read_leases(const Asked& asked);
Reading read_lease(const Asked& asked);
Reading read_end_lease(const Asked& asked);
Reading read_renewal(const Asked& asked);

// What a PUT says of a lease, with ?lease=ID or ?ttl=30s: the operations before it, and to what its
// key is tied; or a refusal.
struct Tie {
  std::vector<Operation> before;
  LeaseId lease{};
};

std::variant<Tie, HttpResponse> read_tie(const Asked& asked);

// {"lease":17,"ttl_ms":30000}
HttpResponse render_granted(const LeaseGranted& granted);
HttpResponse render_renewed(const Renewed& renewed);
// {"leases":[{"lease":17,"ttl_ms":30000,"left_ms":12000,"keys":1}]}; of one lease, its keys.
HttpResponse render_leases(const ApiTopic& topic, const LeasesReport& report);

}  // namespace graftd
