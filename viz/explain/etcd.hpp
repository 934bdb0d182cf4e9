#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/logformat/envelope.hpp"

#include <string_view>

namespace graftd::viz::explain {

// What a line of etcd 3.3 to 3.6 says. Nothing is added to `told` when it says nothing that matters
// here.
void parse_etcd_line(logformat::Line& line, MemberNames& names, ParsedLine& parsed);

// Its parts: raft's own lines, which are the same words in all forms, and those of the server and
// of its connections, in JSON and as text. False: the message is another one.
bool parse_etcd_raft_message(std::string_view message, MemberNames& names, ParsedLine& parsed);
bool parse_etcd_server_json(logformat::Line& line, MemberNames& names, ParsedLine& parsed);
bool parse_etcd_server_text(std::string_view message, MemberNames& names, ParsedLine& parsed);

// A connection that ended for this reason; `error` is what the program wrote.
void add_connection_loss(std::string_view peer,
                         std::string_view error,
                         MemberNames& names,
                         ParsedLine& parsed);
// Something took so long, and began so long before the line.
void add_duration_record(RecordKind kind,
                         MemberKey peer,
                         std::int64_t took_us,
                         std::int64_t before_line_us,
                         ParsedLine& parsed);
// A probe found nobody. It says so long after it looked.
void add_probe_failure(std::string_view peer,
                       std::string_view error,
                       MemberNames& names,
                       ParsedLine& parsed);
// The process ended by itself; these are its last words.
void add_fatal_error(std::string_view message, ParsedLine& parsed);

}  // namespace graftd::viz::explain
