#pragma once

#include "net/http2/stream.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace graftd::http2 {

// Owns the streams of one connection and sums what they hold. A closed stream is kept until
// destroy_closed(), because its handler may be on the stack.
class StreamTable {
 public:
  explicit StreamTable(TimePoint now) : data_sent_at_(now) {}

  // Returns the number of open streams.
  std::size_t size() const { return open_.size(); }

  bool empty() const { return open_.empty(); }

  // Adds `stream`, whose ID must be new, and returns it.
  template <class Subclass>
  Subclass& add(std::unique_ptr<Subclass> stream) {
    Subclass& added = *stream;
    open_.emplace(added.id(), std::move(stream));
    return added;
  }

  // Returns the stream `id`, or null if it is not open.
  Stream* find(std::int32_t id) const {
    const auto found = open_.find(id);
    return found == open_.end() ? nullptr : found->second.get();
  }

  // Requires: the stream `id` is open.
  void close(std::int32_t id);
  void close_all();

  bool has_closed() const { return !closed_.empty(); }

  // Destroys as many closed streams as fit into one turn on the event loop.
  void destroy_closed();

  void drain_all();
  // Checks a bounded number of streams, and continues with the others at the next call.
  void check_timeouts();

  // Returns the sums of all streams. The memory includes the closed ones.
  const StreamUsage& usage() const { return usage_; }

  // Records that the usage of one stream has changed.
  void replace_usage(const StreamUsage& previous, const StreamUsage& current);

  // Returns when the output of any stream last made progress.
  TimePoint data_sent_at() const { return data_sent_at_; }

  void set_data_sent_at(TimePoint now) { data_sent_at_ = now; }

 private:
  // Not a hash table, because the client chooses the IDs and could force collisions.
  std::map<std::int32_t, std::unique_ptr<Stream>> open_;
  std::vector<std::unique_ptr<Stream>> closed_;
  StreamUsage usage_;
  TimePoint data_sent_at_;
  std::int32_t last_checked_id_ = 0;
};

}  // namespace graftd::http2
