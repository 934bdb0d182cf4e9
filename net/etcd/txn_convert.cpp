#include "net/etcd/txn_convert.hpp"

#include "net/etcd/ranges.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

namespace graftd {

namespace pb = etcdserverpb;

namespace {

GrpcStatus no_key() { return etcd_error(GrpcCode::invalid_argument, "key is not provided"); }

std::int64_t number_in(const pb::Compare& asked) {
  switch (asked.target()) {
    case pb::Compare::CREATE:
      return asked.create_revision();
    case pb::Compare::MOD:
      return asked.mod_revision();
    case pb::Compare::LEASE:
      return asked.lease();
    default:
      return asked.version();
  }
}

// No number of a key is negative: a comparison with one always holds, or never.
void compare_with_negative(Comparison& it) {
  const bool always = it.relation == Relation::greater || it.relation == Relation::unequal;
  it.relation = always ? Relation::unequal : Relation::less;
  it.number = always ? ~std::uint64_t{0} : 0;
}

Comparison comparison_of(const pb::Compare& asked) {
  constexpr std::array relations = {
      Relation::equal, Relation::greater, Relation::less, Relation::unequal};
  constexpr std::array fields = {
      KeyField::version, KeyField::created, KeyField::revision, KeyField::value, KeyField::lease};
  Comparison it{.keys = etcd_range(asked.key(), asked.range_end()),
                .field = fields.at(static_cast<std::size_t>(asked.target())),
                .relation = relations.at(static_cast<std::size_t>(asked.result())),
                .value = {}};
  if (it.field == KeyField::value) {
    it.value = asked.value();
    return it;
  }
  const std::int64_t number = number_in(asked);
  it.number = static_cast<std::uint64_t>(number);
  if (number < 0 && it.field != KeyField::lease) {
    compare_with_negative(it);
  }
  return it;
}

EtcdFlaw add_operations(std::vector<Operation>& out,
                        const google::protobuf::RepeatedPtrField<pb::RequestOp>& all,
                        const EtcdOptions& options,
                        int deep) {
  for (const pb::RequestOp& one : all) {
    EtcdFlaw flaw;
    switch (one.request_case()) {
      case pb::RequestOp::kRequestRange:
        flaw = flaw_in(one.request_range());
        out.emplace_back(read_of(one.request_range()));
        break;
      case pb::RequestOp::kRequestPut:
        flaw = add_operation(out, one.request_put(), options);
        break;
      case pb::RequestOp::kRequestDeleteRange:
        flaw = add_operation(out, one.request_delete_range());
        break;
      case pb::RequestOp::kRequestTxn: {
        KeyTransaction inner;
        flaw = add_transaction(inner, one.request_txn(), options, deep + 1);
        out.emplace_back(InnerTransaction{{std::move(inner)}});
        break;
      }
      case pb::RequestOp::REQUEST_NOT_SET:
        flaw = no_key();
        break;
    }
    if (flaw) {
      return flaw;
    }
  }
  return std::nullopt;
}

}  // namespace

EtcdFlaw add_operation(std::vector<Operation>& out,
                       const pb::PutRequest& asked,
                       const EtcdOptions& options) {
  if (asked.key().empty()) {
    return no_key();
  }
  if (asked.ignore_value() && !asked.value().empty()) {
    return etcd_error(GrpcCode::invalid_argument, "value is provided");
  }
  if (asked.ignore_lease() && asked.lease() != 0) {
    return etcd_error(GrpcCode::invalid_argument, "lease is provided");
  }
  if (asked.key().size() > options.key_bytes_max ||
      asked.value().size() > options.value_bytes_max) {
    return etcd_error(GrpcCode::invalid_argument, "request is too large");
  }
  const LeaseId lease{static_cast<std::uint64_t>(asked.lease())};
  if (lease == lease_granted_here) {
    return etcd_error(GrpcCode::not_found, "requested lease not found");
  }
  if (asked.prev_kv()) {
    out.emplace_back(ReadKeys{.keys = only(asked.key())});
  }
  if (asked.ignore_value() || asked.ignore_lease()) {
    ChangeKey change{.key = asked.key(), .value = {}, .lease = {}};
    change.value = asked.ignore_value() ? std::nullopt : std::optional(asked.value());
    change.lease = asked.ignore_lease() ? std::nullopt : std::optional(lease);
    out.emplace_back(std::move(change));
  } else {
    out.emplace_back(KeyValue{asked.key(), asked.value(), lease});
  }
  return std::nullopt;
}

EtcdFlaw add_operation(std::vector<Operation>& out, const pb::DeleteRangeRequest& asked) {
  if (asked.key().empty()) {
    return no_key();
  }
  KeyRange keys = etcd_range(asked.key(), asked.range_end());
  if (asked.prev_kv()) {
    out.emplace_back(ReadKeys{.keys = keys});
  }
  out.emplace_back(EraseKeys{.keys = std::move(keys)});
  return std::nullopt;
}

EtcdFlaw add_transaction(KeyTransaction& out,
                         const pb::TxnRequest& asked,
                         const EtcdOptions& options,
                         int deep) {
  if (std::max({asked.compare_size(), asked.success_size(), asked.failure_size()}) >
          etcd_operations_max ||
      deep >= transactions_deep_max) {
    return etcd_error(GrpcCode::invalid_argument, "too many operations in txn request");
  }
  for (const pb::Compare& one : asked.compare()) {
    if (one.key().empty()) {
      return no_key();
    }
    if (!pb::Compare::CompareResult_IsValid(one.result()) ||
        !pb::Compare::CompareTarget_IsValid(one.target())) {
      return etcd_error(GrpcCode::invalid_argument, "invalid comparison");
    }
    out.comparisons.push_back(comparison_of(one));
  }
  if (EtcdFlaw flaw = add_operations(out.then, asked.success(), options, deep)) {
    return flaw;
  }
  return add_operations(out.otherwise, asked.failure(), options, deep);
}

// A listing ends behind some megabytes, whatever was asked for.
const Listing& EtcdResults::take_listing(std::uint64_t keys_max) {
  const Listing& listing = take<Listing>();
  if (listing.more && (keys_max == 0 || listing.cells.size() < keys_max)) {
    note_missing();
  }
  return listing;
}

void write_result(pb::PutResponse& out, const pb::PutRequest& asked, EtcdResults& results) {
  if (asked.prev_kv()) {
    for (const Cell& cell : results.take_listing().cells) {
      write_key_value(*out.mutable_prev_kv(), cell);
    }
  }
  results.skip();
}

void write_result(pb::DeleteRangeResponse& out,
                  const pb::DeleteRangeRequest& asked,
                  EtcdResults& results) {
  if (asked.prev_kv()) {
    for (const Cell& cell : results.take_listing().cells) {
      write_key_value(*out.add_prev_kvs(), cell);
    }
  }
  out.set_deleted(static_cast<std::int64_t>(results.take<KeysErased>().keys));
}

namespace {

bool changes_keys(const OperationResult& result) {
  const auto* erased = std::get_if<KeysErased>(&result);
  const auto* inner = std::get_if<InnerDecision>(&result);
  return erased != nullptr  ? erased->keys > 0
         : inner != nullptr ? std::ranges::any_of(inner->one.front().results, changes_keys)
                            : std::holds_alternative<std::monostate>(result);
}

// Each operation tells the revision alone: that of the store behind it.
class TransactionTeller {
 public:
  explicit TransactionTeller(Revision revision) : revision_(revision) {}

  bool write(pb::TxnResponse& out, const pb::TxnRequest& asked, const Decision& decision) {
    out.set_succeeded(decision.held);
    EtcdResults results(decision);
    for (const pb::RequestOp& one : decision.held ? asked.success() : asked.failure()) {
      write(*out.add_responses(), one, results);
    }
    return results.is_whole();
  }

 private:
  void write(pb::ResponseOp& out, const pb::RequestOp& asked, EtcdResults& results) {
    if (asked.has_request_range()) {
      write_range_response(*out.mutable_response_range(),
                           asked.request_range(),
                           results.take_listing(read_of(asked.request_range()).keys_max));
      out.mutable_response_range()->mutable_header()->set_revision(now());
    } else if (asked.has_request_put()) {
      has_changed_ = true;
      write_result(*out.mutable_response_put(), asked.request_put(), results);
      out.mutable_response_put()->mutable_header()->set_revision(now());
    } else if (asked.has_request_delete_range()) {
      pb::DeleteRangeResponse& told = *out.mutable_response_delete_range();
      write_result(told, asked.request_delete_range(), results);
      has_changed_ = has_changed_ || told.deleted() > 0;
      told.mutable_header()->set_revision(now());
    } else {
      out.mutable_response_txn()->mutable_header();
      const Decision& inner = results.take<InnerDecision>().one.front();
      if (!write(*out.mutable_response_txn(), asked.request_txn(), inner)) {
        results.note_missing();
      }
    }
  }

  std::int64_t now() const {
    return static_cast<std::int64_t>((has_changed_ ? revision_ : revision_.prev()).value);
  }

  const Revision revision_;  // that its changes have
  bool has_changed_ = false;
};

}  // namespace

bool write_result(pb::TxnResponse& out,
                  const pb::TxnRequest& asked,
                  const Decision& decision,
                  Revision revision) {
  const bool changes = std::ranges::any_of(decision.results, changes_keys);
  return TransactionTeller(changes ? revision : revision.next()).write(out, asked, decision);
}

}  // namespace graftd
