#include "net/etcd/txn_convert.hpp"

#include "net/etcd/ranges.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

grpc::Status missing_key_error() {
  return etcd_error(grpc::StatusCode::invalid_argument, "key is not provided");
}

std::int64_t compare_operand(const pb::Compare& request) {
  switch (request.target()) {
    case pb::Compare::CREATE:
      return request.create_revision();
    case pb::Compare::MOD:
      return request.mod_revision();
    case pb::Compare::LEASE:
      return request.lease();
    default:
      return request.version();
  }
}

// Returns a comparison of the same keys as `request` whose result is always `is_true`.
kv::Comparison constant_comparison(const pb::Compare& request, bool is_true) {
  return {.range = to_key_range(request.key(), request.range_end()),
          .target = kv::CompareTarget::version,
          .relation = is_true ? kv::Relation::not_equal : kv::Relation::less,
          .value = {},
          .number = is_true ? ~std::uint64_t{0} : 0};
}

// etcd does not validate the enums. An unknown target equals every operand, and an unknown operator
// is true, except for the value of a missing key.
kv::Comparison to_undefined_comparison(const pb::Compare& request) {
  kv::Comparison comparison =
      constant_comparison(request,
                          request.result() == pb::Compare::EQUAL ||
                              !pb::Compare::CompareResult_IsValid(request.result()));
  if (request.target() == pb::Compare::VALUE) {
    comparison.number = 0;  // The version is not 0, so the key exists.
  }
  return comparison;
}

kv::Comparison to_comparison(const pb::Compare& request) {
  if (!pb::Compare::CompareResult_IsValid(request.result()) ||
      !pb::Compare::CompareTarget_IsValid(request.target())) {
    return to_undefined_comparison(request);
  }
  // Both tables are indexed by the values of etcd's enums.
  constexpr std::array relations = {
      kv::Relation::equal, kv::Relation::greater, kv::Relation::less, kv::Relation::not_equal};
  constexpr std::array targets = {kv::CompareTarget::version,
                                  kv::CompareTarget::create_revision,
                                  kv::CompareTarget::mod_revision,
                                  kv::CompareTarget::value,
                                  kv::CompareTarget::lease};
  kv::Comparison comparison{.range = to_key_range(request.key(), request.range_end()),
                            .target = targets.at(static_cast<std::size_t>(request.target())),
                            .relation = relations.at(static_cast<std::size_t>(request.result())),
                            .value = {}};
  if (comparison.target == kv::CompareTarget::value) {
    comparison.value = request.value();
    return comparison;
  }
  const std::int64_t number = compare_operand(request);
  comparison.number = static_cast<std::uint64_t>(number);
  if (number < 0 && comparison.target != kv::CompareTarget::lease) {
    // The store's operand is unsigned, and versions and revisions are never negative.
    return constant_comparison(request,
                               comparison.relation == kv::Relation::greater ||
                                   comparison.relation == kv::Relation::not_equal);
  }
  return comparison;
}

std::expected<void, grpc::Status> append_request_op(std::vector<kv::Operation>& out,
                                                    const pb::RequestOp& op,
                                                    int ops_max,
                                                    int depth) {
  switch (op.request_case()) {
    case pb::RequestOp::kRequestRange: {
      auto valid = require_valid_range(op.request_range());
      if (valid) {
        out.emplace_back(to_range_op(op.request_range()));
      }
      return valid;
    }
    case pb::RequestOp::kRequestPut:
      return append_operation(out, op.request_put());
    case pb::RequestOp::kRequestDeleteRange:
      return append_operation(out, op.request_delete_range());
    case pb::RequestOp::kRequestTxn: {
      auto nested = to_store_txn(op.request_txn(), ops_max, depth + 1);
      if (!nested) {
        return std::unexpected(std::move(nested.error()));
      }
      out.emplace_back(kv::NestedTxn{kv::vector_of(*std::move(nested))});
      return {};
    }
    case pb::RequestOp::REQUEST_NOT_SET:
      break;
  }
  return std::unexpected(etcd_error(grpc::StatusCode::invalid_argument, "key not found"));
}

}  // namespace

std::expected<void, grpc::Status> append_operation(std::vector<kv::Operation>& out,
                                                   const pb::PutRequest& request) {
  if (request.key().empty()) {
    return std::unexpected(missing_key_error());
  }
  if (request.ignore_value() && !request.value().empty()) {
    return std::unexpected(etcd_error(grpc::StatusCode::invalid_argument, "value is provided"));
  }
  if (request.ignore_lease() && request.lease() != 0) {
    return std::unexpected(etcd_error(grpc::StatusCode::invalid_argument, "lease is provided"));
  }
  const LeaseId lease{static_cast<std::uint64_t>(request.lease())};
  if (request.prev_kv()) {
    out.emplace_back(kv::RangeOp{.range = kv::single_key_range(request.key())});
  }
  if (request.ignore_value() || request.ignore_lease()) {
    kv::UpdateOp update{.key = request.key(), .value = {}, .lease = {}};
    update.value = request.ignore_value() ? std::nullopt : std::optional(request.value());
    update.lease = request.ignore_lease() ? std::nullopt : std::optional(lease);
    out.emplace_back(std::move(update));
  } else {
    out.emplace_back(kv::PutOp{request.key(), request.value(), lease});
  }
  return {};
}

std::expected<void, grpc::Status> append_operation(std::vector<kv::Operation>& out,
                                                   const pb::DeleteRangeRequest& request) {
  if (request.key().empty()) {
    return std::unexpected(missing_key_error());
  }
  kv::KeyRange range = to_key_range(request.key(), request.range_end());
  if (request.prev_kv()) {
    out.emplace_back(kv::RangeOp{.range = range});
  }
  out.emplace_back(kv::DeleteRangeOp{.range = std::move(range)});
  return {};
}

std::expected<kv::Txn, grpc::Status> to_store_txn(const pb::TxnRequest& request,
                                                  int ops_max,
                                                  int depth) {
  const int count =
      std::max({request.compare_size(), request.success_size(), request.failure_size()});
  if (count > ops_max || depth > kv::txn_depth_max) {
    return std::unexpected(
        etcd_error(grpc::StatusCode::invalid_argument, "too many operations in txn request"));
  }
  kv::Txn txn;
  for (const pb::Compare& compare : request.compare()) {
    if (compare.key().empty()) {
      return std::unexpected(missing_key_error());
    }
    txn.comparisons.push_back(to_comparison(compare));
  }
  for (const auto& [branch, ops] : {std::pair(&txn.then_ops, &request.success()),
                                    std::pair(&txn.else_ops, &request.failure())}) {
    for (const pb::RequestOp& op : *ops) {
      if (auto appended = append_request_op(*branch, op, ops_max - count, depth); !appended) {
        return std::unexpected(std::move(appended.error()));
      }
    }
  }
  return txn;
}

void add_result_fields(ResponseEncoder& out,
                       const pb::DeleteRangeRequest& request,
                       std::span<const kv::OperationResult> results) {
  out.add_number({2, "deleted"}, std::get<kv::DeleteResult>(results.back()).deleted);
  if (request.prev_kv()) {
    out.add_keys({3, "prev_kvs", true},
                 RangeOutput({},
                             {.range = to_key_range(request.key(), request.range_end())},
                             std::get<kv::RangeResult>(results.front())));
  }
}

namespace {

// Returns true if the operation wrote or deleted a key. The result of a put is std::monostate.
bool changes_keys(const kv::OperationResult& result) {
  if (const auto* deletion = std::get_if<kv::DeleteResult>(&result)) {
    return deletion->deleted > 0;
  }
  if (const auto* nested = std::get_if<kv::NestedTxnResult>(&result)) {
    return std::ranges::any_of(nested->result.front().results, changes_keys);
  }
  return std::holds_alternative<std::monostate>(result);
}

// Writes the per-operation responses of a transaction. As in etcd, the header of each contains only
// the revision of the store after that operation: the previous revision until the first change, and
// the new one from then on.
class TxnResponseWriter {
 public:
  TxnResponseWriter(ResponseEncoder& out, Revision revision) : out_(out), revision_(revision) {}

  void write(const pb::TxnRequest& request, const kv::TxnResult& txn_result) {
    out_.add_flag({2, "succeeded"}, txn_result.succeeded);
    std::span<const kv::OperationResult> results = txn_result.results;
    for (const pb::RequestOp& op : txn_result.succeeded ? request.success() : request.failure()) {
      const bool reads_first = op.request_put().prev_kv() || op.request_delete_range().prev_kv();
      const std::size_t count = reads_first ? 2 : 1;
      out_.open({3, "responses", true});
      write(op, results.first(count));
      out_.close();
      results = results.subspan(count);
    }
  }

 private:
  void write(const pb::RequestOp& op, std::span<const kv::OperationResult> results) {
    if (op.has_request_range()) {
      open_response({1, "response_range"}, current_revision());
      add_range_fields(out_,
                       RangeOptions(op.request_range()),
                       to_range_op(op.request_range()),
                       std::get<kv::RangeResult>(results.front()));
    } else if (op.has_request_put()) {
      has_changed_ = true;
      open_response({2, "response_put"}, current_revision());
      if (op.request_put().prev_kv()) {
        out_.add_keys({2, "prev_kv"},
                      RangeOutput({},
                                  {.range = kv::single_key_range(op.request_put().key())},
                                  std::get<kv::RangeResult>(results.front())));
      }
    } else if (op.has_request_delete_range()) {
      has_changed_ = has_changed_ || changes_keys(results.back());
      open_response({3, "response_delete_range"}, current_revision());
      add_result_fields(out_, op.request_delete_range(), results);
    } else {
      open_response({4, "response_txn"}, Revision{});
      write(op.request_txn(), std::get<kv::NestedTxnResult>(results.front()).result.front());
    }
    out_.close();
  }

  void open_response(const Field& field, Revision revision) {
    out_.open(field);
    out_.open({1, "header"});
    out_.add_number({3, "revision"}, revision.value);
    out_.close();
  }

  Revision current_revision() const { return has_changed_ ? revision_ : revision_.prev(); }

  ResponseEncoder& out_;
  const Revision revision_;  // The revision that the transaction's changes have, or would have.
  bool has_changed_ = false;
};

// Returns false if an operation is not a serializable range. Sets `has_range` if there is a range.
bool has_only_serializable_ranges(const pb::TxnRequest& request, bool& has_range) {
  const auto qualifies = [&has_range](const pb::RequestOp& op) {
    has_range = has_range || op.has_request_range();
    return op.has_request_txn() ? has_only_serializable_ranges(op.request_txn(), has_range)
                                : op.request_range().serializable();
  };
  return std::all_of(request.success().begin(), request.success().end(), qualifies) &&
         std::all_of(request.failure().begin(), request.failure().end(), qualifies);
}

}  // namespace

// etcd also serves a transaction with only comparisons from stale data, which no client asked for.
bool is_serializable(const pb::TxnRequest& request) {
  bool has_range = false;
  return has_only_serializable_ranges(request, has_range) && has_range;
}

void add_result_fields(ResponseEncoder& out,
                       const pb::TxnRequest& request,
                       const kv::TxnResult& txn_result,
                       Revision revision) {
  const bool has_changes = std::ranges::any_of(txn_result.results, changes_keys);
  TxnResponseWriter(out, has_changes ? revision : revision.next()).write(request, txn_result);
}

}  // namespace graftd::etcd
