#include "net/service/credentials.hpp"

namespace graftd::service {

auth::Credentials credentials_of(const http::Request& request) {
  const std::string* authorization = request.header("authorization");
  return {request.remote,
          request.peer_identity,
          authorization == nullptr ? "" : *authorization,
          request.account,
          request.meter,
          !request.peer_identity || !request.peer_identity->is_graftd_client};
}

}  // namespace graftd::service
