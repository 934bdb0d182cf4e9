#include "net/http/chunked_decoder.hpp"

#include "core/text/number.hpp"

#include <algorithm>

namespace graftd::http {

namespace {

// Returns true for a control character other than tab and CR. A CR ends the line, and the state
// machine checks that an LF follows.
bool is_forbidden(char c) {
  return (static_cast<std::uint8_t>(c) < 0x20 && c != '\t' && c != '\r') || c == 0x7f;
}

}  // namespace

ChunkedDecoder::Status ChunkedDecoder::decode(std::string_view& bytes, std::string& body) {
  while (!bytes.empty()) {
    if (state_ == State::data) {
      const std::size_t size = std::min<std::uint64_t>(chunk_remaining_, bytes.size());
      body.append(bytes.substr(0, size));
      bytes.remove_prefix(size);
      chunk_remaining_ -= size;
      state_ = chunk_remaining_ == 0 ? State::data_cr : State::data;
      continue;
    }
    const Status status = consume(bytes.front());
    bytes.remove_prefix(1);
    if (status != Status::incomplete) {
      return status;
    }
  }
  return Status::incomplete;
}

ChunkedDecoder::Status ChunkedDecoder::consume(char c) {
  switch (state_) {
    case State::size_begin:
    case State::size:
    case State::extension:
      return consume_size_line(c);
    case State::size_lf:
      return c == '\n' ? begin_data() : Status::malformed;
    case State::data:
      break;  // decode() copies chunk data in bulk.
    case State::data_cr:
      return expect(c, '\r', State::data_lf);
    case State::data_lf:
      return expect(c, '\n', State::size_begin);
    case State::trailer_begin:
    case State::trailer:
      return consume_trailers(c);
    case State::trailer_lf:
      return expect(c, '\n', State::trailer_begin);
    case State::final_lf:
      return c == '\n' ? Status::complete : Status::malformed;
  }
  return Status::malformed;
}

ChunkedDecoder::Status ChunkedDecoder::consume_size_line(char c) {
  if (state_ == State::extension) {
    state_ = c == '\r' ? State::size_lf : State::extension;
    return skip(c);
  }
  if (const auto digit = parse_number<unsigned>({&c, 1}, 16)) {
    state_ = State::size;
    if (chunk_remaining_ > body_bytes_max_) {
      return Status::too_large;
    }
    chunk_remaining_ = chunk_remaining_ * 16 + *digit;
    return chunk_remaining_ == 0 ? skip(c) : Status::incomplete;
  }
  if (state_ == State::size_begin || (c != ';' && c != '\r')) {
    return Status::malformed;
  }
  state_ = c == ';' ? State::extension : State::size_lf;
  return Status::incomplete;
}

ChunkedDecoder::Status ChunkedDecoder::begin_data() {
  if (chunk_remaining_ > body_bytes_max_ - body_bytes_) {
    return Status::too_large;
  }
  body_bytes_ += chunk_remaining_;
  state_ = chunk_remaining_ == 0 ? State::trailer_begin : State::data;
  return Status::incomplete;
}

ChunkedDecoder::Status ChunkedDecoder::consume_trailers(char c) {
  const State after_cr = state_ == State::trailer_begin ? State::final_lf : State::trailer_lf;
  state_ = c == '\r' ? after_cr : State::trailer;
  return skip(c);
}

ChunkedDecoder::Status ChunkedDecoder::skip(char c) {
  if (is_forbidden(c)) {
    return Status::malformed;
  }
  ++overhead_bytes_;
  return overhead_bytes_ > overhead_bytes_max ? Status::malformed : Status::incomplete;
}

ChunkedDecoder::Status ChunkedDecoder::expect(char c, char expected, State next) {
  state_ = next;
  return c == expected ? Status::incomplete : Status::malformed;
}

}  // namespace graftd::http
