#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Implements POST /api/explain, which analyzes log files uploaded from the web UI and returns their
// incident timeline. The uploads are not stored and do not enter the event log.

namespace graftd::viz::server {

// One file of a multipart/form-data upload.
struct UploadedFile {
  std::string name;        // The file name given by the client.
  std::string_view bytes;  // The content. Points into the request body.
};

// Returns the files in a multipart/form-data `body` (RFC 7578), skipping parts without a file name.
// `content_type` is the Content-Type header, which contains the boundary. Returns nullopt if the
// body has another type or is malformed. The results point into `body`.
std::optional<std::vector<UploadedFile>> parse_multipart_files(std::string_view content_type,
                                                               std::string_view body);

// The maximum number of events in the result of explain_files(). If the logs have more lines, only
// the newest of the Raft-related lines are included.
inline constexpr std::size_t explain_events_max = 200'000;

// Analyzes uploaded Raft logs and returns the response body of POST /api/explain, as
// newline-delimited JSON. The first line is a summary with the incident timeline in "story":
//   {"source":"3 files of etcd 3.4.23","story":...,"checks":[...],"lines":N,"unparsed":M,...}
// Each further line is one event in the journal's format. `now_us` supplies the year for timestamps
// that lack one. Can take seconds, so do not call it on the event loop. Throws std::runtime_error,
// with a message for the user, if no line is in a known log format.
std::string explain_files(const std::vector<UploadedFile>& files, std::int64_t now_us);

}  // namespace graftd::viz::server
