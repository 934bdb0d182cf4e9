#pragma once

#include "core/replica/effects.hpp"
#include "net/auth/authorizer.hpp"
#include "net/grpc/call.hpp"

#include <cstddef>
#include <cstdint>
#include <etcd.pb.h>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::etcd {

// The numbers by which etcd's clients know clusters and members: the same on every node, and for
// ever.
std::uint64_t to_etcd_id(std::string_view name);

struct Options {
  NodeId node_id;
  std::function<replica::LeaderContact()> leader_contact = [] {
    return replica::LeaderContact::present;
  };
  Duration election_timeout = std::chrono::milliseconds(500);
  // A request beyond them is too large.
  std::size_t key_bytes_max = 1024;
  std::size_t value_bytes_max = 1 << 20;
  std::string scheme = "http://";  // of the URLs of members

  bool has_leader() const { return leader_contact() == replica::LeaderContact::present; }
};

// The replica, as calls in etcd's words ask it. What they mean is decided by the same transactions,
// reads, watches and leases as for everybody else.
class ServiceContext : public std::enable_shared_from_this<ServiceContext> {
 public:
  using ResponseCallback = std::function<void(const replica::ClientResponse&)>;

  static constexpr Duration request_timeout = std::chrono::seconds(5);

  // Asks in nobody's name.
  ServiceContext(auth::Authorizer& authorizer, Options options);

  // The same store, asked in that of a visit.
  std::shared_ptr<ServiceContext> with_auth_context(
      std::shared_ptr<auth::AuthContext> auth_context) const;

  const std::shared_ptr<auth::AuthContext>& auth_context() const { return auth_context_; }

  auth::Authorizer& authorizer() { return authorizer_; }

  void submit(kv::Request request, ResponseCallback done) {
    submit(std::move(request), request_timeout, std::move(done));
  }

  void submit(kv::Request request, Duration timeout, ResponseCallback done);

  // Fills in a response header. `revision` must be that of the state that produced the response;
  // without it, the header has the revision of this member's state when the replica answered.
  void write_header(etcdserverpb::ResponseHeader& header,
                    const replica::ClientResponse& result,
                    std::optional<Revision> revision = {}) const;

  // Calls `end` from end_leader_bound_streams() for as long as the caller keeps it alive.
  void bind_to_leader(const std::shared_ptr<std::function<void()>>& end_stream);
  // To be called when this member has been without a leader for three election timeouts.
  void end_leader_bound_streams();

  const Options& options() const { return options_; }

 private:
  struct LeaderBoundStreams {
    std::vector<std::weak_ptr<std::function<void()>>> streams;
    std::size_t size_after_prune = 0;  // when the ended ones were last removed
  };

  auth::Authorizer& authorizer_;
  std::shared_ptr<auth::AuthContext> auth_context_;
  Options options_;
  std::uint64_t member_id_;
  std::shared_ptr<LeaderBoundStreams> leader_bound_ =
      std::make_shared<LeaderBoundStreams>();  // shared by for_visit()
};

// What etcd says in such a case, word by word: clients compare it.
grpc::Status etcd_error(grpc::StatusCode code, std::string_view text);
grpc::Status to_grpc_status(const kv::Error& error);
// Of an outcome that is not what was asked for.
grpc::Status to_grpc_status(const kv::Response& body);

}  // namespace graftd::etcd
