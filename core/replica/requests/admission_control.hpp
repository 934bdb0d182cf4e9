#pragma once

#include "core/kv/request.hpp"
#include "core/replica/base/options.hpp"

#include <cstdint>
#include <expected>
#include <string_view>
#include <vector>

namespace graftd::replica {

// Rejects a request before it enters the table of pending requests, if it is invalid or too large
// or the member is overloaded. It checks local and forwarded requests alike.
class AdmissionControl {
 public:
  // The requests that the member is already holding, from which admit() decides on overload.
  struct Load {
    std::uint64_t requests = 0;  // Pending requests, not counting parked watches.
    std::uint64_t bytes = 0;     // The approximate total size of the pending requests.
  };

  // `options` must outlive this object.
  explicit AdmissionControl(const Options& options) : options_(options) {}

  // Admits `request`, or fails with one of these errors:
  //   busy           `load` leaves no room under the limits on pending requests or their bytes.
  //   bad_request    A key, value, operation count or lease TTL is outside its limits.
  //   duplicate_key  A transaction branch puts a key twice, or both puts and deletes it.
  // A watch is a series of long polls. Those after the first (kv::WatchRequest::is_continuation)
  // are always admitted, so that overload does not break an established watch.
  std::expected<void, kv::Error> admit(const kv::Request& request, const Load& load) const;

 private:
  std::expected<void, kv::Error> validate_size(std::string_view key, std::size_t value_bytes) const;
  std::expected<void, kv::Error> validate_txn(const kv::Txn& txn) const;
  std::expected<void, kv::Error> validate_operations(
      const std::vector<kv::Operation>& operations) const;
  std::expected<void, kv::Error> validate_operation(const kv::Operation& operation) const;

  const Options& options_;
};

}  // namespace graftd::replica
