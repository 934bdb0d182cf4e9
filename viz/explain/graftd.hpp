#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/logformat/envelope.hpp"

namespace graftd::viz::explain {

// Adds the facts in one line of a node's log to `told`. Lines are recognized by their constant
// message (docs/reference/log-messages.md); other lines add nothing.
void parse_graftd_line(logformat::Line& line, MemberNames& names, ParsedLine& parsed);

}  // namespace graftd::viz::explain
