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

namespace graftd {

// The numbers by which etcd's clients know clusters and members: the same on every node, and for
// ever.
std::uint64_t etcd_id_of(std::string_view name);

struct EtcdOptions {
  NodeId own;
  std::function<LeaderContact()> leader_contact = [] { return LeaderContact::present; };
  Duration election_timeout = std::chrono::milliseconds(500);
  // A request beyond them is too large.
  std::size_t key_bytes_max = 1024;
  std::size_t value_bytes_max = 1 << 20;
  std::string scheme = "http://";  // of the URLs of members

  bool has_leader() const { return leader_contact() == LeaderContact::present; }
};

// The replica, as calls in etcd's words ask it. What they mean is decided by the same transactions,
// reads, watches and leases as for everybody else.
class EtcdStore : public std::enable_shared_from_this<EtcdStore> {
 public:
  using Done = std::function<void(const Answer&)>;

  static constexpr Duration patience = std::chrono::seconds(5);

  // Asks in nobody's name.
  EtcdStore(Gate& gate, EtcdOptions options);

  // The same store, asked in that of a visit.
  std::shared_ptr<EtcdStore> for_visit(std::shared_ptr<Visit> visit) const;

  const std::shared_ptr<Visit>& visit() const { return visit_; }

  Gate& gate() { return gate_; }

  void ask(Request request, Done done) { ask(std::move(request), patience, std::move(done)); }

  void ask(Request request, Duration time, Done done);

  // Fills in a response header. `revision` must be that of the state that produced the response;
  // without it, the header has the revision of this member's state when the replica answered.
  void write_header(etcdserverpb::ResponseHeader& header,
                    const Answer& answer,
                    std::optional<Revision> revision = {}) const;

  // Calls `end` from end_leader_bound_streams() for as long as the caller keeps it alive.
  void bind_to_leader(const std::shared_ptr<std::function<void()>>& end);
  // To be called when this member has been without a leader for three election timeouts.
  void end_leader_bound_streams();

  const EtcdOptions& options() const { return options_; }

 private:
  struct LeaderBound {
    std::vector<std::weak_ptr<std::function<void()>>> streams;
    std::size_t alive = 0;  // when the ended ones were last removed
  };

  Gate& gate_;
  std::shared_ptr<Visit> visit_;
  EtcdOptions options_;
  std::uint64_t member_;
  std::shared_ptr<LeaderBound> leader_bound_ =
      std::make_shared<LeaderBound>();  // shared by for_visit()
};

// What etcd says in such a case, word by word: clients compare it.
GrpcStatus etcd_error(GrpcCode code, std::string_view text);
GrpcStatus status_of(const Refused& refused);
// Of an outcome that is not what was asked for.
GrpcStatus status_of(const Outcome& outcome);

}  // namespace graftd
