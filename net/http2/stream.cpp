#include "net/http2/stream.hpp"

#include "net/clients/request_cost.hpp"
#include "net/http2/connection.hpp"

#include <algorithm>
#include <utility>

namespace graftd::http2 {

Stream::Stream(Connection& connection, std::int32_t id)
    : connection_(connection), id_(id), output_progress_at_(connection.now()) {}

void Stream::on_close() { set_usage({.memory = usage_.memory, .shared = usage_.shared}); }

void Stream::reset(std::uint32_t error_code) {
  if (!is_reset_) {
    is_reset_ = true;
    nghttp2_submit_rst_stream(connection_.session(), NGHTTP2_FLAG_NONE, id_, error_code);
    connection_.schedule_flush();
  }
}

void Stream::check_timeouts() {
  const TimePoint now = connection_.now();
  const Duration timeout = connection_.stall_timeout();
  const bool has_output = !output_.empty() || is_finished();
  // A stream with an open window only waits for its turn, as long as other streams send.
  if (has_output && now - output_progress_at_ > timeout &&
      (now - connection_.streams().data_sent_at() > timeout ||
       nghttp2_session_get_stream_remote_window_size(connection_.session(), id_) <= 0)) {
    // etcd's client resumes a watch after this error code.
    return reset(NGHTTP2_INTERNAL_ERROR);
  }
  check_deadlines();
}

// ---- usage ----

void Stream::update_usage() {
  const std::size_t output = output_.owned_bytes();
  const std::size_t unsent = output + output_.shared_bytes();
  const std::size_t input = input_.allocated_bytes();
  set_usage({.memory = own_bytes() + input - std::min(input, reserved_input_bytes()) + output,
             .lasting = is_streaming() ? own_bytes() : 0,
             .shared = output_.shared_bytes(),
             .input = input_.size(),
             .output = output,
             .unary_output = is_streaming() ? 0 : output,
             .short_output = unsent <= net::short_response_memory_max ? unsent : 0,
             .authenticating = usage_.authenticating});
}

void Stream::set_authenticating(bool is_authenticating) {
  StreamUsage usage = usage_;
  usage.authenticating = is_authenticating ? 1U : 0U;
  set_usage(usage);
}

void Stream::set_usage(const StreamUsage& usage) {
  connection_.streams().replace_usage(std::exchange(usage_, usage), usage);
}

// ---- input ----

void Stream::on_end_stream() {
  is_input_ended_ = true;
  if (needs_input()) {
    advance();
  }
}

void Stream::resume_later() {
  set_authenticating(/*is_authenticating=*/false);
  connection_.waiting().add_resumed(id_);
  connection_.schedule_flush();
}

std::size_t Stream::receive_window() const {
  return static_cast<std::size_t>(
      std::max(nghttp2_session_get_stream_local_window_size(connection_.session(), id_), 0));
}

void Stream::grant_credit(std::size_t bytes) {
  nghttp2_submit_window_update(
      connection_.session(), NGHTTP2_FLAG_NONE, id_, static_cast<std::int32_t>(bytes));
}

// ---- output ----

void Stream::submit_header(std::span<const Field> fields, bool has_body) {
  nghttp2_session* const session = connection_.session();
  has_sent_header_ = true;
  connection_.schedule_flush();
  if (!has_body) {
    nghttp2_submit_response(session, id_, fields.data(), fields.size(), nullptr);
    return;
  }
  // Incremental streams take turns, so a long response does not delay the others (RFC 9218).
  const nghttp2_extpri priority{.urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};
  nghttp2_session_change_extpri_stream_priority(session, id_, &priority, 1);
  nghttp2_data_provider provider{};
  provider.source.ptr = this;
  provider.read_callback = [](nghttp2_session*,
                              std::int32_t,
                              std::uint8_t* buffer,
                              std::size_t size,
                              std::uint32_t* flags,
                              nghttp2_data_source* source,
                              void*) {
    return static_cast<Stream*>(source->ptr)->read_data({buffer, size}, *flags);
  };
  nghttp2_submit_response(session, id_, fields.data(), fields.size(), &provider);
}

void Stream::submit_trailers(std::span<const Field> fields) {
  nghttp2_submit_trailer(connection_.session(), id_, fields.data(), fields.size());
}

void Stream::queue_output(net::OutputParts&& parts) {
  output_.set_piece(std::move(parts));
  restart_output_timeout();
  update_usage();
  resume_output();
  connection_.on_output_queued(output_.size());
}

void Stream::resume_output() {
  connection_.schedule_flush();
  if (is_deferred_) {
    is_deferred_ = false;
    nghttp2_session_resume_data(connection_.session(), id_);
  }
}

void Stream::restart_output_timeout() { output_progress_at_ = connection_.now(); }

ssize_t Stream::read_data(std::span<std::uint8_t> buffer, std::uint32_t& flags) {
  const DataFrame frame = fill_data_frame(buffer);
  if (frame.end == End::trailers) {
    flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
  } else if (frame.end == End::stream) {
    flags |= NGHTTP2_DATA_FLAG_EOF;
  } else if (frame.size == 0) {
    is_deferred_ = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  return static_cast<ssize_t>(frame.size);
}

std::size_t Stream::copy_output(std::span<std::uint8_t> buffer) {
  const std::size_t size = output_.copy_to(buffer);
  // A client may answer data with window updates and a PING, but not every byte (CVE-2019-9511).
  connection_.allow_frames(size / 256 + (output_.empty() ? 4 : 0));
  sent_since_progress_ += size;
  if (output_.empty() || sent_since_progress_ >= progress_bytes) {
    sent_since_progress_ = 0;
    restart_output_timeout();
    connection_.streams().set_data_sent_at(connection_.now());
    update_usage();
  }
  return size;
}

void Stream::on_response_sent() {
  if (!is_input_ended_) {
    discard_request();
  }
}

}  // namespace graftd::http2
