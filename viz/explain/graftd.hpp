#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/logformat/envelope.hpp"

namespace graftd::viz::foreign {

// Adds the facts in one line of a node's log to `told`. Lines are recognized by their constant
// message (docs/reference/log-messages.md); other lines add nothing.
void read_graftd(Line& line, Names& names, Told& told);

}  // namespace graftd::viz::foreign
