#pragma once

#include "net/clients/client_budget.hpp"
#include "net/http/header_parser.hpp"
#include "net/http/message.hpp"
#include "net/http/server.hpp"

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <utility>

// The steps of serving a request that are the same for HTTP/1.x (Session) and HTTP/2
// (Http2Request). Internal to the server, and used only on its thread.

namespace graftd::http {

class Exchange;

// Receives the results of an Authenticator and a Handler. Late and duplicate calls are ignored.
class ExchangeOwner {
 public:
  virtual ~ExchangeOwner() = default;

  // Continues with the request of `exchange`, which the Authenticator has accepted.
  virtual void admit(std::shared_ptr<Exchange> exchange, std::shared_ptr<void> auth_context) = 0;
  // Sends `response` for the request `request_id`. A streamed or deferred response keeps
  // `request_memory`, since its handler still holds the request.
  virtual void respond(std::uint64_t request_id, Response response, net::Charge request_memory) = 0;
  // Sends `chunk` as the next part of the streamed response to the request `request_id`.
  virtual void write_chunk(std::uint64_t request_id, Chunk chunk) = 0;
  // Abandons the response, in a way that the client cannot mistake for its end. Idempotent.
  virtual void close() = 0;
};

// One request from the end of its header until it is answered, shared by all copies of its
// Admission and Responder. It holds the request's charges, which therefore count until the handler
// has finished, even if the client gives up first. Sends a 500 if it is destroyed unanswered.
class Exchange {
 public:
  Exchange(std::weak_ptr<ExchangeOwner> owner, std::uint64_t request_id)
      : owner_(std::move(owner)), request_id_(request_id) {}

  ~Exchange();
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;

  std::uint64_t request_id() const { return request_id_; }

  // Charges the header of `request`, which had `header_bytes` before it was parsed.
  void charge_header(const Request& request, std::size_t header_bytes);
  // Charges `growth` more bytes of the body of `request`. Returns false if the budget refuses.
  bool charge_body(const Request& request, std::size_t growth, const ServerOptions& options);
  // Counts the complete `request` as in flight. If the budget refuses, the error is the scarce
  // resource.
  std::expected<void, net::Resource> try_charge_request(const Request& request,
                                                        const ServerOptions& options);

  // Keeps `token` until the request is answered.
  void hold(std::shared_ptr<void> token) { token_ = std::move(token); }

  // Releases the charges and passes `response` to the owner, if that still exists.
  void respond(Response response);
  // Releases the charges of a request that the owner answers itself.
  void release();

 private:
  friend class Admission;

  std::weak_ptr<ExchangeOwner> owner_;
  std::uint64_t request_id_;
  bool is_answered_ = false;
  net::Charge memory_;  // The parsed header and the body.
  net::Charge request_;
  net::Charge request_bytes_;
  std::shared_ptr<void> token_;
};

// Returns a Responder that answers `exchange`.
Responder to_responder(const std::shared_ptr<Exchange>& exchange);
// Returns a ChunkWriter that writes to `owner`, or closes it if all copies are destroyed unused.
ChunkWriter make_chunk_writer(std::weak_ptr<ExchangeOwner> owner, std::uint64_t request_id);

// Gives `request` its meter, which the caller must keep until the response has been sent.
std::shared_ptr<net::RequestMeter> start_meter(Request& request);

// Records the status and the error of `response`. `meter` is null if the header was rejected.
void record_outcome(const Response& response,
                    net::RequestMeter* meter,
                    net::ClientAccount& account);
// Passes `request` to the server's Authenticator, or admits it if there is none.
void call_authenticator(const Server::State& server,
                        const Request& request,
                        std::shared_ptr<Exchange> exchange);
// Passes `request` to the server's Handler.
void call_handler(const Server::State& server,
                  Request&& request,
                  const std::shared_ptr<Exchange>& exchange);

// Returns true if `request` is exempt from 429 (ServerOptions::is_priority).
bool has_priority(const Request& request, const ServerOptions& options);
// Lowers the body limit of an admitted request if its client is still anonymous. Returns false if
// the announced body exceeds that limit.
bool limit_anonymous_body(RequestHeader& header, const ServerOptions& options);

// Returns the 413 response for a body that exceeds the limit in `header`.
Response body_too_large(const RequestHeader& header, const ServerOptions& options);
// Counts and logs that `account` was refused the resource `scarce`, and returns the 429 response.
Response refuse(const Server::State& server,
                const net::ClientAccount& account,
                net::Resource scarce);
// Returns the 408 response for an incomplete request.
Response request_timed_out();

}  // namespace graftd::http
