#include "net/etcd/json.hpp"

#include "core/json_writer.hpp"
#include "net/base64.hpp"

#include <boost/json/serialize.hpp>
#include <boost/json/stream_parser.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <array>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/util/json_util.h>
#include <utility>

namespace graftd::etcd {

namespace json = boost::json;

namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

bool has_strict_base64(const json::value& value, const Descriptor& message);

// protobuf accepts base64 without padding and in the URL alphabet; etcd does not.
bool has_strict_base64(const json::value& value, const FieldDescriptor& field) {
  if (const json::array* list = value.if_array()) {
    return std::ranges::all_of(
        *list, [&](const json::value& element) { return has_strict_base64(element, field); });
  }
  const json::string* text = value.if_string();
  if (text != nullptr && field.type() == FieldDescriptor::TYPE_BYTES) {
    return net::decode_base64(std::string_view(*text)).has_value();
  }
  return field.message_type() == nullptr || has_strict_base64(value, *field.message_type());
}

bool has_strict_base64(const json::value& value, const Descriptor& message) {
  const json::object* object = value.if_object();
  return object == nullptr || std::ranges::all_of(*object, [&](const auto& item) {
           const std::string name(std::string_view(item.key()));
           const FieldDescriptor* by_name = message.FindFieldByName(name);
           const FieldDescriptor* field =
               by_name != nullptr ? by_name : message.FindFieldByCamelcaseName(name);
           return field == nullptr || has_strict_base64(item.value(), *field);
         });
}

}  // namespace

std::optional<JsonBody> split_json(std::string_view body, const Descriptor& type) {
  std::string_view remaining =
      body.substr(std::min(body.find_first_not_of(" \t\r\n"), body.size()));
  if (remaining.empty()) {
    remaining = "{}";
  }
  std::array<unsigned char, 4096> scratch;  // Saves the parser an allocation for small documents.
  json::stream_parser parser({}, {}, scratch.data(), scratch.size());
  JsonBody result;
  while (!remaining.empty()) {
    if (remaining.front() != '{') {
      return std::nullopt;
    }
    // The parser consumes one document and the whitespace after it.
    parser.reset();
    boost::system::error_code ec;
    const std::size_t size = parser.write_some(remaining.data(), remaining.size(), ec);
    if (!ec && !parser.done()) {
      parser.finish(ec);
    }
    if (ec) {
      if (result.error.empty()) {
        result.error = "invalid JSON: " + ec.message();
      }
      break;
    }
    if (result.error.empty()) {
      if (has_strict_base64(parser.release(), type)) {
        result.documents.push_back(remaining.substr(0, size));
      } else {
        result.error = "invalid request: a bytes field is not valid base64";
      }
    }
    remaining.remove_prefix(size);
  }
  return result;
}

std::string parse_json(std::string_view text, ProtoMessage& message) {
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  const auto status =
      google::protobuf::util::JsonStringToMessage({text.data(), text.size()}, &message, options);
  return status.ok() ? "" : "invalid request: " + std::string(status.message());
}

std::string to_json(const ProtoMessage& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string text;
  return google::protobuf::util::MessageToJsonString(message, &text, options).ok() ? text : "{}";
}

unsigned to_http_status(grpc::StatusCode code) {
  switch (code) {
    case grpc::StatusCode::ok:
      return 200;
    case grpc::StatusCode::invalid_argument:
    case grpc::StatusCode::out_of_range:
    case grpc::StatusCode::failed_precondition:
      return 400;
    case grpc::StatusCode::unauthenticated:
      return 401;
    case grpc::StatusCode::permission_denied:
      return 403;
    case grpc::StatusCode::not_found:
      return 404;
    case grpc::StatusCode::resource_exhausted:
      return 429;
    case grpc::StatusCode::unimplemented:
      return 501;
    case grpc::StatusCode::unavailable:
      return 503;
    case grpc::StatusCode::unknown:
      break;
  }
  return 500;
}

// Error messages can quote the client's bytes, and Boost.JSON does not replace invalid UTF-8.
http::Response json_error_response(const grpc::Status& status) {
  const std::string message = to_valid_utf8(status.message);
  const json::object body = {
      {"error", message}, {"message", message}, {"code", static_cast<int>(status.code)}};
  return http::json_response(to_http_status(status.code), json::serialize(body));
}

std::string stream_error_line(const grpc::Status& status) {
  const unsigned http_status = to_http_status(status.code);
  json::object error = {
      {"code", static_cast<int>(status.code)},
      {"grpc_code", static_cast<int>(status.code)},
      {"http_code", http_status},
      {"message", to_valid_utf8(status.message)},
      {"http_status", http::reason_phrase(http_status)},
  };
  return json::serialize(json::object{{"error", std::move(error)}}) + "\n";
}

}  // namespace graftd::etcd
