#include "viz/keys/revert/revert.hpp"

#include "net/etcdclient/scan.hpp"

#include <algorithm>
#include <expected>

namespace graftd::viz::revert {
namespace {

namespace pb = etcdserverpb;

Stored to_stored(const pb::KeyValue& kv) {
  return {kv.value(),
          static_cast<std::uint64_t>(kv.lease()),
          static_cast<std::uint64_t>(kv.mod_revision())};
}

etcdclient::RangeCall range_call(etcdclient::Client& client) {
  return [&client](const pb::RangeRequest& request) {
    return client.call<pb::RangeResponse>("KV/Range", request);
  };
}

pb::TxnRequest to_transaction(std::span<Step* const> batch) {
  pb::TxnRequest txn;
  for (const Step* step : batch) {
    pb::Compare& compare = *txn.add_compare();
    compare.set_key(step->key);
    compare.set_target(pb::Compare::MOD);
    compare.set_mod_revision(static_cast<std::int64_t>(step->mod_revision));
    if (step->past) {
      pb::PutRequest& put = *txn.add_success()->mutable_request_put();
      put.set_key(step->key);
      put.set_value(step->past->value);
      put.set_lease(static_cast<std::int64_t>(step->past->lease));
    } else {
      txn.add_success()->mutable_request_delete_range()->set_key(step->key);
    }
  }
  return txn;
}

// The comparison also fails if an earlier attempt, whose response was lost, has been applied.
bool is_reverted(etcdclient::Client& client, const Step& step) {
  pb::RangeRequest request;
  request.set_key(step.key);
  const auto response = client.call<pb::RangeResponse>("KV/Range", request);
  if (response.kvs().empty() || !step.past) {
    return response.kvs().empty() && !step.past;
  }
  const Stored present = to_stored(response.kvs(0));
  return present.value == step.past->value && present.lease == step.past->lease;
}

// Fails with the reason why the transaction was not applied.
std::expected<void, std::string> write_transaction(etcdclient::Client& client,
                                                   std::span<Step* const> batch) {
  using enum grpc::StatusCode;
  try {
    const bool is_written =
        client.call<pb::TxnResponse>("KV/Txn", to_transaction(batch)).succeeded() ||
        (batch.size() == 1 && is_reverted(client, *batch.front()));
    if (!is_written) {
      return std::unexpected("it has changed since the preview");
    }
    return {};
  } catch (const grpc::CallError& error) {
    // The comparison needs some bytes, so a value that a plain put could just write does not fit.
    if (const std::string_view message = error.what();
        message.ends_with("request is too large") ||
        (error.code == resource_exhausted && message.contains("larger"))) {
      return std::unexpected(
          "it is too large for a transaction; raise the servers' --max-request-bytes, or "
          "-request-bytes-max of `graftd node`");
    }
    if (error.code != not_found && error.code != permission_denied &&
        error.code != invalid_argument) {
      throw;
    }
    return std::unexpected(error.code == not_found ? "its lease is gone" : error.what());
  }
}

// A batch that fails because of one key or its size is split, until that key stands alone.
void write_batch(etcdclient::Client& client,
                 std::span<Step* const> batch,
                 const std::function<void(const Step&)>& on_done) {
  const std::expected<void, std::string> written = write_transaction(client, batch);
  if (!written && batch.size() > 1) {
    write_batch(client, batch.first(batch.size() / 2), on_done);
    return write_batch(client, batch.subspan(batch.size() / 2), on_done);
  }
  for (Step* step : batch) {
    step->skipped = written.error_or("");
    on_done(*step);
  }
}

}  // namespace

Revision read_keys(etcdclient::Client& client,
                   const Scope& scope,
                   Revision revision,
                   const KeyVisitor& visit) {
  for (const kv::KeyRange& range : scope.ranges()) {
    etcdclient::scan(
        range_call(client),
        range,
        revision,
        [&](std::string_view key) { return scope.covers(key); },
        [&](const pb::KeyValue& kv) {
          visit(kv.key(), to_stored(kv));
          return true;
        });
  }
  return revision;
}

// If the user may not inspect a lease, the write finds out whether it exists.
Questions ask(etcdclient::Client& client) {
  return {.is_lease_gone =
              [&client](std::uint64_t lease) {
                pb::LeaseTimeToLiveRequest request;
                request.set_id(static_cast<std::int64_t>(lease));
                try {
                  return client.call<pb::LeaseTimeToLiveResponse>("Lease/LeaseTimeToLive", request)
                             .grantedttl() <= 0;
                } catch (const grpc::CallError& error) {
                  return error.code == grpc::StatusCode::not_found;
                }
              },
          .scan =
              [&client](const std::string& prefix,
                        const Questions::Selector& selects,
                        const Questions::Visitor& visit) {
                Revision latest;
                etcdclient::scan(
                    range_call(client),
                    kv::prefix_range(prefix),
                    latest,
                    selects,
                    [&](const pb::KeyValue& kv) { return visit(kv.key(), kv.value()); });
              }};
}

void write_steps(etcdclient::Client& client,
                 std::span<Step> steps,
                 const std::function<void(const Step&)>& on_done) {
  constexpr std::size_t batch_bytes_max = 512 << 10;
  std::vector<Step*> batch;
  std::size_t bytes = 0;
  const auto flush = [&] {
    if (!batch.empty()) {
      write_batch(client, batch, on_done);
    }
    batch.clear();
    bytes = 0;
  };
  for (Step& step : steps) {
    if (!step.skipped.empty()) {
      continue;
    }
    const bool stands_alone = step.is_object();
    if (stands_alone) {
      flush();
    }
    batch.push_back(&step);
    bytes += step.key.size() + (step.past ? step.past->value.size() : 0);
    if (stands_alone || batch.size() == batch_keys_max || bytes >= batch_bytes_max) {
      flush();
    }
  }
  flush();
}

}  // namespace graftd::viz::revert
