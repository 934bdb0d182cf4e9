#pragma once

#include "net/auth/auth_context.hpp"
#include "net/etcd/service_context.hpp"
#include "net/grpc/call.hpp"

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <google/protobuf/message.h>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

// The etcd module implements the etcd v3 API on top of the replica, so that etcdctl, Kubernetes and
// etcd's client libraries work with graftd. It translates each RPC into the kv::Requests that
// graftd's own HTTP API also uses, and translates results and errors back. It keeps no replicated
// state. docs/guides/etcd-compatibility.md lists the differences from etcd.
//
//   grpc_calls.hpp, gateway.hpp   the transports: gRPC, and JSON over HTTP/1.1 (json.hpp)
//   methods.hpp                   the table of methods, with their paths and permissions
//   request_limits.hpp            the limits on the size and structure of requests
//   start_gate.hpp                where calls wait while the member starts
//   fault_gate.hpp                where streams wait for an injected fault
//   service_context.hpp           access to the replica, response headers, error mapping
//   ranges.hpp, transactions.hpp  the KV service (with txn_convert.hpp and submit_txn.hpp)
//   result_handler.hpp            responses with keys (with range_output.hpp, response_encoder.hpp)
//   watches.hpp, leases.hpp       the Watch and Lease services
//   cluster.hpp, health.hpp       the Cluster and Health services
//   maintenance.hpp               the Maintenance service (with snapshots.hpp)
//   auth.hpp, lock_election.hpp   the Auth, Lock and Election services
//
// Each RPC is served by one handler object, whichever transport it arrived by. A method with state
// of its own derives from UnaryHandler, StreamHandler or ResultHandler. The other methods are
// handle_*() functions, which methods.cpp wraps in a UnaryHandler; each calls its Responder exactly
// once, immediately or later. The base class Handler does what is common to all methods:
//
// * It authenticates the client. The transport parses no request until that has succeeded, except
// for Watch (see Method::survives()).
// * It enforces etcd's "hasleader" metadata.
// * It aborts a long-lived call when the client's access is revoked.
// * It encodes each response and holds it until the transport pulls it.
//
// Lifetime: the transport owns the handler through a shared_ptr, and cancels the call by releasing
// that pointer. Every callback that a handler passes to other code must therefore be wrapped in
// if_alive(). The transport may release the handler from within send() or finish(); if_alive() and
// pull() keep the handler alive until they return.
//
// Handlers are not thread-safe: use them only on the thread of their ServiceContext.

namespace graftd::etcd {

struct Method;

// The base class of all protobuf request and response messages.
using ProtoMessage = google::protobuf::Message;

// Completes a unary call with a response or an error. Must be called exactly once.
template <class Response>
using Responder = std::function<void(std::expected<Response, grpc::Status>)>;

// The encoding of a call's messages: protobuf's binary format for gRPC, JSON for the gateway.
enum class WireFormat : std::uint8_t { protobuf, json };

// What the transport (gRPC or the JSON gateway) passes to Handler::open() for one call: the
// client's credentials, whether the client requires a leader, and the response encoding.
struct CallOptions {
  auth::Credentials credentials;
  // True if the client sent etcd's "hasleader: true" metadata, which asks the member to fail the
  // call while it has no leader.
  bool requires_leader = false;
  std::optional<Duration> timeout{};  // How long the client waits; nullopt for no limit.
  // Set if the transport has already authenticated the client for this method. `credentials` is
  // then unused.
  std::shared_ptr<auth::AuthContext> auth_context{};
  WireFormat wire_format = WireFormat::protobuf;
  // Optional. What the transport has charged for the call. It is held until the handler and all
  // callbacks from if_alive() are destroyed, so a canceled call counts until the replica answers.
  std::shared_ptr<const void> charges{};
};

// Returns true if `error` says that the client lacks valid credentials or a permission.
inline bool is_denial(const kv::Error& error) {
  return error.code == kv::ErrorCode::unauthenticated || error.code == kv::ErrorCode::forbidden;
}

// Returns the etcd status for the authentication or authorization `error` of `client`.
grpc::Status denial_status(const auth::AuthContext& client, const kv::Error& error);

// Serves one etcd RPC: authenticates the client, passes its requests to the method, and holds each
// response until the transport pulls it. Methods derive from the subclasses UnaryHandler and
// StreamHandler. The public functions are for the transport, which owns the handler.
class Handler : public grpc::Call, public std::enable_shared_from_this<Handler> {
 public:
  // Creates the handler for one call of `method` and starts authentication. Never returns null: the
  // status of a rejected call is delivered through pull(). `method` must outlive the handler.
  static std::shared_ptr<Handler> open(const Method& method,
                                       const std::shared_ptr<ServiceContext>& context,
                                       CallOptions options);

  // Returns true if the client has been authenticated and the method has not paused its requests,
  // or if a denial waits for the request.
  bool accepts_messages() const final {
    return pending_denial_ || (is_running_ && !is_paused_ && buffered_.empty());
  }

  void on_accepting_messages(const std::function<void()>& callback) final {
    on_accepting_ = callback;
  }

  // Parses `bytes`, a request in protobuf's binary format, and passes it to on_parsed_message().
  // Fails the call with INVALID_ARGUMENT if the request is too large or malformed.
  void on_message(std::string_view bytes) final;

  // Passes a request that the transport has already parsed to the RPC's method, or buffers it until
  // accepts_messages() is true. `request` must have the method's request type. Does nothing if the
  // call has ended.
  void on_parsed_message(std::unique_ptr<ProtoMessage> request);

  // Records that the client will send no more requests.
  void on_half_close() final;
  // Ends the call with UNAVAILABLE if it is endless.
  void on_shutdown() final;
  // Requests the next output: an encoded response, or the status that ends the call. `callback`
  // runs at most once, immediately or when output becomes available. Only one pull may be pending.
  void pull(grpc::OutputCallback callback) final;

 protected:
  // Returns the service context, which submits requests with this client's permissions. Not
  // available in constructors.
  ServiceContext& context() const { return *context_; }

  // Returns the account of the client's connection, to which the handler charges what it holds.
  // Not available in constructors.
  net::ClientAccount& account() const { return *context_->account(); }

  // Counts a request of `bytes` toward the client's share until the result is released. Returns
  // null if the share is used up. For long-lived calls, which the transport does not count.
  std::shared_ptr<const void> try_charge_request(std::size_t bytes) const;

  // Sends a response. Only one response can wait for the transport, so each response after the
  // first requires is_writable(). Does nothing if the call has ended.
  void send_message(const ProtoMessage& response);

  // Like send_message(), for a response that is already encoded in wire_format().
  void send_parts(net::OutputParts response);

  // Like send_message(), for a response or a piece of one that is encoded in wire_format().
  void send_encoded(grpc::Output response);

  // Returns the encoding of this call's messages. Not available in constructors.
  WireFormat wire_format() const { return wire_format_; }

  // Stops the delivery of requests, so that flow control slows the client down. Idempotent.
  void pause_requests() { is_paused_ = true; }

  // Ends a pause. Waiting requests may be delivered before this call returns, but never from within
  // the delivery of another request. Idempotent.
  void resume_requests();

  // Ends the call with `status`, after any waiting response. Does nothing if the call has ended.
  void finish(grpc::Status status);

  // Returns the status with which the call has ended, if it has.
  const std::optional<grpc::Status>& end_status() const { return status_; }

  // Returns true if the call is running and the transport is waiting for a response.
  bool is_writable() const { return is_running_ && pull_ != nullptr; }

  // Returns true if the client will send no more requests, and all have been delivered.
  bool is_half_closed() const { return is_half_closed_ && buffered_.empty(); }

  // Wraps `callback` so that it does nothing once this handler has been destroyed, and keeps the
  // handler alive while it runs. `callback` may therefore capture `this`.
  template <class Callback>
  auto if_alive(Callback callback) {
    return [weak = weak_from_this(), charges = charges_, callback = std::move(callback)](
               auto&&... arguments) {
      if (const auto self = weak.lock()) {
        callback(std::forward<decltype(arguments)>(arguments)...);
      }
    };
  }

  // Like if_alive(), for a callback that returns a bool. The result is false once this handler has
  // been destroyed.
  template <class Callback>
  auto while_alive(Callback callback) {
    return [weak = weak_from_this(), callback = std::move(callback)] {
      const auto self = weak.lock();
      return self != nullptr && callback();
    };
  }

 private:
  // Passes a request of an authenticated client to the method.
  virtual void dispatch(const ProtoMessage& request) = 0;

  // Called when is_writable() becomes true.
  virtual void on_writable() {}

  // Called when is_half_closed() becomes true while the call is running.
  virtual void on_requests_done() {}

  // Returns true if the call could stay open indefinitely although its client reads all responses.
  virtual bool is_endless() const;

  // Calls start() once the StartGate admits the call.
  void await_start(const CallOptions& options);
  // Checks the leader requirement and begins authentication.
  void start(bool requires_leader);
  // Authenticates the client if a linearizable read succeeds within an election timeout, and aborts
  // the call otherwise.
  void await_election();
  void authenticate();
  void on_authenticated();
  // Passes `request` to the method, followed by the buffered requests until the method pauses.
  // `request` may be null.
  void deliver(const ProtoMessage* request);
  // Delivers the buffered requests, and then asks the transport for more.
  void accept_requests();
  void send_output(grpc::Output response);
  // Aborts the call with the etcd status for an authentication or authorization error, unless the
  // method survives it.
  void deny(const kv::Error& error);
  // Ends the call with `status` immediately, discarding any waiting response or status.
  void abort(grpc::Status status);
  // Passes the waiting response, or else the final status, to a pending pull().
  void flush();

  const Method* method_ = nullptr;
  std::shared_ptr<ServiceContext> context_;
  std::shared_ptr<const void> charges_;
  // Registered with ServiceContext::observe_service(), which holds only a weak pointer to it.
  std::shared_ptr<ServiceContext::ServiceObserver> leader_observer_;

  // The denial of a Range. It waits for the request, which shows whether this is a health probe.
  std::unique_ptr<grpc::Status> pending_denial_;
  bool is_health_probe_ = false;
  bool is_running_ = false;         // The client has been authenticated.
  bool was_authenticated_ = false;  // By the transport; see CallOptions::auth_context.
  bool is_half_closed_ = false;
  bool is_paused_ = false;
  bool is_delivering_ = false;
  WireFormat wire_format_ = WireFormat::protobuf;
  std::function<void()> on_accepting_;
  // Requests that the transport passed while accepts_messages() was false.
  std::list<std::unique_ptr<ProtoMessage>> buffered_;
  std::size_t buffered_bytes_ = 0;

  grpc::OutputCallback pull_;             // Set while the transport is waiting for output.
  std::optional<grpc::Output> response_;  // An encoded response that has not been pulled yet.
  std::optional<grpc::Status> status_;    // Set once the call has ended.
};

// The handler of a method with one request and one response.
template <class Request, class Response>
class UnaryHandler : public Handler {
 protected:
  // Handles the request, which is valid only during this call. The implementation must call
  // respond() once, immediately or later.
  virtual void on_request(const Request& request) = 0;

  // Ends the call with a response or an error.
  void respond(std::expected<Response, grpc::Status>&& result) {
    if (!result) {
      return finish(std::move(result.error()));
    }
    send_message(*result);
    finish({});
  }

 private:
  void dispatch(const ProtoMessage& request) final {
    on_request(static_cast<const Request&>(request));
  }
};

// The handler of a method with a stream of responses. To apply back-pressure, an implementation
// overrides on_writable() and produces a response only when is_writable() is true. It ends the
// stream with finish().
template <class Request, class Response>
class StreamHandler : public Handler {
 protected:
  // Handles one request, which is valid only during this call. The client can send any number of
  // requests, even if the method is declared with a single one.
  virtual void on_request(const Request& request) = 0;

  // Sends a response. Each response after the first requires is_writable(). Does nothing if the
  // call has ended.
  void send(const Response& response) { send_message(response); }

 private:
  void dispatch(const ProtoMessage& request) final {
    on_request(static_cast<const Request&>(request));
  }
};

}  // namespace graftd::etcd
