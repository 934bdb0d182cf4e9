#include "viz/server/assets.hpp"

#include "core/cluster/entry.hpp"
#include "core/text/json_writer.hpp"
#include "store/files/read_file.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <optional>
#include <utility>

namespace graftd::viz::server {
namespace {

constexpr std::string_view content_security_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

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
  return !path.contains("..") && !path.contains('%') && !path.contains('\\') &&
         !path.contains("/.");
}

std::optional<std::string> read_asset_file(const std::string& directory, std::string_view path) {
  if (!is_safe_path(path)) {
    return std::nullopt;
  }
  const std::filesystem::path file_path = directory + std::string(path);
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(file_path, ignored)) {
    return std::nullopt;
  }
  constexpr std::size_t asset_bytes_max = 64 << 20;
  auto bytes = store::read_file(file_path, asset_bytes_max);
  return bytes ? std::optional(*std::move(bytes)) : std::nullopt;
}

std::optional<std::string> find_embedded(std::string_view path) {
  for (const EmbeddedAsset& asset : embedded_assets()) {
    if (asset.path == path) {
      return std::string(asset.content);
    }
  }
  return std::nullopt;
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

Assets::Assets(std::string directory, std::string index)
    : directory_(std::move(directory)), index_(std::move(index)) {}

http::Response Assets::serve(const http::Request& request) const {
  const std::string path = request.path == "/" ? index_ : request.path;
  std::optional<std::string> file =
      directory_.empty() ? find_embedded(path) : read_asset_file(directory_, path);
  if (!file) {
    return http::json_error(404, "not_found", "no such path; the web UI is at /");
  }
  std::string etag = "\"";
  append_hex(etag, digest_of(*file).value);
  etag += '"';
  http::Response response;
  const std::string* if_none_match = request.header("if-none-match");
  const bool not_modified = if_none_match != nullptr && if_none_match->contains(etag);
  response.status = not_modified ? 304 : 200;
  response.headers.emplace_back("ETag", etag);
  response.headers.emplace_back("Cache-Control", "no-cache");
  if (!not_modified) {
    response.headers.emplace_back("Content-Type", guess_content_type(path));
    response.body = *std::move(file);
  }
  add_security_headers(response);
  return response;
}

}  // namespace graftd::viz::server
