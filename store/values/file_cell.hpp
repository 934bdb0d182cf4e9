#pragma once

#include "core/kv/mvcc/value.hpp"
#include "store/file.hpp"

// The kv::ValueCell whose bytes move from memory to a file. All functions are thread-safe, and
// require that a value's cell, if it has one, was created here.

namespace graftd::store::values {

// Where the bytes of a value are.
struct Place {
  SharedBytes resident{};  // Empty once the bytes are in the file, unless it has lost them.
  std::shared_ptr<const File> file{};
  std::uint64_t offset = 0;
};

// Thrown when a value cannot be read or does not match its hash. what() names the file, the offset
// and the cause.
struct DamagedValueError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// The kv::ValueCell::Factory. A read with Reach::disk throws DamagedValueError.
std::unique_ptr<kv::ValueCell> make_cell(SharedBytes bytes);

// Returns a value whose bytes are missing until evict() gives it a place.
kv::Value unplaced_value(std::size_t size, Digest hash);

// Returns an empty place if `value` has no cell.
Place place_of(const kv::Value& value);

// Declares that the bytes are now at `offset` of `file`, and releases their previous place.
// Affects all copies. Does nothing to a value that has no cell.
void evict(const kv::Value& value, std::shared_ptr<const File> file, std::uint64_t offset);

// Loads all intact `values`, and lets the disk read them at once. Then throws the first
// DamagedValueError, if there was one.
void load_all(std::span<kv::Value> values);

}  // namespace graftd::store::values
