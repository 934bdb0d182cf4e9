#include "store/state/value_files.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

namespace graftd::store::state {

namespace {

constexpr std::string_view value_file_prefix = "values-";
constexpr std::uint64_t value_page_bytes = 4096;
constexpr std::uint64_t moved_bytes_per_step = 1 << 20;

std::string value_file_name(std::uint64_t number) {
  return fmt::format("{}{:06}", value_file_prefix, number);
}

// Returns 0 unless `name` is that of a value file.
std::uint64_t value_file_number(std::string_view name) {
  const std::string_view digits = name.substr(std::min(name.size(), value_file_prefix.size()));
  std::uint64_t number = 0;
  std::from_chars(digits.begin(), digits.end(), number);
  return name == value_file_name(number) ? number : 0;
}

}  // namespace

bool is_value_file(std::string_view name) { return value_file_number(name) != 0; }

void ValueFiles::adopt(BlockId block, ValueLocation location, const kv::Value& value) {
  if (!files_.contains(location.file)) {
    const std::string name = value_file_name(location.file);
    if (!directory_.contains(name)) {
      throw kv::DamagedValueError(value, directory_.path_of(name) + " is missing");
    }
    const std::uint64_t size = directory_.file_size(name);
    files_[location.file] = {.file = directory_.open_for_reading(name),
                             .generation = block.generation,
                             .size = size,
                             .committed_size = size,
                             .garbage_bytes = size};
    last_number_ = std::max(last_number_, location.file);
  }
  OpenFile& open = files_.at(location.file);
  value.evict_to(open.file, location.offset);
  open.references.emplace_hint(
      open.references.end(), location.offset, Reference{block.number, value});
  open.garbage_bytes -= value.size();
}

void ValueFiles::delete_orphans() {
  for (const std::string& name : directory_.list()) {
    if (is_value_file(name) && !files_.contains(value_file_number(name))) {
      directory_.remove(name);
    }
  }
}

std::uint64_t ValueFiles::choose_file(std::uint64_t generation) {
  for (const auto& [number, open] : files_) {
    if (open.generation == generation && open.size < open.size_max) {
      return number;
    }
  }
  const std::uint64_t number = ++last_number_;
  files_[number] = {.file = directory_.create_for_writing(value_file_name(number)),
                    .generation = generation,
                    .size_max = std::max(file_bytes_min, usage().file_bytes / 256)};
  return number;
}

ValueLocation ValueFiles::append(BlockId block, const kv::Value& value, std::string_view bytes) {
  if (!appending_to_) {
    appending_to_ = choose_file(block.generation);
  }
  OpenFile& open = files_.at(*appending_to_);
  const ValueLocation location{*appending_to_, open.size};
  appended_.push_back({location, {block.number, value}});
  while (!bytes.empty()) {
    const std::string_view part = bytes.substr(0, sync_step_bytes - buffer_.size());
    bytes.remove_prefix(part.size());
    buffer_ += part;
    open.size += part.size();
    if (buffer_.size() == sync_step_bytes) {
      write_buffer();
      pacer_.on_written(sync_step_bytes, [&] { open.file->sync(); });
    }
  }
  if (open.size >= open.size_max) {
    finish_appending();
  }
  return location;
}

void ValueFiles::write_buffer() {
  const OpenFile& open = files_.at(*appending_to_);
  open.file->write(open.size - buffer_.size(), buffer_);
  buffer_.clear();
}

void ValueFiles::finish_appending() {
  OpenFile& open = files_.at(*appending_to_);
  const std::uint64_t padding =
      (value_page_bytes - open.size % value_page_bytes) % value_page_bytes;
  buffer_.append(padding, '\0');
  open.size += padding;
  write_buffer();
  open.file->sync();
  appending_to_.reset();
}

kv::Value ValueFiles::release(ValueLocation location) {
  released_.push_back(location);
  return files_.at(location.file).references.at(location.offset).value;
}

void ValueFiles::commit(Transaction& transaction) {
  if (appending_to_) {
    finish_appending();
  }
  pacer_ = {};
  transaction.commit();
  for (auto& [location, reference] : std::exchange(appended_, {})) {
    OpenFile& open = files_.at(location.file);
    open.committed_size = open.size;
    if (reference.value.is_loaded()) {
      reference.value.make_evictable();  // The caller keeps its bytes, but this object must not.
    }
    reference.value.evict_to(open.file, location.offset);
    open.references.emplace_hint(open.references.end(), location.offset, std::move(reference));
  }
  for (const ValueLocation& location : std::exchange(released_, {})) {
    OpenFile& open = files_.at(location.file);
    open.garbage_bytes += open.references.extract(location.offset).mapped().value.size();
  }
}

void ValueFiles::roll_back() {
  appending_to_.reset();
  buffer_.clear();
  appended_.clear();
  released_.clear();
  for (auto& [number, open] : files_) {
    if (std::exchange(open.size, open.committed_size) != open.committed_size) {
      open.file->truncate(open.size);
    }
  }
}

std::optional<ValueFiles::SparseFile> ValueFiles::find_sparse_file(std::uint64_t generation,
                                                                   std::uint64_t garbage_percent) {
  std::optional<SparseFile> sparse;
  std::uint64_t fewest_bytes = UINT64_MAX;
  for (const auto& [number, open] : files_) {
    const bool is_tiny =
        open.size_max == 0 && open.size < moved_bytes_per_step && number != last_number_;
    if (open.generation == generation && !open.references.empty() &&
        (is_tiny || open.garbage_bytes * 100 >= open.size * garbage_percent) &&
        open.size - open.garbage_bytes < fewest_bytes) {
      fewest_bytes = open.size - open.garbage_bytes;
      sparse = {number, {}};
    }
  }
  if (!sparse) {
    return std::nullopt;
  }
  OpenFile& open = files_.at(sparse->number);
  open.size_max = 0;
  constexpr std::size_t blocks_max = 16;
  std::uint64_t bytes = 0;
  for (auto next = open.references.begin();
       next != open.references.end() && bytes < moved_bytes_per_step &&
       sparse->blocks.size() < blocks_max;
       ++next) {
    bytes += next->second.value.size();
    if (std::ranges::count(sparse->blocks, next->second.block) == 0) {
      sparse->blocks.push_back(next->second.block);
    }
  }
  return sparse;
}

void ValueFiles::keep_only(std::uint64_t generation) {
  for (auto& [number, open] : files_) {
    if (open.generation != generation) {
      open.references.clear();
      open.size_max = 0;
    }
  }
}

bool ValueFiles::delete_unused_file() {
  std::erase_if(deleted_, [](const OpenFile& open) { return open.file.use_count() == 1; });
  const auto unused = std::ranges::find_if(
      files_, [](const auto& entry) { return entry.second.references.empty(); });
  if (unused == files_.end()) {
    return false;
  }
  directory_.remove(value_file_name(unused->first));
  deleted_.push_back(std::move(files_.extract(unused).mapped()));
  return true;
}

ValueFiles::Usage ValueFiles::usage() const {
  Usage usage;
  for (const auto& [number, open] : files_) {
    usage.values += open.references.size();
    usage.file_bytes += open.size;
    usage.garbage_bytes += open.garbage_bytes;
  }
  for (const OpenFile& open : deleted_) {
    usage.deleted_bytes += open.size;
  }
  return usage;
}

}  // namespace graftd::store::state
