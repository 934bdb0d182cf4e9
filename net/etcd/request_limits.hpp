#pragma once

#include "net/etcd/service_context.hpp"

#include <cstddef>
#include <expected>
#include <google/protobuf/message.h>
#include <string_view>

// The limits on the size and the structure of etcd requests, for gRPC and the JSON gateway alike.

namespace graftd::etcd {

// Returns the maximum size of a gRPC message for the given Options::request_bytes_max. As in etcd,
// it is 512 KiB larger, and it is the only limit on requests that write nothing.
constexpr std::size_t message_bytes_max(std::size_t request_bytes_max) {
  return request_bytes_max + (512 << 10);
}

// The maximum nesting depth of messages in a request. A nested transaction adds two levels.
constexpr int message_depth_max = 2 * kv::txn_depth_max + 4;

// The maximum size of a text field, such as a user name, a password or a URL.
constexpr std::size_t text_field_bytes_max = 4096;

// Returns the maximum number of fields in one request, including those of nested messages. With
// nested transactions, it applies to the direct fields of each message instead.
std::size_t request_fields_max(const Options& options);

// Returns the maximum number of fields in a request that has nested transactions.
std::size_t nested_txn_fields_max(const Options& options);

// Returns etcd's INVALID_ARGUMENT error "request is too large".
grpc::Status request_too_large_error();

// Returns the error for a request of the same type as `request` that has too many fields.
grpc::Status too_many_fields_error(const google::protobuf::Message& request);

// Fails if `request`, which has `bytes` in protobuf's binary format, is too large.
std::expected<void, grpc::Status> validate_request_size(const google::protobuf::Message& request,
                                                        std::size_t bytes,
                                                        const Options& options);

// Returns the error for a request for which `account` has refused the memory.
grpc::Status out_of_memory_error(const net::ClientAccount& account);

// Parses `bytes`, in protobuf's binary format, into `request` and drops unknown fields. Fails if
// the request is malformed or exceeds a limit. Two bytes of input can make the parser allocate a
// hundred, so the fields are first counted and charged to `account`, in `memory`.
std::expected<void, grpc::Status> decode_request(std::string_view bytes,
                                                 const Options& options,
                                                 net::ClientAccount& account,
                                                 net::Charge& memory,
                                                 google::protobuf::Message& request);

}  // namespace graftd::etcd
