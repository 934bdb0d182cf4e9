#include "core/replica/requests/admission_control.hpp"

#include <doctest/doctest.h>

#include <optional>

// Tests the overload and validity checks that a request must pass before it is accepted.

namespace graftd::replica {

namespace {

std::optional<kv::ErrorCode> code_of(const std::expected<void, kv::Error>& admitted) {
  return admitted ? std::nullopt : std::optional(admitted.error().code);
}

}  // namespace

TEST_CASE("overload rejects new requests but not the continuation of a watch") {
  const Options options;
  const AdmissionControl admission(options);
  CHECK(code_of(admission.admit(kv::GetRequest{"k"}, {.requests = options.pending_requests_max})) ==
        kv::ErrorCode::busy);
  CHECK(code_of(admission.admit(kv::GetRequest{"k"}, {.bytes = options.pending_bytes_max})) ==
        kv::ErrorCode::busy);
  CHECK(code_of(admission.admit(kv::WatchRequest{}, {.requests = options.pending_requests_max})) ==
        kv::ErrorCode::busy);
  CHECK(admission.admit(kv::WatchRequest{.range = {}, .is_continuation = true},
                        {options.pending_requests_max, options.pending_bytes_max}));
}

TEST_CASE("a key and its value may be as long as the limit and no longer") {
  const Options options;
  const AdmissionControl admission(options);
  const std::string key(options.request_bytes_max - 1, 'k');
  CHECK(admission.admit(kv::PutRequest{{{key, "v"}}}, {}));
  CHECK(code_of(admission.admit(kv::PutRequest{{{key + "k", "v"}}}, {})) ==
        kv::ErrorCode::bad_request);
}

TEST_CASE("the auth state is not limited by the request size") {
  const Options options;
  kv::SetAuthRequest set{{{1}, std::string(2 << 20, 'a')}};
  CHECK(AdmissionControl(options).admit(set, {}));
  set.record.bytes = std::string(request_bytes_ceiling + 1, 'a');
  CHECK(code_of(AdmissionControl(options).admit(set, {})) == kv::ErrorCode::bad_request);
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
    return !AdmissionControl(options).admit(request, {});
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
  CHECK(admission.admit(request, {}));
  request.txn.then_ops.push_back(kv::DeleteRangeOp{kv::single_key_range("k")});
  CHECK(code_of(admission.admit(request, {})) == kv::ErrorCode::duplicate_key);
}

}  // namespace graftd::replica
