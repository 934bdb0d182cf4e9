#include "net/http/chunked_decoder.hpp"

#include <algorithm>

namespace graftd {

namespace {

constexpr int no_digit = -1;

int hex_digit(char c) {
  if (c >= '0' && c <= '9') {
    return c - '0';
  }
  const char small = static_cast<char>(c | 0x20);
  return small >= 'a' && small <= 'f' ? small - 'a' + 10 : no_digit;
}

// A CR is where a line ends, and what follows it is checked.
bool is_forbidden(char c) {
  return (static_cast<std::uint8_t>(c) < 0x20 && c != '\t' && c != '\r') || c == 0x7f;
}

}  // namespace

ChunkReader::Verdict ChunkReader::read(std::string_view& bytes, std::string& body) {
  while (!bytes.empty()) {
    if (place_ == Place::data) {
      const std::size_t size = std::min<std::uint64_t>(size_, bytes.size());
      body.append(bytes.substr(0, size));
      bytes.remove_prefix(size);
      size_ -= size;
      place_ = size_ == 0 ? Place::data_return : Place::data;
      continue;
    }
    const Verdict verdict = take(bytes.front());
    bytes.remove_prefix(1);
    if (verdict != Verdict::incomplete) {
      return verdict;
    }
  }
  return Verdict::incomplete;
}

ChunkReader::Verdict ChunkReader::take(char c) {
  switch (place_) {
    case Place::size_begin:
    case Place::size:
    case Place::extension:
      return take_in_size_line(c);
    case Place::size_feed:
      return c == '\n' ? begin_data() : Verdict::malformed;
    case Place::data:
      break;  // read() takes it whole
    case Place::data_return:
      return expect(c, '\r', Place::data_feed);
    case Place::data_feed:
      return expect(c, '\n', Place::size_begin);
    case Place::trailer_begin:
    case Place::trailer:
      return take_in_trailers(c);
    case Place::trailer_feed:
      return expect(c, '\n', Place::trailer_begin);
    case Place::last_feed:
      return c == '\n' ? Verdict::complete : Verdict::malformed;
  }
  return Verdict::malformed;
}

ChunkReader::Verdict ChunkReader::take_in_size_line(char c) {
  if (place_ == Place::extension) {
    place_ = c == '\r' ? Place::size_feed : Place::extension;
    return read_over(c);
  }
  if (const int digit = hex_digit(c); digit != no_digit) {
    place_ = Place::size;
    if (size_ > body_bytes_max_) {
      return Verdict::too_large;
    }
    size_ = size_ * 16 + static_cast<unsigned>(digit);
    return size_ == 0 ? read_over(c) : Verdict::incomplete;
  }
  if (place_ == Place::size_begin || (c != ';' && c != '\r')) {
    return Verdict::malformed;
  }
  place_ = c == ';' ? Place::extension : Place::size_feed;
  return Verdict::incomplete;
}

ChunkReader::Verdict ChunkReader::begin_data() {
  if (size_ > body_bytes_max_ - body_bytes_) {
    return Verdict::too_large;
  }
  body_bytes_ += size_;
  place_ = size_ == 0 ? Place::trailer_begin : Place::data;
  return Verdict::incomplete;
}

ChunkReader::Verdict ChunkReader::take_in_trailers(char c) {
  const Place behind_return =
      place_ == Place::trailer_begin ? Place::last_feed : Place::trailer_feed;
  place_ = c == '\r' ? behind_return : Place::trailer;
  return read_over(c);
}

ChunkReader::Verdict ChunkReader::read_over(char c) {
  return is_forbidden(c) || ++extras_bytes_ > extras_bytes_max ? Verdict::malformed
                                                               : Verdict::incomplete;
}

ChunkReader::Verdict ChunkReader::expect(char c, char expected, Place next) {
  place_ = next;
  return c == expected ? Verdict::incomplete : Verdict::malformed;
}

}  // namespace graftd
