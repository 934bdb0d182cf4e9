#include "viz/logformat/line_splitter.hpp"

#include "viz/gzip.hpp"

#include <zlib.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace graftd::viz::foreign {

// One or more gzip members, as they come.
class LineSplitter::Unpacker {
 public:
  Unpacker() : chunk_(chunk_bytes) { ready_ = inflateInit2(&stream_, 16 + MAX_WBITS) == Z_OK; }

  ~Unpacker() {
    if (ready_) {
      inflateEnd(&stream_);
    }
  }

  Unpacker(const Unpacker&) = delete;
  Unpacker& operator=(const Unpacker&) = delete;

  // False when it is broken.
  bool put(std::string_view bytes, const Take& take) {
    std::vector<Bytef> input(bytes.begin(), bytes.end());
    stream_.next_in = input.data();
    stream_.avail_in = static_cast<uInt>(input.size());
    int result = ready_ ? Z_OK : Z_MEM_ERROR;
    do {
      if (result == Z_STREAM_END) {
        inflateReset(&stream_);
      }
      stream_.next_out = reinterpret_cast<Bytef*>(chunk_.data());
      stream_.avail_out = static_cast<uInt>(chunk_.size());
      result = ready_ ? inflate(&stream_, Z_NO_FLUSH) : result;
      if (result != Z_OK && result != Z_STREAM_END && result != Z_BUF_ERROR) {
        return false;
      }
      take({chunk_.data(), chunk_.size() - stream_.avail_out});
    } while (stream_.avail_in > 0 || stream_.avail_out == 0);
    at_end_ = result == Z_STREAM_END;
    return true;
  }

  bool at_end() const { return at_end_; }

 private:
  static constexpr std::size_t chunk_bytes = 64 << 10;

  z_stream stream_ = {};
  bool ready_ = false;
  bool at_end_ = false;
  std::vector<char> chunk_;
};

LineSplitter::LineSplitter(Take take) : take_(std::move(take)) {}

LineSplitter::~LineSplitter() = default;
LineSplitter::LineSplitter(LineSplitter&&) noexcept = default;

void LineSplitter::put(std::string_view bytes) {
  constexpr std::size_t sure_bytes = 3;
  if (!begun_) {
    begin_ += bytes;
    if (begin_.size() < sure_bytes) {
      return;
    }
    begun_ = true;
    if (looks_like_gzip(begin_)) {
      unpacker_ = std::make_unique<Unpacker>();
    }
    return put(std::exchange(begin_, {}));
  }
  if (unpacker_ == nullptr) {
    put_plain(bytes);
  } else if (!broken_) {
    broken_ = !unpacker_->put(bytes, [this](std::string_view plain) { put_plain(plain); });
  }
}

void LineSplitter::put_plain(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t end = bytes.find('\n');
    if (end == std::string_view::npos) {
      append(bytes);
      return;
    }
    end_line(bytes.substr(0, end));
    bytes.remove_prefix(end + 1);
  }
}

void LineSplitter::append(std::string_view bytes) {
  line_ += bytes.substr(0, line_bytes_max - std::min(line_.size(), line_bytes_max));
}

void LineSplitter::end_line(std::string_view last) {
  constexpr std::string_view mark_of_utf16 = "\xff\xfe";
  constexpr std::string_view mark_of_utf8 = "\xef\xbb\xbf";
  std::string_view line = last;
  if (!line_.empty() || last.size() > line_bytes_max) {
    append(last);
    line = line_;
  }
  if (line.starts_with(mark_of_utf8)) {
    line.remove_prefix(mark_of_utf8.size());
  }
  wide_ = wide_ || line.starts_with(mark_of_utf16);
  if (wide_) {
    // Log lines are plain ASCII but for a few letters, which do not matter here.
    std::string narrow(line.substr(line.starts_with(mark_of_utf16) ? 2 : 0));
    std::erase(narrow, '\0');
    take_(narrow);
  } else {
    take_(line);
  }
  line_.clear();
}

void LineSplitter::finish() {
  if (!begun_) {
    begun_ = true;
    put_plain(std::exchange(begin_, {}));
  }
  broken_ = broken_ || (unpacker_ != nullptr && !unpacker_->at_end());
  if (!line_.empty()) {
    end_line({});
  }
}

}  // namespace graftd::viz::foreign
