#pragma once

#include "core/cluster/dial_error.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::peers {

// The failures of one round through all addresses of a peer.
struct DialFailure {
  bool was_rejected = false;  // An attempt was rejected in the TLS or peer handshake.
  // The last attempt's error, unless an earlier attempt failed because of a certificate.
  DialError error = DialError::none;
  std::string reasons;  // The error messages of all attempts.
};

// Tries the addresses of one peer in rotation, and reports their failures once per round.
class DialRotation {
 public:
  DialRotation() = default;

  // `addresses` have the form "host:port". Requires: there is at least one.
  explicit DialRotation(std::vector<std::string> addresses) : addresses_(std::move(addresses)) {}

  const std::vector<std::string>& addresses() const { return addresses_; }

  // Returns the address of the current attempt.
  const std::string& address() const { return addresses_[failed_attempts_ % addresses_.size()]; }

  // Returns true if no attempt has failed since the last success.
  bool is_first_attempt() const { return failed_attempts_ == 0; }

  // Makes the next attempt begin a new round at the first address.
  void on_success();
  // Moves on to the next address. Returns the failures of the round if this attempt was its last.
  std::optional<DialFailure> on_failure(DialError error,
                                        const std::string& reason,
                                        bool was_rejected);

 private:
  std::vector<std::string> addresses_;
  std::size_t failed_attempts_ = 0;
  DialFailure round_;
};

}  // namespace graftd::peers
