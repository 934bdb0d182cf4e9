#include "viz/keys/values/kubernetes.hpp"

#include "core/base/bytes.hpp"
#include "core/time/time_format.hpp"
#include "net/encoding/json_value.hpp"
#include "viz/keys/values/json.hpp"
#include "viz/keys/values/schema.hpp"
#include "viz/keys/values/text.hpp"

#include <climits>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::viz::values {
namespace {

constexpr std::string_view protobuf_magic("k8s\0", 4);
constexpr std::string_view cbor_magic = "\xd9\xd9\xf7";  // RFC 8949, section 3.4.6.
constexpr std::size_t fields_max = 50'000;               // In one message.
constexpr std::size_t owners_max = 100;

// One field of a protobuf message.
struct Field {
  int number = 0;
  std::optional<std::int64_t> integer{};  // Not set if the field has `bytes`.
  std::string_view bytes{};
};

// Returns no fields unless `message` has at most fields_max, of the wire types that Kubernetes
// uses.
std::vector<Field> parse_fields(std::string_view message) {
  std::vector<Field> fields;
  for (ByteReader in(message); in.remaining() > 0;) {
    if (fields.size() == fields_max) {
      return {};
    }
    const std::uint64_t tag = in.varint();
    Field& field = fields.emplace_back(Field{static_cast<int>(tag / 8)});
    if (tag % 8 == 0) {
      field.integer = static_cast<std::int64_t>(in.varint());
    } else {
      field.bytes = in.text();
    }
    if (!in.ok() || tag / 8 == 0 || tag / 8 > INT_MAX || (tag % 8 != 0 && tag % 8 != 2)) {
      return {};
    }
  }
  return fields;
}

// Returns the first field with `number`, or an empty one.
Field field_of(std::string_view message, int number) {
  const std::vector<Field> fields = parse_fields(message);
  const auto found = std::ranges::find(fields, number, &Field::number);
  return found == fields.end() ? Field{} : *found;
}

// The magic is followed by a runtime.Unknown, which has the type and the object.
struct Envelope {
  explicit Envelope(std::string_view value) {
    if (value.starts_with(protobuf_magic)) {
      value.remove_prefix(protobuf_magic.size());
      api_version = field_of(field_of(value, 1).bytes, 1).bytes;
      kind = field_of(field_of(value, 1).bytes, 2).bytes;
      object = field_of(value, 2).bytes;
    }
  }

  bool is_valid() const { return !kind.empty() && !parse_fields(object).empty(); }

  std::string_view api_version;
  std::string_view kind;
  std::string_view object;
};

std::optional<KubernetesObject> decode_json(const BoundedJson& json) {
  const boost::json::object* root = json.value().if_object();
  const boost::json::object* metadata = root ? net::find_object(*root, "metadata") : nullptr;
  if (metadata == nullptr || !root->contains("kind") || !root->contains("apiVersion")) {
    return std::nullopt;
  }
  KubernetesObject object{
      .api_version = std::string(net::get_string(*root, "apiVersion")),
      .kind = std::string(net::get_string(*root, "kind")),
      .name_space = std::string(net::get_string(*metadata, "namespace")),
      .name = std::string(net::get_string(*metadata, "name")),
      .uid = std::string(net::get_string(*metadata, "uid")),
      .is_being_deleted = !net::get_string(*metadata, "deletionTimestamp").empty()};
  if (const boost::json::array* owners = net::find_array(*metadata, "ownerReferences")) {
    for (const boost::json::value& owner : *owners) {
      if (owner.is_object() && object.owner_uids.size() < owners_max) {
        object.owner_uids.emplace_back(net::get_string(owner.get_object(), "uid"));
      }
    }
  }
  return object;
}

class LineWriter {
 public:
  // `message` is empty if it is unknown. Kubernetes writes a zero for most numbers that are not
  // set, so those without a name are left out where others have one.
  void add_message(const std::vector<Field>& fields, std::string_view message, std::size_t depth) {
    int open_map = 0;
    for (const Field& field : fields) {
      if (lines.size() > line_count_max) {
        return;
      }
      const FieldSchema schema = depth == 0 && field.number == 1
                                     ? FieldSchema{"metadata", FieldType::message, "ObjectMeta"}
                                     : find_field(message, field.number);
      const std::string name =
          schema.name.empty() ? std::to_string(field.number) : std::string(schema.name);
      const bool is_map =
          schema.type == FieldType::string_map || schema.type == FieldType::quantity_map;
      if (field.integer && schema.type == FieldType::boolean) {
        add_text(name, *field.integer != 0 ? "true" : "false", depth);
      } else if (field.integer &&
                 (*field.integer != 0 || !schema.name.empty() || message.empty())) {
        add_text(name, std::to_string(*field.integer), depth);
      } else if (is_map && !field.bytes.empty()) {
        if (open_map != field.number) {
          open_map = field.number;
          add_line(name + ":", depth);
        }
        const std::string_view entry = field_of(field.bytes, 2).bytes;
        add_text(field_of(field.bytes, 1).bytes,
                 schema.type == FieldType::string_map ? entry : field_of(entry, 1).bytes,
                 depth + 1);
      } else if (!field.bytes.empty() && name != "managedFields") {
        add_bytes(name, field.bytes, schema, depth);
      }
    }
  }

  std::vector<std::string> lines;

 private:
  void add_bytes(const std::string& name,
                 std::string_view bytes,
                 const FieldSchema& schema,
                 std::size_t depth) {
    constexpr std::size_t depth_max = 16;
    constexpr std::int64_t year_10000_s = 253'402'300'800;
    if (schema.type == FieldType::time) {
      const std::int64_t seconds = field_of(bytes, 1).integer.value_or(0);
      return add_text(
          name, format_rfc3339(std::clamp<std::int64_t>(seconds, 0, year_10000_s)), depth);
    }
    if (schema.type == FieldType::int_or_string) {
      const std::string number = std::to_string(field_of(bytes, 2).integer.value_or(0));
      return add_text(
          name, field_of(bytes, 1).integer == 1 ? field_of(bytes, 3).bytes : number, depth);
    }
    // A message usually begins with a line feed, which is the tag of a string in field 1.
    const bool may_be_message =
        schema.type != FieldType::unknown || bytes.starts_with('\n') || !is_plain_text(bytes);
    const std::vector<Field> fields =
        may_be_message && depth < depth_max ? parse_fields(bytes) : std::vector<Field>();
    if (fields.empty()) {
      return add_text(name, bytes, depth);
    }
    add_line(name + ":", depth);
    const std::size_t line_count = lines.size();
    add_message(fields, schema.message, depth + 1);
    if (lines.size() == line_count && line_count <= line_count_max) {
      lines.pop_back();
    }
  }

  void add_text(std::string_view name, std::string_view bytes, std::size_t depth) {
    const std::vector<std::string> text = to_lines(bytes);
    add_line(fmt::format("{}:{}", name, text.size() == 1 ? " " + text.front() : ""), depth);
    for (std::size_t i = 0; text.size() > 1 && i < text.size(); ++i) {
      add_line(text[i], depth + 1);
    }
  }

  void add_line(const std::string& text, std::size_t depth) {
    lines.push_back(std::string(2 * depth, ' ') + text);
  }
};

}  // namespace

bool is_object(std::string_view value) {
  if (value.starts_with(protobuf_magic) || !encryption_prefix(value).empty()) {
    return true;
  }
  if (!value.contains("apiVersion")) {
    return false;
  }
  if (value.starts_with(cbor_magic)) {
    return true;
  }
  const BoundedJson json(value);
  return json.is_too_complex() || decode_json(json).has_value();
}

std::optional<KubernetesObject> decode_object(std::string_view value) {
  const Envelope envelope(value);
  if (!envelope.is_valid()) {
    return value.starts_with('{') ? decode_json(BoundedJson(value)) : std::nullopt;
  }
  KubernetesObject object{std::string(envelope.api_version), std::string(envelope.kind)};
  for (const Field& field : parse_fields(field_of(envelope.object, 1).bytes)) {
    const std::string_view name = find_field("ObjectMeta", field.number).name;
    if (name == "name") {
      object.name = field.bytes;
    } else if (name == "namespace") {
      object.name_space = field.bytes;
    } else if (name == "uid") {
      object.uid = field.bytes;
    } else if (name == "deletionTimestamp") {
      object.is_being_deleted = !field.bytes.empty();
    } else if (name == "ownerReferences" && object.owner_uids.size() < owners_max) {
      object.owner_uids.emplace_back(field_of(field.bytes, 4).bytes);
    }
  }
  return object;
}

std::int64_t lease_duration_seconds(std::string_view value) {
  if (const Envelope envelope(value); envelope.is_valid()) {
    return field_of(field_of(envelope.object, 2).bytes, 2).integer.value_or(0);
  }
  const BoundedJson json(value);
  boost::system::error_code error;
  const boost::json::value* seconds =
      json.value().find_pointer("/spec/leaseDurationSeconds", error);
  return seconds != nullptr && seconds->is_int64() ? seconds->get_int64() : 0;
}

std::optional<std::vector<std::string>> object_lines(std::string_view value) {
  const Envelope envelope(value);
  if (!envelope.is_valid()) {
    return std::nullopt;
  }
  LineWriter writer;
  writer.add_message(parse_fields(envelope.object), envelope.kind, 0);
  return std::move(writer.lines);
}

std::string_view encryption_prefix(std::string_view value) {
  if (!value.starts_with("k8s:enc:")) {
    return {};
  }
  constexpr int colons = 5;
  std::size_t size = 0;
  for (int i = 0; i < colons; ++i) {
    const std::size_t colon = value.find(':', size);
    if (colon == std::string_view::npos) {
      break;
    }
    size = colon + 1;
  }
  return value.substr(0, size);
}

}  // namespace graftd::viz::values
