#include "net/http2/stream_table.hpp"

#include <algorithm>

namespace graftd::http2 {

void StreamTable::close(std::int32_t id) {
  closed_.emplace_back(std::move(open_.extract(id).mapped()))->on_close();
}

void StreamTable::close_all() {
  for (auto& [id, stream] : std::exchange(open_, {})) {
    closed_.push_back(std::move(stream));
  }
}

// The batch grows with the backlog, so that streams cannot close faster than they are destroyed.
void StreamTable::destroy_closed() {
  constexpr std::size_t batch_min = 256;
  const std::size_t batch = std::max(batch_min, closed_.size() / 32);
  for (std::size_t count = 0; count < batch && !closed_.empty(); ++count) {
    const std::unique_ptr<Stream> stream = std::move(closed_.back());
    closed_.pop_back();
    replace_usage(stream->usage(), {});
  }
  if (closed_.empty() && closed_.capacity() > batch_min) {
    closed_.shrink_to_fit();
  }
}

void StreamTable::drain_all() {
  for (const auto& [id, stream] : open_) {
    stream->drain();
  }
}

void StreamTable::check_timeouts() {
  constexpr std::size_t streams_per_check = 8192;
  auto next = open_.upper_bound(last_checked_id_);
  for (std::size_t count = 0; count < streams_per_check && next != open_.end(); ++count, ++next) {
    last_checked_id_ = next->first;
    next->second->check_timeouts();
  }
  if (next == open_.end()) {
    last_checked_id_ = 0;
  }
}

void StreamTable::replace_usage(const StreamUsage& previous, const StreamUsage& current) {
  usage_.memory += current.memory - previous.memory;
  usage_.lasting += current.lasting - previous.lasting;
  usage_.shared += current.shared - previous.shared;
  usage_.input += current.input - previous.input;
  usage_.output += current.output - previous.output;
  usage_.unary_output += current.unary_output - previous.unary_output;
  usage_.short_output += current.short_output - previous.short_output;
  usage_.authenticating += current.authenticating - previous.authenticating;
}

}  // namespace graftd::http2
