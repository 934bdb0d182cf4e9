#include "net/etcd/transactions.hpp"

#include "net/etcd/ranges.hpp"
#include "net/etcd/result_handler.hpp"
#include "net/etcd/submit_txn.hpp"
#include "net/etcd/txn_convert.hpp"

#include <memory>
#include <utility>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

class DeleteRangeHandler final : public ResultHandler {
  void dispatch(const ProtoMessage& message) override {
    request_ = static_cast<const pb::DeleteRangeRequest&>(message);
    kv::TxnRequest txn{.txn = {}, .paging = kv::Paging::pinned};
    if (auto appended = append_operation(txn.txn.then_ops, request_); !appended) {
      return finish(std::move(appended.error()));
    }
    context().submit(std::move(txn), if_alive([this](const replica::ClientResponse& result) {
                       on_result(result);
                     }));
  }

  void on_result(const replica::ClientResponse& result) {
    const auto* txn = std::get_if<kv::TxnResponse>(&result.body);
    if (txn == nullptr) {
      return finish(to_grpc_status(result.body));
    }
    add_header(response(), result, txn->revision);
    add_result_fields(response(), request_, txn->result.results);
    send_response(result, /*was_applied=*/true);
  }

  pb::DeleteRangeRequest request_;
};

class TxnHandler final : public ResultHandler {
  void dispatch(const ProtoMessage& message) override {
    const auto& request = static_cast<const pb::TxnRequest&>(message);
    auto converted = to_store_txn(request, context().options().txn_ops_max);
    if (!converted) {
      return finish(std::move(converted.error()));
    }
    kv::TxnRequest txn{.txn = *std::move(converted), .paging = kv::Paging::pinned};
    can_write_ = !kv::is_read_only(txn.txn);
    if (!can_write_ && is_serializable(request)) {
      txn.consistency = kv::ReadConsistency::local;
    }
    copy_response_options(request_, request);
    context().submit(std::move(txn), if_alive([this](const replica::ClientResponse& result) {
                       on_result(result);
                     }));
  }

  void on_result(const replica::ClientResponse& result) {
    const auto* txn = std::get_if<kv::TxnResponse>(&result.body);
    if (txn == nullptr) {
      return finish(to_grpc_status(result.body));
    }
    add_header(response(), result, txn->revision);
    add_result_fields(response(), request_, txn->result, txn->revision);
    pb::TxnRequest().Swap(&request_);
    send_response(result, can_write_);
  }

  // Copies what determines the response, which excludes the comparisons and the values.
  static void copy_response_options(pb::TxnRequest& out, const pb::TxnRequest& request) {
    const auto copy = [](pb::RequestOp& to, const pb::RequestOp& op) {
      if (op.has_request_txn()) {
        copy_response_options(*to.mutable_request_txn(), op.request_txn());
      } else if (!op.has_request_put()) {
        to = op;
      } else if (pb::PutRequest& put = *to.mutable_request_put(); op.request_put().prev_kv()) {
        put.set_key(op.request_put().key());
        put.set_prev_kv(true);
      }
    };
    for (const pb::RequestOp& op : request.success()) {
      copy(*out.add_success(), op);
    }
    for (const pb::RequestOp& op : request.failure()) {
      copy(*out.add_failure(), op);
    }
  }

  pb::TxnRequest request_;
  bool can_write_ = false;
};

// Submits a write that is not a transaction, and responds with only a header that has the write's
// revision.
template <class ProtoResponse>
void submit_write(ServiceContext& context,
                  kv::Request&& request,
                  const Responder<ProtoResponse>& respond) {
  context.submit(
      std::move(request),
      [self = context.shared_from_this(), respond](const replica::ClientResponse& result) {
        const auto* applied = std::get_if<kv::AppliedResponse>(&result.body);
        if (applied == nullptr) {
          return respond(std::unexpected(to_grpc_status(result.body)));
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
  if (auto appended = append_operation(operations, request); !appended) {
    return respond(std::unexpected(std::move(appended.error())));
  }
  auto* op = std::get_if<kv::PutOp>(&operations.front());
  if (op != nullptr && op->lease == LeaseId{}) {
    kv::PutRequest put;
    put.pairs.push_back(std::move(*op));
    return submit_write(context, std::move(put), respond);
  }
  submit_txn<pb::PutResponse>(
      context,
      {.comparisons = {}, .then_ops = std::move(operations), .else_ops = {}},
      respond,
      [respond](pb::PutResponse response, const kv::TxnResponse& txn) {
        const auto* previous = std::get_if<kv::RangeResult>(&txn.result.results.front());
        if (previous != nullptr && !previous->kvs.empty()) {
          write_key_value(*response.mutable_prev_kv(), previous->kvs.front());
        }
        respond(std::move(response));
      });
}

std::shared_ptr<Handler> make_delete_range_handler() {
  return std::make_shared<DeleteRangeHandler>();
}

std::shared_ptr<Handler> make_txn_handler() { return std::make_shared<TxnHandler>(); }

void handle_compact(ServiceContext& context,
                    const pb::CompactionRequest& request,
                    const Responder<pb::CompactionResponse>& respond) {
  if (request.revision() < 0) {
    return respond(std::unexpected(to_grpc_status(kv::Error{kv::ErrorCode::compacted, ""})));
  }
  submit_write(context,
               kv::CompactRequest{Revision{static_cast<std::uint64_t>(request.revision())}},
               respond);
}

}  // namespace graftd::etcd
