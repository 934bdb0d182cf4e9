#pragma once

#include "net/auth/auth_service.hpp"
#include "net/auth/callbacks.hpp"
#include "net/auth/state_sync.hpp"

#include <map>
#include <string>

namespace graftd::auth {

// Extends the login tokens that are in use, with one write for many. Not thread-safe.
class TokenExtender {
 public:
  // The minimum time between two writes.
  static constexpr Duration extension_interval = std::chrono::seconds(1);

  // The arguments must outlive this object.
  TokenExtender(AuthService& service, StateSync& sync, const Callbacks& callbacks)
      : service_(service), sync_(sync), callbacks_(callbacks) {}

  // Records a use of `token`, whose ID is `id`, at `now`. A valid login token is extended in the
  // background, and an expired one is kept from being pruned. Other tokens do not change.
  void record_use(const std::string& id, const AccessToken& token, WallInstant now);
  // Starts to write the pending extensions, unless a write is in flight or has started recently.
  void start_extension();

 private:
  // Applies pending_extensions_ to the current auth state and replicates the result.
  void write_extensions();

  AuthService& service_;
  StateSync& sync_;
  const Callbacks& callbacks_;
  // The new expiry of login tokens, by token ID. An entry stays until the auth state reflects it.
  std::map<std::string, WallInstant> pending_extensions_;
  bool is_extending_ = false;
  Instant next_extension_at_{};
};

}  // namespace graftd::auth
