#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Decodes the objects that Kubernetes' API server stores: protobuf for the built-in kinds, and JSON
// for custom resources. The input is untrusted, and the functions never throw because of it.

namespace graftd::viz::values {

// What identifies a Kubernetes object and ties it to others.
struct KubernetesObject {
  std::string api_version{};
  std::string kind{};
  std::string name_space{};  // Empty for a cluster-scoped object.
  std::string name{};
  std::string uid{};
  std::vector<std::string> owner_uids{};  // At most the first 100.
  bool is_being_deleted = false;          // It has a deletionTimestamp.
};

// Returns true if `value` is an object, even one that decode_object() cannot read.
bool is_object(std::string_view value);

// Returns nullopt if `value` is encrypted, is in CBOR, is too complex, or is not an object.
std::optional<KubernetesObject> decode_object(std::string_view value);

// Returns the fields of an object in protobuf as indented lines, or nullopt for any other value.
// The commonly edited fields of the common kinds have their names, and the others their numbers.
// Empty fields and managedFields are left out.
std::optional<std::vector<std::string>> object_lines(std::string_view value);

// Returns spec.leaseDurationSeconds of a Lease in protobuf or JSON, and otherwise 0.
std::int64_t lease_duration_seconds(std::string_view value);

// Returns the prefix "k8s:enc:PROVIDER:VERSION:NAME:" of an encrypted value, or an empty string.
std::string_view encryption_prefix(std::string_view value);

}  // namespace graftd::viz::values
