#include "net/api/key_value_json.hpp"

#include "core/json_writer.hpp"
#include "net/base64.hpp"

namespace graftd {

void append_bytes(std::string& out, std::string_view name, std::string_view bytes) {
  std::string text;
  const bool is_text = append_json_string(text, bytes);
  out += "\"" + std::string(name) + (is_text ? "\":" : "_base64\":\"");
  out += is_text ? text : encode_base64(bytes) + "\"";
}

void append_cell(std::string& out, const Cell& cell, bool keys_only) {
  const Versioned& version = cell.versioned;
  out += '{';
  append_bytes(out, "key", cell.key);
  if (!keys_only) {
    out += ',';
    append_bytes(out, "value", version.value);
  }
  append_field(out, "mod_revision", version.revision.value);
  append_field(out, "create_revision", version.counts.created.value);
  append_field(out, "version", version.counts.version);
  if (version.counts.lease != LeaseId{}) {
    append_field(out, "lease", version.counts.lease.value);
  }
  out += '}';
}

}  // namespace graftd
