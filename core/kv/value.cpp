#include "core/kv/value.hpp"

#include "core/ensure.hpp"

#include <algorithm>
#include <mutex>

namespace graftd::kv {

void Value::Cell::lock() {
  while (is_locked.test_and_set(std::memory_order_acquire)) {
    is_locked.wait(true, std::memory_order_relaxed);
  }
}

void Value::Cell::unlock() {
  is_locked.clear();
  is_locked.notify_all();
}

Value::Value(File file, std::uint64_t offset, std::uint32_t size, Digest hash)
    : cell_(new Cell{.size = size, .hash = hash, .place = {{}, std::move(file), offset}}) {}

void Value::release_cell() noexcept {
  if (cell_->references.fetch_sub(1, std::memory_order_acq_rel) == 1) {
    delete cell_;
  }
}

Value::Place Value::place() const {
  const std::lock_guard lock(*cell_);
  return cell_->place;
}

const SharedBytes& Value::bytes() const {
  ensure(is_loaded(), "a value is loaded before its bytes are used");
  return bytes_;
}

bool Value::load_if_resident() {
  if (!is_loaded()) {
    const std::lock_guard lock(*cell_);
    bytes_ = cell_->place.resident;
  }
  return is_loaded();
}

bool Value::load_if_cached() {
  if (load_if_resident()) {
    return true;
  }
  const Place from = place();
  SharedBytes read = SharedBytes::fill(size(), [&](std::span<char> out) {
    return from.file != nullptr && from.file->try_read(from.offset, out);
  });
  if (read.content_hash() == content_hash()) {
    bytes_ = std::move(read);
  }
  return is_loaded();
}

void Value::load() {
  if (load_if_resident()) {
    return;
  }
  const Place from = place();
  if (from.file == nullptr) {
    throw DamagedValueError(*this, "it is in no file");
  }
  try {
    SharedBytes read = SharedBytes::fill(size(), [&](std::span<char> out) {
      from.file->read(from.offset, out);
      return true;
    });
    if (read.content_hash() != content_hash()) {
      throw std::runtime_error("the bytes do not match their checksum");
    }
    bytes_ = std::move(read);
  } catch (const std::runtime_error& error) {
    throw DamagedValueError(
        *this,
        from.file->path() + " at offset " + std::to_string(from.offset) + ": " + error.what());
  }
}

// Neighbors in a file are announced together, because cloud disks limit the number of requests.
void Value::load_all(std::span<Value> values) {
  values = {std::ranges::find_if_not(values, &Value::load_if_cached), values.end()};
  Place run;
  std::uint64_t run_bytes = 0;
  const auto announce_run = [&] {
    if (run.file != nullptr && values.size() > 1) {
      run.file->prefetch(run.offset, run_bytes);
    }
  };
  for (Value& value : values) {
    if (value.load_if_resident()) {
      continue;
    }
    if (Place next = value.place();
        next.file != run.file || next.offset != run.offset + run_bytes) {
      announce_run();
      run = std::move(next);
      run_bytes = 0;
    }
    run_bytes += value.size();
  }
  announce_run();
  std::ranges::for_each(values, &Value::load);
}

void Value::make_evictable() {
  if (is_large()) {
    Value own(nullptr, 0, static_cast<std::uint32_t>(size()), content_hash());
    own.cell_->place = is_loaded() ? Place{std::move(bytes_)} : place();
    *this = std::move(own);
  }
}

// The previous place is freed after the lock, because closing a file can take long.
void Value::evict_to(File file, std::uint64_t offset) const {
  if (cell_ != nullptr) {
    Place other{{}, std::move(file), offset};
    const std::lock_guard lock(*cell_);
    std::swap(cell_->place, other);
  }
}

}  // namespace graftd::kv
