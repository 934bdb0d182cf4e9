#include "store/files/read_file.hpp"

#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <sstream>
#include <string>

namespace graftd::store {
namespace {

TEST_CASE("a file or a stream is read byte for byte up to the limit, and refused above it") {
  const test::ScratchDirectory scratch;
  const std::string bytes = std::string("\0\r\n\xff", 4) + std::string((128 << 10) - 4, 'x');
  std::ofstream(scratch / "file", std::ios::binary) << bytes;
  CHECK(read_file(scratch / "file", bytes.size()).value() == bytes);
  CHECK(read_file(scratch / "file", bytes.size() - 1).error().code == std::errc::file_too_large);

  std::istringstream fitting(bytes);
  CHECK(read_stream(fitting, bytes.size()).value() == bytes);
  std::istringstream longer(bytes + "x");
  CHECK(read_stream(longer, bytes.size()).error().message() == "exceeds 128 KiB");
}

TEST_CASE("a file without a size is read too, and the error names the cause of a failure") {
  const test::ScratchDirectory scratch;
  CHECK(read_file("/proc/self/status", 64 << 10).value().starts_with("Name:"));
  CHECK(read_file("/dev/zero", 1 << 20).error().message() == "exceeds 1 MiB");
  CHECK(read_file(scratch / "missing", 1).error().code == std::errc::no_such_file_or_directory);
  CHECK(read_file(scratch / ".", 1).error().message() == "cannot be read: Is a directory");
}

}  // namespace
}  // namespace graftd::store
