#pragma once

#include "net/etcdclient/client.hpp"

#include <optional>
#include <string>
#include <variant>

namespace graftd::etcdclient {

// One watch on a stream of its own, which returns each event as soon as it has arrived.
//
// etcd sends up to 1,000 revisions in one response, which can have gigabytes. Asking it for
// fragments instead is no remedy, because their cost grows with the square of the events.
class Watch {
 public:
  // An event, or the end of a response with all its fields except the events.
  using Item = std::variant<pb::Event, pb::WatchResponse>;

  // Sends `request`. `connection` must outlive this object.
  Watch(Connection& connection, const pb::WatchCreateRequest& request);

  ~Watch() { transport_.close(stream_); }

  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  // Returns the next item, or nullopt if none arrives by `deadline`. Throws like grpc::Client.
  std::optional<Item> next(grpc::Client::Deadline deadline);

 private:
  std::optional<pb::Event> parse_event();

  grpc::Client& transport_;
  grpc::Client::StreamId stream_;
  std::string input_;  // A part of the current response, which is parsed up to parsed_bytes_.
  std::size_t parsed_bytes_ = 0;
  bool is_response_complete_ = false;
  pb::WatchResponse response_;
};

}  // namespace graftd::etcdclient
