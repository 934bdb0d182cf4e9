#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/logformat/envelope.hpp"

#include <string_view>

namespace graftd::viz::foreign {

// What a line of hashicorp/raft, or of Consul, Nomad or Vault around it, says.
void read_hashicorp(Line& line, Names& names, Told& told);

// Before 2020 the same was told in prose: "Heartbeat timeout from "A" reached, starting election".
// Makes of it the message and the fields of today.
void modernise(Line& line);

// A server by its id, its address, or both: "{Voter ID ADDRESS}" and what other versions write.
Key server_in(std::string_view text, Names& names);

}  // namespace graftd::viz::foreign
