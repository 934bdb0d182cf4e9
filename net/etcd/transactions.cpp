#include "net/etcd/transactions.hpp"

#include "net/etcd/submit_txn.hpp"
#include "net/etcd/txn_convert.hpp"

#include <memory>
#include <utility>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

grpc::Status response_too_large_error() {
  return {grpc::StatusCode::resource_exhausted,
          "graftd: the request was applied, but the data it read is larger than 2 GiB; read large "
          "ranges in separate requests"};
}

// Submits the `operations` of one put or delete as an unconditional transaction, and responds with
// their result.
template <class ProtoResponse, class ProtoRequest>
void submit_single_op(ServiceContext& context,
                      // NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved.
                      std::vector<kv::Operation> operations,
                      const ProtoRequest& request,
                      const Responder<ProtoResponse>& respond) {
  submit_txn<ProtoResponse>(
      context,
      {.comparisons = {}, .then_ops = std::move(operations), .else_ops = {}},
      respond,
      [request, respond](ProtoResponse response, const kv::TxnResponse& txn_response) {
        ResultCursor results(txn_response.result);
        write_result(response, request, results);
        results.is_complete() ? respond(std::move(response)) : respond(response_too_large_error());
      });
}

// Submits a write that is not a transaction, and responds with only a header that has the write's
// revision.
template <class ProtoResponse>
void submit_write(ServiceContext& context,
                  kv::Request request,
                  const Responder<ProtoResponse>& respond) {
  context.submit(
      std::move(request),
      [self = context.shared_from_this(), respond](const replica::ClientResponse& result) {
        const auto* applied = std::get_if<kv::AppliedResponse>(&result.body);
        if (applied == nullptr) {
          return respond(to_grpc_status(result.body));
        }
        ProtoResponse response;
        self->write_header(*response.mutable_header(), result, applied->revision);
        respond(std::move(response));
      });
}

}  // namespace

// A put without options is sent as a plain write, which costs every member less than a transaction.
void handle_put(ServiceContext& context,
                const pb::PutRequest& request,
                const Responder<pb::PutResponse>& respond) {
  std::vector<kv::Operation> operations;
  if (ValidationError error = add_operation(operations, request, context.options())) {
    return respond(*std::move(error));
  }
  auto* op = std::get_if<kv::PutOp>(&operations.front());
  if (op != nullptr && op->lease == LeaseId{}) {
    kv::PutRequest put;
    put.pairs.push_back(std::move(*op));
    return submit_write(context, std::move(put), respond);
  }
  pb::PutRequest response_options;  // Only prev_kv affects the response; avoid copying the value.
  response_options.set_prev_kv(request.prev_kv());
  submit_single_op(context, std::move(operations), response_options, respond);
}

void handle_delete_range(ServiceContext& context,
                         const pb::DeleteRangeRequest& request,
                         const Responder<pb::DeleteRangeResponse>& respond) {
  std::vector<kv::Operation> operations;
  if (ValidationError error = add_operation(operations, request, context.options())) {
    return respond(*std::move(error));
  }
  submit_single_op(context, std::move(operations), request, respond);
}

void handle_txn(ServiceContext& context,
                const pb::TxnRequest& request,
                const Responder<pb::TxnResponse>& respond) {
  kv::Txn txn;
  if (ValidationError error = convert_txn(txn, request, context.options())) {
    return respond(*std::move(error));
  }
  submit_txn<pb::TxnResponse>(
      context,
      std::move(txn),
      respond,
      [request, respond](pb::TxnResponse response, const kv::TxnResponse& txn_response) {
        if (write_result(response, request, txn_response.result, txn_response.revision)) {
          return respond(std::move(response));
        }
        respond(response_too_large_error());
      });
}

void handle_compact(ServiceContext& context,
                    const pb::CompactionRequest& request,
                    const Responder<pb::CompactionResponse>& respond) {
  if (request.revision() < 0) {
    return respond(to_grpc_status(kv::Error{kv::ErrorCode::compacted, ""}));
  }
  submit_write(context,
               kv::CompactRequest{Revision{static_cast<std::uint64_t>(request.revision())}},
               respond);
}

}  // namespace graftd::etcd
