#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

namespace graftd::viz::logformat {

// The named fields of one log line: the top-level members of a JSON object, or key=value pairs.
// Names and values are views into the line, which must outlive them. Nested objects and arrays stay
// unparsed text, and strings are unescaped only on access, because few lines and few of their
// fields are ever used.
class Fields {
 public:
  // Maximum number of fields. add() ignores further ones.
  static constexpr std::size_t fields_max = 96;

  // Removes all fields, which invalidates the unescaped values that operator[] has returned.
  void clear();
  // Appends a field without copying its name or value; does nothing if there are already fields_max
  // fields. Set `is_escaped` if `value` is the raw content of a JSON string, so that operator[]
  // unescapes it.
  void add(std::string_view name, std::string_view value, bool is_escaped = false);

  // Returns the unescaped value of the first field called `name`, or an empty view if there is
  // none. The view is valid until clear(). Not const, because the unescaped value is cached.
  std::string_view operator[](std::string_view name);
  // Returns true if there is a field called `name`, even if its value is empty.
  bool has(std::string_view name) const;

  std::size_t size() const { return size_; }

  // Removes all fields after the first `size`. Requires: `size` <= size().
  void truncate(std::size_t size) { size_ = size; }

 private:
  struct Field {
    std::string_view name;
    std::string_view value;
    bool is_escaped = false;
  };

  std::array<Field, fields_max> fields_;
  std::size_t size_ = 0;
  std::deque<std::string> unescaped_;  // Owns the values that operator[] has unescaped.
};

// Parses the JSON object at the start of `text`, appends its top-level members to `fields`, and
// advances `text` past the object. Returns false if the object is truncated or malformed; `fields`
// then keeps the members before the error, and `text` is empty. Requires: `text` begins with '{'.
bool consume_json_object(std::string_view& text, Fields& fields);

// Parses all of `text` as space-separated pairs, such as `a=value b="quoted value" c=[x, y]`, and
// appends them to `fields`. Returns false, and appends nothing, if `text` contains anything else.
bool parse_key_values(std::string_view text, Fields& fields);

}  // namespace graftd::viz::logformat
