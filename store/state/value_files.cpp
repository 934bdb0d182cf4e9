#include "store/state/value_files.hpp"

#include "core/base/ensure.hpp"
#include "core/text/number.hpp"
#include "store/values/file_cell.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <tuple>

namespace graftd::store::state {

namespace {

constexpr std::string_view value_file_prefix = "values-";
constexpr std::uint64_t value_page_bytes = 4096;
constexpr std::size_t write_buffer_bytes = 64 << 10;
constexpr std::uint64_t moved_bytes_per_step = 1 << 20;

std::string value_file_name(std::uint64_t number) {
  return fmt::format("{}{:06}", value_file_prefix, number);
}

// Returns those of `references`, which are sorted by offset, that are at `offset`.
template <class Reference>
auto references_at(std::deque<Reference>& references, std::uint64_t offset) {
  return std::ranges::equal_range(references, offset, {}, &Reference::offset);
}

// Returns 0 unless `name` is that of a value file.
std::uint64_t value_file_number(std::string_view name) {
  const std::string_view digits = name.substr(std::min(name.size(), value_file_prefix.size()));
  const std::uint64_t number = parse_number<std::uint64_t>(digits).value_or(0);
  return name == value_file_name(number) ? number : 0;
}

bool is_readable(kv::Value value) {
  try {
    return value.load();
  } catch (const values::DamagedValueError&) {
    return false;
  }
}

bool is_damaged(const kv::Value& value) {
  return value.cell()->damage() != kv::ValueCell::Damage::none;
}

}  // namespace

bool is_value_file(std::string_view name) { return value_file_number(name) != 0; }

void ValueFiles::OpenFile::prune() {
  std::erase_if(references, [&](const Reference& reference) {
    return reference.block == Reference::released &&
           !(reference.value.cell()->is_shared() && values::place_of(reference.value).file == file);
  });
}

ValueFiles::ValueFiles(DataDirectory& directory) : directory_(directory) {
  for (const std::string& name : directory_.list()) {
    last_number_ = std::max(last_number_, value_file_number(name));
  }
}

void ValueFiles::adopt(BlockId block, ValueLocation location, const kv::Value& value) {
  if (!files_.contains(location.file)) {
    const std::string name = value_file_name(location.file);
    const std::uint64_t size = directory_.file_size(name);
    files_[location.file] = {
        .file = directory_.contains(name) ? directory_.open_for_reading(name) : nullptr,
        .inode = directory_.inode_of(name),
        .generation = block.generation,
        .size = size,
        .committed_size = size,
        .garbage_bytes = size};
    last_number_ = std::max(last_number_, location.file);
  }
  OpenFile& open = files_.at(location.file);
  values::evict(value, open.file, location.offset);
  open.references.push_back({location.offset, block.number, value});
  ++open.live_values;
  open.garbage_bytes -= std::min<std::uint64_t>(open.garbage_bytes, value.size());
}

void ValueFiles::delete_orphans() {
  for (auto& [number, open] : files_) {
    std::ranges::stable_sort(open.references, {}, &Reference::offset);
  }
  for (const std::string& name : directory_.list()) {
    if (is_value_file(name) && !files_.contains(value_file_number(name))) {
      directory_.remove(name);
    }
  }
}

void ValueFiles::forget_values(std::uint64_t generation) {
  for (auto& [number, open] : files_) {
    if (open.generation == generation) {
      std::erase_if(open.references, [](const Reference& reference) {
        return !reference.value.cell()->is_shared();
      });
    }
  }
}

void ValueFiles::take_over(ValueFiles&& loaded) {
  for (auto& [number, open] : loaded.files_) {
    files_.insert_or_assign(number, std::move(open));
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
                    .inode = directory_.inode_of(value_file_name(number)),
                    .generation = generation,
                    .size_max = std::max(file_bytes_min, usage().file_bytes / 256)};
  return number;
}

ValueLocation ValueFiles::append(BlockId block, const kv::Value& value, const kv::Value& loaded) {
  std::string_view bytes = loaded.view();
  if (!appending_to_) {
    appending_to_ = choose_file(block.generation);
  }
  OpenFile& open = files_.at(*appending_to_);
  const ValueLocation location{*appending_to_, open.size};
  appended_.push_back({location.file, {location.offset, block.number, value}});
  while (!bytes.empty()) {
    const std::string_view part = bytes.substr(0, write_buffer_bytes - buffer_.size());
    bytes.remove_prefix(part.size());
    buffer_ += part;
    open.size += part.size();
    if (buffer_.size() == write_buffer_bytes) {
      write_buffer();
      if (pacer_.completes_step(write_buffer_bytes)) {
        open.file->sync();
      }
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
  if (open.size >= open.size_max) {
    open.file->truncate(open.size);  // XFS has preallocated as much again beyond the end.
  }
  open.file->sync();
  appending_to_.reset();
}

// The collector may have moved the original since the value was copied, so its contents identify
// it. Another copy of those may be damaged for good, so the value's own place is preferred, and
// then the newest one that is not known to be damaged.
ValueLocation ValueFiles::refer(BlockId block, const kv::Value& value) {
  const values::Place place = values::place_of(value);
  std::set<std::tuple<bool, bool, ValueLocation>> candidates;
  for (const auto& [number, open] : files_) {
    for (const Reference& reference : open.references) {
      if (reference.block != Reference::released && reference.value == value &&
          open.generation == block.generation) {
        const bool is_own = open.file == place.file && reference.offset == place.offset;
        candidates.insert({is_own, !is_damaged(reference.value), {number, reference.offset}});
      }
    }
  }
  if (!candidates.empty()) {
    const auto best = std::get<ValueLocation>(*candidates.rbegin());
    appended_.push_back({best.file, {best.offset, block.number, value}});
    return best;
  }
  ++last_number_;
  files_[last_number_] = {.file = nullptr, .generation = block.generation};
  appended_.push_back({last_number_, {0, block.number, value}});
  return {last_number_, 0};
}

void ValueFiles::release(OpenFile& open, Reference& reference) {
  released_.push_back({&open, &reference, reference.block});
  reference.block = Reference::released;
}

kv::Value ValueFiles::release(std::uint64_t block, ValueLocation location) {
  OpenFile& open = files_.at(location.file);
  const auto sharing = references_at(open.references, location.offset);
  const auto found = std::ranges::find(sharing, block, &Reference::block);
  ensure(found != sharing.end(), "a block refers to a known value");
  release(open, *found);
  return found->value;
}

void ValueFiles::commit(Transaction& transaction) {
  if (appending_to_) {
    finish_appending();
  }
  pacer_ = {};
  transaction.commit();
  std::set<OpenFile*> changed;
  for (const auto& [open, reference, block] : std::exchange(released_, {})) {
    open->garbage_bytes = std::min(open->size, open->garbage_bytes + reference->value.size());
    --open->live_values;
    changed.insert(open);
  }
  for (auto& [number, reference] : std::exchange(appended_, {})) {
    OpenFile& open = files_.at(number);
    open.committed_size = open.size;
    if (reference.value.is_loaded()) {
      reference.value.make_evictable(
          values::make_cell);  // The caller keeps its bytes, but this object must not.
    }
    values::evict(reference.value, open.file, reference.offset);
    const auto later =
        std::ranges::upper_bound(open.references, reference.offset, {}, &Reference::offset);
    open.references.insert(later, std::move(reference));
    ++open.live_values;
  }
  std::ranges::for_each(changed, &OpenFile::prune);
}

void ValueFiles::roll_back() {
  appending_to_.reset();
  buffer_.clear();
  appended_.clear();
  for (const Release& undone : std::exchange(released_, {})) {
    undone.reference->block = undone.block;
  }
  for (auto& [number, open] : files_) {
    if (open.size != open.committed_size) {
      open.size = open.committed_size;
      open.file->truncate(open.size);
    }
  }
}

void ValueFiles::begin_rewrite() {
  is_rewriting_ = true;
  for (auto& [number, open] : files_) {
    for (Reference& reference : open.references) {
      reference.block = std::max(reference.block, Reference::unclaimed);
    }
  }
}

std::optional<ValueLocation> ValueFiles::reclaim(std::uint64_t block, const kv::Value& value) {
  if (!is_rewriting_ || value.cell() == nullptr) {
    return std::nullopt;
  }
  const values::Place place = values::place_of(value);
  for (auto& [number, open] : files_) {
    if (open.file != place.file) {
      continue;
    }
    for (Reference& reference : references_at(open.references, place.offset)) {
      if (reference.value.cell() == value.cell() && reference.block != Reference::released) {
        reference.block = block;
        return ValueLocation{number, place.offset};
      }
    }
  }
  return std::nullopt;
}

void ValueFiles::end_rewrite() {
  for (auto& [number, open] : files_) {
    for (Reference& reference : open.references) {
      if (reference.block == Reference::unclaimed) {
        release(open, reference);
      }
    }
  }
}

bool ValueFiles::has_room(std::uint64_t bytes) const {
  constexpr std::uint64_t margin_bytes = 1 << 20;
  const std::uint64_t free_bytes = directory_.free_bytes();
  return free_bytes >= bytes && free_bytes - bytes >= margin_bytes;
}

ValueFiles::Move ValueFiles::find_restored(std::span<const kv::Value> restored) {
  std::set<const kv::ValueCell*> cells;
  for (const kv::Value& value : restored) {
    if (!values::place_of(value).resident.empty()) {  // Otherwise another write has saved it.
      cells.insert(value.cell());
    }
  }
  Move move;
  for (auto& [number, open] : files_) {
    for (const Reference& reference : open.references) {
      if (reference.block != Reference::released && cells.contains(reference.value.cell())) {
        move[reference.block].insert({number, reference.offset});
        open.size_max = 0;
        // The versions that share a location move together.
        const SharedBytes bytes = values::place_of(reference.value).resident;
        for (const Reference& sharing : references_at(open.references, reference.offset)) {
          if (sharing.block == reference.block) {
            sharing.value.cell()->restore(bytes);
          }
        }
      }
    }
  }
  return move;
}

// The file is opened again, which also shows whether it still exists.
ValueFiles::ScrubResult ValueFiles::scrub_run(std::uint64_t number,
                                              const std::vector<Reference>& run) {
  const std::string name = value_file_name(number);
  const std::uint64_t first = run.front().offset;
  std::string bytes(run.back().offset + run.back().value.size() - first, '\0');
  std::string problem = "does not match the checksums";
  try {
    directory_.open_for_reading(name)->read_uncached(first, bytes);
  } catch (const StoreError&) {
    if (directory_.contains(name)) {
      return {};  // A lack of descriptors, for example, is no damage.
    }
    problem = "is missing";
  } catch (const std::runtime_error& error) {
    problem = fmt::format("cannot be read: {}", error.what());
  }
  ScrubResult result;
  for (const auto& [offset, block, value] : run) {
    if (hash_content({&bytes[offset - first], value.size()}) != value.content_hash()) {
      result.problem = directory_.path_of(name) + " " + problem;
      files_.at(number).size_max = 0;
      if (is_readable(value)) {
        result.endangered[block].insert({number, offset});
      } else {
        result.has_unreadable = true;
      }
    } else if (is_damaged(value)) {
      is_readable(value);  // A read that succeeds clears the mark.
    }
  }
  return result;
}

ValueFiles::ScrubResult ValueFiles::scrub(std::uint64_t bytes) {
  if (last_scrubbed_file_ == 0) {
    last_scrubbed_file_ = last_number_;
  }
  const auto file = files_.lower_bound(next_scrubbed_.file);
  if (file == files_.end() || file->first > last_scrubbed_file_) {
    next_scrubbed_ = {};
    last_scrubbed_file_ = 0;
    return {.is_complete = true};
  }
  const auto& [number, open] = *file;
  std::vector<Reference> run;
  auto next = std::ranges::lower_bound(open.references,
                                       number == next_scrubbed_.file ? next_scrubbed_.offset : 0,
                                       {},
                                       &Reference::offset);
  for (;
       next != open.references.end() && (run.empty() || next->offset < run.front().offset + bytes);
       ++next) {
    if (next->block != Reference::released) {
      run.push_back(*next);
    }
  }
  next_scrubbed_ = next == open.references.end() ? ValueLocation{number + 1}
                                                 : ValueLocation{number, next->offset};
  if (run.empty()) {
    return {};
  }
  ScrubResult result = scrub_run(number, run);
  if (!result.endangered.empty() && !has_room(bytes)) {
    next_scrubbed_ = {number, run.front().offset};  // The pass waits here until they can be copied.
  }
  return result;
}

std::optional<std::string> ValueFiles::find_displaced_file() const {
  for (const auto& [number, open] : files_) {
    const std::string name = value_file_name(number);
    if (directory_.is_displaced(name, open.inode)) {
      return directory_.path_of(name);
    }
  }
  return std::nullopt;
}

ValueFiles::Move ValueFiles::find_sparse_file(std::uint64_t generation,
                                              std::uint64_t garbage_percent) {
  std::optional<std::uint64_t> sparse;
  std::uint64_t fewest_bytes = UINT64_MAX;
  for (const auto& [number, open] : files_) {
    const bool is_tiny =
        open.size_max == 0 && open.size < moved_bytes_per_step && number != files_.rbegin()->first;
    if (open.generation == generation && open.live_values > 0 &&
        (is_tiny || open.garbage_bytes * 100 >= open.size * garbage_percent) &&
        open.size - open.garbage_bytes < fewest_bytes &&
        std::ranges::none_of(
            open.references,
            [](const Reference& reference) {
              return reference.block != Reference::released && is_damaged(reference.value);
            })) {
      fewest_bytes = open.size - open.garbage_bytes;
      sparse = number;
    }
  }
  if (!sparse || !has_room(fewest_bytes)) {
    return {};
  }
  OpenFile& open = files_.at(*sparse);
  open.size_max = 0;
  constexpr std::size_t blocks_max = 16;
  std::uint64_t bytes = 0;
  Move move;
  for (const Reference& reference : open.references) {
    if (reference.block == Reference::released) {
      continue;
    }
    if (!move.contains(reference.block) &&
        (bytes >= moved_bytes_per_step || move.size() == blocks_max)) {
      break;
    }
    bytes += reference.value.size();
    move[reference.block].insert({*sparse, reference.offset});
  }
  return move;
}

void ValueFiles::keep_only(std::uint64_t generation) {
  is_rewriting_ = false;
  for (auto& [number, open] : files_) {
    if (open.generation != generation) {
      for (Reference& reference : open.references) {
        reference.block = Reference::released;
      }
      open.live_values = 0;
      open.size_max = 0;
    }
  }
}

// One value in a stalled watch would otherwise keep a whole file on the disk. The copy has no name,
// and need not be durable.
bool ValueFiles::shrink(OpenFile& deleted) {
  deleted.prune();
  std::uint64_t held_bytes = 0;
  for (const Reference& reference : deleted.references) {
    held_bytes += reference.value.size();
  }
  if (held_bytes == 0 || held_bytes > deleted.size / 4 || !has_room(held_bytes) ||
      std::ranges::any_of(deleted.references, is_damaged, &Reference::value)) {
    return false;
  }
  OpenFile copy;
  try {
    copy.file = directory_.create_for_writing(value_file_name(++last_number_));
    directory_.remove(value_file_name(last_number_));
    for (const Reference& reference : deleted.references) {
      kv::Value loaded = reference.value;
      loaded.load();
      copy.file->write(copy.size, loaded.view());
      copy.references.push_back({copy.size, Reference::released, reference.value});
      copy.size += loaded.size();
    }
  } catch (const NoSpaceError&) {
    return false;
  } catch (const values::DamagedValueError&) {
    return false;  // The snapshot write that is making room must not fail for this.
  }
  for (const Reference& reference : copy.references) {
    values::evict(reference.value, copy.file, reference.offset);
  }
  deleted.references.clear();
  deleted_.push_back(std::move(copy));
  return true;
}

// Deleted files are closed here, because that takes too long for an event loop.
bool ValueFiles::delete_unused_file() {
  const auto unused =
      std::ranges::find_if(files_, [](const auto& entry) { return entry.second.live_values == 0; });
  if (unused == files_.end()) {
    const bool has_shrunk =
        std::ranges::any_of(deleted_, std::bind_front(&ValueFiles::shrink, this));
    std::erase_if(deleted_, [](const OpenFile& open) { return open.file.use_count() <= 1; });
    return has_shrunk;
  }
  directory_.remove(value_file_name(unused->first));
  deleted_.push_back(std::move(files_.extract(unused).mapped()));
  return true;
}

ValueFiles::Usage ValueFiles::usage() const {
  Usage usage;
  for (const auto& [number, open] : files_) {
    usage.values += open.live_values;
    usage.file_bytes += open.size;
    usage.garbage_bytes += open.garbage_bytes;
  }
  for (const OpenFile& open : deleted_) {
    usage.deleted_bytes += open.size;
  }
  return usage;
}

}  // namespace graftd::store::state
