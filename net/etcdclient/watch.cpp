#include "net/etcdclient/watch.hpp"

#include "core/base/bytes.hpp"

#include <utility>

namespace graftd::etcdclient {
namespace {

constexpr std::size_t event_bytes_max = 64 << 20;
constexpr std::size_t other_fields_bytes_max = 64 << 10;

pb::WatchRequest to_watch_request(const pb::WatchCreateRequest& create) {
  pb::WatchRequest request;
  *request.mutable_create_request() = create;
  return request;
}

void require_valid(bool is_valid) {
  if (!is_valid) {
    throw std::runtime_error("the response is not a valid WatchResponse");
  }
}

}  // namespace

Watch::Watch(Connection& connection, const pb::WatchCreateRequest& request)
    : transport_(connection.transport()),
      stream_(connection.start("Watch/Watch", to_watch_request(request), /*is_last=*/false)) {}

// A message is a sequence of fields, and those of a WatchResponse are all numbers or have a length.
std::optional<pb::Event> Watch::parse_event() {
  constexpr std::uint64_t has_length = 2;
  for (;;) {
    const std::string_view rest = std::string_view(input_).substr(parsed_bytes_);
    ByteReader in(rest);
    const std::uint64_t tag = in.varint();
    const std::string_view content = tag % 8 == has_length ? in.text() : (in.varint(), "");
    if (!in.ok()) {
      return std::nullopt;
    }
    const std::string_view field = rest.substr(0, rest.size() - in.remaining());
    parsed_bytes_ += field.size();
    if (tag / 8 == pb::WatchResponse::kEventsFieldNumber) {
      pb::Event event;
      require_valid(event.ParseFromArray(content.data(), static_cast<int>(content.size())));
      return event;
    }
    require_valid(response_.MergeFromString(std::string(field)));
    require_valid(response_.ByteSizeLong() <= other_fields_bytes_max);
  }
}

std::optional<Watch::Item> Watch::next(grpc::Client::Deadline deadline) {
  for (;;) {
    if (std::optional<pb::Event> event = parse_event()) {
      return *std::move(event);
    }
    input_.erase(0, std::exchange(parsed_bytes_, 0));
    require_valid(input_.size() <= (is_response_complete_ ? 0 : event_bytes_max));
    if (is_response_complete_) {
      is_response_complete_ = false;
      return std::exchange(response_, {});
    }
    const std::optional<grpc::Client::Piece> piece = transport_.receive_piece(stream_, deadline);
    if (!piece) {
      return std::nullopt;
    }
    input_ += piece->bytes;
    is_response_complete_ = piece->is_last;
  }
}

}  // namespace graftd::etcdclient
