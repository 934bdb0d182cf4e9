#include "net/etcd/ranges.hpp"

#include "net/etcd/request_limits.hpp"

#include <algorithm>
#include <compare>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

// The store returns a large range in pages. No further page is read once they total more than this.
constexpr std::size_t response_bytes_max = 64 << 20;

bool needs_sort(const pb::RangeRequest& request) {
  return request.sort_target() != pb::RangeRequest::KEY ||
         request.sort_order() == pb::RangeRequest::DESCEND;
}

bool has_revision_filter(const pb::RangeRequest& request) {
  return request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
         request.min_create_revision() != 0 || request.max_create_revision() != 0;
}

bool is_within(Revision revision, std::int64_t min, std::int64_t max) {
  const auto value = static_cast<std::int64_t>(revision.value);
  return (min == 0 || value >= min) && (max == 0 || value <= max);
}

bool matches_revision_filter(const pb::RangeRequest& request, const kv::VersionedValue& versioned) {
  return is_within(
             versioned.mod_revision, request.min_mod_revision(), request.max_mod_revision()) &&
         is_within(versioned.metadata.create_revision,
                   request.min_create_revision(),
                   request.max_create_revision());
}

std::strong_ordering compare_by(pb::RangeRequest::SortTarget target,
                                const kv::KeyValue& a,
                                const kv::KeyValue& b) {
  switch (target) {
    case pb::RangeRequest::VERSION:
      return a.versioned.metadata.version <=> b.versioned.metadata.version;
    case pb::RangeRequest::CREATE:
      return a.versioned.metadata.create_revision <=> b.versioned.metadata.create_revision;
    case pb::RangeRequest::MOD:
      return a.versioned.mod_revision <=> b.versioned.mod_revision;
    case pb::RangeRequest::VALUE:
      return a.versioned.value <=> b.versioned.value;
    default:
      return a.key <=> b.key;
  }
}

void sort_kvs(std::vector<kv::KeyValue>& kvs, const pb::RangeRequest& request) {
  const bool is_descending = request.sort_order() == pb::RangeRequest::DESCEND;
  std::ranges::stable_sort(kvs, [&](const kv::KeyValue& a, const kv::KeyValue& b) {
    const std::strong_ordering order = compare_by(request.sort_target(), a, b);
    return is_descending ? order > 0 : order < 0;
  });
}

// Serves one Range request by reading page after page, all at the revision of the first page. The
// callback of the pending read keeps the reader alive.
class RangeReader : public std::enable_shared_from_this<RangeReader> {
 public:
  RangeReader(ServiceContext& context,
              const pb::RangeRequest& request,
              Responder<pb::RangeResponse> respond)
      : context_(context.shared_from_this()),
        request_(request),
        remaining_(to_range_op(request)),
        respond_(std::move(respond)) {}

  void read_page() {
    kv::RangeRequest page_request{.range = remaining_.range,
                                  .limit = remaining_.limit,
                                  .revision = remaining_.revision,
                                  .consistency = request_.serializable()
                                                     ? kv::ReadConsistency::local
                                                     : kv::ReadConsistency::linearizable,
                                  .mode = remaining_.mode};
    context_->submit(std::move(page_request), ServiceContext::request_timeout,
                     [self = shared_from_this()](const replica::ClientResponse& result) {
                       const auto* page = std::get_if<kv::RangeResponse>(&result.body);
                       page != nullptr ? self->on_page(result, *page) : self->fail(result);
                     }, has_first_page_ ? auth::RequestPurpose::next_page : auth::RequestPurpose::ordinary);
  }

 private:
  void on_page(const replica::ClientResponse& result, const kv::RangeResponse& page) {
    const std::shared_ptr<net::ClientAccount>& account = context_->account();
    if (account != nullptr && account->is_gone()) {
      return respond_(
          grpc::Status{grpc::StatusCode::unavailable, "graftd: the connection is being closed"});
    }
    const std::vector<kv::KeyValue>& kvs = page.result.kvs;
    if (!has_first_page_) {
      has_first_page_ = true;
      accumulated_.count = page.result.count;
      revision_ = page.current_revision;
    }
    accumulated_.more = page.result.more;
    accumulated_.kvs.insert(accumulated_.kvs.end(), kvs.begin(), kvs.end());
    for (const kv::KeyValue& kv : kvs) {
      bytes_ += kv.key.size() + kv.versioned.value.size();
    }
    const bool is_truncated = page.result.more && !kvs.empty() &&
                              (remaining_.limit == 0 || kvs.size() < remaining_.limit);
    if (!is_truncated) {
      return finish(result);
    }
    if (bytes_ > response_bytes_max) {
      return respond_(grpc::Status{
          grpc::StatusCode::resource_exhausted,
          "graftd: the range is larger than 64 MiB; set a limit and read it in pages"});
    }
    if (account != nullptr) {
      charge_.reset();
      charge_ = account->charge(net::Resource::memory,
                                bytes_ + accumulated_.kvs.capacity() * sizeof(kv::KeyValue));
    }
    remaining_.limit -= remaining_.limit == 0 ? 0 : kvs.size();
    remaining_.range.from = *kv::single_key_range(kvs.back().key).to;
    remaining_.revision = page.revision;
    remaining_.mode = kv::RangeMode::keys;
    read_page();
  }

  void finish(const replica::ClientResponse& result) {
    pb::RangeResponse response;
    context_->write_header(*response.mutable_header(), result, revision_);
    write_range_response(response, request_, std::move(accumulated_));
    charge_.reset();  // The transport charges the encoded response.
    respond_(std::move(response));
  }

  // A compaction may remove the revision of the first page. That is not an error for a client that
  // requested the current revision, so the read restarts.
  void fail(const replica::ClientResponse& result) {
    constexpr int restarts_max = 5;
    const auto* error = std::get_if<kv::Error>(&result.body);
    if (error == nullptr || error->code != kv::ErrorCode::compacted || request_.revision() > 0 ||
        ++restarts_ > restarts_max) {
      return respond_(to_grpc_status(result.body));
    }
    remaining_ = to_range_op(request_);
    accumulated_ = {};
    charge_.reset();
    bytes_ = 0;
    has_first_page_ = false;
    read_page();
  }

  std::shared_ptr<ServiceContext> context_;
  const pb::RangeRequest request_;
  kv::RangeOp remaining_;  // The part of the range that has not been read yet.
  Responder<pb::RangeResponse> respond_;
  kv::RangeResult accumulated_;
  net::Charge charge_;  // For accumulated_, while a further page is awaited.
  Revision revision_;  // The store's revision at the first page, for the response header.
  std::size_t bytes_ = 0;
  bool has_first_page_ = false;
  int restarts_ = 0;
};

}  // namespace

kv::KeyRange to_key_range(const std::string& key, const std::string& end) {
  return end.empty()                   ? kv::single_key_range(key)
         : end == std::string(1, '\0') ? kv::KeyRange{key, std::nullopt}
                                       : kv::KeyRange{key, end};
}

void write_key_value(pb::KeyValue& out, const kv::KeyValue& kv) {
  const kv::VersionedValue& versioned = kv.versioned;
  out.set_key(kv.key);
  out.set_value(versioned.value.data(), versioned.value.size());
  out.set_create_revision(static_cast<std::int64_t>(versioned.metadata.create_revision.value));
  out.set_mod_revision(static_cast<std::int64_t>(versioned.mod_revision.value));
  out.set_version(static_cast<std::int64_t>(versioned.metadata.version));
  out.set_lease(static_cast<std::int64_t>(versioned.metadata.lease.value));
}

std::optional<grpc::Status> validate_range(const pb::RangeRequest& request,
                                           const Options& options) {
  if (request.key().empty()) {
    return etcd_error(grpc::StatusCode::invalid_argument, "key is not provided");
  }
  if (!pb::RangeRequest::SortOrder_IsValid(request.sort_order()) ||
      !pb::RangeRequest::SortTarget_IsValid(request.sort_target())) {
    return etcd_error(grpc::StatusCode::invalid_argument, "invalid sort option");
  }
  return check_key_size(options, request.key(), request.range_end());
}

kv::RangeOp to_range_op(const pb::RangeRequest& request) {
  kv::RangeOp op{.range = to_key_range(request.key(), request.range_end())};
  const bool needs_all =
      request.sort_order() != pb::RangeRequest::NONE || has_revision_filter(request);
  if (!needs_all && request.limit() > 0) {
    // With a sort target but no sort order, etcd reads the first limit + 1 keys and sorts those.
    op.limit = static_cast<std::uint64_t>(request.limit()) + (needs_sort(request) ? 1 : 0);
  }
  op.revision = {static_cast<std::uint64_t>(std::max<std::int64_t>(request.revision(), 0))};
  op.mode = request.count_only() ? kv::RangeMode::count : kv::RangeMode::keys_and_count;
  return op;
}

void write_range_response(pb::RangeResponse& out,
                          const pb::RangeRequest& request,
                          kv::RangeResult range) {
  out.set_count(static_cast<std::int64_t>(range.count));
  out.set_more(range.more);
  std::vector<kv::KeyValue>& kvs = range.kvs;
  if (has_revision_filter(request)) {
    std::erase_if(kvs, [&](const kv::KeyValue& kv) {
      return !matches_revision_filter(request, kv.versioned);
    });
  }
  if (needs_sort(request)) {
    sort_kvs(kvs, request);
  }
  if (request.limit() > 0 && kvs.size() > static_cast<std::size_t>(request.limit())) {
    kvs.resize(static_cast<std::size_t>(request.limit()));
    out.set_more(true);
  }
  out.mutable_kvs()->Reserve(static_cast<int>(kvs.size()));
  for (kv::KeyValue& kv : kvs) {
    if (request.keys_only()) {
      kv.versioned.value = {};
    }
    write_key_value(*out.add_kvs(), kv);
  }
}

void handle_range(ServiceContext& context,
                  const pb::RangeRequest& request,
                  const Responder<pb::RangeResponse>& respond) {
  if (std::optional<grpc::Status> error = validate_range(request, context.options())) {
    return respond(*std::move(error));
  }
  std::make_shared<RangeReader>(context, request, respond)->read_page();
}

}  // namespace graftd::etcd
