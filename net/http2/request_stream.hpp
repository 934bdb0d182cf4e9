#pragma once

#include "net/http/http2_request.hpp"
#include "net/http2/stream.hpp"

#include <memory>

namespace graftd::http2 {

// A stream that carries an ordinary HTTP request. http::Http2Request serves the request; this class
// supplies its body, decides when it starts, and sends its response.
class RequestStream final : public Stream, private http::Http2Transport {
 public:
  // Each priority request holds a copy of `priority_token`, which belongs to the connection, until
  // its handler has responded.
  RequestStream(Connection& connection,
                std::int32_t id,
                std::shared_ptr<http::Server::State> server,
                const std::shared_ptr<void>& priority_token);

  // Validates `header` and authenticates the client.
  void open(const http::Http2Header& header, bool has_body);

  bool needs_input() const override { return !has_sent_header(); }

  void on_data(std::string_view bytes) override;

  void drain() override { request_->drain(); }

 private:
  void advance() override;
  DataFrame fill_data_frame(std::span<std::uint8_t> buffer) override;
  void discard_request() override;
  void check_deadlines() override;
  std::size_t own_bytes() const override;

  bool is_finished() const override { return is_finished_; }

  bool is_streaming() const override { return is_streaming_; }

  void resume_request() override;
  void send_continue() override;
  void send_header(const http::Headers& fields, bool has_body) override;
  void send_body(net::OutputParts part, bool is_last) override;
  void abort_response() override;

  void deliver_body();
  bool is_open() const;

  const std::shared_ptr<void>& priority_token_;
  const std::size_t discard_bytes_max_;
  const std::shared_ptr<http::Http2Request> request_;
  TimePoint linger_until_ = TimePoint::max();
  bool is_finished_ = false;
  bool is_streaming_ = false;
};

}  // namespace graftd::http2
