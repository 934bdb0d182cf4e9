#pragma once

#include "net/etcd/handler.hpp"
#include "net/etcd/methods.hpp"
#include "net/http/message.hpp"

#include <cstddef>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

// The JSON encoding of requests, responses and errors that etcd's JSON gateway uses.

namespace graftd::etcd {

// The maximum number of requests in the body of a streaming call.
constexpr std::size_t json_requests_max = 10'000;

// The request messages of one call, in the order of the body.
using JsonRequests = std::vector<std::unique_ptr<ProtoMessage>>;

// Parses `body`, a sequence of JSON objects, into requests of `method`, ignoring unknown fields. An
// empty body counts as "{}". A unary method uses only the first object. Returns INVALID_ARGUMENT if
// an object is malformed, is nested more than 32 levels deep, has a bytes field that is not padded
// standard base64, or exceeds a limit of request_limits.hpp. Before parsing, the values are
// counted and charged to `account`, in `memory`.
std::expected<JsonRequests, grpc::Status> parse_json_requests(std::string_view body,
                                                              const Method& method,
                                                              const Options& options,
                                                              net::ClientAccount& account,
                                                              net::Charge& memory);

// Serializes `message` in protobuf's JSON mapping, with the field names of the .proto file.
std::string to_json(const ProtoMessage& message);

// Returns the HTTP status code that etcd's JSON gateway uses for the gRPC status `code`, for
// example 404 for NOT_FOUND.
unsigned to_http_status(grpc::StatusCode code);
// Returns the HTTP response for a failed unary call, with the body
// {"error":TEXT,"message":TEXT,"code":GRPC_CODE}. etcd 3.6 omits "error", but Patroni 3 still reads
// it.
http::Response json_error_response(const grpc::Status& status);
// Returns the line that ends a failed streaming response: {"error":{...}} with the message and the
// gRPC and HTTP codes of `status`, followed by a newline.
std::string stream_error_line(const grpc::Status& status);

}  // namespace graftd::etcd
