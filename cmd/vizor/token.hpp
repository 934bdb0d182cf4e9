#pragma once

namespace graftd::cli {
class Command;
}

namespace graftd::vizor {

// Adds `vizor token`, which creates, replaces or revokes a token and prints only its secret.
void add_token_command(cli::Command& vizor);

}  // namespace graftd::vizor
