#pragma once

#include "viz/ingest/document.hpp"
#include "viz/ingest/event.hpp"
#include "viz/ingest/hclog.hpp"

#include <boost/json/object.hpp>

#include <string>
#include <string_view>

// Converts the log lines of other programs into events.

namespace graftd::viz::ingest {

// Creates an event from a log line that is a JSON object. `line` is the parsed object and `text`
// its source, which serves as the message if the object has none. `document` supplies the node name
// and a default time. `hclog` reads the hclog fields, all of which are optional, and infers the
// node's Raft state.
StoredEvent event_from_json_line(const LogDocument& document,
                                 const boost::json::object& line,
                                 std::string_view text,
                                 HclogParser& hclog);

// Creates an event of type "log" from a log line that is not a JSON object. `document` supplies the
// node name and the time. The line is truncated to 64 KiB.
StoredEvent event_from_text_line(const LogDocument& document, std::string_view line);

// Serializes the common fields (node, type, term and so on) of an event that was derived from a log
// line. The JSON object is left open: the caller appends the type-specific details as the field
// "d", and the closing brace. Example:
// {"node":"a","type":"role.change","term":2,"inferred":{"role":"leader","term":2}
std::string format_envelope_json(const StoredEvent& event);

// Returns the JSON fields that a graftd event of the same type would have in its "d" object, for an
// event that was inferred from the log line `line`. Each field ends with a comma, as in
// `"to":"leader",`. Returns "" if the type has no such fields.
//
// Log lines have no log hashes, so an entry's hash is given as "index.term". By the Log Matching
// Property (thesis §3.5), that also identifies all entries before it.
std::string format_inferred_details(const StoredEvent& event, const boost::json::object& line);

}  // namespace graftd::viz::ingest
