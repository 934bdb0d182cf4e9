#include "viz/keys/values/value.hpp"

#include "viz/keys/values/json.hpp"
#include "viz/keys/values/kubernetes.hpp"
#include "viz/keys/values/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <span>

namespace graftd::viz::values {
namespace {

using Lines = std::vector<std::string>;

// Works on the text of valid JSON, because parsing would round large numbers.
Lines indent_json(std::string_view json) {
  constexpr std::string_view blanks = " \t\r\n";
  constexpr std::size_t depth_max = 24;
  Lines lines(1);
  std::size_t depth = 0;
  const auto break_line = [&] { lines.emplace_back(2 * std::min(depth, depth_max), ' '); };
  for (std::size_t i = json.find_first_not_of(blanks);
       i < json.size() && lines.size() <= line_count_max;
       i = json.find_first_not_of(blanks, i + 1)) {
    const char c = json[i];
    const std::size_t next = json.find_first_not_of(blanks, i + 1);
    if (c == '"') {
      const std::size_t begin = i++;
      while (json[i] != '"') {
        i += json[i] == '\\' ? 2U : 1U;
      }
      lines.back() += json.substr(begin, i + 1 - begin);
    } else if ((c == '{' || c == '[') && (json[next] == '}' || json[next] == ']')) {
      lines.back() += {c, json[next]};
      i = next;
    } else if (c == '}' || c == ']') {
      --depth;
      break_line();
      lines.back() += c;
    } else {
      lines.back() += c == ':' ? ": " : std::string{c};
      if (c == '{' || c == '[' || c == ',') {
        depth += c == ',' ? 0 : 1;
        break_line();
      }
    }
  }
  return lines;
}

std::string unstructured_title(std::string_view value) {
  if (!encryption_prefix(value).empty()) {
    return "Encrypted by Kubernetes";
  }
  if (!is_plain_text(value)) {
    return "Binary";
  }
  return value.empty() ? "Empty" : "Text";
}

Description describe_one(std::string_view key, std::string_view value) {
  const std::optional<KubernetesObject> object = decode_object(value);
  Description result{.is_secret = (object && object->kind == "Secret") || key.contains("/secrets/"),
                     .is_being_deleted = object && object->is_being_deleted};
  if (std::optional<Lines> lines = object_lines(value)) {
    result.lines = *std::move(lines);
  } else if (object || BoundedJson(value).value().is_structured()) {
    result.title = "JSON";
    result.lines = indent_json(value);
  } else {
    result.title = unstructured_title(value);
    result.lines = value.empty() ? Lines() : to_lines(value);
  }
  if (object) {
    const std::string name =
        object->name_space.empty() ? object->name : object->name_space + "/" + object->name;
    result.title = fmt::format("{} {} ({})", object->kind, name, object->api_version);
    if (object->is_being_deleted) {
      result.title += ", being deleted";
    }
  }
  return result;
}

// Returns true if `lines` had to be shortened.
bool truncate(Lines& lines) {
  if (lines.size() <= line_count_max) {
    return false;
  }
  lines.resize(line_count_max);
  return true;
}

// Appends all lines of `a` and `b`, each with its sign, and the common ones only once.
void merge(std::span<const std::string> a, std::span<const std::string> b, Lines& merged) {
  constexpr std::size_t cells_max = 2'000'000;
  const std::size_t width = b.size() + 1;
  std::vector<std::uint16_t> common(a.size() * width <= cells_max ? (a.size() + 1) * width : 0);
  const auto length = [&](std::size_t i, std::size_t j) {
    return common.empty() ? 0 : common[i * width + j];
  };
  for (std::size_t i = common.empty() ? 0 : a.size(); i-- > 0;) {
    for (std::size_t j = b.size(); j-- > 0;) {
      common[i * width + j] = static_cast<std::uint16_t>(
          a[i] == b[j] ? length(i + 1, j + 1) + 1 : std::max(length(i + 1, j), length(i, j + 1)));
    }
  }
  for (std::size_t i = 0, j = 0; i < a.size() || j < b.size();) {
    if (i < a.size() && j < b.size() && a[i] == b[j]) {
      merged.push_back(" " + a[i++]);
      ++j;
    } else if (j == b.size() || (i < a.size() && length(i + 1, j) >= length(i, j + 1))) {
      merged.push_back("-" + a[i++]);
    } else {
      merged.push_back("+" + b[j++]);
    }
  }
}

Lines keep_changes_and_context(const Lines& merged) {
  constexpr std::size_t context = 2;
  std::vector<bool> is_kept(merged.size());
  std::size_t parent_indent = 0;  // A line is a parent of a later change if it has less than this.
  for (std::size_t i = merged.size(); i-- > 0;) {
    const std::size_t indent = merged[i].find_first_not_of(' ', 1);
    if (merged[i].front() != ' ') {
      for (std::size_t j = i - std::min(i, context); j <= i + context && j < merged.size(); ++j) {
        is_kept[j] = true;
      }
      if (indent != std::string::npos) {
        parent_indent = indent;
      }
    } else if (indent < parent_indent) {
      is_kept[i] = true;
      parent_indent = indent;
    }
  }
  Lines lines;
  for (std::size_t i = 0; i < merged.size(); ++i) {
    if (is_kept[i] || (i > 0 && is_kept[i - 1])) {
      lines.push_back(is_kept[i] ? merged[i] : " ...");
    }
  }
  return lines;
}

}  // namespace

Description describe(std::string_view key,
                     std::string_view value,
                     std::optional<std::string_view> before) {
  Description result = describe_one(key, value);
  result.is_truncated = truncate(result.lines);
  if (before) {
    Description old = describe_one(key, *before);
    result.is_truncated |= truncate(old.lines);
    result.lines = diff_lines(old.lines, result.lines);
    result.is_secret = result.is_secret || old.is_secret;
  }
  if (result.is_truncated) {
    result.lines.push_back(
        fmt::format(" ... only the first {} lines were decoded", line_count_max));
  }
  return result;
}

Lines diff_lines(const Lines& before, const Lines& after) {
  const auto [a, b] = std::ranges::mismatch(before, after);
  const auto [a_end, b_end] = std::mismatch(
      before.rbegin(), std::reverse_iterator(a), after.rbegin(), std::reverse_iterator(b));
  Lines merged;
  const auto add_common = [&](const std::string& line) { merged.push_back(" " + line); };
  std::for_each(before.begin(), a, add_common);
  merge({a, a_end.base()}, {b, b_end.base()}, merged);
  std::for_each(a_end.base(), before.end(), add_common);
  return keep_changes_and_context(merged);
}

}  // namespace graftd::viz::values
