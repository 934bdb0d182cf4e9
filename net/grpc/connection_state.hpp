#pragma once

#include "net/grpc/connection.hpp"
#include "net/grpc/message_framing.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <nghttp2/nghttp2.h>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd {

nghttp2_nv http2_field(std::string_view name, std::string_view value);

// Frames and the socket are connection.cpp's, the calls calls.cpp's, pings pings.cpp's.
class GrpcConnection : public HttpTenant, public std::enable_shared_from_this<GrpcConnection> {
 public:
  GrpcConnection(HttpTakeover taken, const GrpcLimits& limits, GrpcOpen open)
      : socket_(std::move(taken.socket)),
        remote_(std::move(taken.remote)),
        place_(std::move(taken.place)),
        certified_(std::move(taken.certified)),
        limits_(limits),
        open_(std::move(open)) {}

  ~GrpcConnection() override { nghttp2_session_del(session_); }

  GrpcConnection(const GrpcConnection&) = delete;
  GrpcConnection& operator=(const GrpcConnection&) = delete;

  // What came before it was known to be HTTP/2.
  void start(const std::string& received);
  void finish() override;
  void end() override;

 private:
  void make_session();
  void open_session(const nghttp2_session_callbacks& callbacks);
  void read();
  void take(std::string_view bytes);
  void speak_later();
  void speak();
  void write_on();
  void end_because(const std::string& why);

  void on_head(std::int32_t id);
  void on_data(std::int32_t id, std::string_view bytes);
  void on_end(std::int32_t id);
  void on_close(std::int32_t id);
  void let_go(std::unique_ptr<GrpcStream> stream);

  static constexpr std::size_t ping_bytes = 8;
  void on_ping(std::span<const std::uint8_t, ping_bytes> bytes);
  void echo_ping();
  void note_sent(std::size_t bytes);

  void hear(GrpcStream& stream);
  bool has_room() const;
  void begin_waiting();
  void ask_for_next(GrpcStream& stream);
  void on_next(GrpcStream& stream, GrpcOutput&& next);
  void end_call(GrpcStream& stream, GrpcStatus status);
  void end_streams(const std::string& why);
  void answer(GrpcStream& stream);
  ssize_t fill(GrpcStream& stream, std::span<std::uint8_t> room, std::uint32_t& flags);
  std::size_t take_out(GrpcStream& stream, std::span<std::uint8_t> room);

  // Null: it is closed. Good until the loop's next turn.
  GrpcStream* find(std::int32_t id) const {
    const auto found = streams_.find(id);
    return found == streams_.end() ? nullptr : found->second.get();
  }

  static GrpcConnection& of(void* self) { return *static_cast<GrpcConnection*>(self); }

  static constexpr std::size_t read_bytes = 64 << 10;

  HttpSocket socket_;
  std::string remote_;
  std::shared_ptr<void> place_;
  const std::shared_ptr<const Certified> certified_;
  const GrpcLimits limits_;
  const GrpcOpen open_;

  nghttp2_session* session_ = nullptr;
  // No hash table: the client chooses the numbers.
  std::map<std::int32_t, std::unique_ptr<GrpcStream>> streams_;
  std::vector<std::unique_ptr<GrpcStream>> closed_;  // in this turn
  std::deque<std::int32_t> waiting_;                 // until there is room for their work
  std::size_t in_work_ = 0;
  std::size_t untaken_ = 0;
  std::size_t unheard_ = 0;

  std::optional<std::array<std::uint8_t, ping_bytes>> ping_;  // that waits for its echo
  HttpTimer echo_timer_{socket_.get_executor()};
  HttpClock::time_point echo_due_;
  std::size_t sent_since_echo_ = 0;

  std::array<char, read_bytes> in_;
  std::string out_;
  std::size_t out_written_ = 0;
  bool writing_ = false;
  bool speaks_later_ = false;
  bool ended_ = false;
};

}  // namespace graftd
