#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/logformat/envelope.hpp"

#include <string_view>

// Parsers for etcd's log lines. etcd_raft.cpp handles the messages of the Raft library, and
// etcd_json.cpp and etcd_text.cpp handle those of the server.

namespace graftd::viz::explain {

// Parses one log line of etcd 3.3 to 3.6, in JSON or text format. Adds the line's records and any
// details about the logging member to `parsed`, and registers the members that the line mentions in
// `names`. Irrelevant lines add no records.
void parse_etcd_line(logformat::Line& line, MemberNames& names, ParsedLine& parsed);

// Parses a message of the etcd-io/raft library, whose wording is the same in all of etcd's log
// formats, into `parsed`, and registers the members that it mentions in `names`. Returns false if
// `message` is not a known message of that library.
bool parse_etcd_raft_message(std::string_view message, MemberNames& names, ParsedLine& parsed);
// Parses a JSON (zap) log line of the etcd server or its peer transport into `parsed`, and
// registers the members that it mentions in `names`. Returns false if the message is not a known
// one; an unknown message at level fatal or panic still adds an `exited` record.
bool parse_etcd_server_json(logformat::Line& line, MemberNames& names, ParsedLine& parsed);
// Parses a text (capnslog) message of the etcd server or its peer transport into `parsed`, and
// registers the members that it mentions in `names`. `message` excludes the time, level and
// package. Returns false if the message is not a known one.
bool parse_etcd_server_text(std::string_view message, MemberNames& names, ParsedLine& parsed);

// Adds a `connection_lost` record to `parsed` for the member with the ID `peer`. The Go error text
// `error` determines the cause. For a stream timeout, the loss is dated 5 s (etcd's timeout) before
// the line. Adds nothing if `peer` is empty or the error is unrecognized. Write timeouts and
// rejections of a removed member are also ignored.
void add_connection_loss(std::string_view peer,
                         std::string_view error,
                         MemberNames& names,
                         ParsedLine& parsed);
// Adds a record of `kind` to `parsed` with the duration `took_us` in arg1, for an event that began
// `before_line_us` microseconds before the line was written. `peer` is the other member involved,
// or 0. Adds nothing unless `took_us` is positive.
void add_duration_record(RecordKind kind,
                         MemberKey peer,
                         std::int64_t took_us,
                         std::int64_t before_line_us,
                         ParsedLine& parsed);
// Adds a `probe_failed` record to `parsed` for the member with the ID `peer` if the Go error text
// `error` reports a refused connection. Other errors add nothing.
void add_probe_failure(std::string_view peer,
                       std::string_view error,
                       MemberNames& names,
                       ParsedLine& parsed);
// Adds an `exited` record with the reason `failed` to `parsed`. `message` is the process's fatal
// error message and becomes the record's text, without a final question such as "Was the raft log
// corrupted, truncated, or lost?".
void add_fatal_error(std::string_view message, ParsedLine& parsed);

}  // namespace graftd::viz::explain
