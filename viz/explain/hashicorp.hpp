#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/logformat/envelope.hpp"

namespace graftd::viz::explain {

// What a line of hashicorp/raft, or of Consul, Nomad or Vault around it, says.
void parse_hashicorp_line(logformat::Line& line, MemberNames& names, ParsedLine& parsed);

}  // namespace graftd::viz::explain
