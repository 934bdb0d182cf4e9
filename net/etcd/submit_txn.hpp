#pragma once

#include "net/etcd/handler.hpp"

#include <utility>
#include <variant>

namespace graftd::etcd {

// Submits `txn` to the replica. Once it is applied, calls `on_success(response, txn_response)`,
// even if its comparisons were false. `response` is a ProtoResponse with only the header filled in;
// `on_success` must complete it and pass it to `respond`. On an error, calls `respond` with the
// error instead.
template <class ProtoResponse, class Callback>
void submit_txn(ServiceContext& context,
                kv::Txn txn,
                const Responder<ProtoResponse>& respond,
                Callback on_success) {
  context.submit(kv::TxnRequest{std::move(txn)},
                 [self = context.shared_from_this(), respond, on_success = std::move(on_success)](
                     const replica::ClientResponse& result) {
                   const auto* txn_response = std::get_if<kv::TxnResponse>(&result.body);
                   if (txn_response == nullptr) {
                     return respond(std::unexpected(to_grpc_status(result.body)));
                   }
                   ProtoResponse response;
                   self->write_header(*response.mutable_header(), result, txn_response->revision);
                   on_success(std::move(response), *txn_response);
                 });
}

// Submits `operation` as an unconditional transaction, and calls `respond` with a ProtoResponse
// that has only a header, or with the error.
template <class ProtoResponse>
void submit_txn(ServiceContext& context,
                kv::Operation operation,
                const Responder<ProtoResponse>& respond) {
  kv::Txn txn;
  txn.then_ops.push_back(std::move(operation));
  submit_txn<ProtoResponse>(
      context, std::move(txn), respond, [respond](ProtoResponse response, const kv::TxnResponse&) {
        respond(std::move(response));
      });
}

}  // namespace graftd::etcd
