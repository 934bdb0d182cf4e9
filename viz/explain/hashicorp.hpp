#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/logformat/envelope.hpp"

namespace graftd::viz::foreign {

// What a line of hashicorp/raft, or of Consul, Nomad or Vault around it, says.
void read_hashicorp(Line& line, Names& names, Told& told);

}  // namespace graftd::viz::foreign
