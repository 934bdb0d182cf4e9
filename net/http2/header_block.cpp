#include "net/http2/header_block.hpp"

namespace graftd::http2 {

void HeaderBlock::begin() {
  protocol_.clear_header();
  http_header_.clear();
  bytes_ = 0;
}

void HeaderBlock::end() {
  protocol_.clear_header();
  bytes_ = 0;
}

// Fields beyond the limit are not copied, so references to a large entry of the compression table
// (an HPACK bomb) cost no more than their size on the wire.
void HeaderBlock::add(std::string_view name, std::string_view value) {
  constexpr std::size_t field_overhead_bytes = 32;  // RFC 9113 §6.5.2.
  if (!is_truncated()) {
    bytes_ += name.size() + value.size() + field_overhead_bytes;
  }
  if (is_truncated()) {
    if (name == "content-type") {
      protocol_.add_field(name, value);  // This header determines the form of the error.
    }
    return http_header_.set_truncated();
  }
  protocol_.add_field(name, value);
  if (!protocol_.recognizes_header()) {
    http_header_.add(name, value);
  }
}

}  // namespace graftd::http2
