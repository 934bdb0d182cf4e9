#include "net/auth/state_sync.hpp"

#include <algorithm>
#include <utility>

namespace graftd::auth {

namespace {

template <class Map>
bool keeps_entries(const Map& before, const Map& after) {
  return std::ranges::all_of(before, [&](const auto& entry) {
    return after.contains(entry.first) && after.at(entry.first) == entry.second;
  });
}

// Returns true if the change only adds users, roles or tokens, extends tokens, or drops expired
// ones.
bool is_harmless(const ActiveAuthState& before, const AuthState& after, WallInstant now) {
  const AuthState& old = before.state;
  return before.revision != Revision{} && old.auth_enabled == after.auth_enabled &&
         keeps_entries(old.users, after.users) && keeps_entries(old.roles, after.roles) &&
         std::ranges::all_of(old.tokens, [&](const auto& token) {
           return after.tokens.contains(token.first) || token.second.is_expired(now);
         });
}

}  // namespace

void StateSync::refresh(Instant deadline, OutcomeCallback done) {
  auto on_response = [this, done = std::move(done)](const replica::ClientResponse& response) {
    if (const auto* found = std::get_if<kv::GetResponse>(&response.body)) {
      service_.update_state(AuthSource::cluster, {found->mod_revision, found->value.bytes()});
    } else if (const auto* error = std::get_if<kv::Error>(&response.body)) {
      return done(std::unexpected(*error));
    } else {
      return done(std::unexpected(
          kv::Error{kv::ErrorCode::quorum_timeout,
                    "timed out waiting for a leader to confirm the current permissions"}));
    }
    done({});
  };
  callbacks_.send_to_replica(kv::GetAuthRequest{}, deadline, {}, std::move(on_response));
}

// A call cannot join the read that is in flight, because that read may have begun before the
// caller's token was issued.
void StateSync::try_refresh(const Requester& requester, OutcomeCallback done) {
  const std::optional<OutcomeCallback> dropped =
      waiting_refreshes_.push(requester, std::move(done));
  start_shared_refresh();
  if (dropped) {
    (*dropped)(std::unexpected(too_many_attempts_error()));
  }
}

void StateSync::start_shared_refresh() {
  if (is_refreshing_ || waiting_refreshes_.empty()) {
    return;
  }
  is_refreshing_ = true;
  refresh(callbacks_.now() + refresh_timeout,
          [this, waiters = waiting_refreshes_.pop_all()](const AuthOutcome& refreshed) {
            for (const OutcomeCallback& waiter : waiters) {
              waiter(refreshed);
            }
            is_refreshing_ = false;
            start_shared_refresh();
          });
}

void StateSync::write(const ActiveAuthState& before,
                      const AuthState& after,
                      Instant deadline,
                      ResponseCallback done) {
  const kv::AuthRecord record{
      .revision = before.revision.next(),
      .bytes = encode_auth_state(after),
      .harmless_changes = is_harmless(before, after, callbacks_.wall_now()) ? 1U : 0U};
  auto on_response =
      [this, record, done = std::move(done)](const replica::ClientResponse& response) {
        if (std::holds_alternative<kv::AppliedResponse>(response.body)) {
          service_.update_state(AuthSource::cluster, record);
        }
        done(response);
      };
  callbacks_.send_to_replica(kv::SetAuthRequest{record}, deadline, {}, std::move(on_response));
}

}  // namespace graftd::auth
