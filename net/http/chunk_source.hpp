#pragma once

#include "net/http/message.hpp"

#include <functional>
#include <utility>

namespace graftd::http {

// The handler's side of a streamed HTTP/1.x response.
class ChunkSource {
 public:
  ChunkSource() = default;

  // Takes Response::next_chunk, which may be empty, out of `response`.
  explicit ChunkSource(Response& response) : next_chunk_(std::move(response.next_chunk)) {}

  // Returns true if the response is streamed and its last chunk has not arrived.
  bool has_more() const { return next_chunk_ && !has_ended_; }

  // Returns true once the first part has been written, and the next one was requested.
  bool has_pulled() const { return has_pulled_; }

  // Asks the handler for a chunk. Returns false and does nothing if the handler is on the stack.
  template <class MakeWriter>
  bool try_pull(const MakeWriter& make_writer) {
    if (is_pulling_) {
      return false;
    }
    has_pulled_ = true;
    is_pulling_ = true;
    next_chunk_(make_writer());
    is_pulling_ = false;
    return true;
  }

  // Records that `chunk` has arrived. The handler is kept, because it may be the caller.
  void on_chunk(const Chunk& chunk) { has_ended_ = chunk.last; }

 private:
  std::function<void(ChunkWriter)> next_chunk_;
  bool has_ended_ = false;
  bool has_pulled_ = false;
  bool is_pulling_ = false;
};

}  // namespace graftd::http
