#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace graftd::test {

// Returns a Lumberjack v2 window frame that announces `count` documents.
std::string beats_window(std::uint32_t count);
// Returns a Lumberjack v2 frame that carries one JSON document.
std::string beats_document(std::uint32_t sequence, std::string_view json);
// Returns a Lumberjack v2 frame that carries `frames` compressed with zlib.
std::string beats_compressed(std::string_view frames);
// Returns the Lumberjack v2 frame that acknowledges the documents up to `sequence`.
std::string beats_ack(std::uint32_t sequence);

}  // namespace graftd::test
