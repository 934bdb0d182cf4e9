#pragma once

#include "net/clients/client_budget.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace graftd::net {

// One outgoing message whose large parts are shared with other connections: `prefix`, then each
// element of `shared`, then `suffix`. A connection sends the parts without joining them, so an
// event that goes to many watchers is held once.
struct OutputParts {
  std::string prefix{};
  std::vector<SharedOutput> shared{};
  std::string suffix{};

  // Returns the total size of the shared parts, in bytes.
  std::size_t shared_size() const {
    std::size_t bytes = 0;
    for (const SharedOutput& part : shared) {
      bytes += part->size();
    }
    return bytes;
  }

  // Returns the size of the whole message, in bytes.
  std::size_t size() const { return prefix.size() + shared_size() + suffix.size(); }

  // Returns a copy of the whole message.
  std::string join() const {
    std::string bytes = prefix;
    for (const SharedOutput& part : shared) {
      bytes += *part;
    }
    bytes += suffix;
    return bytes;
  }
};

}  // namespace graftd::net
