#include "cmd/vizor/recording_files.hpp"

#include "cmd/cli/system/cgroup.hpp"
#include "core/text/byte_size.hpp"
#include "net/encoding/text.hpp"
#include "viz/gzip.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <functional>
#include <iostream>
#include <limits>
#include <optional>
#include <stdexcept>
#include <system_error>

namespace graftd::vizor {
namespace {

// The largest body that vizor ingests, so no event is longer.
constexpr std::size_t recording_line_bytes_max = std::size_t{64} << 20;
constexpr std::size_t recording_block_bytes = 256 << 10;
// For the program's code, and for what is allocated between two checks of the memory.
constexpr std::uint64_t memory_margin_bytes = 8 << 20;
constexpr const char* recording_advice =
    "a recording is the output of `graftd node -events FILE`, with or without gzip";

// Returns the size after `field`, such as "SwapFree:", in a file of /proc.
std::optional<std::uint64_t> read_proc_size(const char* path, std::string_view field) {
  std::ifstream file(path);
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
  const std::uint64_t limit =
      std::min(cli::read_cgroup_memory_limit().value_or(unknown),
               read_proc_size("/proc/meminfo", "MemAvailable:").value_or(unknown)) +
      std::min(cli::read_cgroup_swap_limit().value_or(unknown),
               read_proc_size("/proc/meminfo", "SwapFree:").value_or(0));
  return [limit, names = std::move(names)] {
    const std::uint64_t used = read_proc_size("/proc/self/status", "RssAnon:").value_or(0) +
                               read_proc_size("/proc/self/status", "VmSwap:").value_or(0);
    if (used + memory_margin_bytes + limit / 32 > limit) {
      throw std::runtime_error(
          fmt::format("the recording in {} does not fit in the {} of memory that this process can "
                      "use; give it more memory, or use a part of the recording",
                      names,
                      format_bytes(limit)));
    }
  };
}

// Passes the contents of a file to `on_block`, unpacked if it is compressed. zlib's gzread() would
// silently skip plain text that follows compressed data, as after `cat a.gz b`.
void read_blocks(std::istream& in, const std::string& name, const viz::Inflater::Sink& on_block) {
  std::string block(recording_block_bytes, '\0');
  const auto next = [&] {
    in.read(block.data(), std::ssize(block));
    if (in.bad() || (in.fail() && !in.eof())) {
      throw std::runtime_error(
          fmt::format("cannot read {}: {}", name, std::generic_category().message(errno)));
    }
    return std::string_view(block).substr(0, static_cast<std::size_t>(in.gcount()));
  };
  std::string_view bytes = next();
  if (!viz::looks_like_gzip(bytes)) {
    for (; !bytes.empty(); bytes = next()) {
      on_block(bytes);
    }
    return;
  }
  viz::Inflater inflater;
  while (!bytes.empty() && inflater.write(bytes, on_block)) {
    bytes = next();
  }
  if (!bytes.empty() || !inflater.at_end()) {
    throw std::runtime_error(fmt::format(
        "cannot read {}: its gzip data is damaged, incomplete, or followed by other data", name));
  }
}

viz::check::FileStats add_file(std::istream& in,
                               const std::string& name,
                               viz::check::Recording& recording) {
  viz::check::FileStats stats;
  std::string buffer;  // Between two blocks, it has the beginning of one line.
  read_blocks(in, name, [&](std::string_view block) {
    if (buffer.size() + std::min(block.find('\n'), block.size()) > recording_line_bytes_max) {
      throw std::runtime_error(fmt::format("line {} of {} exceeds {} MiB; {}",
                                           stats.lines + 1,
                                           name,
                                           recording_line_bytes_max >> 20,
                                           recording_advice));
    }
    if (block.contains('\n')) {
      const std::size_t end = block.rfind('\n') + 1;
      recording.add_lines(buffer.append(block, 0, end), stats);
      buffer.clear();
      block.remove_prefix(end);
    }
    buffer += block;
    return true;
  });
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
  std::ifstream file;
  if (path != "-") {
    file.open(path, std::ios::binary);
  }
  const viz::check::FileStats stats = add_file(path == "-" ? std::cin : file, name, recording_);
  events_ += stats.events;
  const std::string cause =
      stats.is_first_unparsed_text ? "" : fmt::format(", which {}", net::not_text_error);
  if (stats.events == 0 && stats.lines > 0) {
    throw std::runtime_error(
        fmt::format("no events found in {}{}; {}", name, cause, recording_advice));
  }
  if (stats.unparsed > 0) {
    notes_ += fmt::format("{} lines are not events; the first is line {} of {}{}\n",
                          stats.unparsed,
                          stats.first_unparsed_line,
                          name,
                          cause);
  }
}

}  // namespace graftd::vizor
