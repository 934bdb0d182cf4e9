#pragma once

#include "net/faults/client_faults.hpp"
#include "net/http/message.hpp"
#include "net/peers/link_faults.hpp"

#include <expected>
#include <string>
#include <string_view>

// The fault injection API of a node that was started with -chaos. It injects faults into the node's
// connections to its peers, and faults toward the clients of etcd's API.
//
//   PUT    /chaos/links/{id}     adds a link fault, or replaces the one with that ID
//   PUT    /chaos/clients/{id}   the same toward clients: {"fault":"lose","seed":…,"ttl_ns":…}
//   DELETE /chaos/links/{id}     removes a fault; likewise /chaos/clients/{id}
//   DELETE /chaos                removes all faults
//   GET    /chaos                lists the faults: {"faults":[{"id":…,…}],"client_faults":[…]}
//
// Any other path below /chaos returns 404.

namespace graftd::rest {

// Returns true if `path` is /chaos or lies below it, and so belongs to the fault injection API.
bool is_chaos_path(std::string_view path);

// Serves a request to the fault injection API (/chaos): lists, adds or removes faults. Returns the
// JSON result or an error response. Fault TTLs are measured from `now`.
http::Response handle_chaos(const http::Request& request,
                            peers::LinkFaults& links,
                            faults::ClientFaults& clients,
                            Instant now);

// The reason why parse_link_fault() rejected a fault as invalid or unsupported.
struct LinkFaultError {
  std::string message;  // Human-readable.
};

// Parses the JSON description of a fault on a peer connection, or returns the first error:
//
//   {"peer":"node1","direction":"out","rpc":"append","delay_ns":…,"jitter_ns":…,"drop":0.1,
//    "duplicate":0.01,"reorder":0.05,"mode":"drop","ttl_ns":…,"seed":…}
//
// "peer" and at least one effect are required. "drop", "duplicate" and "reorder" are probabilities
// from 0 to 1. "cut":true, or "mode":"drop" without another effect, drops all messages. The default
// random seed is a hash of `json`, so the same description reproduces the same behavior.
std::expected<peers::LinkFault, LinkFaultError> parse_link_fault(std::string_view json);

}  // namespace graftd::rest
