#include "store/values/file_cell.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>

namespace graftd::store::values {
namespace {

// A std::mutex would nearly double the size of a cell.
class ByteMutex {
 public:
  void lock() {
    while (is_locked_.test_and_set(std::memory_order_acquire)) {
      is_locked_.wait(true, std::memory_order_relaxed);
    }
  }

  void unlock() {
    is_locked_.clear();
    is_locked_.notify_all();
  }

 private:
  std::atomic_flag is_locked_{};
};

class FileCell final : public kv::ValueCell {
 public:
  FileCell(std::size_t bytes, Digest content, Place place)
      : ValueCell(bytes, content), place_(std::move(place)) {}

  Place place() const {
    const std::lock_guard lock(mutex_);
    return place_;
  }

  // The previous place is freed after the lock, because closing a file can take long.
  void move_to(Place place) {
    const std::lock_guard lock(mutex_);
    std::swap(place_, place);
  }

  SharedBytes read(Reach reach) override {
    const Place from = place();
    try {
      SharedBytes bytes = from.resident.empty() ? read_file(from, reach) : from.resident;
      if (!bytes.empty()) {
        if (bytes.content_hash() != hash || !from.resident.is_intact()) {
          throw std::runtime_error("the bytes do not match their checksum");
        }
        damage_.store(Damage::none, std::memory_order_relaxed);
      }
      return bytes;
    } catch (const std::runtime_error& error) {
      damage_ = from.resident.empty() ? Damage::disk : Damage::memory;
      if (reach != Reach::disk) {
        return {};
      }
      throw DamagedValueError(
          from.file == nullptr
              ? error.what()
              : fmt::format("{} at offset {}: {}", from.file->path(), from.offset, error.what()));
    }
  }

  Damage damage() const override { return damage_; }

  void restore(SharedBytes bytes) override {
    const std::lock_guard lock(mutex_);
    place_.resident = std::move(bytes);
    damage_ = Damage::none;
  }

  std::unique_ptr<ValueCell> clone() const override {
    return std::make_unique<FileCell>(size, hash, place());
  }

 private:
  SharedBytes read_file(const Place& from, Reach reach) const {
    if (reach == Reach::memory) {
      return {};
    }
    if (from.file == nullptr) {
      throw std::runtime_error("no file has the bytes");
    }
    return SharedBytes::fill(size, [&](std::span<char> out) {
      if (reach == Reach::cache) {
        return from.file->try_read(from.offset, out);
      }
      from.file->read(from.offset, out);
      return true;
    });
  }

  Place place_;
  mutable ByteMutex mutex_;  // Guards place_.
  std::atomic<Damage> damage_ = Damage::none;
};

FileCell* cell_of(const kv::Value& value) { return static_cast<FileCell*>(value.cell()); }

// Neighbors in a file are announced together, because cloud disks limit the number of requests.
void prefetch(std::span<const kv::Value> values) {
  Place run;
  std::uint64_t run_bytes = 0;
  const auto announce_run = [&] {
    if (run.file != nullptr && values.size() > 1) {
      run.file->prefetch(run.offset, run_bytes);
    }
  };
  for (const kv::Value& value : values) {
    if (value.is_loaded()) {
      continue;
    }
    if (Place next = place_of(value);
        next.file != run.file || next.offset != run.offset + run_bytes) {
      announce_run();
      run = std::move(next);
      run_bytes = 0;
    }
    run_bytes += value.size();
  }
  announce_run();
}

}  // namespace

std::unique_ptr<kv::ValueCell> make_cell(SharedBytes bytes) {
  const std::size_t size = bytes.size();
  const Digest hash = bytes.content_hash();
  return std::make_unique<FileCell>(size, hash, Place{std::move(bytes)});
}

kv::Value unplaced_value(std::size_t size, Digest hash) {
  return kv::Value(std::make_unique<FileCell>(size, hash, Place{}));
}

Place place_of(const kv::Value& value) {
  return value.cell() != nullptr ? cell_of(value)->place() : Place{};
}

void evict(const kv::Value& value, std::shared_ptr<const File> file, std::uint64_t offset) {
  if (value.cell() != nullptr) {
    cell_of(value)->move_to({{}, std::move(file), offset});
  }
}

void load_all(std::span<kv::Value> values) {
  values = {std::ranges::find_if_not(values, &kv::Value::load_if_cached), values.end()};
  prefetch(values);
  std::optional<std::string> first_error;
  for (kv::Value& value : values) {
    try {
      value.load();
    } catch (const DamagedValueError& error) {
      first_error = first_error.value_or(error.what());
    }
  }
  if (first_error) {
    throw DamagedValueError(*first_error);
  }
}

}  // namespace graftd::store::values
