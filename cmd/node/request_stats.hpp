#pragma once

#include "core/kv/request.hpp"
#include "core/types.hpp"
#include "net/histogram.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <string_view>

namespace graftd::node {

// By what a client waits for: a majority's disks, a majority's word, or this server alone.
enum class RequestKind : std::uint8_t { write, read, local_read, other };

RequestKind classify_request(const kv::Request& request);

// How long it took to carry out what the clients of this server asked, as they see it, and what was
// not carried out. On one thread.
class RequestStats {
 public:
  void record(RequestKind kind, const kv::Response& response, Duration elapsed);

  // Of those that were carried out.
  const net::Histogram& latencies(RequestKind kind) const {
    return latencies_.at(static_cast<std::size_t>(kind));
  }

  // By the code of the error, as clients get it.
  const std::map<std::string_view, std::uint64_t>& failures() const { return failures_; }

 private:
  std::array<net::Histogram, 4> latencies_;
  std::map<std::string_view, std::uint64_t> failures_;
};

}  // namespace graftd::node
