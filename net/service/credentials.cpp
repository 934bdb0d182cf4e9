#include "net/service/credentials.hpp"

namespace graftd::service {

auth::Credentials credentials_of(const http::Request& request) {
  const std::string* authorization = request.header("authorization");
  return {request.remote,
          request.peer_identity,
          authorization == nullptr ? "" : *authorization,
          request.account,
          request.meter};
}

}  // namespace graftd::service
