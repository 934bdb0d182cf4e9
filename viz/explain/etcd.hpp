#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/logformat/envelope.hpp"

#include <string_view>

namespace graftd::viz::foreign {

// What a line of etcd 3.3 to 3.6 says. Nothing is added to `told` when it says nothing that matters
// here.
void read_etcd(Line& line, Names& names, Told& told);

// Its parts: raft's own lines, which are the same words in all forms, and those of the server and
// of its connections, in JSON and as text. False: the message is another one.
bool read_raft_message(std::string_view message, Names& names, Told& told);
bool read_server_fields(Line& line, Names& names, Told& told);
bool read_server_text(std::string_view message, Names& names, Told& told);

// A connection that ended for this reason; `error` is what the program wrote.
void add_loss(std::string_view peer, std::string_view error, Names& names, Told& told);
// Something took so long, and began so long before the line.
void add_slow(What what, Key other, std::int64_t took_us, std::int64_t began_us, Told& told);
// A probe found nobody. It says so long after it looked.
void add_probe(std::string_view peer, std::string_view error, Names& names, Told& told);
// The process ended by itself; these are its last words.
void add_failure(std::string_view words, Told& told);

}  // namespace graftd::viz::foreign
