#include "net/etcd/transactions.hpp"

#include "net/etcd/submit_txn.hpp"
#include "net/etcd/txn_convert.hpp"

#include <memory>
#include <utility>

namespace graftd {

namespace pb = etcdserverpb;

namespace {

GrpcStatus read_too_much() {
  return {GrpcCode::resource_exhausted,
          "graftd: the request was applied, but the data it read is larger than 4 MiB; read large "
          "ranges in separate requests"};
}

// Those that are one operation.
template <class Told, class Asked>
void decide_one(EtcdStore& store,
                std::vector<Operation> operations,
                const Asked& asked,
                const EtcdReply<Told>& reply) {
  decide<Told>(store,
               {.comparisons = {}, .then = std::move(operations), .otherwise = {}},
               reply,
               [asked, reply](Told told, const Decided& decided) {
                 EtcdResults results(decided.decision);
                 write_result(told, asked, results);
                 results.is_whole() ? reply(std::move(told)) : reply(read_too_much());
               });
}

// A write that has nothing to decide: it tells its revision.
template <class Told>
void apply(EtcdStore& store, Request request, const EtcdReply<Told>& reply) {
  store.ask(std::move(request), [self = store.shared_from_this(), reply](const Answer& answer) {
    const auto* applied = std::get_if<Applied>(&answer.outcome);
    if (applied == nullptr) {
      return reply(status_of(answer.outcome));
    }
    Told told;
    self->write_header(*told.mutable_header(), answer, applied->revision);
    reply(std::move(told));
  });
}

}  // namespace

// A put without options is sent as a plain write, which costs every member less than a transaction.
void answer_put(EtcdStore& store,
                const pb::PutRequest& asked,
                const EtcdReply<pb::PutResponse>& reply) {
  std::vector<Operation> operations;
  if (EtcdFlaw flaw = add_operation(operations, asked, store.options())) {
    return reply(*std::move(flaw));
  }
  auto* pair = std::get_if<KeyValue>(&operations.front());
  if (pair != nullptr && pair->lease == LeaseId{}) {
    PutRequest put;
    put.pairs.push_back(std::move(*pair));
    return apply(store, std::move(put), reply);
  }
  pb::PutRequest rest;  // what the answer depends on
  rest.set_prev_kv(asked.prev_kv());
  decide_one(store, std::move(operations), rest, reply);
}

void answer_delete(EtcdStore& store,
                   const pb::DeleteRangeRequest& asked,
                   const EtcdReply<pb::DeleteRangeResponse>& reply) {
  std::vector<Operation> operations;
  if (EtcdFlaw flaw = add_operation(operations, asked)) {
    return reply(*std::move(flaw));
  }
  decide_one(store, std::move(operations), asked, reply);
}

void answer_transaction(EtcdStore& store,
                        const pb::TxnRequest& asked,
                        const EtcdReply<pb::TxnResponse>& reply) {
  KeyTransaction transaction;
  if (EtcdFlaw flaw = add_transaction(transaction, asked, store.options())) {
    return reply(*std::move(flaw));
  }
  decide<pb::TxnResponse>(store,
                          std::move(transaction),
                          reply,
                          [asked, reply](pb::TxnResponse told, const Decided& decided) {
                            if (write_result(told, asked, decided.decision, decided.revision)) {
                              return reply(std::move(told));
                            }
                            reply(read_too_much());
                          });
}

void answer_compaction(EtcdStore& store,
                       const pb::CompactionRequest& asked,
                       const EtcdReply<pb::CompactionResponse>& reply) {
  if (asked.revision() < 0) {
    return reply(status_of(Refused{ErrorCode::compacted, ""}));
  }
  apply(store, CompactRequest{Revision{static_cast<std::uint64_t>(asked.revision())}}, reply);
}

}  // namespace graftd
