#include "net/etcd/result_handler.hpp"

#include "core/base/ensure.hpp"
#include "net/clients/request_cost.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

namespace graftd::etcd {

namespace {

// The largest message that gRPC clients accept.
constexpr std::uint64_t response_bytes_max = std::numeric_limits<std::int32_t>::max();
// A piece ends with a page, or else at this size. A response of one page fits in one piece.
constexpr std::size_t piece_bytes_max = 512 << 10;
// A page needs no quorum, but it may wait for the pages of many other reads.
constexpr Duration page_timeout = std::chrono::seconds(30);
// Reads that hold more do not wait for memory, because they could all wait for each other.
constexpr std::size_t waiting_bytes_max = 16 << 10;
// The HTTP/1.1 server does not notice a disconnect before the response starts.
constexpr std::uint64_t pages_per_disconnect_check = 1024;

// A response that holds keys cannot wait for memory, so it keeps room for its next piece.
std::size_t room_for_piece(std::size_t held_bytes) {
  return std::min(held_bytes, 2 * piece_bytes_max);
}

grpc::Status response_too_large_error() {
  return {grpc::StatusCode::resource_exhausted,
          "graftd: the response is larger than 2 GiB, the limit of gRPC; set a limit and read the "
          "keys in pages, or use RangeStream"};
}

}  // namespace

void ResultHandler::add_header(ResponseEncoder& out,
                               const replica::ClientResponse& result,
                               Revision revision) const {
  etcdserverpb::ResponseHeader header;
  context().write_header(header, result, revision);
  out.open({1, "header"});
  out.add_number({1, "cluster_id"}, header.cluster_id());
  out.add_number({2, "member_id"}, header.member_id());
  out.add_number({3, "revision"}, revision.value);
  out.add_number({4, "raft_term"}, header.raft_term());
  out.close();
}

void ResultHandler::send_response(const replica::ClientResponse& result, bool was_applied) {
  pin_ = result.pin;
  was_applied_ = was_applied;
  measure_response();
}

void ResultHandler::read_page(kv::Request request, PageCallback on_page) {
  ++pages_read_;
  const bool checks_socket = pages_read_ % pages_per_disconnect_check == 0 && sent_bytes_ == 0;
  if (checks_socket ? account().is_abandoned() : account().is_gone()) {
    return fail({grpc::StatusCode::unavailable, "graftd: the connection is being closed"});
  }
  const auto on_response = [this,
                            on_page = std::move(on_page)](const replica::ClientResponse& result) {
    if (std::holds_alternative<kv::RangeResponse>(result.body) ||
        std::holds_alternative<kv::PagesResponse>(result.body) ||
        std::holds_alternative<kv::ValuesResponse>(result.body)) {
      on_page(result.body);
    } else {
      fail(to_grpc_status(result.body));
    }
  };
  const auth::RequestPurpose purpose = response_encoder_.held_bytes() > waiting_bytes_max
                                           ? auth::RequestPurpose::urgent_page
                                           : auth::RequestPurpose::next_page;
  context().submit(std::move(request), if_alive(on_response), page_timeout, purpose);
}

void ResultHandler::measure_response() {
  const std::span<RangeOutput> ranges = response_encoder_.unmeasured();
  if (ranges.empty()) {
    message_bytes_ = response_encoder_.compute_size();
    return message_bytes_ > response_bytes_max ? fail(response_too_large_error())
                                               : send_next_piece();
  }
  if (response_encoder_.measured_bytes() > response_bytes_max) {
    return fail(response_too_large_error());
  }
  RangeBatch batch(ranges);
  if (!charge_response(batch.is_for_sorting())) {
    return fail({grpc::StatusCode::resource_exhausted,
                 "graftd: the range is too large to sort in memory; set or lower the limit: " +
                     account().describe_refusal(net::Resource::memory)});
  }
  read_batch(std::move(batch), &ResultHandler::measure_response);
}

void ResultHandler::read_batch(RangeBatch batch, void (ResultHandler::*next)()) {
  kv::Request request = batch.take_request();
  read_page(std::move(request), [this, batch = std::move(batch), next](const kv::Response& result) {
    batch.add_response(result);
    (this->*next)();
  });
}

void ResultHandler::on_writable() {
  if (awaits_transport_) {
    awaits_transport_ = false;
    send_next_piece();
  }
}

// The transport may pull the next piece from within send_encoded().
void ResultHandler::send_next_piece() {
  const bool is_json = wire_format() == WireFormat::json;
  const std::uint64_t expected_bytes = is_json ? 2 * message_bytes_ : message_bytes_ - sent_bytes_;
  std::string piece;
  piece.reserve(
      std::min<std::uint64_t>({expected_bytes, response_encoder_.held_bytes(), piece_bytes_max}));
  const std::span<RangeOutput> lacking =
      response_encoder_.encode(wire_format(), piece, piece_bytes_max);
  if (!lacking.empty() && piece.empty()) {
    charge_response(/*may_refuse=*/false);
    return read_batch(RangeBatch(lacking), &ResultHandler::send_next_piece);
  }
  // The field after a large value doubles the capacity, which is what the client is charged for.
  if (piece.capacity() > piece.size() + piece_bytes_max) {
    piece.shrink_to_fit();
  }
  const bool is_first = sent_bytes_ == 0;
  sent_bytes_ += piece.size();
  if (!response_encoder_.is_done()) {
    charge_response(/*may_refuse=*/false);
    // The transport charges this piece until it has been sent.
    const std::size_t room = room_for_piece(response_encoder_.held_bytes());
    charge_.resize(charge_.amount() - std::min(room, piece.size()));
    awaits_transport_ = true;
    return send_encoded(grpc::MessagePiece{std::move(piece), is_first ? message_bytes_ : 0});
  }
  ensure(is_json || sent_bytes_ == message_bytes_, "a response has the size that was measured");
  pin_.reset();
  charge_.reset();
  if (is_first) {
    send_encoded(std::move(piece));
  } else {
    send_encoded(grpc::MessagePiece{.bytes = std::move(piece), .is_last = true});
  }
  finish({});
}

bool ResultHandler::charge_response(bool may_refuse) {
  const std::size_t held = response_encoder_.held_bytes();
  const std::size_t bytes = held + room_for_piece(held);
  if (charge_ && may_refuse && bytes > charge_.amount() + net::small_request_bytes_max &&
      !account().can_allocate(bytes - charge_.amount())) {
    return false;
  }
  // The next page may wait for the memory of responses, so a response that waits holds none of it.
  charge_.reset();
  charge_ = held > waiting_bytes_max ? account().charge(net::MemoryUse::response, bytes)
                                     : account().charge(net::Resource::memory, bytes);
  return true;
}

void ResultHandler::fail(grpc::Status status) {
  response_encoder_ = {};
  pin_.reset();
  charge_.reset();
  if (was_applied_) {
    const bool is_too_large = status.code == grpc::StatusCode::resource_exhausted;
    status = {is_too_large ? status.code : grpc::StatusCode::unknown,
              "graftd: the request was applied, but its results could not be sent (" +
                  status.message + ")"};
  }
  finish(std::move(status));
}

}  // namespace graftd::etcd
