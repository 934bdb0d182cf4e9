#pragma once

#include "core/kv/state_machine.hpp"

#include <span>
#include <string>
#include <string_view>
#include <vector>

// Finds the values that one member has lost, and their copies on another. Nothing here does I/O.

namespace graftd::kv {

// Identifies the bytes of one version of a key on any member.
struct ValueName {
  SharedBytes key;
  Revision revision;
  std::uint64_t size = 0;
  Digest hash;

  bool matches(const Value& value) const {
    return value.size() == size && value.content_hash() == hash;
  }
};

// A version whose value the latest read has found damaged.
struct DamagedValue {
  SharedBytes key;
  Revision revision;
  Value value;  // It shares its cell with the store.

  ValueName name() const { return {key, revision, value.size(), value.content_hash()}; }
};

// Searches all current and uncompacted versions.
std::vector<DamagedValue> find_damaged_values(const StateMachine& store);

// Returns the value of `store` that matches `name`, or null. It is valid until the store changes.
const Value* find_value(const StateMachine& store, const ValueName& name);

// Returns the beginning of `key` in quotes, for a message.
std::string name_key(std::string_view key);

// Returns a phrase such as `key "a"` or `keys "a", "b" and more`. Requires: `keys` is not empty.
std::string name_keys(std::span<const std::string_view> keys);

}  // namespace graftd::kv
