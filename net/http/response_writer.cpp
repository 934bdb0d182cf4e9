#include "net/http/response_writer.hpp"

#include <fmt/format.h>

#include <tuple>

namespace graftd::http {

namespace {

// A body up to this size is appended to the header's buffer, because writing one buffer is cheaper
// for the kernel than writing two.
constexpr std::size_t coalesce_bytes_max = 1024;

}  // namespace

void release_spare_capacity(std::string& body) {
  constexpr std::size_t spare_bytes_max = 64 << 10;
  if (body.capacity() > body.size() + spare_bytes_max) {
    body.shrink_to_fit();
  }
}

void ResponseWriter::set_body(std::string body) {
  body_ = std::move(body);
  release_spare_capacity(body_);
}

// Empty data produces no chunk, because a zero-length chunk would end the body.
void ResponseWriter::set_chunk(Chunk chunk, bool is_http10) {
  const std::size_t size = chunk.bytes.size() + chunk.parts.size();
  body_ = std::move(chunk.bytes);
  body_ += chunk.parts.prefix;
  if (size <= coalesce_bytes_max) {
    for (const net::SharedOutput& part : chunk.parts.shared) {
      body_ += *part;
    }
  } else {
    parts_.shared = std::move(chunk.parts.shared);
  }
  std::string& tail = parts_.shared.empty() ? body_ : parts_.suffix;
  tail += chunk.parts.suffix;
  if (!is_http10 && size > 0) {
    header_ += fmt::format("{:x}\r\n", size);
    tail += "\r\n";
  }
  if (!is_http10 && chunk.last) {
    tail += "0\r\n\r\n";
  }
  release_spare_capacity(body_);
}

bool ResponseWriter::write_some(Socket& socket) {
  if (body_.size() <= coalesce_bytes_max) {
    header_ += body_;
    body_.clear();
  }
  const auto add = [this](const std::string& bytes) {
    if (!bytes.empty()) {
      pieces_.push_back(boost::asio::buffer(bytes));
    }
  };
  add(header_);
  add(body_);
  for (const net::SharedOutput& part : parts_.shared) {
    add(*part);
  }
  add(parts_.suffix);
  boost::system::error_code ec;
  const std::size_t size =
      pieces_.size() == 1 ? socket.write_some(pieces_[0], ec) : socket.write_some(unwritten(), ec);
  if (ec && ec != boost::asio::error::would_block) {
    return false;
  }
  consume(size);
  return true;
}

// Once more than half of the body is written, copies the remainder to a smaller buffer, so that a
// slow reader does not pin the whole body.
void ResponseWriter::consume(std::size_t size) {
  while (next_piece_ < pieces_.size() && size >= pieces_[next_piece_].size()) {
    size -= pieces_[next_piece_++].size();
  }
  if (next_piece_ == pieces_.size()) {
    return;
  }
  boost::asio::const_buffer& next = pieces_[next_piece_];
  next += size;
  const bool is_body = parts_.shared.empty() && next_piece_ + 1 == pieces_.size();
  if (is_body && next.size() < body_.size() / 2) {
    std::string(static_cast<const char*>(next.data()), next.size()).swap(body_);
    next = boost::asio::buffer(body_);
  }
}

// Includes the kernel's send buffer, which is full while a write is blocked.
void ResponseWriter::charge(net::ClientAccount& account) {
  if (!memory_) {
    memory_ = account.charge(net::MemoryUse::response, 0);
    if (!parts_.shared.empty()) {
      shared_ = account.charge_shared(parts_.shared_size());
    }
  }
  memory_.resize(body_.capacity() + parts_.suffix.capacity() +
                 parts_.shared.capacity() * sizeof(net::SharedOutput) +
                 pieces_.capacity() * sizeof(boost::asio::const_buffer) + kernel_unsent_bytes_max);
}

void ResponseWriter::release() {
  std::string().swap(body_);
  pieces_.clear();
  next_piece_ = 0;
  if (!parts_.shared.empty()) {
    std::ignore = std::exchange(parts_, {});
    pieces_.shrink_to_fit();
  }
  memory_.reset();
  shared_.reset();
}

}  // namespace graftd::http
