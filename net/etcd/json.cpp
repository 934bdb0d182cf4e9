#include "net/etcd/json.hpp"

#include "core/base/ensure.hpp"
#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "net/encoding/base64.hpp"
#include "net/encoding/json_size.hpp"
#include "net/etcd/request_limits.hpp"
#include "net/grpc/call_stats.hpp"

#include <boost/json/serialize.hpp>
#include <boost/json/stream_parser.hpp>
#include <boost/json/value.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <google/protobuf/descriptor.h>
#include <optional>
#include <utility>

// Both directions use protobuf's reflection and cover the field types of etcd.proto. protobuf's own
// JSON converter is not used, because it blocks the thread for about 200 ms per MiB.

namespace graftd::etcd {

namespace json = boost::json;

namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Reflection;

// ---- From JSON ----

// The error of a failed conversion never quotes the input.
using ConversionResult = std::expected<void, grpc::Status>;

std::unexpected<grpc::Status> invalid_json_error(std::string message) {
  return std::unexpected(grpc::Status{grpc::StatusCode::invalid_argument, std::move(message)});
}

std::unexpected<grpc::Status> invalid_field_error(const FieldDescriptor& field,
                                                  std::string_view requirement) {
  return invalid_json_error(
      fmt::format("invalid request: the field \"{}\" must be {}", field.name(), requirement));
}

// Accepts a number without a fraction, or a string of decimal digits.
template <class Integer>
std::optional<Integer> to_integer(const json::value& value) {
  if (const json::string* text = value.if_string()) {
    const auto number = parse_number<Integer>(*text);
    return number ? std::optional(*number) : std::nullopt;
  }
  boost::system::error_code ec;
  const auto number = value.to_number<Integer>(ec);
  return ec ? std::nullopt : std::optional(number);
}

// Stores JSON values in one field of a message, or appends them if the field is repeated.
class FieldSetter {
 public:
  FieldSetter(ProtoMessage& message, const FieldDescriptor& field)
      : message_(message), field_(field), reflection_(*message.GetReflection()) {}

  // Stores all known fields of `object` in `message`. A null stands for the default value.
  static ConversionResult store_all(ProtoMessage& message, const json::object& object) {
    const google::protobuf::Descriptor& type = *message.GetDescriptor();
    for (const json::key_value_pair& item : object) {
      const std::string name(std::string_view(item.key()));
      const FieldDescriptor* by_name = type.FindFieldByName(name);
      const FieldDescriptor* field =
          by_name != nullptr ? by_name : type.FindFieldByCamelcaseName(name);
      if (field == nullptr || item.value().is_null()) {
        continue;
      }
      if (auto stored = FieldSetter(message, *field).store_value(item.value()); !stored) {
        return stored;
      }
    }
    return {};
  }

 private:
  ConversionResult store_value(const json::value& value) {
    const auto* oneof = field_.containing_oneof();
    if (oneof != nullptr && reflection_.HasOneof(message_, oneof)) {
      return invalid_field_error(field_, "the only field of " + std::string(oneof->name()));
    }
    if (!field_.is_repeated() || !value.is_array()) {
      return store_element(value);
    }
    for (const json::value& element : value.get_array()) {
      if (auto stored = store_element(element); !stored) {
        return stored;
      }
    }
    return {};
  }

  ConversionResult store_element(const json::value& value) {
    switch (field_.cpp_type()) {
      case FieldDescriptor::CPPTYPE_MESSAGE:
        return store_message(value);
      case FieldDescriptor::CPPTYPE_STRING:
        return store_string(value);
      case FieldDescriptor::CPPTYPE_ENUM:
        return store_enum(value);
      case FieldDescriptor::CPPTYPE_BOOL:
        return store_bool(value);
      case FieldDescriptor::CPPTYPE_INT64:
        return store_integer(value, &Reflection::SetInt64, &Reflection::AddInt64);
      case FieldDescriptor::CPPTYPE_UINT64:
        return store_integer(value, &Reflection::SetUInt64, &Reflection::AddUInt64);
      default:
        return invalid_field_error(field_, "omitted");
    }
  }

  template <class Value>
  using Setter = void (Reflection::*)(ProtoMessage*, const FieldDescriptor*, Value) const;

  template <class Value>
  ConversionResult store(Value value, Setter<Value> set_single, Setter<Value> add) {
    (reflection_.*(field_.is_repeated() ? add : set_single))(&message_, &field_, std::move(value));
    return {};
  }

  template <class Integer>
  ConversionResult store_integer(const json::value& value,
                                 Setter<Integer> set_single,
                                 Setter<Integer> add) {
    const std::optional<Integer> number = to_integer<Integer>(value);
    return number ? store(*number, set_single, add)
                  : invalid_field_error(field_, "an integer within the range of its type");
  }

  ConversionResult store_message(const json::value& value) {
    if (!value.is_object()) {
      return invalid_field_error(field_, "an object");
    }
    return store_all(field_.is_repeated() ? *reflection_.AddMessage(&message_, &field_)
                                          : *reflection_.MutableMessage(&message_, &field_),
                     value.get_object());
  }

  ConversionResult store_string(const json::value& value) {
    if (!value.is_string()) {
      return invalid_field_error(field_, "a string");
    }
    const std::string_view text = value.get_string();
    const bool is_bytes = field_.type() == FieldDescriptor::TYPE_BYTES;
    if (!is_bytes && text.size() > text_field_bytes_max) {
      return std::unexpected(request_too_large_error());
    }
    std::optional<std::string> content =
        is_bytes ? net::decode_lenient_base64(text) : std::string(text);
    if (!content) {
      return invalid_json_error("invalid request: a bytes field is not valid base64");
    }
    return store<std::string>(*std::move(content), &Reflection::SetString, &Reflection::AddString);
  }

  // As in etcd, an unknown name is ignored, and an unknown number is left to the method.
  ConversionResult store_enum(const json::value& value) {
    const json::string* name = value.if_string();
    if (name == nullptr || to_integer<int>(value)) {
      return store_integer(value, &Reflection::SetEnumValue, &Reflection::AddEnumValue);
    }
    const auto* known = field_.enum_type()->FindValueByName(std::string(std::string_view(*name)));
    if (known == nullptr) {
      return {};
    }
    return store(known->number(), &Reflection::SetEnumValue, &Reflection::AddEnumValue);
  }

  ConversionResult store_bool(const json::value& value) {
    const json::string* text = value.if_string();
    if (!value.is_bool() && (text == nullptr || (*text != "true" && *text != "false"))) {
      return invalid_field_error(field_, "true or false");
    }
    const bool is_true = text != nullptr ? *text == "true" : value.get_bool();
    return store(is_true, &Reflection::SetBool, &Reflection::AddBool);
  }

  ProtoMessage& message_;
  const FieldDescriptor& field_;
  const Reflection& reflection_;
};

ConversionResult append_request(JsonRequests& requests,
                                const ProtoMessage& prototype,
                                const json::object& object,
                                const Options& options) {
  std::unique_ptr<ProtoMessage> request(prototype.New());
  if (auto stored = FieldSetter::store_all(*request, object); !stored) {
    return stored;
  }
  if (auto fits = validate_request_size(*request, request->ByteSizeLong(), options); !fits) {
    return fits;
  }
  requests.push_back(std::move(request));
  return {};
}

bool may_have_nested_txn(std::string_view body, const ProtoMessage& prototype) {
  return prototype.GetDescriptor() == etcdserverpb::TxnRequest::descriptor() &&
         (body.contains("\"request_txn\"") || body.contains("\"requestTxn\""));
}

// ---- To JSON ----

void append_message(std::string& out, const ProtoMessage& message);

void append_quoted(std::string& out, std::string_view text) {
  out += '"';
  out += text;
  out += '"';
}

// Appends the value of `field`, or its element `index` if the field is repeated.
void append_value(std::string& out,
                  const ProtoMessage& message,
                  const FieldDescriptor* field,
                  int index) {
  const Reflection& reflection = *message.GetReflection();
  const auto get = [&](auto single, auto repeated) -> decltype(auto) {
    return field->is_repeated() ? (reflection.*repeated)(message, field, index)
                                : (reflection.*single)(message, field);
  };
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return append_message(out,
                            field->is_repeated()
                                ? reflection.GetRepeatedMessage(message, field, index)
                                : reflection.GetMessage(message, field));
    case FieldDescriptor::CPPTYPE_STRING: {
      const std::string text = get(&Reflection::GetString, &Reflection::GetRepeatedString);
      if (field->type() == FieldDescriptor::TYPE_BYTES) {
        return append_quoted(out, net::encode_base64(text));
      }
      append_json_string(out, text);
      return;
    }
    case FieldDescriptor::CPPTYPE_ENUM:
      return append_quoted(out, get(&Reflection::GetEnum, &Reflection::GetRepeatedEnum)->name());
    case FieldDescriptor::CPPTYPE_INT64:
      return append_quoted(
          out, std::to_string(get(&Reflection::GetInt64, &Reflection::GetRepeatedInt64)));
    case FieldDescriptor::CPPTYPE_UINT64:
      return append_quoted(
          out, std::to_string(get(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64)));
    case FieldDescriptor::CPPTYPE_UINT32:
      out += std::to_string(get(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32));
      return;
    case FieldDescriptor::CPPTYPE_BOOL:
      out += get(&Reflection::GetBool, &Reflection::GetRepeatedBool) ? "true" : "false";
      return;
    default:
      abort_on_invariant_violation("a response has only fields of the supported types");
  }
}

void append_message(std::string& out, const ProtoMessage& message) {
  const Reflection& reflection = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  out += '{';
  for (const FieldDescriptor* field : fields) {
    out += field == fields.front() ? "" : ",";
    append_quoted(out, field->name());
    out += field->is_repeated() ? ":[" : ":";
    const int count = field->is_repeated() ? reflection.FieldSize(message, field) : 1;
    for (int index = 0; index < count; ++index) {
      out += index == 0 ? "" : ",";
      append_value(out, message, field, index);
    }
    out += field->is_repeated() ? "]" : "";
  }
  out += '}';
}

}  // namespace

std::expected<JsonRequests, grpc::Status> parse_json_requests(std::string_view body,
                                                              const Method& method,
                                                              const Options& options,
                                                              net::ClientAccount& account,
                                                              net::Charge& memory) {
  constexpr std::size_t values_per_streamed_request = 4;
  const ProtoMessage& prototype = method.request_prototype();
  const std::size_t values_max = method.is_streaming
                                     ? json_requests_max * values_per_streamed_request
                                     : request_fields_max(options);
  const std::size_t nested_max = std::max(values_max, nested_txn_fields_max(options));
  const std::size_t values = net::count_json_values(body, nested_max);
  if (values > nested_max || (values > values_max && !may_have_nested_txn(body, prototype))) {
    return std::unexpected(too_many_fields_error(prototype));
  }
  memory = account.try_charge_fields(values);
  if (!memory) {
    return std::unexpected(out_of_memory_error(account));
  }
  std::string_view remaining =
      body.substr(std::min(body.find_first_not_of(" \t\r\n"), body.size()));
  if (remaining.empty()) {
    remaining = "{}";
  }
  std::array<unsigned char, 4096> scratch;  // Saves the parser an allocation for small documents.
  json::parse_options parse_options;
  parse_options.max_depth = 2 * message_depth_max;  // A list of messages adds a level of its own.
  json::stream_parser parser({}, parse_options, scratch.data(), scratch.size());
  JsonRequests requests;
  while (!remaining.empty()) {
    if (remaining.front() != '{') {
      return invalid_json_error("the body is not a JSON object");
    }
    if (!method.is_streaming && !requests.empty()) {
      break;
    }
    if (requests.size() == json_requests_max) {
      return invalid_json_error(fmt::format(
          "the body has more than {} requests; send them in several calls", json_requests_max));
    }
    // The parser consumes one document and the whitespace after it.
    parser.reset();
    boost::system::error_code ec;
    remaining.remove_prefix(parser.write_some(remaining.data(), remaining.size(), ec));
    if (!ec && !parser.done()) {
      parser.finish(ec);
    }
    if (ec) {
      return invalid_json_error("invalid JSON: " + ec.message());
    }
    if (auto appended = append_request(requests, prototype, parser.release().get_object(), options);
        !appended) {
      return std::unexpected(std::move(appended.error()));
    }
  }
  return requests;
}

std::string to_json(const ProtoMessage& message) {
  std::string text;
  append_message(text, message);
  return text;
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
    case grpc::StatusCode::deadline_exceeded:
      return 504;
    case grpc::StatusCode::unknown:
    case grpc::StatusCode::data_loss:
    case grpc::StatusCode::canceled:
    case grpc::StatusCode::internal:
      break;
  }
  return 500;
}

// Error messages can quote the client's bytes, and Boost.JSON does not replace invalid UTF-8.
http::Response json_error_response(const grpc::Status& status) {
  const std::string message = to_valid_utf8(status.message);
  const json::object body = {
      {"error", message}, {"message", message}, {"code", static_cast<int>(status.code)}};
  http::Response response = http::json_response(to_http_status(status.code), json::serialize(body));
  response.error = grpc::to_client_error(status);
  return response;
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
