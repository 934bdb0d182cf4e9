#include "store/archive/writer.hpp"

#include "store/input_file.hpp"

#include <algorithm>
#include <filesystem>
#include <numeric>
#include <random>

namespace graftd::store::archive {
namespace {

// Returns the position of the first file that the base at `position` needs. Segments continue while
// a base is saved, so some of those before it can be newer than its revision.
std::size_t first_needed(std::span<const ArchiveFile> files, std::size_t position) {
  const ArchiveFile& base = files[position];
  std::size_t needed = position;
  for (; position > 0 && files[position - 1].generation == base.generation; --position) {
    if (files[position - 1].is_base) {
      return needed;
    }
    if (files[position - 1].to > base.to) {
      needed = position - 1;
    }
  }
  return position;  // The first base needs its whole generation, which is older than the base.
}

// Returns the age of each file. A base has that of the segment after it.
std::vector<Duration> ages_of(std::span<const ArchiveFile> files, Duration step_max) {
  std::vector<Duration> ages(files.size());
  Duration age{};
  const ArchiveFile* later = nullptr;
  for (std::size_t files_left = files.size(); files_left > 0; --files_left) {
    const std::size_t i = files_left - 1;
    if (!files[i].is_base) {
      age += later ? std::clamp(later->time - files[i].time, Duration{}, step_max) : Duration{};
      later = &files[i];
    }
    ages[i] = age;
  }
  return ages;
}

}  // namespace

Cut find_cut(std::span<const ArchiveFile> files,
             std::span<const std::uint64_t> sizes,
             const Retention& retention) {
  const std::vector<Duration> ages = ages_of(files, retention.step_max);
  Cut cut;
  std::uint64_t bytes = std::reduce(sizes.begin(), sizes.end());
  for (std::size_t position = 0; position < files.size(); ++position) {
    const ArchiveFile& base = files[position];
    const std::size_t needed = base.is_base ? first_needed(files, position) : 0;
    if (needed <= cut.expired) {
      continue;
    }
    const bool ends_generation = files[needed - 1].generation != base.generation;
    const std::span removed = sizes.subspan(cut.expired, needed - cut.expired);
    const std::uint64_t rest = bytes - std::reduce(removed.begin(), removed.end());
    const bool needs_room =
        bytes > retention.bytes_max && (!ends_generation || rest >= retention.bytes_max / 2);
    if (ages[ends_generation ? needed : position] <= retention.age && !needs_room) {
      break;
    }
    bytes = rest;
    cut = {needed, &base};
  }
  return cut;
}

Writer::Writer(const std::string& path, Retention retention)
    : directory_(path),
      retention_(retention),
      random_(std::uint64_t{std::random_device()()} << 32U) {
  if (is_generation_name(std::filesystem::canonical(path).filename().string())) {
    throw ArchiveError(path + " is one generation of an archive; give the directory above it");
  }
  for (const std::string& generation : directory_.list()) {
    if (!is_generation_name(generation)) {
      continue;
    }
    for (const auto& entry : std::filesystem::directory_iterator(directory_.path_of(generation))) {
      if (entry.path().extension() == PrivateFileWriter::temporary_suffix) {
        std::filesystem::remove(entry);
      }
    }
  }
  reload();
}

// If a segment is damaged, read_tail() fails too, and the next generation needs no previous hash.
void Writer::reload() {
  std::vector<ArchiveFile> files = list_files(path());
  std::vector<std::uint64_t> sizes;
  sizes.reserve(files.size());
  for (const ArchiveFile& file : files) {
    sizes.push_back(std::filesystem::file_size(directory_.path_of(file.name())));
  }
  files_ = std::move(files);
  sizes_ = std::move(sizes);
  for (auto file = files_.rbegin(); file != files_.rend(); ++file) {
    try {
      if (!file->is_base) {
        const InputFile input(directory_.path_of(file->name()));
        const Segment segment(input.bytes(), *file);
        header_ = segment.header();
        if (file->from < file->to) {
          header_.previous_hash = segment.hash();
        }
        return;
      }
    } catch (const std::runtime_error&) {  // An older segment still knows the cluster.
    }
  }
}

std::uint64_t Writer::bytes(std::size_t first) const {
  return std::reduce(sizes_.begin() + static_cast<std::ptrdiff_t>(first), sizes_.end());
}

void Writer::begin_generation(SegmentHeader header, Revision revision, WallInstant time) {
  const std::string generation =
      next_generation(files_.empty() ? "" : files_.back().generation, random_);
  publish({.generation = generation, .from = revision, .to = revision, .time = time},
          std::move(header),
          {});
}

void Writer::add_segment(const Batch& batch, WallInstant time) {
  const ArchiveFile& last = *std::find_if(
      files_.rbegin(), files_.rend(), [](const ArchiveFile& file) { return !file.is_base; });
  const ArchiveFile file{
      .generation = last.generation,
      .from = last.to,
      .to = batch.changes.empty() ? last.to : batch.changes.back().version.revision,
      .time = time};
  publish(file,
          {.previous_hash = header_.previous_hash,
           .cluster_id = header_.cluster_id,
           .users_version = header_.users_version},
          batch);
}

// The segment announces the removal, so that `verify` can tell it from a loss after a crash. On a
// full disk, the removal must come first.
void Writer::publish(const ArchiveFile& file, SegmentHeader header, const Batch& batch) {
  const std::size_t expired = count_expired();
  header.oldest_number = expired > 0 ? files_[expired].number : header_.oldest_number;
  try {
    write_segment(file, header, batch);
  } catch (const std::runtime_error&) {
    if (expired == 0) {
      throw;
    }
    remove_oldest(expired);
    return write_segment(file, header, batch);
  }
  remove_oldest(expired);
}

void Writer::write_segment(ArchiveFile file, SegmentHeader header, const Batch& batch) {
  const DataDirectory created(directory_.path_of(file.generation));
  file.number = files_.empty() ? 1 : files_.back().number + 1;
  header.name = file.name();
  const std::string bytes = encode_segment(header, batch);
  PrivateFileWriter output(directory_.path_of(header.name));
  output.write(bytes);
  commit(output, file);
  header_ = std::move(header);
  if (!batch.changes.empty()) {
    header_.previous_hash = Segment(bytes, file).hash();
  }
}

void Writer::commit(PrivateFileWriter& output, ArchiveFile file) {
  const std::uint64_t size = std::filesystem::file_size(output.flush());
  output.commit(directory_.path_of(file.name()));
  files_.push_back(std::move(file));
  sizes_.push_back(size);
}

std::unique_ptr<PrivateFileWriter> Writer::create_base() const {
  return std::make_unique<PrivateFileWriter>(
      directory_.path_of(files_.back().generation + "/base"));
}

void Writer::add_base(PrivateFileWriter& file, ArchiveFile base, std::uint64_t users_version) {
  base.generation = files_.back().generation;
  base.number = files_.back().number + 1;
  commit(file, std::move(base));
  header_.users_version = users_version;
}

bool Writer::is_intact(const ArchiveFile& base) const {
  constexpr std::size_t checksum_bytes = 32;
  try {
    const InputFile input(directory_.path_of(base.name()));
    const std::string_view bytes = input.bytes();
    return bytes.ends_with(sha256_of(bytes.substr(0, bytes.size() - checksum_bytes)));
  } catch (const StoreError&) {
    return false;
  }
}

// A base may have been damaged since it was saved. The older files then stay until a later base
// lets them expire.
std::size_t Writer::count_expired() {
  const Cut cut = find_cut(files_, sizes_, retention_);
  if (cut.base == nullptr || cut.base->number == damaged_base_) {
    return 0;
  }
  if (!is_intact(*cut.base)) {
    damaged_base_ = cut.base->number;
    return 0;
  }
  return cut.expired;
}

void Writer::remove_oldest(std::size_t count) {
  for (std::size_t i = 0; i < count; ++i) {
    std::filesystem::remove(directory_.path_of(files_[i].name()));
    if (std::error_code not_empty; files_[i].generation != files_[i + 1].generation) {
      std::filesystem::remove(directory_.path_of(files_[i].generation), not_empty);
    }
  }
  files_.erase(files_.begin(), files_.begin() + static_cast<std::ptrdiff_t>(count));
  sizes_.erase(sizes_.begin(), sizes_.begin() + static_cast<std::ptrdiff_t>(count));
}

}  // namespace graftd::store::archive
