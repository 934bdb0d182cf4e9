#include "core/replica/admission_control.hpp"

#include <doctest/doctest.h>

namespace graftd {

TEST_CASE("overload rejects new requests but not the continuation of a watch") {
  const ReplicaOptions options;
  const AdmissionControl admission(options);
  CHECK_FALSE(admission.check(GetRequest{"k"}, {.watches = options.watches_max}));
  CHECK(admission.check(GetRequest{"k"}, {.requests = options.requests_max}).value().code ==
        ErrorCode::busy);
  CHECK(admission.check(GetRequest{"k"}, {.bytes = options.request_bytes_max}).value().code ==
        ErrorCode::busy);
  CHECK(admission.check(WatchRequest{}, {.watches = options.watches_max}).value().code ==
        ErrorCode::busy);
  CHECK_FALSE(admission.check(WatchRequest{.keys = {}, .continues = true},
                              {options.requests_max, options.watches_max}));
}

TEST_CASE("a key may be as long as the limit and no longer") {
  const ReplicaOptions options;
  const AdmissionControl admission(options);
  const std::string key(options.key_bytes_max, 'k');
  CHECK_FALSE(admission.check(PutRequest{{{key, "v"}}}, {}));
  CHECK(admission.check(PutRequest{{{key + "k", "v"}}}, {}).value().code == ErrorCode::bad_request);
}

TEST_CASE("a transaction may write a key once in each branch") {
  const ReplicaOptions options;
  const AdmissionControl admission(options);
  TransactionRequest request;
  request.transaction.then.push_back(KeyValue{"k", "1"});
  request.transaction.otherwise.push_back(KeyValue{"k", "2"});
  CHECK_FALSE(admission.check(request, {}));
  request.transaction.then.push_back(EraseKeys{only("k")});
  CHECK(admission.check(request, {}).value().code == ErrorCode::key_repeated);
}

}  // namespace graftd
