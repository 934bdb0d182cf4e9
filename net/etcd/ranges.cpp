#include "net/etcd/ranges.hpp"

#include "net/etcd/result_handler.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <utility>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

constexpr Field kvs_field{2, "kvs", true};
constexpr Field more_field{3, "more"};
constexpr Field count_field{4, "count"};

kv::RangeRequest first_page_request(const pb::RangeRequest& request, kv::RangeOp read) {
  return {.range = std::move(read.range),
          .limit = read.limit,
          .revision = read.revision,
          .consistency = request.serializable() ? kv::ReadConsistency::local
                                                : kv::ReadConsistency::linearizable,
          .mode = read.mode,
          .keys_only = !RangeOptions(request).needs_values(),
          .paging = kv::Paging::pinned};
}

class RangeHandler final : public ResultHandler {
  void dispatch(const ProtoMessage& message) override {
    const auto& request = static_cast<const pb::RangeRequest&>(message);
    if (auto valid = require_valid_range(request); !valid) {
      return finish(std::move(valid.error()));
    }
    options_ = RangeOptions(request);
    read_ = to_range_op(request);
    context().submit(first_page_request(request, read_),
                     if_alive([this](const replica::ClientResponse& result) { on_read(result); }));
  }

  void on_read(const replica::ClientResponse& result) {
    const auto* page = std::get_if<kv::RangeResponse>(&result.body);
    if (page == nullptr) {
      return finish(to_grpc_status(result.body));
    }
    add_header(response(), result, page->current_revision);
    add_range_fields(response(), options_, std::move(read_), page->result);
    send_response(result, /*was_applied=*/false);
  }

  RangeOptions options_;
  kv::RangeOp read_;
};

// Sends each page as one message. Only the last one has the header, `more` and `count`.
class RangeStreamHandler final : public ResultHandler {
  void dispatch(const ProtoMessage& message) override {
    if (pages_) {
      return;  // The method has one request; any others are ignored.
    }
    const auto& request = static_cast<const pb::RangeRequest&>(message);
    if (auto valid = require_valid_range(request); !valid) {
      return finish(std::move(valid.error()));
    }
    const RangeOptions options(request);
    if (options.needs_sort() || options.has_revision_filter()) {
      return finish({grpc::StatusCode::unimplemented,
                     options.needs_sort() ? "RangeStream does not support custom sort orders"
                                          : "RangeStream does not support revision filters"});
    }
    // The transport does not count streaming calls as requests. The cursor keeps both range ends.
    range_charge_ = account().try_charge(net::Resource::memory, 2 * request.ByteSizeLong());
    const std::shared_ptr<const void> charges = try_charge_request(request.ByteSizeLong());
    if (!range_charge_ || charges == nullptr) {
      return finish(to_grpc_status(kv::Error{kv::ErrorCode::busy, ""}));
    }
    keys_only_ = options.keys_only;
    pages_.emplace(to_range_op(request));
    context().submit(first_page_request(request, to_range_op(request)),
                     if_alive([this, charges](const replica::ClientResponse& result) {
                       on_first_page(result);
                     }));
  }

  void on_requests_done() override {
    if (!pages_) {
      finish({grpc::StatusCode::invalid_argument, "the request has no message"});
    }
  }

  void on_first_page(const replica::ClientResponse& result) {
    const auto* page = std::get_if<kv::RangeResponse>(&result.body);
    if (page == nullptr) {
      return finish(to_grpc_status(result.body));
    }
    first_response_ = {.body = kv::NotFound{},
                       .term = result.term,
                       .cluster_hash = result.cluster_hash,
                       .pin = result.pin};
    revision_ = page->current_revision;
    count_ = page->result.count;
    send_page(page->result);
  }

  void on_writable() override {
    if (needs_page_) {
      needs_page_ = false;
      kv::RangeRequest request = pages_->next_request();
      request.keys_only = keys_only_;
      read_page(std::move(request), [this](const kv::Response& page) {
        send_page(std::get<kv::RangeResponse>(page).result);
      });
    }
  }

  void send_page(const kv::RangeResult& page) {
    pages_->advance(page);
    range_charge_.resize(pages_->held_bytes());
    const bool is_last = !pages_->has_next();
    ResponseEncoder message;
    message.open({1, "range_response"});
    if (is_last) {
      add_header(message, first_response_, revision_);
    }
    message.add_keys(kvs_field, RangeOutput({}, {}, {.kvs = page.kvs}));
    message.add_flag(more_field, is_last && page.more);
    message.add_number(count_field, is_last ? count_ : 0);
    message.close();
    std::string bytes;
    bytes.reserve(message.compute_size());
    message.encode(wire_format(), bytes, std::numeric_limits<std::size_t>::max());
    needs_page_ = !is_last;
    send_encoded(std::move(bytes));
    if (is_last) {
      finish({});
    }
  }

  net::Charge range_charge_;
  std::optional<PageCursor> pages_;
  replica::ClientResponse first_response_;  // Without its body.
  Revision revision_;                       // The store's revision at the first page.
  std::uint64_t count_ = 0;
  bool keys_only_ = false;
  bool needs_page_ = false;
};

}  // namespace

kv::KeyRange to_key_range(const std::string& key, const std::string& end) {
  if (end.empty()) {
    return kv::single_key_range(key);
  }
  if (end == std::string(1, '\0')) {
    return kv::KeyRange{key, std::nullopt};
  }
  return kv::KeyRange{key, end};
}

void write_key_value(pb::KeyValue& out, const kv::KeyValue& kv) {
  const kv::VersionedValue& versioned = kv.versioned;
  out.set_key(kv.key);
  out.set_value(versioned.value.view().data(), versioned.value.size());
  out.set_create_revision(static_cast<std::int64_t>(versioned.metadata.create_revision.value));
  out.set_mod_revision(static_cast<std::int64_t>(versioned.mod_revision.value));
  out.set_version(static_cast<std::int64_t>(versioned.metadata.version));
  out.set_lease(static_cast<std::int64_t>(versioned.metadata.lease.value));
}

std::expected<void, grpc::Status> require_valid_range(const pb::RangeRequest& request) {
  if (request.key().empty()) {
    return std::unexpected(etcd_error(grpc::StatusCode::invalid_argument, "key is not provided"));
  }
  if (!pb::RangeRequest::SortOrder_IsValid(request.sort_order()) ||
      !pb::RangeRequest::SortTarget_IsValid(request.sort_target())) {
    return std::unexpected(etcd_error(grpc::StatusCode::invalid_argument, "invalid sort option"));
  }
  return {};
}

kv::RangeOp to_range_op(const pb::RangeRequest& request) {
  kv::RangeOp op{.range = to_key_range(request.key(), request.range_end())};
  const RangeOptions options(request);
  const bool needs_all = options.has_revision_filter() ||
                         (options.needs_sort() && request.sort_order() != pb::RangeRequest::NONE);
  if (!needs_all && request.limit() > 0) {
    // With a sort target but no sort order, etcd reads the first limit + 1 keys and sorts those.
    op.limit = options.limit + (options.needs_sort() ? 1 : 0);
  }
  op.revision = {static_cast<std::uint64_t>(std::max<std::int64_t>(request.revision(), 0))};
  op.mode = request.count_only() ? kv::RangeMode::count : kv::RangeMode::keys_and_count;
  return op;
}

void add_range_fields(ResponseEncoder& out,
                      const RangeOptions& options,
                      kv::RangeOp read,
                      const kv::RangeResult& first_page) {
  out.add_keys(kvs_field, RangeOutput(options, std::move(read), first_page));
  out.add_more(more_field);
  out.add_number(count_field, first_page.count);
}

std::shared_ptr<Handler> make_range_handler() { return std::make_shared<RangeHandler>(); }

std::shared_ptr<Handler> make_range_stream_handler() {
  return std::make_shared<RangeStreamHandler>();
}

}  // namespace graftd::etcd
