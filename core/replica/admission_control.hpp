#pragma once

#include "core/kv/request.hpp"
#include "core/replica/options.hpp"

#include <cstdint>
#include <optional>

namespace graftd {

// Rejects a request before it enters the table of pending requests, if it is invalid or too large
// or the member is overloaded. It checks local and forwarded requests alike.
class AdmissionControl {
 public:
  // What the member is already holding.
  struct Load {
    std::uint64_t requests = 0;  // Pending requests, not counting parked watches.
    std::uint64_t watches = 0;   // Parked watches.
    std::uint64_t bytes = 0;     // The weight of both.
  };

  explicit AdmissionControl(const ReplicaOptions& options) : options_(options) {}

  // Returns nullopt if the request is admitted. Otherwise returns `busy` for overload,
  // `bad_request` for a size or TTL beyond its limit, or `key_repeated` for a transaction that
  // writes a key twice. The continuation of an accepted watch is always admitted.
  std::optional<Refused> check(const Request& request, const Load& load) const;

 private:
  std::optional<Refused> check_pair(const KeyValue& pair) const;
  std::optional<Refused> check_transaction(const KeyTransaction& txn) const;
  std::optional<Refused> check_operation(const Operation& operation) const;

  const ReplicaOptions& options_;
};

}  // namespace graftd
