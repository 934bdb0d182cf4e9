#pragma once

#include "viz/ingest/document.hpp"
#include "viz/ingest/event.hpp"
#include "viz/ingest/hclog.hpp"

#include <boost/json/object.hpp>

#include <string>
#include <string_view>

namespace graftd::viz::ingest {

// An event for a structured log line: hclog's keys, all optional, or any other object.
StoredEvent event_from_json_line(const LogDocument& document,
                                 const boost::json::object& line,
                                 std::string_view text,
                                 HclogParser& hclog);

// An event for a line that is no JSON.
StoredEvent event_from_text_line(const LogDocument& document, std::string_view line);

// An event that was made of a log line, as readers get it, up to its details:
// {"node":"a","type":"role.change","term":2,"inferred":{"role":"leader","term":2}
std::string format_envelope_json(const StoredEvent& event);

// "to":"leader", and a comma: what an event of its type tells where a node tells it itself. `line`
// is what it was made of. Entries have no hashes there; index and term stand for them, which name
// one log by the Log Matching Property (§3.5).
std::string format_inferred_details(const StoredEvent& event, const boost::json::object& line);

}  // namespace graftd::viz::ingest
