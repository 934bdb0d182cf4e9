#pragma once

#include "viz/ingest/event.hpp"

#include <boost/json/object.hpp>

#include <optional>
#include <string_view>

namespace graftd::viz::ingest {

inline constexpr std::size_t node_name_bytes_max = 128;

// Whether an object is an event of the stream, whatever its version.
bool is_native_event(const boost::json::object& object);

// `line` is the text that `object` was read from; it is kept as it is. Nothing when the envelope
// is broken. A type that is not known, or of a newer version, is an event all the same.
std::optional<StoredEvent> parse_native_event(const boost::json::object& object,
                                              std::string_view line);

// The same from text; for tools and tests.
std::optional<StoredEvent> parse_event_line(std::string_view line);

// The strings of an array of strings; others are left out.
std::vector<std::string> get_names(const boost::json::object& object, std::string_view name);

}  // namespace graftd::viz::ingest
