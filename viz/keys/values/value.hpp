#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Makes stored values legible, for the command line and for the web UI.
//
//   value.hpp       describes any value, and compares two of them
//   kubernetes.hpp  decodes Kubernetes' objects, with the field names in schema.hpp
//   json.hpp        parses JSON in bounded memory
//   text.hpp        splits text into lines, and dumps other bytes
//
// The results can contain any bytes of the input, so the caller must escape them.

namespace graftd::viz::values {

// A value in a form that a person can read.
struct Description {
  std::string title{};  // What the value is, such as "JSON" or "Pod default/web (v1)".
  std::vector<std::string> lines{};
  bool is_secret = false;  // It is a Kubernetes Secret, by its kind or else by its key.
  bool is_being_deleted = false;
  bool is_truncated = false;  // The value has too many lines to show or to compare.
};

// Describes `value`. With `before`, the lines are the diff_lines() from that value. The last
// line says so if a value has too many lines to show or to compare.
Description describe(std::string_view key,
                     std::string_view value,
                     std::optional<std::string_view> before = std::nullopt);

// Returns the lines that differ, with some context and the less indented lines that they belong to.
// Each begins with "+", "-" or a space. The changes are minimal (a longest common subsequence)
// unless the changed part is very long.
std::vector<std::string> diff_lines(const std::vector<std::string>& before,
                                    const std::vector<std::string>& after);

}  // namespace graftd::viz::values
