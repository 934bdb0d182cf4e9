#include "net/etcd/json.hpp"

#include "core/json_writer.hpp"
#include "net/base64.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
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

namespace {

// Where the first object ends; the length of the text if it does not.
std::size_t end_of_object(std::string_view text) {
  std::size_t depth = 0;
  bool in_string = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (in_string) {
      at += c == '\\' ? 1 : 0;
      in_string = c != '"';
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if ((c == '}' || c == ']') && --depth == 0) {
      return at + 1;
    }
  }
  return text.size();
}

}  // namespace

std::variant<std::vector<std::string>, std::string> split_json(std::string_view body) {
  constexpr std::string_view space = " \t\r\n";
  std::vector<std::string> documents;
  for (;;) {
    body.remove_prefix(std::min(body.find_first_not_of(space), body.size()));
    if (body.empty()) {
      break;
    }
    if (body.front() != '{') {
      return std::string("the body is not a JSON object");
    }
    documents.emplace_back(body.substr(0, end_of_object(body)));
    body.remove_prefix(documents.back().size());
  }
  if (documents.empty()) {
    documents.emplace_back("{}");
  }
  return documents;
}

std::string read_json(std::string_view text, ProtoMessage& message) {
  boost::system::error_code failure;
  const json::value value = json::parse(json::string_view(text), failure);
  if (failure) {
    return "invalid JSON: " + failure.message();
  }
  if (!is_strict(value, *message.GetDescriptor())) {
    return "invalid request: a bytes field is not valid base64";
  }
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

HttpResponse json_failure(const GrpcStatus& status) {
  std::string text;
  append_json_string(text, status.message);
  return json_response(http_status_of(status.code),
                       "{\"error\":" + text + ",\"message\":" + text +
                           ",\"code\":" + std::to_string(static_cast<int>(status.code)) + "}");
}

std::string stream_failure(const GrpcStatus& status) {
  const unsigned http = http_status_of(status.code);
  std::string text;
  append_json_string(text, status.message);
  const std::string code = std::to_string(static_cast<int>(status.code));
  return "{\"error\":{\"code\":" + code + ",\"grpc_code\":" + code +
         ",\"http_code\":" + std::to_string(http) + ",\"message\":" + text + ",\"http_status\":\"" +
         std::string(reason_phrase(http)) + "\"}}\n";
}

}  // namespace graftd
