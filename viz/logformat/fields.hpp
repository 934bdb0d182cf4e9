#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

namespace graftd::viz::logformat {

// What a log line says with names: the fields of a JSON object, one level deep, or key=value. No
// tree is built, since few lines matter and few of their fields. Points into the line.
class Fields {
 public:
  // The next ones are left out.
  static constexpr std::size_t fields_max = 96;

  void clear();
  // `is_json_text`: between the quotes of a JSON string, so it may hold escapes.
  void add(std::string_view name, std::string_view value, bool is_escaped = false);

  // Empty when there is none. Valid until clear().
  std::string_view operator[](std::string_view name);
  bool has(std::string_view name) const;

  std::size_t size() const { return size_; }

  // Forgets all but the first so many.
  void truncate(std::size_t size) { size_ = size; }

 private:
  struct Field {
    std::string_view name;
    std::string_view value;
    bool is_escaped = false;
  };

  std::array<Field, fields_max> fields_;
  std::size_t size_ = 0;
  std::deque<std::string> unescaped_;
};

// Takes the object that `text` begins with from its front. False when it does not end: what came
// before the end is there, and `text` is empty.
bool consume_json_object(std::string_view& text, Fields& fields);

// `key=value key="quoted value" key=[a, b]` and nothing else, up to the end; else nothing is added.
bool parse_key_values(std::string_view text, Fields& fields);

}  // namespace graftd::viz::logformat
