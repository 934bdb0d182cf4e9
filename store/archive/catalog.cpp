#include "store/archive/catalog.hpp"

#include "core/text/number.hpp"
#include "core/time/time_format.hpp"
#include "core/time/timestamp.hpp"

#include <boost/algorithm/string/split.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <map>
#include <tuple>

namespace graftd::store::archive {
namespace {

constexpr std::size_t counter_digits = 6;
constexpr std::size_t id_digits = 8;

// Returns the number at the beginning of `text`, or 0.
std::uint64_t leading_number(std::string_view text) {
  return take_number<std::uint64_t>(text).value_or(0);
}

void add_generation(const std::filesystem::path& directory, std::vector<ArchiveFile>& files) {
  const std::string generation = directory.filename();
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    if (std::optional<ArchiveFile> file = parse_file_name(generation, entry.path().filename())) {
      files.push_back(*std::move(file));
    }
  }
  if (error && error != std::errc::no_such_file_or_directory) {  // Retention has just removed it.
    throw std::filesystem::filesystem_error("", directory, error);
  }
}

// A copy can hold several archives, if an archiver has started over in an empty directory.
std::vector<ArchiveFile> list_once(const std::string& directory) {
  std::vector<ArchiveFile> files;
  try {
    const std::filesystem::path root = std::filesystem::canonical(directory);
    if (is_generation_name(root.filename().string())) {
      add_generation(root, files);
    }
    for (const auto& entry : std::filesystem::directory_iterator(root)) {
      if (is_generation_name(entry.path().filename().string())) {
        add_generation(entry.path(), files);
      }
    }
  } catch (const std::filesystem::filesystem_error& error) {
    throw ArchiveError(
        fmt::format("cannot read {}: {}", error.path1().string(), error.code().message()));
  }
  std::map<std::string, WallInstant, std::less<>> ends;
  for (const ArchiveFile& file : files) {
    WallInstant& end = ends[std::string(file.archive_id())];
    end = std::max(end, file.time);
  }
  std::ranges::sort(files, {}, [&](const ArchiveFile& file) {
    return std::tuple(ends.find(file.archive_id())->second,
                      std::string_view(file.generation),
                      file.number,
                      file.time);
  });
  return files;
}

// A file, and its place in a span.
struct Link {
  const ArchiveFile* file = nullptr;
  const Link* previous = nullptr;
  // Span::front() and Span::back() of the span that ends with `file`.
  const ArchiveFile* front = file;
  const ArchiveFile* back = file;
  bool is_continued = false;
};

// The archiver publishes a base only after the segments have reached its revision.
bool continues(const ArchiveFile& file, const Link& link) {
  if (file.is_base) {
    return link.front->from <= file.to && file.to <= link.back->to;
  }
  return file.from == link.back->to && (link.back->is_base || link.back->time <= file.time);
}

// Returns the link that `file` continues, among those with the preceding number, or nullptr. Only
// their times distinguish branches that are at the same revision.
Link* find_predecessor(std::deque<Link>& links, const ArchiveFile& file) {
  const auto rank = [&](const Link& link) {
    return std::pair(link.is_continued, std::chrono::abs(file.time - link.file->time));
  };
  const auto nearest = std::find_if(links.rbegin(), links.rend(), [&](const Link& link) {
    return link.file->number != file.number;
  });
  Link* best = nullptr;
  for (auto link = nearest; link != links.rend(); ++link) {
    if (link->file->generation != file.generation || link->file->number != nearest->file->number) {
      break;
    }
    if (continues(file, *link) && (best == nullptr || rank(*link) < rank(*best))) {
      best = &*link;
    }
  }
  return best;
}

bool has_repeated_numbers(std::span<const ArchiveFile> files) {
  const auto repeats = [](const ArchiveFile& previous, const ArchiveFile& file) {
    return previous.archive_id() == file.archive_id() && file.number <= previous.number;
  };
  return std::adjacent_find(files.begin(), files.end(), repeats) != files.end();
}

Span span_ending_with(const Link& last) {
  Span span;
  for (const Link* link = &last; link != nullptr; link = link->previous) {
    (link->file->is_base ? span.bases : span.segments).push_back(link->file);
  }
  std::ranges::reverse(span.bases);
  std::ranges::reverse(span.segments);
  return span;
}

}  // namespace

// The time is in ISO 8601's basic format, because some file systems do not allow colons.
std::string ArchiveFile::name() const {
  std::string basic_time = format_rfc3339_us(time);
  std::erase_if(basic_time, [](char c) { return c == '-' || c == ':'; });
  return fmt::format("{}/{:010}-{}-{}-{}.{}",
                     generation,
                     number,
                     basic_time,
                     from.value,
                     to.value,
                     is_base ? "db" : "segment");
}

std::string_view ArchiveFile::archive_id() const {
  return std::string_view(generation).substr(std::min(generation.size(), counter_digits + 1));
}

bool is_generation_name(std::string_view name) {
  return name.size() == counter_digits + 1 + id_digits &&
         name.find_first_not_of("0123456789") == counter_digits && name[counter_digits] == '-' &&
         name.find_first_not_of("0123456789abcdef", counter_digits + 1) == std::string_view::npos;
}

std::string next_generation(const std::string& previous, std::uint64_t random) {
  return previous.empty()
             ? fmt::format("000001-{:08x}", random >> 32U)
             : fmt::format(
                   "{:06}{}", leading_number(previous) + 1, previous.substr(counter_digits));
}

std::optional<ArchiveFile> parse_file_name(const std::string& generation, const std::string& name) {
  std::vector<std::string> parts;
  boost::split(parts, name, [](char c) { return c == '-'; });
  if (parts.size() != 4 || parts[1].size() < 15 || !is_generation_name(generation)) {
    return std::nullopt;
  }
  const std::optional<std::int64_t> time_ns =
      parse_timestamp(parts[1].insert(13, ":").insert(11, ":").insert(6, "-").insert(4, "-"));
  const ArchiveFile file{.generation = generation,
                         .number = leading_number(parts[0]),
                         .is_base = name.ends_with(".db"),
                         .from = {leading_number(parts[2])},
                         .to = {leading_number(parts[3])},
                         .time = WallInstant(Duration(time_ns.value_or(0) / 1000))};
  const bool is_valid = Revision{} < file.from && file.from <= file.to &&
                        file.to.value < json_safe_limit && file.name() == generation + "/" + name;
  return is_valid ? std::optional(file) : std::nullopt;
}

// A listing may miss a file that is created meanwhile, and yet contain a later one.
std::vector<ArchiveFile> list_files(const std::string& directory) {
  std::vector<ArchiveFile> files = list_once(directory);
  if (files.empty() || files.back().number - files.front().number + 1 == files.size()) {
    return files;
  }
  const ArchiveFile newest = files.back();
  files = list_once(directory);
  std::erase_if(files, [&](const ArchiveFile& file) {
    return file.archive_id() == newest.archive_id() && file.number > newest.number &&
           file.generation >= newest.generation;
  });
  return files;
}

WallInstant Span::first_time() const {
  const WallInstant time = std::min(bases.front()->time, back().time);
  return first_revision() <= front().to ? std::min(time, front().time) : time;
}

Revision Span::changes_after() const {
  return bases.empty() ? front().from : std::min(first_revision(), front().from);
}

bool are_branches(const Span& a, const Span& b) {
  return a.front().archive_id() == b.front().archive_id() && a.front().number <= b.back().number &&
         b.front().number <= a.back().number;
}

std::vector<Span> find_spans(std::span<const ArchiveFile> files) {
  std::deque<Link> links;
  for (const ArchiveFile& file : files) {
    Link link{.file = &file};
    if (Link* previous = find_predecessor(links, file)) {
      previous->is_continued = true;
      link.previous = previous;
      if (file.is_base || !previous->front->is_base) {
        link.front = previous->front;
      }
      if (file.is_base && !previous->back->is_base) {
        link.back = previous->back;
      }
    }
    links.push_back(link);
  }
  std::vector<Span> spans;
  for (const Link& link : links) {
    if (!link.is_continued) {
      spans.push_back(span_ending_with(link));
    }
  }
  // An abandoned branch can have higher numbers and later generations than the current one.
  if (has_repeated_numbers(files)) {
    std::ranges::stable_sort(spans, {}, [](const Span& span) { return span.back().time; });
  }
  return spans;
}

}  // namespace graftd::store::archive
