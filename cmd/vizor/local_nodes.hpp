#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace graftd {

// Whether a node of this user listens at `address` ("host:port") on this machine that was started
// to tell the vizor at `vizor_port`: as /proc has it, since what a stranger sends proves nothing.
bool tells_this_vizor(const std::string& address, std::uint16_t vizor_port);

struct ProcessWords {
  std::vector<std::string> command_line;
  std::vector<std::string> environment;  // "NAME=VALUE" each
  std::string directory;                 // in which it looks for the file of -config
};

bool is_told_of_vizor(const ProcessWords& process, std::uint16_t vizor_port);

}  // namespace graftd
