#pragma once

#include "core/raft/effects.hpp"
#include "net/access/gate.hpp"
#include "net/grpc/call.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <etcd.pb.h>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace graftd {

// The numbers by which etcd's clients know clusters and members: the same on every node, and for
// ever.
std::uint64_t etcd_id_of(std::string_view name);

// The newest that a node has told of, on all its threads. A follower tells of a write when its
// leader does, and may have yet to apply it.
struct EtcdNewest {
  std::atomic<std::uint64_t> revision = 0;
  std::atomic<std::uint64_t> index = 0;    // of an entry
  std::atomic<std::uint64_t> cluster = 0;  // 0: not known yet
  std::atomic<bool> counts = false;        // a transaction has made the store keep its history
};

struct EtcdOptions {
  NodeId own;
  std::shared_ptr<EtcdNewest> newest = std::make_shared<EtcdNewest>();
  // A request beyond them is too large.
  std::size_t key_bytes_max = 1024;
  std::size_t value_bytes_max = 1 << 20;
  std::string scheme = "http://";  // of the URLs of members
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

  // Of an answer in etcd's words; revision 0 is left out.
  void write_header(etcdserverpb::ResponseHeader& header,
                    const Answer& answer,
                    Revision revision) const;

  // Of the store, as far as this node knows.
  Revision newest(const Answer& answer) const;
  // This node had not applied all that it has told of.
  bool is_behind(const Answer& answer) const;

  const EtcdOptions& options() const { return options_; }

 private:
  void ask_gate(Request&& request, Duration time, Done&& done);

  Gate& gate_;
  std::shared_ptr<Visit> visit_;
  EtcdOptions options_;
  std::uint64_t member_;
};

// What etcd says in such a case, word by word: clients compare it.
GrpcStatus etcd_error(GrpcCode code, std::string_view text);
GrpcStatus status_of(const Refused& refused);
// Of an outcome that is not what was asked for.
GrpcStatus status_of(const Outcome& outcome);

}  // namespace graftd
