#include "viz/logformat/line_splitter.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::foreign {

LineSplitter::LineSplitter(Take take) : take_(std::move(take)) {}

void LineSplitter::put(std::string_view bytes) {
  constexpr std::size_t sure_bytes = 3;
  if (!begun_) {
    begin_ += bytes;
    if (begin_.size() < sure_bytes) {
      return;
    }
    begun_ = true;
    if (looks_like_gzip(begin_)) {
      inflater_ = std::make_unique<Inflater>(Inflater::Format::gzip);
    }
    return put(std::exchange(begin_, {}));
  }
  if (inflater_ == nullptr) {
    put_plain(bytes);
  } else if (!broken_) {
    broken_ = !inflater_->write(bytes, [this](std::string_view plain) {
      put_plain(plain);
      return true;
    });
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
  broken_ = broken_ || (inflater_ != nullptr && !inflater_->at_end());
  if (!line_.empty()) {
    end_line({});
  }
}

}  // namespace graftd::viz::foreign
