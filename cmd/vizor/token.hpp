#pragma once

namespace graftd {

class CliCommand;

// Adds `vizor token`, which creates, replaces or revokes a token and prints only its secret.
void add_token_command(CliCommand& vizor);

}  // namespace graftd
