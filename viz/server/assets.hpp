#pragma once

#include "net/http/message.hpp"

#include <span>
#include <string>
#include <string_view>

namespace graftd::viz::server {

// The files of the page. With a directory they are read from it at each request, for developing;
// else they are those that were compiled in.
class Assets {
 public:
  explicit Assets(std::string directory = {});

  // 200, 304 or 404, with the headers that keep hostile text in the page harmless.
  http::Response serve(const http::Request& request) const;

 private:
  std::string directory_;
};

// A file of the page, compiled in. cmake/embed_ui.cmake makes the list out of viz/ui.
struct EmbeddedAsset {
  std::string_view path;  // "/app.js"
  std::string_view content_type;
  std::string_view etag;  // with its quotes; of the content
  std::string_view gzip;  // the bytes, compressed
};

std::span<const EmbeddedAsset> embedded_assets();

}  // namespace graftd::viz::server
