#include "core/replica/request_traits.hpp"

#include "core/overloaded.hpp"

namespace graftd {

std::optional<SessionKey> session_of(const Request& request) {
  return std::visit(overloaded{
                        [](const PutRequest& it) { return it.session; },
                        [](const DeleteRequest& it) { return it.session; },
                        [](const TransactionRequest& it) { return it.session; },
                        [](const auto&) { return std::optional<SessionKey>(); },
                    },
                    request);
}

bool is_retryable(const Request& request) {
  return changes_nothing(request) || session_of(request).has_value() ||
         std::holds_alternative<RemoveRequest>(request) ||
         std::holds_alternative<PromoteRequest>(request) ||
         std::holds_alternative<JoinRequest>(request);
}

bool is_write(const Request& request) {
  return std::holds_alternative<PutRequest>(request) ||
         std::holds_alternative<DeleteRequest>(request) ||
         std::holds_alternative<TransactionRequest>(request);
}

bool changes_nothing(const Request& request) {
  return std::holds_alternative<GetRequest>(request) ||
         std::holds_alternative<ListRequest>(request) ||
         std::holds_alternative<WatchRequest>(request) ||
         std::holds_alternative<RenewRequest>(request) ||
         std::holds_alternative<LeasesRequest>(request) ||
         std::holds_alternative<MembersRequest>(request) ||
         std::holds_alternative<StatusRequest>(request);
}

bool is_local_read(const Request& request) {
  const auto* get = std::get_if<GetRequest>(&request);
  const auto* list = std::get_if<ListRequest>(&request);
  const auto* leases = std::get_if<LeasesRequest>(&request);
  return (get != nullptr && get->level == ReadLevel::local) ||
         (list != nullptr && list->level == ReadLevel::local) ||
         (leases != nullptr && leases->level == ReadLevel::local);
}

}  // namespace graftd
