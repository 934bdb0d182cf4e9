#pragma once

#include <string_view>

// The names of the fields in Kubernetes' protobuf messages, as its YAML spells them.

namespace graftd::viz::values {

// One field. `type` is a message that find_field() knows, one of "bool", "Map", "QuantityMap",
// "Time" and "IntOrString", or else empty.
struct FieldSchema {
  std::string_view name{};  // Empty if the field is unknown.
  std::string_view type{};
};

// Looks up the field `number` of `message`, which is a kind or the type of another field.
FieldSchema find_field(std::string_view message, int number);

}  // namespace graftd::viz::values
