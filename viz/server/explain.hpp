#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Logs that somebody dropped on the page are read here, and told as a story. Nothing of them is
// kept.

namespace graftd::viz::server {

struct UploadedFile {
  std::string name;
  std::string_view bytes;
};

// The files in a body of multipart/form-data (RFC 7578), as browsers and curl send them; fields
// without a file name are left out. Nothing when it is none.
std::optional<std::vector<UploadedFile>> parse_multipart_files(std::string_view content_type,
                                                               std::string_view body);

// Events that one answer holds; when the logs have more lines, only those that say something.
inline constexpr std::size_t explain_events_max = 200'000;

// {"source":"3 files of etcd 3.4.23","story":...,"lines":N,"unparsed":M,"checks":[...],...},
// and then the events as readers get them, one a line. Throws std::runtime_error, with a sentence,
// when no line is of a log that is known.
std::string explain_files(const std::vector<UploadedFile>& files, std::int64_t now_us);

}  // namespace graftd::viz::server
