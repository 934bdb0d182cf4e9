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

namespace graftd {

namespace json = boost::json;

namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

bool is_strict(const json::value& value, const Descriptor& message);

// protobuf accepts base64 without padding and in the URL alphabet; etcd does not.
bool is_strict(const json::value& value, const FieldDescriptor& field) {
  if (const json::array* list = value.if_array()) {
    return std::ranges::all_of(*list,
                               [&](const json::value& one) { return is_strict(one, field); });
  }
  const json::string* text = value.if_string();
  if (text != nullptr && field.type() == FieldDescriptor::TYPE_BYTES) {
    return decode_base64(std::string_view(*text)).has_value();
  }
  return field.message_type() == nullptr || is_strict(value, *field.message_type());
}

bool is_strict(const json::value& value, const Descriptor& message) {
  const json::object* object = value.if_object();
  return object == nullptr || std::ranges::all_of(*object, [&](const auto& item) {
           const std::string name(std::string_view(item.key()));
           const FieldDescriptor* by_name = message.FindFieldByName(name);
           const FieldDescriptor* field =
               by_name != nullptr ? by_name : message.FindFieldByCamelcaseName(name);
           return field == nullptr || is_strict(item.value(), *field);
         });
}

}  // namespace

std::optional<JsonBody> split_json(std::string_view body, const Descriptor& type) {
  std::string_view rest = body.substr(std::min(body.find_first_not_of(" \t\r\n"), body.size()));
  if (rest.empty()) {
    rest = "{}";
  }
  std::array<unsigned char, 4096> scratch;  // Saves the parser an allocation for small documents.
  json::stream_parser parser({}, {}, scratch.data(), scratch.size());
  JsonBody result;
  while (!rest.empty()) {
    if (rest.front() != '{') {
      return std::nullopt;
    }
    // The parser consumes one document and the whitespace after it.
    parser.reset();
    boost::system::error_code failure;
    const std::size_t size = parser.write_some(rest.data(), rest.size(), failure);
    if (!failure && !parser.done()) {
      parser.finish(failure);
    }
    if (failure) {
      if (result.error.empty()) {
        result.error = "invalid JSON: " + failure.message();
      }
      break;
    }
    if (result.error.empty()) {
      if (is_strict(parser.release(), type)) {
        result.documents.push_back(rest.substr(0, size));
      } else {
        result.error = "invalid request: a bytes field is not valid base64";
      }
    }
    rest.remove_prefix(size);
  }
  return result;
}

std::string read_json(std::string_view text, ProtoMessage& message) {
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

unsigned http_status_of(GrpcCode code) {
  switch (code) {
    case GrpcCode::ok:
      return 200;
    case GrpcCode::invalid_argument:
    case GrpcCode::out_of_range:
    case GrpcCode::failed_precondition:
      return 400;
    case GrpcCode::unauthenticated:
      return 401;
    case GrpcCode::permission_denied:
      return 403;
    case GrpcCode::not_found:
      return 404;
    case GrpcCode::resource_exhausted:
      return 429;
    case GrpcCode::unimplemented:
      return 501;
    case GrpcCode::unavailable:
      return 503;
    case GrpcCode::unknown:
      break;
  }
  return 500;
}

// Error messages can quote the client's bytes, and Boost.JSON does not replace invalid UTF-8.
HttpResponse json_failure(const GrpcStatus& status) {
  const std::string message = valid_utf8(status.message);
  const json::object body = {
      {"error", message}, {"message", message}, {"code", static_cast<int>(status.code)}};
  return json_response(http_status_of(status.code), json::serialize(body));
}

std::string stream_failure(const GrpcStatus& status) {
  const unsigned http_status = http_status_of(status.code);
  json::object error = {
      {"code", static_cast<int>(status.code)},
      {"grpc_code", static_cast<int>(status.code)},
      {"http_code", http_status},
      {"message", valid_utf8(status.message)},
      {"http_status", reason_phrase(http_status)},
  };
  return json::serialize(json::object{{"error", std::move(error)}}) + "\n";
}

}  // namespace graftd
