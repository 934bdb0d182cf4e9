#include "net/rest/backup.hpp"

#include "net/service/backup.hpp"

#include <utility>

namespace graftd::rest {

ParseResult parse_backup(const RouteRequest& /*request*/) { return kv::StatusRequest{}; }

void handle_backup(const RouteContext& route,
                   const NodeInfo& node,
                   const service::SubmitFunction& submit,
                   const http::Responder& respond) {
  const auto backup =
      std::make_shared<service::BackupStream>(submit, node.time.time_since_epoch().count());
  backup->start([backup, route, node, respond](const service::BackupStream::Result& started) {
    if (!started) {
      return respond(render_response(route, started.error(), node));
    }
    http::Response response;
    response.route = route.id;
    response.headers.emplace_back("Content-Type", "application/octet-stream");
    response.headers.emplace_back("X-Graftd-Revision", std::to_string(backup->revision().value));
    response.next_chunk = [backup](const http::ChunkWriter& write_chunk) {
      backup->next_chunk([write_chunk](std::expected<http::Chunk, std::string> chunk) {
        // On failure, dropping `write_chunk` closes the connection, so the client cannot mistake a
        // partial backup for a complete one.
        if (chunk) {
          write_chunk(*std::move(chunk));
        }
      });
    };
    respond(std::move(response));
  });
}

}  // namespace graftd::rest
