#pragma once

namespace graftd::cli {
class Command;
}

namespace graftd::vizor {

// Adds `vizor explain`, which reports incidents, such as leader failures, from graftd's recorded
// events and from the logs of other programs that use Raft.
void add_explain_command(cli::Command& vizor);

}  // namespace graftd::vizor
