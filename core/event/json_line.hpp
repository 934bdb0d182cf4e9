#pragma once

#include "core/event/event.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace graftd::event {

// A line of the event stream is shorter than this, its newline included: Docker cuts longer ones.
inline constexpr std::size_t line_bytes_max = 16384;

// Appends one line of the event stream, newline included. `run` is the id of the cluster's life.
// Only printable ASCII. Values are cut to 128 bytes and `vlen` tells their length; when the line
// would get too long, texts and lists are shortened further: the line then says "cut":true, and
// beside a shortened field stands its full length (`msg_len`) or count (`entries_n`).
void append_json_line(const Event& event, const std::string& cluster_id, std::string& out);

// What stands before the details of an event. Not only nodes tell events: clients, faults and vizor
// do too, and leave out what they do not have.
struct Header {
  std::optional<std::string_view> cluster_id;
  std::string_view node;
  std::uint64_t incarnation = 1;
  std::optional<std::uint64_t> seq;
  std::optional<Hlc> hlc;
  std::optional<std::int64_t> wall_us;
  std::optional<std::int64_t> mono_us;
  std::string_view type;
  std::optional<std::uint64_t> term;
  std::uint64_t cause = 0;  // 0: none
  std::string_view module;
  std::string_view file;  // empty: not told
  int line = 0;
  std::string_view level;
};

// {"v":1, ... ,"d": of which the details and the end are to follow. Names are cut to 128 bytes.
void append_header(std::string& out, const Header& header);

// The events op.invoke and op.return: an operation as its client sees it.

// Which event of which client, and when. `clock` names what `mono_us` is read from.
struct ClientHeader {
  std::string_view cluster_id;
  std::string_view client;
  std::uint64_t incarnation = 1;
  std::uint64_t seq = 0;
  std::int64_t wall_us = 0;
  std::int64_t mono_us = 0;
  std::string_view clock;
};

struct ClientInvoke {
  std::string_view op;    // names it among those of its client
  std::string_view kind;  // put, del, get
  std::string_view key;
  std::optional<std::string_view> value;
};

struct ClientReturn {
  std::string_view op;
  std::string_view status;  // ok, missing, refused, unknown
  std::optional<std::string_view> value;
};

// Appends one line with its end.
void append_client_event(std::string& out, const ClientHeader& header, const ClientInvoke& invoke);
void append_client_event(std::string& out, const ClientHeader& header, const ClientReturn& result);

}  // namespace graftd::event
