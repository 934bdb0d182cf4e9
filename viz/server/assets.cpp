#include "viz/server/assets.hpp"

#include "core/entry.hpp"
#include "core/json_writer.hpp"
#include "viz/gzip.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <utility>

namespace graftd::viz::server {
namespace {

constexpr std::string_view content_security_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

constexpr std::size_t file_bytes_max = 16 << 20;

constexpr std::string_view placeholder_html =
    "<!doctype html><title>graftd vizor</title><p>This graftd was built without the web UI. The "
    "status is at <a href=\"/api/status\">/api/status</a>.";

struct AssetFile {
  std::string content_type;
  std::string etag;
  std::string bytes;
  bool compressed = false;
};

std::string guess_content_type(const std::filesystem::path& path) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 6> types = {{
      {".html", "text/html; charset=utf-8"},
      {".css", "text/css; charset=utf-8"},
      {".js", "text/javascript; charset=utf-8"},
      {".json", "application/json"},
      {".svg", "image/svg+xml"},
      {".png", "image/png"},
  }};
  const auto* type = std::find_if(types.begin(), types.end(), [&](const auto& entry) {
    return entry.first == path.extension().string();
  });
  return std::string(type == types.end() ? "text/plain; charset=utf-8" : type->second);
}

// Rejects paths that could escape the directory or name a hidden file.
bool is_safe_path(std::string_view path) {
  return path.find("..") == std::string_view::npos && path.find('%') == std::string_view::npos &&
         path.find('\\') == std::string_view::npos && path.find("/.") == std::string_view::npos;
}

std::optional<AssetFile> read_asset_file(const std::string& directory, std::string_view path) {
  if (!is_safe_path(path)) {
    return std::nullopt;
  }
  const std::filesystem::path file_path = directory + std::string(path);
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(file_path, ignored)) {
    return std::nullopt;
  }
  std::ifstream stream(file_path, std::ios::binary);
  AssetFile file{.content_type = guess_content_type(file_path)};
  file.bytes.assign(std::istreambuf_iterator<char>(stream), {});
  file.etag = "\"";
  append_hex(file.etag, digest_of(file.bytes).value);
  file.etag += '"';
  return file;
}

std::optional<AssetFile> find_embedded(std::string_view path) {
  for (const EmbeddedAsset& asset : embedded_assets()) {
    if (asset.path == path) {
      return AssetFile{.content_type = std::string(asset.content_type),
                       .etag = std::string(asset.etag),
                       .bytes = std::string(asset.gzip),
                       .compressed = true};
    }
  }
  if (path == "/index.html") {
    return AssetFile{.content_type = "text/html; charset=utf-8",
                     .etag = "\"0\"",
                     .bytes = std::string(placeholder_html)};
  }
  return std::nullopt;
}

// All browsers accept gzip. A client that does not announce it gets the file decompressed.
bool accepts_gzip(const http::Request& request) {
  const std::string* accept_encoding = request.header("accept-encoding");
  return accept_encoding != nullptr && accept_encoding->find("gzip") != std::string::npos;
}

void add_body(http::Response& response, const http::Request& request, AssetFile file) {
  response.headers.emplace_back("Content-Type", file.content_type);
  if (!file.compressed) {
    response.body = std::move(file.bytes);
  } else if (accepts_gzip(request)) {
    response.headers.emplace_back("Content-Encoding", "gzip");
    response.body = std::move(file.bytes);
  } else {
    response.body = gunzip(file.bytes, file_bytes_max).value_or("");
  }
}

// Cross-Origin-Opener-Policy is omitted on purpose. It makes the browser discard the renderer
// process that was waiting for the page and start another, which takes a third to a half of the
// time to first paint. Another site's window cannot affect the UI anyway: the UI handles no window
// messages and cannot be framed, and vizor accepts commands only from its own origin.
void add_security_headers(http::Response& response) {
  response.headers.emplace_back("Content-Security-Policy", content_security_policy);
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  response.headers.emplace_back("Referrer-Policy", "no-referrer");
  response.headers.emplace_back("Cross-Origin-Resource-Policy", "same-origin");
}

}  // namespace

Assets::Assets(std::string directory) : directory_(std::move(directory)) {}

http::Response Assets::serve(const http::Request& request) const {
  const std::string path = request.path == "/" ? "/index.html" : request.path;
  std::optional<AssetFile> file =
      directory_.empty() ? find_embedded(path) : read_asset_file(directory_, path);
  if (!file) {
    return http::json_error(404, "not_found", "no such path; the web UI is at /");
  }
  http::Response response;
  const std::string* if_none_match = request.header("if-none-match");
  const bool not_modified =
      if_none_match != nullptr && if_none_match->find(file->etag) != std::string::npos;
  response.status = not_modified ? 304 : 200;
  response.headers.emplace_back("ETag", file->etag);
  response.headers.emplace_back("Cache-Control", "no-cache");
  response.headers.emplace_back("Vary", "Accept-Encoding");
  if (!not_modified) {
    add_body(response, request, std::move(*file));
  }
  add_security_headers(response);
  return response;
}

}  // namespace graftd::viz::server
