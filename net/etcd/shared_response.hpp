#pragma once

#include "net/clients/output_parts.hpp"
#include "net/etcd/handler.hpp"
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

// Returns `value` as one value of `field`.
std::string encode_field(const SharedField& field, WireFormat format, const ProtoMessage& value);

// Returns the encoding under which the results of encode_field() are shared.
constexpr service::EventEncoding event_encoding(WireFormat format) {
  return format == WireFormat::json ? service::EventEncoding::etcd_json
                                    : service::EventEncoding::etcd_protobuf;
}

// Assembles a response from fields of its own and the shared values of one field.
class SharedResponse {
 public:
  SharedResponse(SharedField field, WireFormat format) : field_(field), format_(format) {}

  // Appends a result of encode_field().
  void add(net::SharedOutput value);

  // Returns the response that has the fields of `head`, followed by the added values. Requires:
  // `head` has at least one field.
  net::OutputParts finish(const ProtoMessage& head);

 private:
  SharedField field_;
  WireFormat format_;
  std::vector<net::SharedOutput> parts_;
};

}  // namespace graftd::etcd
