#pragma once

#include "viz/logformat/envelope.hpp"

#include <string_view>

namespace graftd::viz::logformat {

// A JSON object whose fields are in `line` already. False when it is none of a log that is known.
bool parse_json_format(Line& line);

// What follows the time of a line of text. False when the time is not the line's own, but that of
// something around it.
bool parse_text_format(std::string_view text, Line& line);

// "raft2026/12/18 21:18:09 INFO: ..."
bool parse_raft_format(std::string_view text, Line& line);

// "agent.server.raft: election won: term=2 tally=2", behind the time and the level.
void parse_hclog_format(std::string_view text, Line& line);

// "rafthttp: peer 8364ea7a5a9e6c77 became active", where only that is left.
void parse_bare_format(std::string_view text, Line& line);

// Where one of these forms may begin in `text`, behind a few other words; npos for nowhere.
std::size_t find_format_start(std::string_view text);

}  // namespace graftd::viz::logformat
