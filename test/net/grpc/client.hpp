#pragma once

#include "test/net/http/fixture.hpp"

#include <cstdint>
#include <map>
#include <nghttp2/nghttp2.h>
#include <string>
#include <vector>

namespace graftd::test {

// What came of one call.
struct GrpcResult {
  std::string headers;  // "name: value" lines, the trailers too
  std::string body;
  bool closed = false;
};

// Speaks HTTP/2 as gRPC's clients do, by nghttp2's other half.
class GrpcClient {
 public:
  explicit GrpcClient(std::uint16_t port);
  ~GrpcClient();
  GrpcClient(const GrpcClient&) = delete;
  GrpcClient& operator=(const GrpcClient&) = delete;

  // Begins a call with these messages, framed; its number.
  std::int32_t call(const std::string& path, std::string body, bool end_stream = true);
  // Sends what is waiting; false: the server does not take it.
  bool send();
  // Reads until the call has ended, or so many bytes of its answer are here; false: the connection
  // ended first.
  bool await(std::int32_t stream_id, std::size_t min_bytes = ~std::size_t{0});

  void cancel(std::int32_t stream_id) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream_id, NGHTTP2_CANCEL);
  }

  void ping() { nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr); }

  int ping_acks() const { return ping_acks_; }

  // Reads what comes next; false: the connection has ended.
  bool receive();

  GrpcResult& result(std::int32_t stream_id) { return results_[stream_id]; }

  RawClient& raw() { return raw_; }

 private:
  RawClient raw_;
  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, GrpcResult> results_;
  std::map<std::int32_t, std::string> bodies_;
  int ping_acks_ = 0;
};

}  // namespace graftd::test
