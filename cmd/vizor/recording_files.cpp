#include "cmd/vizor/recording_files.hpp"

#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/system/cgroup.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "net/encoding/text.hpp"

#include <fmt/format.h>
#include <zlib.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <functional>
#include <limits>
#include <memory>
#include <stdexcept>
#include <system_error>
#include <unistd.h>

namespace graftd::vizor {
namespace {

// The largest body that vizor ingests, so no event is longer.
constexpr std::size_t recording_line_bytes_max = std::size_t{64} << 20;
constexpr unsigned recording_block_bytes = 256 << 10;
constexpr const char* recording_advice = "a recording is the output of `graftd node -events FILE`";

// Returns a size from /proc/meminfo, such as "SwapFree:".
std::optional<std::uint64_t> read_meminfo(std::string_view field) {
  std::ifstream file("/proc/meminfo");
  std::uint64_t kib = 0;
  for (std::string word; file >> word;) {
    if (word == field && file >> kib) {
      return kib << 10;
    }
  }
  return std::nullopt;
}

// Returns a function that throws when this process has nearly all the memory that it can get.
// Beyond that, no allocation would fail, but the kernel would kill the process without a message.
std::function<void()> make_memory_guard(std::string names) {
  constexpr std::uint64_t unknown = std::numeric_limits<std::int64_t>::max();
  const std::uint64_t limit = std::min(cli::read_cgroup_memory_limit().value_or(unknown),
                                       read_meminfo("MemAvailable:").value_or(unknown)) +
                              read_meminfo("SwapFree:").value_or(0);
  return [limit, names = std::move(names)] {
    if (static_cast<std::uint64_t>(cli::resident_bytes()) > limit - limit / 32) {
      throw std::runtime_error(
          fmt::format("the recording in {} does not fit in the {} of memory that this process can "
                      "use; give it more memory, or use a part of the recording",
                      names,
                      cli::format_bytes(limit)));
    }
  };
}

// Appends the next block of `file` to `buffer`, and returns its size, which is 0 at the end.
std::size_t append_block(gzFile file, const std::string& name, std::string& buffer) {
  const std::size_t kept = buffer.size();
  buffer.resize(kept + recording_block_bytes);
  const int size = gzread(file, &buffer[kept], recording_block_bytes);
  int error = Z_OK;
  gzerror(file, &error);
  if (error != Z_OK) {
    throw std::runtime_error(fmt::format("cannot read {}: {}",
                                         name,
                                         error == Z_ERRNO
                                             ? std::generic_category().message(errno)
                                             : "its gzip data is damaged or incomplete"));
  }
  buffer.resize(kept + static_cast<std::size_t>(size));
  return static_cast<std::size_t>(size);
}

// zlib passes a file through if it is not compressed.
viz::check::FileStats add_file(const std::string& path,
                               const std::string& name,
                               viz::check::Recording& recording) {
  const std::unique_ptr<gzFile_s, decltype(&gzclose)> file(
      path == "-" ? gzdopen(::dup(STDIN_FILENO), "rb") : gzopen(path.c_str(), "rb"), gzclose);
  if (!file) {
    throw std::runtime_error(
        fmt::format("cannot read {}: {}", name, std::generic_category().message(errno)));
  }
  viz::check::FileStats stats;
  std::string buffer;  // Between two blocks, it has the beginning of one line.
  while (const std::size_t size = append_block(file.get(), name, buffer)) {
    const std::size_t first_end = std::min(buffer.find('\n', buffer.size() - size), buffer.size());
    if (first_end > recording_line_bytes_max) {
      throw std::runtime_error(fmt::format("line {} of {} exceeds {} MiB; {}",
                                           stats.lines + 1,
                                           name,
                                           recording_line_bytes_max >> 20,
                                           recording_advice));
    }
    if (first_end < buffer.size()) {
      const std::size_t whole_lines = buffer.rfind('\n') + 1;
      recording.add_lines(std::string_view(buffer).substr(0, whole_lines), stats);
      buffer.erase(0, whole_lines);
    }
  }
  recording.add_lines(buffer, stats);
  return stats;
}

std::string name_of_file(const std::string& path) { return path == "-" ? "standard input" : path; }

std::string names_of_files(const std::vector<std::string>& paths) {
  return name_of_file(paths.front()) + (paths.size() > 1 ? " and the other files" : "");
}

}  // namespace

RecordingFiles::RecordingFiles(const std::vector<std::string>& paths)
    : recording_(make_memory_guard(names_of_files(paths))) {
  for (const std::string& path : paths) {
    read(path);
  }
  if (events_ == 0) {
    throw std::runtime_error(
        fmt::format("no events found in {}; {}", names_of_files(paths), recording_advice));
  }
}

void RecordingFiles::read(const std::string& path) {
  const std::string name = name_of_file(path);
  const viz::check::FileStats stats = add_file(path, name, recording_);
  events_ += stats.events;
  if (stats.unparsed == 0) {
    return;
  }
  const std::string cause =
      stats.is_first_unparsed_text ? "" : fmt::format(", which {}", net::not_text_error);
  if (stats.events == 0) {
    throw std::runtime_error(
        fmt::format("no events found in {}{}; {}", name, cause, recording_advice));
  }
  notes_ += fmt::format("{} lines are not events; the first is line {} of {}{}\n",
                        stats.unparsed,
                        stats.first_unparsed_line,
                        name,
                        cause);
}

}  // namespace graftd::vizor
