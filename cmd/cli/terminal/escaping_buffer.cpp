#include "cmd/cli/terminal/escaping_buffer.hpp"

#include "core/text/json_writer.hpp"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <iostream>
#include <unistd.h>
#include <utility>

namespace graftd::cli {
namespace {

// Returns the size of the UTF-8 character that begins with `first_byte`.
std::size_t character_bytes(unsigned char first_byte) {
  if (first_byte >= 0xf0) {
    return 4;
  }
  if (first_byte >= 0xe0) {
    return 3;
  }
  return first_byte >= 0xc0 ? 2 : 1;
}

// Returns the number of bytes at the end of `text` that begin a UTF-8 character but do not complete
// it.
std::size_t partial_character_bytes(std::string_view text) {
  for (std::size_t count = 1; count <= std::min<std::size_t>(3, text.size()); ++count) {
    const auto byte = static_cast<unsigned char>(text[text.size() - count]);
    if ((byte & 0xc0U) != 0x80) {
      return count < character_bytes(byte) ? count : 0;
    }
  }
  return 0;
}

}  // namespace

bool EscapingBuffer::write_verbatim(std::string_view bytes) {
  const std::lock_guard lock(mutex_);
  const std::string pending = std::exchange(partial_character_, {});
  return write_escaped(pending) && write_to_target(bytes);
}

std::streamsize EscapingBuffer::xsputn(const char* bytes, std::streamsize size) {
  const std::lock_guard lock(mutex_);
  std::string text = std::exchange(partial_character_, {});
  text.append(bytes, static_cast<std::size_t>(size));
  const std::size_t complete_bytes = text.size() - partial_character_bytes(text);
  partial_character_ = text.substr(complete_bytes);
  return write_escaped(std::string_view(text).substr(0, complete_bytes)) ? size : 0;
}

EscapingBuffer::int_type EscapingBuffer::overflow(int_type c) {
  if (c == traits_type::eof()) {
    return traits_type::not_eof(c);
  }
  const char byte = traits_type::to_char_type(c);
  return xsputn(&byte, 1) == 1 ? c : traits_type::eof();
}

int EscapingBuffer::sync() {
  const std::lock_guard lock(mutex_);
  const std::string pending = std::exchange(partial_character_, {});
  return write_escaped(pending) && note_result(target_.pubsync() == 0) ? 0 : -1;
}

// Writes once, so that a line on an unbuffered stream is not interleaved with other output.
bool EscapingBuffer::write_escaped(std::string_view text) {
  std::string escaped;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of("\n\t"), text.size());
    escaped += escape_controls(text.substr(0, end));
    escaped += text.substr(end, 1);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return write_to_target(escaped);
}

bool EscapingBuffer::write_to_target(std::string_view bytes) {
  return bytes.empty() ||
         note_result(target_.sputn(bytes.data(), std::ssize(bytes)) == std::ssize(bytes));
}

bool EscapingBuffer::note_result(bool is_written) {
  if (!is_written && error_ == 0) {
    error_ = errno;
  }
  return is_written;
}

// The buffers are never destroyed, because the streams are flushed after all static destructors.
void escape_standard_streams() {
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(fd, F_GETFD) < 0) {
      // This gets the lowest free number. With the opposite mode, its use still fails with EBADF.
      ::open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
    }
  }
  for (std::ostream* stream : {&std::cout, &std::cerr}) {
    stream->rdbuf(new EscapingBuffer(*stream->rdbuf()));
  }
}

std::error_code flush_standard_output() {
  std::cout.flush();
  return {dynamic_cast<EscapingBuffer&>(*std::cout.rdbuf()).error(), std::generic_category()};
}

void write_verbatim(std::ostream& out, std::string_view bytes) {
  auto* buffer = dynamic_cast<EscapingBuffer*>(out.rdbuf());
  if (buffer == nullptr) {
    out << bytes;
  } else if (!buffer->write_verbatim(bytes)) {
    out.setstate(std::ios::badbit);
  }
}

}  // namespace graftd::cli
