// Asio and Beast are compiled here, once; see graftd_asio in cmake/settings.cmake.
//
// The net layer connects the deterministic core to the network. Each subdirectory is a module:
//
//   http, grpc   the HTTP and gRPC transports
//   api, etcd    graftd's own HTTP API and the etcd-compatible API
//   auth         authentication and authorization for both APIs
//   peers        the connections between members, which carry Raft messages
//   discovery    finding the current addresses of members
//   tls          certificates and TLS connections
//   metrics      Prometheus metrics
//   sinks        destinations for a node's events
//
// The files in this directory are independent utilities that those modules share:
//
//   thread.hpp, worker.hpp   background threads for work that would block an event loop
//   lazy_timer.hpp           an Asio timer that is cheap to postpone
//   dns_resolver.hpp         DNS lookups that can be abandoned
//   blocking_socket.hpp      socket calls with deadlines, for clients without an event loop
//   histogram.hpp            single-writer counters and latency histograms
//   password_hash.hpp        random secrets and bcrypt hashes
//   peer_identity.hpp        the identity in a verified TLS certificate
//   url_userinfo.hpp         tokens embedded in URLs
//   base64.hpp               base64 for binary data in JSON
//   etcd_version.hpp         the etcd version that a node reports
#include <boost/asio/impl/src.hpp>
#include <boost/beast/src.hpp>
