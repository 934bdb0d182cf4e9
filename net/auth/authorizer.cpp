#include "net/auth/authorizer.hpp"

#include "net/auth/submission.hpp"

#include <utility>

namespace graftd::auth {

const ActiveAuthState& Authorizer::current_state() {
  if (current_state_ == nullptr || generation_ != service_.generation()) {
    generation_ = service_.generation();
    current_state_ = service_.current_state();
    secrets_.keep_only(current_state_->state);
  }
  return *current_state_;
}

void Authorizer::submit(std::shared_ptr<AuthContext> client,
                        kv::Request&& request,
                        Instant deadline,
                        RequestOrigin&& origin,
                        ResponseCallback&& done) {
  const auto submission = std::make_shared<Submission>(callbacks_.send_to_replica,
                                                       std::move(client),
                                                       std::move(request),
                                                       deadline,
                                                       std::move(origin),
                                                       std::move(done));
  submission->start();
}

// Every response has the header, and this request is the cheapest. Its caller may be anonymous.
void Authorizer::read_header(Instant deadline, ResponseCallback done) {
  auto hide_members = [done = std::move(done)](replica::ClientResponse response) {
    if (!std::holds_alternative<kv::Error>(response.body)) {
      response.body = kv::MembersResponse{};
    }
    done(response);
  };
  callbacks_.send_to_replica(
      kv::MembersRequest{kv::ReadConsistency::local}, deadline, {}, std::move(hide_members));
}

void Authorizer::post_error(kv::Error error, ResponseCallback done) {
  callbacks_.post([error = std::move(error), done = std::move(done)] { done({.body = error}); });
}

void Authorizer::on_tick() {
  streams_.record_token_uses(wall_now(), service_.login_ttl());
  token_extender_.start_extension();
}

}  // namespace graftd::auth
