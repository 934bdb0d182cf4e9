#include "viz/logformat/line_splitter.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::logformat {

LineSplitter::LineSplitter(LineCallback on_line) : on_line_(std::move(on_line)) {}

void LineSplitter::feed(std::string_view bytes) {
  constexpr std::size_t detection_bytes = 3;
  if (!format_detected_) {
    prefix_ += bytes;
    if (prefix_.size() < detection_bytes) {
      return;
    }
    format_detected_ = true;
    if (looks_like_gzip(prefix_)) {
      inflater_ = std::make_unique<Inflater>();
    }
    return feed(std::exchange(prefix_, {}));
  }
  if (inflater_ == nullptr) {
    feed_plain(bytes);
  } else if (!corrupt_) {
    corrupt_ = !inflater_->write(bytes, [this](std::string_view plain) {
      feed_plain(plain);
      return true;
    });
  }
}

void LineSplitter::feed_plain(std::string_view bytes) {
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

void LineSplitter::end_line(std::string_view tail) {
  constexpr std::string_view utf16_bom = "\xff\xfe";
  constexpr std::string_view utf8_bom = "\xef\xbb\xbf";
  std::string_view line = tail;
  if (!line_.empty() || tail.size() > line_bytes_max) {
    append(tail);
    line = line_;
  }
  if (line.starts_with(utf8_bom)) {
    line.remove_prefix(utf8_bom.size());
  }
  is_utf16_ = is_utf16_ || line.starts_with(utf16_bom);
  if (is_utf16_) {
    // Dropping the zero bytes converts ASCII. Log lines have few other characters, and the analysis
    // does not depend on them.
    std::string narrow(line.substr(line.starts_with(utf16_bom) ? 2 : 0));
    std::erase(narrow, '\0');
    on_line_(narrow);
  } else {
    on_line_(line);
  }
  line_.clear();
}

void LineSplitter::finish() {
  if (!format_detected_) {
    format_detected_ = true;
    feed_plain(std::exchange(prefix_, {}));
  }
  corrupt_ = corrupt_ || (inflater_ != nullptr && !inflater_->at_end());
  if (!line_.empty()) {
    end_line({});
  }
}

}  // namespace graftd::viz::logformat
