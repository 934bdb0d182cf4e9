#pragma once

#include "core/entry.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <unordered_map>

namespace graftd::viz::check {

// What recorded clients have called for lately, by key: who reads something else reads what another
// client wrote, or what was written long ago.
class WrittenValues {
 public:
  // Nothing: a deletion.
  void add(const std::string& key, const std::optional<std::string>& value) {
    order_.push_back(hash_of(key, value));
    ++counts_[order_.back()];
    if (order_.size() > values_max) {
      const auto oldest = counts_.find(order_.front());
      if (--oldest->second == 0) {
        counts_.erase(oldest);
      }
      order_.pop_front();
    }
  }

  bool contains(const std::string& key, const std::optional<std::string>& value) const {
    return counts_.contains(hash_of(key, value));
  }

 private:
  static constexpr std::size_t values_max = 65'536;

  static std::uint64_t hash_of(const std::string& key, const std::optional<std::string>& value) {
    const Digest key_digest = digest_of(key, {value ? 1U : 0U});
    return digest_of(value.value_or(""), key_digest).value;
  }

  std::unordered_map<std::uint64_t, std::size_t> counts_;  // by a hash of key and value
  std::deque<std::uint64_t> order_;
};

}  // namespace graftd::viz::check
