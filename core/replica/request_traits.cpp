#include "core/replica/request_traits.hpp"

#include "core/overloaded.hpp"

#include <algorithm>

namespace graftd::replica {

namespace {

bool txn_adds_data(const kv::Txn& txn) {
  const auto adds = [](const kv::Operation& operation) {
    const auto* nested = std::get_if<kv::NestedTxn>(&operation);
    return nested != nullptr ? txn_adds_data(nested->nested.front())
                             : kv::key_written_by(operation) != nullptr ||
                                   std::holds_alternative<kv::GrantLeaseOp>(operation);
  };
  return std::ranges::any_of(txn.then_ops, adds) || std::ranges::any_of(txn.else_ops, adds);
}

}  // namespace

bool adds_data(const kv::Request& request) {
  const auto* txn = std::get_if<kv::TxnRequest>(&request);
  return txn != nullptr ? txn_adds_data(txn->txn) : std::holds_alternative<kv::PutRequest>(request);
}

bool is_read_only_txn(const kv::Request& request) {
  const auto* txn = std::get_if<kv::TxnRequest>(&request);
  return txn != nullptr && kv::is_read_only(txn->txn);
}

kv::Paging paging_of(const kv::Request& request) {
  const auto* range = std::get_if<kv::RangeRequest>(&request);
  const auto* txn = std::get_if<kv::TxnRequest>(&request);
  return range != nullptr ? range->paging : txn != nullptr ? txn->paging : kv::Paging::none;
}

std::optional<kv::SessionKey> find_session_key(const kv::Request& request) {
  return std::visit(Overloaded{
                        [](const kv::PutRequest& put) { return put.session; },
                        [](const kv::DeleteRequest& del) { return del.session; },
                        [](const kv::TxnRequest& txn) { return txn.session; },
                        [](const auto&) { return std::optional<kv::SessionKey>(); },
                    },
                    request);
}

bool is_retryable(const kv::Request& request) {
  return is_read_only(request) || find_session_key(request).has_value() ||
         std::holds_alternative<kv::RemoveRequest>(request) ||
         std::holds_alternative<kv::MemberChangeRequest>(request) ||
         std::holds_alternative<kv::PromoteRequest>(request) ||
         std::holds_alternative<kv::JoinRequest>(request);
}

bool is_removal(const kv::Request& request) {
  const auto* change = std::get_if<kv::MemberChangeRequest>(&request);
  return std::holds_alternative<kv::RemoveRequest>(request) ||
         (change != nullptr && change->action == kv::MemberChangeRequest::Action::remove);
}

bool is_write(const kv::Request& request) {
  return std::holds_alternative<kv::PutRequest>(request) ||
         std::holds_alternative<kv::DeleteRequest>(request) ||
         std::holds_alternative<kv::SetAuthRequest>(request) ||
         (std::holds_alternative<kv::TxnRequest>(request) && !is_read_only_txn(request));
}

bool is_read_only(const kv::Request& request) {
  return std::holds_alternative<kv::GetRequest>(request) ||
         std::holds_alternative<kv::GetAuthRequest>(request) ||
         std::holds_alternative<kv::RangeRequest>(request) ||
         std::holds_alternative<kv::WatchRequest>(request) ||
         std::holds_alternative<kv::KeepAliveRequest>(request) ||
         std::holds_alternative<kv::LeasesRequest>(request) ||
         std::holds_alternative<kv::MembersRequest>(request) ||
         std::holds_alternative<kv::StatusRequest>(request) || is_read_only_txn(request);
}

bool is_key_read(const kv::Request& request) {
  return std::holds_alternative<kv::GetRequest>(request) ||
         std::holds_alternative<kv::GetAuthRequest>(request) ||
         std::holds_alternative<kv::RangeRequest>(request) || is_read_only_txn(request);
}

bool is_local_read(const kv::Request& request) {
  const auto* get = std::get_if<kv::GetRequest>(&request);
  const auto* range = std::get_if<kv::RangeRequest>(&request);
  const auto* leases = std::get_if<kv::LeasesRequest>(&request);
  const auto* txn = std::get_if<kv::TxnRequest>(&request);
  return (txn != nullptr && txn->consistency == kv::ReadConsistency::local &&
          kv::is_read_only(txn->txn)) ||
         (get != nullptr && get->consistency == kv::ReadConsistency::local) ||
         (range != nullptr && range->consistency == kv::ReadConsistency::local) ||
         (leases != nullptr && leases->consistency == kv::ReadConsistency::local);
}

}  // namespace graftd::replica
