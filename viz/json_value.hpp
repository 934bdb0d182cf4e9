#pragma once

#include "net/encoding/json_value.hpp"

// vizor is graftd's observability server and log analyzer. It receives the events of graftd nodes
// and the logs of other Raft systems, checks them against Raft's invariants, and presents them in a
// web UI. The code is split into these modules:
//
//   sources/    collects input from files and Docker
//   ingest/     parses request bodies and lines into events
//   logformat/  splits log lines and parses their envelopes, fields and times
//   explain/    analyzes the logs of etcd, hashicorp/raft and graftd
//   eventlog/   orders and stores events, and tracks the state of the cluster
//   check/      checks safety invariants and linearizability
//   timeline/   groups events into incidents and describes them in English
//   sim/        simulates the cluster of the lessons
//   server/     serves the HTTP API and the web UI (ui/)
//
// The files directly in viz/ are shared by these modules: event.hpp (graftd's events), gzip.hpp
// (decompression), scanner.hpp (parsing of log messages), log_notice.hpp (vizor's own log) and this
// file. The parsers among them accept untrusted input and report malformed data through their
// return values.
//
// Nearly all of these modules read JSON, so they use the helpers without a qualifier.

namespace graftd::viz {

using net::find_array;
using net::find_field;
using net::find_object;
using net::find_path;
using net::get_bool;
using net::get_string;
using net::get_uint;
using net::json_depth_max;
using net::parse_json;
using net::scalar_to_string;
using net::string_or_null;
using net::string_value;
using net::to_json_array;

}  // namespace graftd::viz
