#include "net/auth/authorizer.hpp"

#include "net/auth/auth_context.hpp"
#include "net/password_hash.hpp"

#include <algorithm>
#include <utility>

namespace graftd::auth {
namespace {

kv::Error too_many_attempts_error() {
  return {kv::ErrorCode::busy, "too many authentication attempts are pending; try again later"};
}

// The replica is deterministic, so the randomness comes from here. Random IDs cannot be guessed,
// and are not issued again after a restore.
void assign_random_lease_id(kv::Request& request) {
  auto* txn_request = std::get_if<kv::TxnRequest>(&request);
  if (txn_request == nullptr) {
    return;
  }
  kv::Txn& txn = txn_request->txn;
  const auto grants_lease = [](const std::vector<kv::Operation>& operations) {
    return !operations.empty() && std::holds_alternative<kv::GrantLeaseOp>(operations.front());
  };
  if (grants_lease(txn.then_ops) || grants_lease(txn.else_ops)) {
    txn.new_lease_id = {1 + net::secure_random_number() % (json_safe_limit - 1)};
  }
}

}  // namespace

const ActiveAuthState& Authorizer::current_state() {
  if (current_state_ == nullptr || current_state_->revision != service_.revision()) {
    current_state_ = service_.current_state();
    const auto& tokens = current_state_->state.tokens;
    // Keep cached secrets and login tokens only for the tokens that still exist.
    std::map<std::string, std::string> old_secrets = std::exchange(verified_secrets_, {});
    for (const auto& [id, token] : tokens) {
      verified_secrets_.insert(old_secrets.extract(token.secret_hash));
    }
    std::erase_if(login_token_cache_,
                  [&](const auto& entry) { return !tokens.contains(entry.second.id); });
  }
  return *current_state_;
}

void Authorizer::submit(AuthContext* auth_context,
                        kv::Request&& request,
                        Instant deadline,
                        RequestOrigin&& origin,
                        ResponseCallback&& done) {
  const bool can_access_auth_key =
      auth_context != nullptr && auth_context->required_permission() == RequiredPermission::admin;
  if (!can_access_auth_key && !exclude_auth_key(request)) {
    return post_error({kv::ErrorCode::bad_request, "a key must have at least one character"},
                      std::move(done));
  }
  assign_random_lease_id(request);
  if (auth_context == nullptr) {
    return callbacks_.submit(std::move(request), deadline, std::move(origin), std::move(done));
  }
  auth_context->submit({std::move(request), deadline, std::move(origin), std::move(done)});
}

void Authorizer::post_error(kv::Error error, ResponseCallback done) {
  callbacks_.post([error = std::move(error), done = std::move(done)] { done({.body = error}); });
}

void Authorizer::refresh_state(Instant deadline, AuthCallback done) {
  auto on_response = [this, done = std::move(done)](const replica::ClientResponse& response) {
    if (const auto* found = std::get_if<kv::GetResponse>(&response.body)) {
      service_.update_state(found->mod_revision, found->value);
    } else if (const auto* error = std::get_if<kv::Error>(&response.body)) {
      return done(*error);
    } else if (!std::holds_alternative<kv::NotFound>(response.body)) {
      return done(kv::Error{kv::ErrorCode::no_quorum,
                            "timed out waiting for a leader to confirm the current permissions"});
    }
    service_.mark_caught_up();
    done(std::nullopt);
  };
  callbacks_.submit(
      kv::GetRequest{std::string(kv::auth_state_key)}, deadline, {}, std::move(on_response));
}

void Authorizer::try_refresh_state(AuthCallback done) {
  if (pending_refreshes_ >= pending_refreshes_max) {
    return done(too_many_attempts_error());
  }
  ++pending_refreshes_;
  refresh_state(callbacks_.now() + refresh_timeout,
                [this, done = std::move(done)](const AuthResult& failure) {
                  --pending_refreshes_;
                  done(failure);
                });
}

std::optional<bool> Authorizer::check_cached_secret(std::string_view secret,
                                                    const std::string& hash) const {
  const auto found = verified_secrets_.find(hash);
  return found == verified_secrets_.end()
             ? std::nullopt
             : std::optional(net::constant_time_equal(secret, found->second));
}

// Concurrent verifications of the same token share one hash job.
void Authorizer::verify_secret(const std::string& secret,
                               const std::string& hash,
                               AuthCallback done) {
  std::vector<AuthCallback>& waiters = pending_verifications_[hash + secret];
  waiters.push_back(std::move(done));
  if (waiters.size() > 1) {
    return;
  }
  const auto matches = std::make_shared<bool>(false);
  run_hash_job(
      AuthService::HashPriority::token,
      [matches, secret, hash] { *matches = net::verify_password(secret, hash); },
      [this, matches, secret, hash](const AuthResult& failure) {
        if (*matches) {
          verified_secrets_[hash] = secret;
        }
        const auto node = pending_verifications_.extract(hash + secret);
        for (const AuthCallback& waiter : node.mapped()) {
          waiter(failure);
        }
      });
}

// `done` is not passed to the worker, so its captures are used and destroyed only on this thread.
void Authorizer::run_hash_job(AuthService::HashPriority priority,
                              std::function<void()> job,
                              AuthCallback done) {
  const std::uint64_t job_id = ++last_job_id_;
  const bool is_queued = service_.submit_hash_job(priority, [this, job_id, job = std::move(job)] {
    job();
    callbacks_.post([this, job_id] { hash_job_callbacks_.extract(job_id).mapped()(std::nullopt); });
  });
  if (!is_queued) {
    return done(too_many_attempts_error());
  }
  hash_job_callbacks_.emplace(job_id, std::move(done));
}

void Authorizer::register_stream(const std::shared_ptr<AuthContext>& auth_context) {
  // Pruning only when the list has doubled keeps the amortized cost constant.
  if (streams_.size() > 2 * streams_after_prune_) {
    std::erase_if(streams_, [](const auto& stream) { return stream.expired(); });
    streams_after_prune_ = streams_.size();
  }
  streams_.push_back(auth_context);
}

void Authorizer::reauthorize_streams() {
  for (const std::weak_ptr<AuthContext>& stream : std::vector(streams_)) {
    if (const std::shared_ptr<AuthContext> auth_context = stream.lock()) {
      auth_context->reauthorize();
    }
  }
}

}  // namespace graftd::auth
