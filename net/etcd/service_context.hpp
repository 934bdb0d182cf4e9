#pragma once

#include "core/replica/base/client_response.hpp"
#include "net/auth/auth_context.hpp"
#include "net/etcd/fault_gate.hpp"
#include "net/grpc/call.hpp"
#include "net/grpc/call_stats.hpp"
#include "net/service/watch_feed.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <etcd.pb.h>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::etcd {

struct Method;
class StartGate;

// The state of the local member that the event loop publishes to the threads of the etcd API.
struct LocalMemberState {
  std::atomic<std::uint64_t> member_id = 0;  // See member_id_of().
  std::atomic<Service> service{};
};

// The settings of the etcd API on one node.
struct Options {
  std::shared_ptr<const LocalMemberState> member = std::make_shared<LocalMemberState>();
  // How long a new call with etcd's "hasleader" metadata waits for an election to finish.
  Duration election_timeout = std::chrono::milliseconds(500);
  // A larger write, in protobuf's binary format, is rejected with "request is too large".
  std::size_t request_bytes_max = 3 << 19;
  std::size_t nested_ops_max = 100'000;  // As in replica::Options.
  // The maximum number of comparisons, or of operations in one branch, of a transaction.
  int txn_ops_max = 128;
  // The time without events after which a watch with progress_notify gets a notification.
  Duration watch_progress_interval = std::chrono::seconds(10);
  std::string scheme = "http://";       // The prefix of the client URLs in member lists.
  std::string peer_scheme = "http://";  // The same for peer URLs.
  // The timer for watches and for the StartGate. By default it never fires.
  service::CallAtFunction call_at = [](Instant /*time*/, const std::function<void()>& /*task*/) {};
  FaultGate* fault_gate = nullptr;  // Null without -chaos. Must outlive the contexts.
};

// Gives etcd handlers access to the replica: it submits their requests with the client's
// permissions and fills in response headers. Each HTTP worker thread has one context without a
// client, which can submit nothing, and from which for_client() derives a copy for each call.
//
// Not thread-safe: use it only on its Authorizer's thread. Must be owned by a shared_ptr.
class ServiceContext : public std::enable_shared_from_this<ServiceContext> {
 public:
  // Receives the replica's response to a submitted request, which may be an error.
  using ResponseCallback = std::function<void(const replica::ClientResponse&)>;

  // Returns how long a request waits for a quorum by default, which is as long as in etcd.
  Duration request_timeout() const {
    return default_request_timeout + 2 * options_.election_timeout;
  }

  // Creates a context without a client. `authorizer` must outlive this object and its copies.
  // `trace` is empty unless the node records the full trace.
  ServiceContext(auth::Authorizer& authorizer, Options options, service::TraceFunction trace = {});

  // Returns a copy of this context for the requests of `client`, which waits for its responses
  // until `client_deadline`, or until `call` expires, and receives them in `encoding`.
  std::shared_ptr<ServiceContext> for_client(
      std::shared_ptr<auth::AuthContext> client,
      Instant client_deadline = {},
      std::optional<std::weak_ptr<const void>> call = {},
      auth::ResponseEncoding encoding = auth::ResponseEncoding::binary) const;

  // Returns the client on whose behalf requests are submitted. This function, account() and
  // submit() require a context from for_client().
  const std::shared_ptr<auth::AuthContext>& auth_context() const { return auth_context_; }

  // Returns the account of the client's connection.
  const std::shared_ptr<net::ClientAccount>& account() const { return auth_context_->account(); }

  // Returns the origin of the client's requests.
  auth::RequestOrigin origin(auth::RequestPurpose purpose) const;

  // Returns the Authorizer through which this context submits requests to the replica.
  auth::Authorizer& authorizer() { return authorizer_; }

  // Authorizes `request` and submits it to the replica with a deadline of `timeout` from now.
  // `done` receives the result or the error, on this context's thread.
  void submit(kv::Request request,
              ResponseCallback done,
              std::optional<Duration> timeout = {},
              auth::RequestPurpose purpose = auth::RequestPurpose::ordinary);

  // Return true if a handler must call ask_fault() before the steps of a watch, or of a keep-alive.
  bool disturbs_watches() const {
    return options_.fault_gate != nullptr && options_.fault_gate->disturbs_watches;
  }

  bool disturbs_leases() const {
    return options_.fault_gate != nullptr && options_.fault_gate->disturbs_leases;
  }

  // Asks the injected faults about `step`. `done` runs later, on this context's thread.
  void ask_fault(StreamStep step, VerdictCallback done);

  // Returns the feed that serves all watches on this context's thread.
  const std::shared_ptr<service::WatchFeed>& watch_feed() const { return watch_feed_; }

  // Returns the gate at which the calls on this context's thread wait for the member to start.
  StartGate& start_gate() const { return *start_gate_; }

  // Returns an empty set of watches with this client's permissions, which is charged to `account`.
  // See service::WatchSet for `step`.
  std::shared_ptr<service::WatchSet> make_watch_set(net::ClientAccount& account,
                                                    std::function<bool()> step) const;

  // Fills in the cluster ID, member ID, Raft term and revision of an etcd response header from
  // `result`. Pass as `revision` the revision at which the request read or wrote. If it is nullopt,
  // the header gets this member's revision at the time of the response.
  void write_header(etcdserverpb::ResponseHeader& header,
                    const replica::ClientResponse& result,
                    std::optional<Revision> revision = {}) const;

  // Returns what this member can do now.
  Service member_service() const { return options_.member->service; }

  // Registers `observer` for on_service_change(). Only a weak pointer is kept, so the caller
  // unregisters by releasing `observer`.
  using ServiceObserver = std::function<void(Service)>;
  void observe_service(const std::shared_ptr<ServiceObserver>& observer);

  // Passes a new value of member_service() to the start gate, and to the observers of this context
  // and its copies.
  void on_service_change(Service service);

  // Returns this thread's counters for `method`, an element of all_methods(). Thread-safe.
  std::shared_ptr<grpc::MethodCounters> counters_of(const Method& method) const;

  // Returns this node's settings for the etcd API, such as the request size limit.
  const Options& options() const { return options_; }

 private:
  struct Observers {
    std::vector<std::weak_ptr<ServiceObserver>> list;
    std::size_t size_after_prune = 0;  // The size after expired entries were last removed.
  };

  auth::Authorizer& authorizer_;
  std::shared_ptr<auth::AuthContext> auth_context_;
  Instant client_deadline_{};
  std::optional<std::weak_ptr<const void>> call_;
  auth::ResponseEncoding encoding_ = auth::ResponseEncoding::binary;
  Options options_;
  // These are shared with the copies that for_client() makes.
  std::shared_ptr<service::WatchFeed> watch_feed_;
  std::shared_ptr<StartGate> start_gate_;
  std::shared_ptr<Observers> observers_ = std::make_shared<Observers>();
  std::shared_ptr<std::vector<grpc::MethodCounters>> counters_;  // In the order of all_methods().
};

// Returns a status with the message "etcdserver: " followed by `text`. `text` must match etcd's
// wording exactly, because clients identify errors by comparing messages.
grpc::Status etcd_error(grpc::StatusCode code, std::string_view text);
// Returns the status with which a fault breaks a stream. gRPC reports a lost connection like this,
// so every client resumes after it. "no leader" would end a watch of etcd's Go client for good.
grpc::Status broken_stream_error();
// Converts a replica error to the status and message that etcd returns in the same situation.
// Errors without an etcd equivalent keep their own message, prefixed with "graftd: ".
grpc::Status to_grpc_status(const kv::Error& error);
// Converts a replica response that is not the expected result to an error status. A kv::Error
// becomes the equivalent etcd error. Anything else means that the outcome is unknown, and becomes
// etcd's timeout, UNAVAILABLE with "request timed out", after which its client repeats no write.
grpc::Status to_grpc_status(const kv::Response& body);

}  // namespace graftd::etcd
