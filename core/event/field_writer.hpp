#pragma once

#include "core/event/event.hpp"
#include "core/json_writer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::event {

// How much of a text or a list is told.
struct TruncationLimits {
  std::size_t text_bytes_max = 1024;
  std::size_t value_bytes_max = 128;
  std::size_t items_max = 1024;
};

// Appends the fields of `body` as a JSON object. Returns whether anything but a value was
// shortened: of values `vlen` tells the length anyway.
bool append_body(const Body& body, const TruncationLimits& limits, std::string& out);

// Appends the fields of one object. Empty texts and absent values are left out.
class FieldWriter {
 public:
  FieldWriter(std::string& out, const TruncationLimits& limits) : out_(out), limits_(limits) {
    out_ += '{';
  }

  void end() { out_ += '}'; }

  bool truncated() const { return truncated_; }

  FieldWriter& text(std::string_view name, std::string_view value) {
    if (value.empty()) {
      return *this;
    }
    const std::string_view shown = truncate_utf8(value, limits_.text_bytes_max);
    write_key(name);
    append_ascii_json_string(out_, shown);
    if (shown.size() < value.size()) {
      truncated_ = true;
      write_key(name, "_len");
      append_number(out_, static_cast<std::uint64_t>(value.size()));
    }
    return *this;
  }

  // What a user stored: the first bytes, and how many there are.
  FieldWriter& value(std::string_view value, std::uint64_t bytes) {
    if (value.empty() && bytes == 0) {
      return *this;
    }
    write_key("val");
    append_ascii_json_string(out_, truncate_utf8(value, limits_.value_bytes_max));
    return number("vlen", std::max<std::uint64_t>(bytes, value.size()));
  }

  FieldWriter& number(std::string_view name, std::uint64_t value) {
    write_key(name);
    append_number(out_, value);
    return *this;
  }

  FieldWriter& signed_number(std::string_view name, std::int64_t value) {
    write_key(name);
    append_number(out_, value);
    return *this;
  }

  FieldWriter& real(std::string_view name, double value) {
    write_key(name);
    append_number(out_, value);
    return *this;
  }

  FieldWriter& flag(std::string_view name, bool value) {
    write_key(name);
    out_ += value ? "true" : "false";
    return *this;
  }

  FieldWriter& digest(std::string_view name, Digest value) {
    write_key(name);
    append_digest(value);
    return *this;
  }

  FieldWriter& index(std::string_view name, Index value) { return number(name, value.value); }

  FieldWriter& term(std::string_view name, Term value) { return number(name, value.value); }

  FieldWriter& node(std::string_view name, const NodeId& value) { return text(name, value.text); }

  // A message by its name: "node0.3.17".
  FieldWriter& message_id(std::string_view name, const NodeId& from, MessageId id) {
    write_key(name);
    append_ascii_json_string(out_, from.text);
    out_.back() = '.';
    append_number(out_, id.incarnation.value);
    out_ += '.';
    append_number(out_, id.number);
    out_ += '"';
    return *this;
  }

  FieldWriter& nodes(std::string_view name, const std::vector<NodeId>& values) {
    return list(name, values, [&](const NodeId& id) { append_truncated(id.text); });
  }

  FieldWriter& digests(std::string_view name, const std::vector<Digest>& values) {
    return list(name, values, [&](Digest value) { append_digest(value); });
  }

  // Of revisions, or what else has a number for its value.
  template <class Number>
  FieldWriter& numbers(std::string_view name, const std::vector<Number>& values) {
    return list(name, values, [&](Number number) { append_number(out_, number.value); });
  }

  // `append(item)` writes one element.
  template <class Items, class Append>
  FieldWriter& list(std::string_view name, const Items& items, Append append) {
    write_key(name);
    out_ += '[';
    const std::size_t written = std::min(items.size(), limits_.items_max);
    for (std::size_t i = 0; i < written; ++i) {
      if (i > 0) {
        out_ += ',';
      }
      append(items[i]);
    }
    out_ += ']';
    return mark_truncated(name, written, items.size());
  }

  // `write(fields)` fills in an object of its own.
  template <class Write>
  FieldWriter& object(std::string_view name, Write write) {
    write_key(name);
    nested(write);
    return *this;
  }

  template <class Write>
  void nested(Write write) {
    FieldWriter inner(out_, limits_);
    write(inner);
    inner.end();
    truncated_ = truncated_ || inner.truncated_;
  }

  // Names and values that the event brings itself.
  FieldWriter& pairs(std::string_view name,
                     const std::vector<std::pair<std::string, std::string>>& pairs) {
    if (pairs.empty()) {
      return *this;
    }
    const std::size_t written = std::min(pairs.size(), limits_.items_max);
    object(name, [&](FieldWriter& fields) {
      for (std::size_t i = 0; i < written; ++i) {
        fields.pair(pairs[i].first, pairs[i].second);
      }
    });
    return mark_truncated(name, written, pairs.size());
  }

  FieldWriter& pair(std::string_view name, std::string_view value) {
    write_separator();
    append_truncated(name);
    out_ += ':';
    append_truncated(value);
    return *this;
  }

 private:
  void write_separator() {
    if (!first_) {
      out_ += ',';
    }
    first_ = false;
  }

  void write_key(std::string_view name, std::string_view suffix = {}) {
    write_separator();
    out_ += '"';
    out_ += name;
    out_ += suffix;
    out_ += "\":";
  }

  void append_digest(Digest value) {
    out_ += '"';
    append_hex(out_, value.value);
    out_ += '"';
  }

  void append_truncated(std::string_view text) {
    const std::string_view shown = truncate_utf8(text, limits_.text_bytes_max);
    truncated_ = truncated_ || shown.size() < text.size();
    append_ascii_json_string(out_, shown);
  }

  FieldWriter& mark_truncated(std::string_view name, std::size_t written, std::size_t total) {
    if (written == total) {
      return *this;
    }
    truncated_ = true;
    write_key(name, "_n");
    append_number(out_, static_cast<std::uint64_t>(total));
    return *this;
  }

  std::string& out_;
  const TruncationLimits& limits_;
  bool first_ = true;
  bool truncated_ = false;
};

}  // namespace graftd::event
