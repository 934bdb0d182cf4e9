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
  std::string head;  // "name: value" lines, the trailers too
  std::string body;
  bool ended = false;
};

// Speaks HTTP/2 as gRPC's clients do, by nghttp2's other half.
class GrpcClient {
 public:
  explicit GrpcClient(std::uint16_t port);
  ~GrpcClient();
  GrpcClient(const GrpcClient&) = delete;
  GrpcClient& operator=(const GrpcClient&) = delete;

  // Begins a call with these messages, framed; its number.
  std::int32_t call(const std::string& path, std::string body, bool ends = true);
  // Sends what is waiting; false: the server does not take it.
  bool send();
  // Reads until the call has ended, or so many bytes of its answer are here; false: the connection
  // ended first.
  bool await(std::int32_t call, std::size_t bytes = ~std::size_t{0});

  void cancel(std::int32_t call) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call, NGHTTP2_CANCEL);
  }

  void ping() { nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr); }

  int echoes() const { return echoes_; }

  // Reads what comes next; false: the connection has ended.
  bool receive();

  GrpcResult& of(std::int32_t call) { return results_[call]; }

  RawClient& raw() { return raw_; }

 private:
  RawClient raw_;
  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, GrpcResult> results_;
  std::map<std::int32_t, std::string> bodies_;
  int echoes_ = 0;
};

}  // namespace graftd::test
