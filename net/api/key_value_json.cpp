#include "net/api/key_value_json.hpp"

#include "core/json_writer.hpp"
#include "net/base64.hpp"

#include <fmt/core.h>

namespace graftd::api {

void append_bytes_field(std::string& out, std::string_view name, std::string_view bytes) {
  std::string text;
  const bool is_utf8 = append_json_string(text, bytes);
  out += fmt::format("\"{}{}", name, is_utf8 ? "\":" : "_base64\":\"");
  out += is_utf8 ? text : net::encode_base64(bytes) + "\"";
}

void append_key_value(std::string& out, const kv::KeyValue& kv, bool keys_only) {
  const kv::VersionedValue& versioned = kv.versioned;
  out += '{';
  append_bytes_field(out, "key", kv.key);
  if (!keys_only) {
    out += ',';
    append_bytes_field(out, "value", versioned.value);
  }
  append_field(out, "mod_revision", versioned.mod_revision.value);
  append_field(out, "create_revision", versioned.metadata.create_revision.value);
  append_field(out, "version", versioned.metadata.version);
  if (versioned.metadata.lease != LeaseId{}) {
    append_field(out, "lease", versioned.metadata.lease.value);
  }
  out += '}';
}

}  // namespace graftd::api
