#include "store/log/wal_check.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

namespace graftd::store::log {

namespace {

// https://www.sqlite.org/fileformat2.html#walformat
constexpr std::size_t header_bytes = 32;
constexpr std::size_t frame_header_bytes = 24;
// The lowest bit of the stored magic number is set if checksums use big-endian words.
constexpr std::uint32_t magic = 0x377f0682;

std::uint32_t load_big_endian32(std::string_view bytes, std::size_t offset) {
  std::uint32_t value = 0;
  for (std::size_t i = offset; i < offset + 4; ++i) {
    value = value << 8 | static_cast<unsigned char>(bytes[i]);
  }
  return value;
}

void store_big_endian32(std::string& bytes, std::size_t offset, std::size_t value) {
  for (std::size_t i = 0; i < 4; ++i) {
    bytes[offset + i] = static_cast<char>(value >> (24 - 8 * i));
  }
}

std::uint32_t byte_swap(std::uint32_t value) {
  return value >> 24 | (value >> 8 & 0xff00) | (value << 8 & 0xff0000) | value << 24;
}

// SQLite's cumulative WAL checksum.
struct Checksum {
  std::uint32_t first = 0;
  std::uint32_t second = 0;
  bool operator==(const Checksum&) const = default;

  void add(std::string_view bytes, bool big_endian_words) {
    for (std::size_t offset = 0; offset + 8 <= bytes.size(); offset += 8) {
      const std::uint32_t a = load_big_endian32(bytes, offset);
      const std::uint32_t b = load_big_endian32(bytes, offset + 4);
      first += (big_endian_words ? a : byte_swap(a)) + second;
      second += (big_endian_words ? b : byte_swap(b)) + first;
    }
  }

  void store(std::string& bytes, std::size_t offset) const {
    store_big_endian32(bytes, offset, first);
    store_big_endian32(bytes, offset + 4, second);
  }
};

Checksum checksum_at(std::string_view bytes, std::size_t offset) {
  return {load_big_endian32(bytes, offset), load_big_endian32(bytes, offset + 4)};
}

// Rebuilds a damaged header from the first two frames, which have the same salts.
void rebuild_header(std::string& wal) {
  constexpr std::size_t wal_version = 3007000;
  for (std::size_t page_bytes = 512; page_bytes <= 65536; page_bytes *= 2) {
    const std::size_t second = header_bytes + frame_header_bytes + page_bytes;
    if (second + frame_header_bytes <= wal.size() &&
        wal.compare(header_bytes + 8, 8, wal, second + 8, 8) == 0) {
      store_big_endian32(wal, 0, magic);
      store_big_endian32(wal, 4, wal_version);
      store_big_endian32(wal, 8, page_bytes);
      wal.replace(16, 8, wal.substr(second + 8, 8));
      Checksum checksum;
      checksum.add(wal.substr(0, 24), /*big_endian_words=*/false);
      return checksum.store(wal, 24);
    }
  }
}

// A parser for the frames of a WAL. Verification consumes the running checksum, so call only one of
// count_valid_frames(), has_complete_transaction() and rewrite_checksums(), and only once.
class WalFrames {
 public:
  explicit WalFrames(std::string_view wal) : wal_(wal) {
    if (wal.size() < header_bytes || (load_big_endian32(wal, 0) & ~1U) != magic) {
      return;
    }
    big_endian_words_ = (load_big_endian32(wal, 0) & 1) == 1;
    page_bytes_ = load_big_endian32(wal, 8);
    running_checksum_.add(wal.substr(0, 24), big_endian_words_);
    has_valid_header_ = running_checksum_ == checksum_at(wal, 24) && page_bytes_ >= 512;
  }

  bool has_valid_header() const { return has_valid_header_; }

  std::size_t count() const { return (wal_.size() - header_bytes) / frame_bytes(); }

  // Returns false for a frame left over from before the last restart of the WAL.
  bool has_current_salts(std::size_t index) const { return frame(index).substr(8, 8) == salts(); }

  bool is_commit_frame(std::size_t index) const { return load_big_endian32(frame(index), 4) != 0; }

  // Returns the number of frames before the first invalid one.
  // Those before `index` are trusted.
  std::size_t count_valid_frames(std::size_t index = 0) {
    if (index > 0) {
      running_checksum_ = checksum_at(frame(index - 1), 16);
    }
    while (verify_frame(index)) {
      ++index;
    }
    return index;
  }

  // Returns true if a commit frame precedes the first invalid frame.
  bool has_complete_transaction() {
    for (std::size_t index = 0; verify_frame(index); ++index) {
      if (is_commit_frame(index)) {
        return true;
      }
    }
    return false;
  }

  // Makes all frames up to the last current one valid. `wal` is the string that was parsed.
  void rewrite_checksums(std::string& wal) {
    std::size_t end = count();
    while (end > 0 && !has_current_salts(end - 1)) {
      --end;
    }
    for (std::size_t index = 0; index < end; ++index) {
      const std::size_t offset = header_bytes + index * frame_bytes();
      salts().copy(&wal[offset + 8], 8);
      verify_checksum(frame(index));
      running_checksum_.store(wal, offset + 16);
    }
  }

 private:
  std::size_t frame_bytes() const { return frame_header_bytes + page_bytes_; }

  std::string_view salts() const { return wal_.substr(16, 8); }

  std::string_view frame(std::size_t index) const {
    return wal_.substr(header_bytes + index * frame_bytes(), frame_bytes());
  }

  // Must be called for the frames in order, because each checksum continues the previous one.
  bool verify_frame(std::size_t index) {
    return index < count() && has_current_salts(index) && verify_checksum(frame(index));
  }

  bool verify_checksum(std::string_view frame) {
    running_checksum_.add(frame.substr(0, 8), big_endian_words_);
    running_checksum_.add(frame.substr(frame_header_bytes), big_endian_words_);
    return running_checksum_ == checksum_at(frame, 16);
  }

  std::string_view wal_;
  bool has_valid_header_ = false;
  bool big_endian_words_ = false;
  std::size_t page_bytes_ = 0;
  Checksum running_checksum_;
};

}  // namespace

bool is_unused_wal(std::string_view wal) {
  return std::all_of(wal.begin(), wal.end(), [](char byte) { return byte == '\0'; });
}

bool lacks_complete_transaction(std::string_view wal) {
  WalFrames frames(wal);
  return !frames.has_valid_header() || !frames.has_complete_transaction();
}

void verify_wal_frames(File& wal, std::size_t page_bytes, std::size_t first, std::size_t end) {
  const std::size_t frame_bytes = frame_header_bytes + page_bytes;
  const std::size_t from = first > 0 ? first - 1 : 0;  // That frame has the running checksum.
  std::string bytes(header_bytes + (end - from) * frame_bytes, '\0');
  try {
    wal.read_uncached(0, std::span(bytes).first(header_bytes));
    wal.read_uncached(header_bytes + from * frame_bytes, std::span(bytes).subspan(header_bytes));
  } catch (const std::runtime_error& error) {
    throw CorruptionError(fmt::format("its write-ahead log cannot be read: {}", error.what()));
  }
  WalFrames frames(bytes);
  if (!frames.has_valid_header() || frames.count_valid_frames(first - from) != end - from) {
    throw CorruptionError("its write-ahead log does not match its checksums");
  }
}

std::optional<std::string> find_wal_corruption(std::string_view wal) {
  WalFrames frames(wal);
  if (!frames.has_valid_header()) {
    return "invalid write-ahead log header";
  }
  const std::size_t first_invalid = frames.count_valid_frames();
  bool saw_commit_frame = false;
  for (std::size_t index = first_invalid; index < frames.count(); ++index) {
    if (!frames.has_current_salts(index)) {
      continue;
    }
    if (saw_commit_frame) {
      return fmt::format("frame {} does not match its checksum, and later transactions follow it",
                         first_invalid + 1);
    }
    saw_commit_frame = frames.is_commit_frame(index);
  }
  return std::nullopt;
}

std::string recompute_wal_checksums(std::string wal) {
  if (!WalFrames(wal).has_valid_header()) {
    rebuild_header(wal);
  }
  if (WalFrames frames(wal); frames.has_valid_header()) {
    frames.rewrite_checksums(wal);
  }
  return wal;
}

}  // namespace graftd::store::log
