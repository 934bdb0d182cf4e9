#include "net/http2/request_stream.hpp"

#include "net/http/server_state.hpp"
#include "net/http2/connection.hpp"

#include <chrono>
#include <utility>
#include <vector>

namespace graftd::http2 {

namespace {

using RequestPhase = http::Http2Request::Phase;

// The stream window for the body of an admitted request. The request charges or rejects the bytes
// as they arrive, so the window does not limit memory.
constexpr std::size_t body_window_bytes = 1 << 20;
// The budget never refuses a priority request, so each connection limits how many of them run.
constexpr long priority_requests_max = 32;

// An estimate of the memory of a request and its authentication state, without what it buffers.
constexpr std::size_t request_overhead_bytes = 1024;

}  // namespace

RequestStream::RequestStream(Connection& connection,
                             std::int32_t id,
                             std::shared_ptr<http::Server::State> server,
                             const std::shared_ptr<void>& priority_token)
    : Stream(connection, id),
      priority_token_(priority_token),
      discard_bytes_max_(server->options.discard_bytes_max),
      request_(std::make_shared<http::Http2Request>(
          std::move(server), connection.client().account(), static_cast<Http2Transport&>(*this))) {}

void RequestStream::open(const http::Http2Header& header, bool has_body) {
  const Client& client = connection().client();
  set_authenticating(/*is_authenticating=*/true);
  request_->start(header, has_body, client.remote(), client.peer_identity());
}

bool RequestStream::is_open() const { return connection().streams().find(id()) != nullptr; }

std::size_t RequestStream::own_bytes() const { return sizeof(*this) + request_overhead_bytes; }

void RequestStream::check_deadlines() {
  const TimePoint now = connection().now();
  if (now > linger_until_) {
    reset(NGHTTP2_NO_ERROR);
  } else {
    request_->check_deadline(now);
  }
}

// ---- the request ----

void RequestStream::on_data(std::string_view bytes) {
  input().append(bytes);
  advance();
}

// Takes the request through every phase that it can leave now, and queues it if it has to wait.
void RequestStream::advance() {
  http::Http2Request& request = *request_;
  WaitQueues& waiting = connection().waiting();
  const Wait queue = request.is_priority() ? Wait::priority_request : Wait::request;
  waiting.remove(queue, id());
  if (request.phase() == RequestPhase::chunk_sent) {
    request.request_next_chunk();
  }
  if (request.phase() == RequestPhase::admitted) {
    request.start_body();
  }
  if (request.phase() == RequestPhase::body) {
    deliver_body();
  }
  if (request.phase() == RequestPhase::complete && waiting.is_next(queue, id()) &&
      !connection().has_too_much_unsent_output() &&
      (!request.is_priority() || priority_token_.use_count() <= priority_requests_max)) {
    request.dispatch(request.is_priority() ? priority_token_ : nullptr);
  }
  if (request.phase() == RequestPhase::complete) {
    waiting.add(queue, id());
    connection().schedule_retry();
  }
  update_usage();
}

void RequestStream::deliver_body() {
  const InputBuffer body = std::exchange(input(), {});
  request_->on_body(body.view(), is_input_ended());
  const std::size_t window = receive_window();
  if (request_->phase() == RequestPhase::body && !connection().client().is_anonymous() &&
      !body.empty() && window < body_window_bytes / 2) {
    grant_credit(body_window_bytes - window);
  }
}

// Discards the body of a rejected request for a while before the stream is reset. curl 7 loses the
// response if the reset follows immediately, and some clients read only after sending everything.
void RequestStream::discard_request() {
  linger_until_ = connection().now() + std::chrono::seconds(1);
  if (!connection().client().is_anonymous()) {
    grant_credit(discard_bytes_max_);
  }
}

void RequestStream::resume_request() {
  if (is_open()) {
    resume_later();
  }
}

// ---- the response ----

void RequestStream::send_continue() {
  if (is_open()) {
    const Field status = make_field(":status", "100");
    nghttp2_submit_headers(
        connection().session(), NGHTTP2_FLAG_NONE, id(), nullptr, &status, 1, nullptr);
    connection().schedule_flush();
  }
}

void RequestStream::send_header(const http::Headers& fields, bool has_body) {
  if (!is_open()) {
    return;
  }
  set_authenticating(/*is_authenticating=*/false);
  input().consume(input().size());
  update_usage();
  std::vector<Field> encoded;
  encoded.reserve(fields.size());
  for (const auto& [name, value] : fields) {
    encoded.push_back(make_field(name, value));
  }
  submit_header(encoded, has_body);
}

void RequestStream::send_body(net::OutputParts part, bool is_last) {
  if (is_open()) {
    (is_last ? is_finished_ : is_streaming_) = true;
    queue_output(std::move(part));
  }
}

void RequestStream::abort_response() {
  if (is_open()) {
    reset(NGHTTP2_INTERNAL_ERROR);
  }
}

Stream::DataFrame RequestStream::fill_data_frame(std::span<std::uint8_t> buffer) {
  if (output().empty() && !is_finished_) {
    return {};
  }
  const std::size_t size = copy_output(buffer);
  if (!output().empty()) {
    return {size, End::none};
  }
  request_->on_sent();
  return {size, is_finished_ ? End::stream : End::none};
}

}  // namespace graftd::http2
