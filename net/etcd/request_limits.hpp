#pragma once

#include "net/etcd/service_context.hpp"

#include <cstddef>
#include <google/protobuf/message.h>
#include <optional>
#include <string_view>

// The limits on the size and the structure of etcd requests, for gRPC and the JSON gateway alike.

namespace graftd::etcd {

// The maximum size of a request in protobuf's binary format. This is etcd's default, 1.5 MiB.
constexpr std::size_t request_bytes_max = 3 << 19;

// The maximum size of a text field, such as a user name, a password or a URL.
constexpr std::size_t text_field_bytes_max = 4096;

// Returns the maximum number of fields in one request, including those of nested messages. The
// largest transaction that the store accepts stays below it.
std::size_t request_fields_max(const Options& options);

// Returns etcd's INVALID_ARGUMENT error "request is too large".
grpc::Status request_too_large_error();

// Returns the error for a request of the same type as `request` that has too many fields.
grpc::Status too_many_fields_error(const google::protobuf::Message& request);

// Returns an error if etcd's `key` or `range_end` is too long, otherwise nullopt. The bounds of a
// range may be one byte longer than a key, because clients append a zero byte to continue after a
// key.
std::optional<grpc::Status> check_key_size(const Options& options,
                                           std::string_view key,
                                           std::string_view range_end = {});

// Parses `bytes`, in protobuf's binary format, into `request` and drops unknown fields. Returns an
// error if the request is malformed or exceeds a limit. The fields are counted first, because two
// bytes of input can make the parser allocate a hundred.
std::optional<grpc::Status> parse_request(std::string_view bytes,
                                          const Options& options,
                                          google::protobuf::Message& request);

}  // namespace graftd::etcd
