#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace graftd::store {

// A file that is mapped into memory, where the kernel can evict its pages. A pipe is first copied
// to an anonymous file in $TMPDIR or /var/tmp, or else in memory.
class InputFile {
 public:
  // "-" is standard input. Throws StoreError if `path` cannot be read.
  explicit InputFile(const std::string& path);
  ~InputFile();
  InputFile(const InputFile&) = delete;
  InputFile& operator=(const InputFile&) = delete;

  std::string_view bytes() const { return mapping_; }

  // Returns a new descriptor for the same bytes, which the caller must close.
  int duplicate_descriptor() const;

 private:
  std::string_view mapping_;
  int descriptor_;
};

}  // namespace graftd::store
