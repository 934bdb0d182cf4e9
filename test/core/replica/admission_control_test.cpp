#include "core/replica/requests/admission_control.hpp"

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
  CHECK(admission.check(kv::WatchRequest{}, {.requests = options.pending_requests_max})
            .value()
            .code == kv::ErrorCode::busy);
  CHECK_FALSE(admission.check(kv::WatchRequest{.range = {}, .is_continuation = true},
                              {options.pending_requests_max, options.pending_bytes_max}));
}

TEST_CASE("a key and its value may be as long as the limit and no longer") {
  const Options options;
  const AdmissionControl admission(options);
  const std::string key(options.request_bytes_max - 1, 'k');
  CHECK_FALSE(admission.check(kv::PutRequest{{{key, "v"}}}, {}));
  CHECK(admission.check(kv::PutRequest{{{key + "k", "v"}}}, {}).value().code ==
        kv::ErrorCode::bad_request);
}

TEST_CASE("the auth state is not limited by the request size") {
  const Options options;
  kv::SetAuthRequest set{{{1}, std::string(2 << 20, 'a')}};
  CHECK_FALSE(AdmissionControl(options).check(set, {}));
  set.record.bytes = std::string(request_bytes_ceiling + 1, 'a');
  CHECK(AdmissionControl(options).check(set, {}).value().code == kv::ErrorCode::bad_request);
}

TEST_CASE("a conflict with a nested transaction is found, whichever of the two is larger") {
  const Options options;
  const auto check = [&](const kv::Operation& outer, int outer_puts) {
    kv::TxnRequest request;
    kv::Txn first{.comparisons = {}, .then_ops = {outer}, .else_ops = {}};
    for (int i = 0; i < outer_puts; ++i) {
      first.then_ops.push_back(kv::PutOp{"other" + std::to_string(i), ""});
    }
    const kv::Txn second{.comparisons = {},
                         .then_ops = {},
                         .else_ops = {kv::PutOp{"a", ""}, kv::PutOp{"b", ""}, kv::PutOp{"d", ""}}};
    request.txn.then_ops = {kv::NestedTxn{{first}}, kv::NestedTxn{{second}}};
    return AdmissionControl(options).check(request, {}).has_value();
  };
  for (const int outer_puts : {0, 10}) {
    CHECK(check(kv::PutOp{"b", ""}, outer_puts));
    CHECK(check(kv::DeleteRangeOp{{"aa", "c"}}, outer_puts));
    CHECK_FALSE(check(kv::PutOp{"c", ""}, outer_puts));
    CHECK_FALSE(check(kv::DeleteRangeOp{{"c", "d"}}, outer_puts));
  }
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
