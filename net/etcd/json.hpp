#pragma once

#include "net/etcd/handler.hpp"
#include "net/http/message.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The JSON encoding of requests, responses and errors that etcd's JSON gateway uses.

namespace graftd::etcd {

// A request body, which may hold several JSON objects in sequence.
struct JsonBody {
  // The objects before the first invalid one. They point into the body.
  std::vector<std::string_view> documents;
  // Describes the first invalid object; empty if all are valid.
  std::string error;
};

// Splits `body` into JSON objects that represent messages of `type`. An object is invalid if it is
// malformed, is nested more than 32 levels deep, or has a bytes field that is not padded standard
// base64. An empty body counts as "{}". Returns nullopt if the body has anything other than an
// object at the top level. The text after a malformed object is not examined.
std::optional<JsonBody> split_json(std::string_view body, const google::protobuf::Descriptor& type);

// Parses one document from split_json() into `message`, ignoring unknown fields. Returns an error
// message, or an empty string on success.
std::string parse_json(std::string_view text, ProtoMessage& message);
// Serializes `message` in protobuf's JSON mapping, with the field names of the .proto file. Returns
// "{}" if serialization fails.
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
