#pragma once

#include "net/etcd/handler.hpp"
#include "net/output_parts.hpp"
#include "net/service/encoded_events.hpp"

#include <functional>
#include <string_view>
#include <vector>

namespace graftd::etcd {

// The last field of a response, whose values are encoded once for all clients that receive them.
struct SharedField {
  int number = 0;
  std::string_view name;
  bool is_repeated = false;
};

// Assembles a response from fields of its own and the shared values of one field.
class SharedResponse {
 public:
  // `cache` and `budget` must outlive this object.
  SharedResponse(SharedField field,
                 WireFormat format,
                 service::EncodedEvents& cache,
                 net::ClientBudget& budget)
      : field_(field), format_(format), cache_(cache), budget_(budget) {}

  // Appends the value `id`, whose `encoding` is ignored. Calls `build` only if the value has not
  // been encoded yet.
  template <class Build>
  // NOLINTNEXTLINE(performance-unnecessary-value-param): the check misses the move in a template.
  void add(service::EncodedEventId id, const Build& build) {
    add_encoded(std::move(id), [&] { return encode(build()); });
  }

  // Returns the response that has the fields of `head`, followed by the added values. Requires:
  // `head` has at least one field.
  net::OutputParts finish(const ProtoMessage& head);

 private:
  void add_encoded(service::EncodedEventId id, const std::function<std::string()>& encode_value);
  std::string encode(const ProtoMessage& value) const;

  const SharedField field_;
  const WireFormat format_;
  service::EncodedEvents& cache_;
  net::ClientBudget& budget_;
  std::vector<net::SharedOutput> parts_;
};

}  // namespace graftd::etcd
