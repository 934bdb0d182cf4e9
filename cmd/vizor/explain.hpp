#pragma once

namespace graftd {

class CliCommand;

// Adds `vizor explain`, which reports incidents from recorded events and from the logs of other
// programs that use Raft.
void add_explain_command(CliCommand& vizor);

}  // namespace graftd
