#include "store/archive/writer.hpp"

#include "store/archive/verify.hpp"
#include "store/input_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <numeric>
#include <random>
#include <system_error>
#include <unistd.h>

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

// Returns the header of `segment`, but with the previous_hash for the segment after it.
SegmentHeader header_after(const Segment& segment, const ArchiveFile& file) {
  SegmentHeader header = segment.header();
  if (file.from < file.to) {
    header.previous_hash = segment.hash();
  }
  return header;
}

}  // namespace

Cut find_cut(std::span<const ArchiveFile> files,
             std::span<const std::uint64_t> sizes,
             const Retention& retention,
             const std::set<std::uint64_t>& damaged) {
  const std::vector<Duration> ages = ages_of(files, retention.step_max);
  Cut cut;
  std::uint64_t bytes = std::reduce(sizes.begin(), sizes.end());
  for (std::size_t position = 0; position < files.size(); ++position) {
    const ArchiveFile& base = files[position];
    const std::size_t needed = base.is_base ? first_needed(files, position) : 0;
    if (needed <= cut.expired || damaged.contains(base.number)) {
      continue;
    }
    const bool ends_generation = files[needed - 1].generation != base.generation;
    const std::span removed = sizes.subspan(cut.expired, needed - cut.expired);
    const std::uint64_t rest = bytes - std::reduce(removed.begin(), removed.end());
    const bool is_spared =
        ends_generation && !retention.is_hard_limit && rest < retention.bytes_max / 2;
    const bool needs_room = bytes > retention.bytes_max && !is_spared;
    if (ages[ends_generation ? needed : position] <= retention.age && !needs_room) {
      break;
    }
    bytes = rest;
    cut = {needed, &base};
  }
  return cut;
}

Writer::Writer(const std::string& path,
               Retention retention,
               const std::optional<OthersGrowth>& others,
               std::function<void(Removal)> on_removal)
    : directory_(path),
      retention_(retention),
      on_removal_(std::move(on_removal)),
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
        std::error_code ignored;  // The archiver outlasts a disk that is read-only.
        std::filesystem::remove(entry, ignored);
      }
    }
  }
  reload();
  disk_ = measure_disk(path);
  others_ = others.value_or(OthersGrowth::estimate(disk_, disk_bytes(), reserve_bytes()));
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
        header_ = header_after(Segment(input.bytes(), *file), *file);
        return;
      }
    } catch (const std::runtime_error&) {  // An older segment still knows the cluster.
    }
  }
}

std::uint64_t Writer::bytes(std::size_t first) const {
  return std::reduce(sizes_.begin() + static_cast<std::ptrdiff_t>(first), sizes_.end());
}

std::uint64_t Writer::disk_bytes(std::size_t first) const {
  std::uint64_t sum = 0;
  for (const std::uint64_t size : std::span(sizes_).subspan(first)) {
    sum += allocated_bytes(size);
  }
  return sum;
}

std::uint64_t Writer::reserve_bytes() const {
  return retention_.reserve_bytes.value_or(default_reserve(disk_.capacity_bytes, source_bytes_));
}

std::uint64_t Writer::room_bytes() const {
  return excess(disk_bytes() + measure_disk(path()).available_bytes, reserve_bytes());
}

void Writer::check_writable() const {
  const std::string directory =
      files_.empty() ? path() : directory_.path_of(files_.back().generation);
  if (::faccessat(AT_FDCWD, directory.c_str(), W_OK, AT_EACCESS) != 0) {
    throw std::system_error(errno, std::generic_category(), "cannot write " + directory);
  }
}

void Writer::begin_generation(const SegmentHeader& header, Revision revision, WallInstant time) {
  const std::string generation =
      next_generation(files_.empty() ? "" : files_.back().generation, random_);
  publish({.generation = generation, .from = revision, .to = revision, .time = time}, header, {});
}

const ArchiveFile* Writer::last_segment() const {
  const auto last = std::find_if(
      files_.rbegin(), files_.rend(), [](const ArchiveFile& file) { return !file.is_base; });
  return last != files_.rend() && last->generation == files_.back().generation ? &*last : nullptr;
}

SegmentHeader Writer::next_header() const {
  return {.previous_hash = header_.previous_hash,
          .cluster_id = header_.cluster_id,
          .users_version = header_.users_version};
}

void Writer::add_segment(const Batch& batch, WallInstant time) {
  const ArchiveFile& last = *last_segment();
  const Revision to = batch.changes.empty() ? last.to : batch.changes.back().version.revision;
  publish({.generation = last.generation, .from = last.to, .to = to, .time = time},
          next_header(),
          batch);
}

void Writer::publish(ArchiveFile file, const SegmentHeader& header, const Batch& batch) {
  std::string bytes = encode(file, header, batch);
  measure();
  if (missing_bytes(bytes.size()) > 0) {
    make_room(bytes.size());
    bytes = encode(file, header, batch);  // A removal has taken its number.
  }
  write_segment(file, bytes);
}

// Also gives `file` the next number.
std::string Writer::encode(ArchiveFile& file, SegmentHeader header, const Batch& batch) const {
  file.number = files_.empty() ? 1 : files_.back().number + 1;
  header.name = file.name();
  header.oldest_number = header_.oldest_number;
  return encode_segment(header, batch);
}

void Writer::write_segment(const ArchiveFile& file, std::string_view bytes) {
  const DataDirectory created(directory_.path_of(file.generation));
  PrivateFileWriter output(directory_.path_of(file.name()));
  output.write(bytes);
  output.sync();
  const std::string& written = output.flush();
  reread_from_disk(written);
  if (InputFile(written).bytes() != bytes) {
    throw ArchiveError(
        fmt::format("a new file in {} differs from what was written; check the disk", path()));
  }
  commit(output, file);
  header_ = header_after(Segment(bytes, file), file);
}

void Writer::commit(PrivateFileWriter& output, ArchiveFile file) {
  const std::uint64_t size = std::filesystem::file_size(output.flush());
  output.commit(directory_.path_of(file.name()));
  files_.push_back(std::move(file));
  sizes_.push_back(size);
}

std::unique_ptr<PrivateFileWriter> Writer::create_base(std::uint64_t size) {
  auto file =
      std::make_unique<PrivateFileWriter>(directory_.path_of(files_.back().generation + "/base"));
  base_path_ = file->flush();
  base_bytes_ = size;
  return file;
}

void Writer::add_base(PrivateFileWriter& file, ArchiveFile base, std::uint64_t users_version) {
  base.generation = files_.back().generation;
  base.number = files_.back().number + 1;
  commit(file, std::move(base));
  header_.users_version = users_version;
}

void Writer::measure() {
  disk_ = measure_disk(path());
  std::uint64_t own_bytes = disk_bytes();
  std::error_code has_no_base;
  const std::uint64_t received_bytes = std::filesystem::file_size(base_path_, has_no_base);
  if (!has_no_base) {
    own_bytes += std::max(base_bytes_, received_bytes);
    disk_.available_bytes = excess(disk_.available_bytes, excess(base_bytes_, received_bytes));
  }
  others_.observe(disk_, own_bytes);
}

// A lack of inodes counts as one byte, because the removal of any files ends it.
std::uint64_t Writer::missing_bytes(std::uint64_t size) const {
  const std::uint64_t missing =
      excess(allocated_bytes(size) + reserve_bytes(), disk_.available_bytes);
  return missing == 0 && disk_.lacks_inodes ? 1 : missing;
}

NoRoom::Cause Writer::shortage_cause() const {
  if (disk_.lacks_inodes) {
    return files_.size() < disk_.used_inodes / 2 ? NoRoom::Cause::other_programs
                                                 : NoRoom::Cause::no_inodes;
  }
  return others_.is_significant() ? NoRoom::Cause::other_programs : NoRoom::Cause::disk_too_small;
}

void Writer::make_room(std::uint64_t size) {
  measure();
  if (missing_bytes(size) == 0) {
    return;
  }
  remove_expired();
  if (missing_bytes(size) > 0 && shortage_cause() != NoRoom::Cause::other_programs) {
    const std::uint64_t announcement_bytes = allocated_bytes(1);
    drop_history(missing_bytes(size) + announcement_bytes);
  }
  if (missing_bytes(size) > 0) {
    throw NoRoom(size, shortage_cause());
  }
}

// A base may have been damaged since it was saved. The older files then stay until a later base
// lets them expire. A removal that keeps failing must not read the base each time.
bool Writer::verify_cut(const Cut& cut) {
  if (files_[cut.expired].number == announced_number_ ||
      is_intact_base(directory_.path_of(cut.base->name()))) {
    return true;
  }
  damaged_bases_.insert(cut.base->number);
  return false;
}

void Writer::remove_expired() {
  const Cut cut = find_cut(files_, sizes_, retention_, damaged_bases_);
  if (cut.base != nullptr && verify_cut(cut)) {
    remove_oldest(cut.expired);
    on_removal_(Removal::expired);
  }
}

void Writer::drop_history(std::uint64_t wanted_bytes) {
  std::vector<std::uint64_t> sizes(sizes_.size());
  std::ranges::transform(sizes_, sizes.begin(), allocated_bytes);
  Retention limit = retention_;
  limit.is_hard_limit = true;
  limit.bytes_max = excess(disk_bytes(), wanted_bytes);
  const Cut cut = find_cut(files_, sizes, limit, damaged_bases_);
  if (cut.base != nullptr && disk_bytes(cut.expired) <= limit.bytes_max && verify_cut(cut)) {
    remove_oldest(cut.expired);
    on_removal_(Removal::no_room);
  }
}

// An empty segment records the new oldest number, so that `verify` does not report the removal as a
// loss.
void Writer::announce_removal(std::uint64_t oldest_number) {
  if (oldest_number == announced_number_) {
    return;
  }
  header_.oldest_number = oldest_number;
  if (const ArchiveFile* last = last_segment()) {
    ArchiveFile file{
        .generation = last->generation, .from = last->to, .to = last->to, .time = last->time};
    const std::string bytes = encode(file, next_header(), {});
    write_segment(file, bytes);
  }
  announced_number_ = oldest_number;
}

// The announcement comes first in case of a crash, unless the disk is too full for it.
void Writer::remove_oldest(std::size_t count) {
  try {
    announce_removal(files_[count].number);
  } catch (const std::runtime_error&) {  // It is tried again below.
  }
  for (std::size_t i = 0; i < count; ++i) {
    std::filesystem::remove(directory_.path_of(files_[i].name()));
    if (std::error_code not_empty; files_[i].generation != files_[i + 1].generation) {
      std::filesystem::remove(directory_.path_of(files_[i].generation), not_empty);
    }
  }
  files_.erase(files_.begin(), files_.begin() + static_cast<std::ptrdiff_t>(count));
  sizes_.erase(sizes_.begin(), sizes_.begin() + static_cast<std::ptrdiff_t>(count));
  announce_removal(files_.front().number);
  measure();
}

}  // namespace graftd::store::archive
