#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/logformat/envelope.hpp"

namespace graftd::viz::explain {

// Parses one line of a graftd node's operator log. Adds the line's records and the node's key to
// `parsed`, and registers the nodes that the line mentions in `names`. Lines are recognized by
// their constant message (docs/reference/log-messages.md); other lines add no records.
void parse_graftd_line(logformat::Line& line, MemberNames& names, ParsedLine& parsed);

}  // namespace graftd::viz::explain
