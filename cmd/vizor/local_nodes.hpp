#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::vizor {

// Whether a node of this user listens at `address` ("host:port") on this machine that was started
// to tell the vizor at `vizor_port`: as /proc has it, since what a stranger sends proves nothing.
bool reports_to_this_vizor(const std::string& address, std::uint16_t vizor_port);

struct ProcessInfo {
  std::vector<std::string> command_line;
  std::vector<std::string> environment;  // "NAME=VALUE" each
  std::string working_directory;         // in which it looks for the file of -config
};

bool is_configured_for_vizor(const ProcessInfo& process, std::uint16_t vizor_port);

}  // namespace graftd::vizor
