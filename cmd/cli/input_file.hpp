#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace graftd::cli {

// The content of a large file. A regular file is mapped into memory, and a pipe is read to its end.
class InputFile {
 public:
  // "-" is standard input. Throws UsageError if `path` cannot be read.
  explicit InputFile(const std::string& path);
  ~InputFile();
  InputFile(const InputFile&) = delete;
  InputFile& operator=(const InputFile&) = delete;

  std::string_view bytes() const { return mapping_.empty() ? copy_ : mapping_; }

 private:
  std::string_view mapping_;
  std::string copy_;
};

}  // namespace graftd::cli
