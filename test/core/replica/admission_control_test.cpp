#include "core/replica/admission_control.hpp"

#include <doctest/doctest.h>

// Tests the overload and validity checks that a request must pass before it is accepted.

namespace graftd::replica {

TEST_CASE("overload rejects new requests but not the continuation of a watch") {
  const Options options;
  const AdmissionControl admission(options);
  CHECK(admission.check(kv::GetRequest{"k"}, {.requests = options.pending_requests_max})
            .value()
            .code == kv::ErrorCode::busy);
  CHECK(admission.check(kv::GetRequest{"k"}, {.bytes = options.pending_bytes_max}).value().code ==
        kv::ErrorCode::busy);
  CHECK(admission.check(kv::WatchRequest{}, {.requests = options.pending_requests_max}).value().code ==
        kv::ErrorCode::busy);
  CHECK_FALSE(admission.check(kv::WatchRequest{.range = {}, .is_continuation = true},
                              {options.pending_requests_max, options.pending_bytes_max}));
}

TEST_CASE("a key may be as long as the limit and no longer") {
  const Options options;
  const AdmissionControl admission(options);
  const std::string key(options.key_bytes_max, 'k');
  CHECK_FALSE(admission.check(kv::PutRequest{{{key, "v"}}}, {}));
  CHECK(admission.check(kv::PutRequest{{{key + "k", "v"}}}, {}).value().code ==
        kv::ErrorCode::bad_request);
}

TEST_CASE("a transaction may write a key once in each branch") {
  const Options options;
  const AdmissionControl admission(options);
  kv::TxnRequest request;
  request.txn.then_ops.push_back(kv::PutOp{"k", "1"});
  request.txn.else_ops.push_back(kv::PutOp{"k", "2"});
  CHECK_FALSE(admission.check(request, {}));
  request.txn.then_ops.push_back(kv::DeleteRangeOp{kv::single_key_range("k")});
  CHECK(admission.check(request, {}).value().code == kv::ErrorCode::duplicate_key);
}

}  // namespace graftd::replica
