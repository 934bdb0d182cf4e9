#pragma once

#include <atomic>
#include <mutex>
#include <streambuf>
#include <string>
#include <string_view>
#include <system_error>

// Keeps untrusted text from controlling the user's terminal.
//
// Commands print keys, names, error messages and log excerpts that other people chose. main()
// therefore puts an EscapingBuffer in front of standard output and standard error, whether or not
// they are terminals, because a pipe often ends in one. The few writes that must stay unchanged
// (graftd's own colors, and values written to a pipe) use write_verbatim().
//
// The buffer cannot distinguish a command's own newlines and tabs from those in a name. Pass text
// that must stay within one line or column through escape_controls() (core/text/json_writer.hpp).

namespace graftd::cli {

// A stream buffer that applies escape_controls() to everything except newlines and tabs, and passes
// the result to another buffer. Valid JSON stays valid and keeps its value. Thread-safe.
class EscapingBuffer final : public std::streambuf {
 public:
  // `target` must outlive this object.
  explicit EscapingBuffer(std::streambuf& target) : target_(target) {}

  // Passes `bytes` to the target unchanged. Returns false if the target fails.
  bool write_verbatim(std::string_view bytes);

  // Returns the errno of the first write that has failed, or 0.
  int error() const { return error_; }

 protected:
  std::streamsize xsputn(const char* bytes, std::streamsize size) override;
  int_type overflow(int_type c) override;
  int sync() override;

 private:
  bool write_escaped(std::string_view text);
  bool write_to_target(std::string_view bytes);
  bool note_result(bool is_written);

  std::mutex mutex_;
  std::atomic<int> error_ = 0;
  std::streambuf& target_;
  std::string partial_character_;  // The start of a UTF-8 character that the next write may finish.
};

// Puts an EscapingBuffer in front of std::cout and std::cerr for the rest of the process. If a
// standard descriptor is closed, reserves its number, so that no socket or file receives the
// output. Call it before any other thread starts.
void escape_standard_streams();

// Flushes std::cout after escape_standard_streams(). Returns why some output was lost, if it was.
std::error_code flush_standard_output();

// Writes `bytes` to `out` unchanged, even if `out` writes to an EscapingBuffer.
void write_verbatim(std::ostream& out, std::string_view bytes);

}  // namespace graftd::cli
