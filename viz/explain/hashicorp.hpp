#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/logformat/envelope.hpp"

namespace graftd::viz::explain {

// Parses one log line of the hashicorp/raft library or of Consul, Nomad or Vault, which embed it.
// Adds the line's records to `parsed`, with `needs_inference` set so that HashicorpInference
// processes them, and registers the servers that the line mentions in `names`. Irrelevant lines add
// no records. If the message has the wording used before 2020, also modifies `line` to have the
// current message and fields.
void parse_hashicorp_line(logformat::Line& line, MemberNames& names, ParsedLine& parsed);

}  // namespace graftd::viz::explain
