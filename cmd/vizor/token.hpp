#pragma once

namespace graftd::cli {
class Command;
}

namespace graftd::vizor {

// Adds `vizor token`, which creates, replaces or revokes an access token for the web UI or for
// sending events. The command prints a new token once and stores only its hash in the token file.
void add_token_command(cli::Command& vizor);

}  // namespace graftd::vizor
