#include "cmd/node/request_times.hpp"

#include "net/api/responses.hpp"

#include <variant>

namespace graftd {

RequestKind kind_of(const Request& request) {
  const auto kind_of_read = [](ReadLevel level) {
    return level == ReadLevel::local ? RequestKind::local_read : RequestKind::read;
  };
  if (const auto* get = std::get_if<GetRequest>(&request)) {
    return kind_of_read(get->level);
  }
  if (const auto* list = std::get_if<ListRequest>(&request)) {
    return kind_of_read(list->level);
  }
  const bool writes = std::holds_alternative<PutRequest>(request) ||
                      std::holds_alternative<DeleteRequest>(request) ||
                      std::holds_alternative<TransactionRequest>(request);
  return writes ? RequestKind::write : RequestKind::other;
}

void RequestTimes::add(RequestKind kind, const Outcome& outcome, Duration took) {
  if (const auto* refused = std::get_if<Refused>(&outcome)) {
    ++failures_[name_of(refused->code)];
  } else if (std::holds_alternative<Unknown>(outcome)) {
    ++failures_[outcome_unknown];
  } else {
    times_.at(static_cast<std::size_t>(kind)).add(took);
  }
}

}  // namespace graftd
