#pragma once

#include "core/kv/request.hpp"
#include "net/api/route_request.hpp"
#include "net/api/routes.hpp"
#include "net/http/message.hpp"

namespace graftd {

// {"if":[{"key":"a","revision":7}],"then":[{"put":"a","value":"x"}],"else":[{"get":"a"}]}
// (docs/reference/http-api.md#transactions)
Reading read_transaction(const Asked& asked);

// What came of a transaction, of a write with a condition, or of erasing many keys.
HttpResponse render_decided(const ApiTopic& topic, const Decided& decided);
HttpResponse render_listed(const ApiTopic& topic, Listed listed);

// As a header: what If-Match takes.
std::string etag_of(Revision revision);

}  // namespace graftd
