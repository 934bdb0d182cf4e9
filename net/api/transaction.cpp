#include "net/api/transaction.hpp"

#include "core/json_writer.hpp"
#include "net/api/idempotency_key.hpp"
#include "net/api/key_value_json.hpp"
#include "net/api/leases.hpp"
#include "net/base64.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>

#include <array>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace graftd {

namespace {

namespace json = boost::json;

// Why a body is none; caught where it is read.
struct BadPart : std::runtime_error {
  using std::runtime_error::runtime_error;
};

constexpr std::string_view transaction_example =
    R"({"if":[{"key":"a","mod_revision":7}],"then":[{"put":"a","value":"x"}],)"
    R"("else":[{"get":"a"}]})";

// The fields of one object, each to be taken once: what is left is a mistake.
class Fields {
 public:
  Fields(const json::value& value, std::string_view what) : what_(what) {
    if (!value.is_object()) {
      throw BadPart(what_ + " must be an object");
    }
    left_ = value.get_object();
  }

  std::optional<json::value> take(std::string_view name) {
    const auto found = left_.find(name);
    if (found == left_.end()) {
      return std::nullopt;
    }
    json::value value = std::move(found->value());
    left_.erase(found);
    return value;
  }

  std::optional<std::string> take_text(std::string_view name) {
    const std::optional<json::value> value = take(name);
    if (value && !value->is_string()) {
      throw BadPart("\"" + std::string(name) + "\" must be a string");
    }
    return value ? std::optional(std::string(value->get_string())) : std::nullopt;
  }

  std::optional<std::uint64_t> take_number(std::string_view name) {
    const std::optional<json::value> value = take(name);
    if (value && (!value->is_int64() || value->get_int64() < 0)) {
      throw BadPart("\"" + std::string(name) + "\" must be a number, 0 or more");
    }
    return value ? std::optional(static_cast<std::uint64_t>(value->get_int64())) : std::nullopt;
  }

  // The text itself, or its bytes under NAME_base64.
  std::optional<std::string> take_bytes(const std::string& name) {
    const std::optional<std::string> packed = take_text(name + "_base64");
    if (!packed) {
      return take_text(name);
    }
    std::optional<std::string> bytes = decode_base64(*packed);
    if (!bytes) {
      throw BadPart("\"" + name + "_base64\" must be padded base64");
    }
    return bytes;
  }

  // One key, or all that begin with a text.
  std::optional<KeyRange> take_keys(const std::string& one, const std::string& many) {
    if (const std::optional<std::string> key = take_bytes(one)) {
      if (key->empty()) {
        throw BadPart("a key must have at least one character");
      }
      return only(*key);
    }
    const std::optional<std::string> prefix = take_bytes(many);
    return prefix ? std::optional(beginning_with(*prefix)) : std::nullopt;
  }

  void end() const {
    if (!left_.empty()) {
      throw BadPart("\"" + std::string(left_.begin()->key()) + "\" is not a valid field in " +
                    what_);
    }
  }

 private:
  std::string what_;
  json::object left_;
};

Relation read_relation(const std::optional<std::string>& text) {
  constexpr std::array<std::pair<std::string_view, Relation>, 4> relations = {
      {{"=", Relation::equal},
       {"!=", Relation::unequal},
       {">", Relation::greater},
       {"<", Relation::less}}};
  for (const auto& [name, relation] : relations) {
    if (text.value_or("=") == name) {
      return relation;
    }
  }
  throw BadPart("\"is\" must be one of =, !=, > and <");
}

Comparison read_comparison(const json::value& value) {
  Fields fields(value, "a condition");
  const std::optional<KeyRange> keys = fields.take_keys("key", "prefix");
  Comparison it{.keys = keys.value_or(KeyRange{}), .value = {}};
  it.relation = read_relation(fields.take_text("is"));
  if (std::optional<std::string> text = fields.take_bytes("value")) {
    it.value = *std::move(text);
  } else if (const auto version = fields.take_number("version")) {
    it.field = KeyField::version;
    it.number = *version;
  } else if (const auto created = fields.take_number("create_revision")) {
    it.field = KeyField::created;
    it.number = *created;
  } else if (const auto lease = fields.take_number("lease")) {
    it.field = KeyField::lease;
    it.number = *lease;
  } else if (const auto revision = fields.take_number("mod_revision")) {
    it.field = KeyField::revision;
    it.number = *revision;
  } else {
    throw BadPart(
        "a condition must compare value, version, mod_revision, create_revision or lease");
  }
  fields.end();
  if (!keys) {
    throw BadPart("a condition needs a \"key\" or a \"prefix\"");
  }
  return it;
}

Operation read_operation(const json::value& value) {
  Fields fields(value, "an operation");
  std::optional<Operation> operation;
  if (const std::optional<std::string> key = fields.take_bytes("put")) {
    const std::optional<std::string> put = fields.take_bytes("value");
    if (key->empty() || !put) {
      throw BadPart("a put needs a key and a \"value\"");
    }
    operation = KeyValue{*key, *put, {fields.take_number("lease").value_or(0)}};
  } else if (const auto erased = fields.take_keys("delete", "delete_prefix")) {
    operation = EraseKeys{*erased, fields.take_number("limit").value_or(0)};
  } else if (const auto read = fields.take_keys("get", "get_prefix")) {
    operation = ReadKeys{*read, fields.take_number("limit").value_or(0)};
  }
  fields.end();
  if (!operation) {
    throw BadPart("an operation must be put, get, delete, get_prefix or delete_prefix");
  }
  return *std::move(operation);
}

template <class Part>
std::vector<Part> read_parts(Fields& fields,
                             std::string_view name,
                             Part (*read)(const json::value&)) {
  std::vector<Part> parts;
  const std::optional<json::value> list = fields.take(name);
  if (list && !list->is_array()) {
    throw BadPart("\"" + std::string(name) + "\" must be an array");
  }
  for (std::size_t i = 0; list && i < list->get_array().size(); ++i) {
    parts.push_back(read(list->get_array()[i]));
  }
  return parts;
}

void append_keys(std::string& out, const Listing& listing, bool keys_only) {
  out += "\"keys\":[";
  append_list(out, listing.cells, [&](const Cell& cell) { append_cell(out, cell, keys_only); });
  out += listing.more ? "],\"more\":true" : "],\"more\":false";
}

HttpResponse with_revision(HttpResponse response, Revision revision) {
  response.headers.emplace_back("X-Graftd-Revision", std::to_string(revision.value));
  return response;
}

// The bytes alone, or all that is known.
HttpResponse render_one(const ApiTopic& topic, Cell cell) {
  const Revision revision = cell.versioned.revision;
  HttpResponse response;
  if (topic.form.json) {
    std::string body;
    append_cell(body, cell, false);
    response = json_response(200, std::move(body));
  } else {
    response.headers.emplace_back("Content-Type", "application/octet-stream");
    response.body = std::move(cell.versioned.value);
  }
  response.headers.emplace_back("ETag", etag_of(revision));
  return with_revision(std::move(response), revision);
}

HttpResponse render_lines(const Listed& listed, bool keys_only) {
  HttpResponse response;
  response.headers.emplace_back("Content-Type", "application/x-ndjson");
  response.headers.emplace_back("X-Graftd-More", listed.listing.more ? "true" : "false");
  for (const Cell& cell : listed.listing.cells) {
    append_cell(response.body, cell, keys_only);
    response.body += '\n';
  }
  return response;
}

// What the key was: {"prev_kv":{"key":"a","value":"x","mod_revision":7,...}}, or null.
HttpResponse render_before(const Decided& decided) {
  std::string body = "{\"prev_kv\":";
  for (const OperationResult& result : decided.decision.results) {
    const auto* listing = std::get_if<Listing>(&result);
    if (listing != nullptr && !listing->cells.empty()) {
      append_cell(body, listing->cells.front(), false);
      return json_response(200, body + "}");
    }
  }
  return json_response(200, body + "null}");
}

// What there is instead of what was wanted.
HttpResponse render_failed_condition(const Decided& decided) {
  const std::vector<OperationResult>& results = decided.decision.results;
  const auto* there = results.empty() ? nullptr : std::get_if<Listing>(&results.front());
  const bool is_there = there != nullptr && !there->cells.empty();
  const Revision revision = is_there ? there->cells.front().versioned.revision : Revision{};
  HttpResponse response =
      json_error(412,
                 "condition_failed",
                 is_there ? "precondition failed: the key's revision is " +
                                std::to_string(revision.value) + "; nothing was written"
                          : "key not found; nothing was written");
  if (is_there) {
    response.headers.emplace_back("ETag", etag_of(revision));
  }
  return response;
}

}  // namespace

std::string etag_of(Revision revision) { return "\"" + std::to_string(revision.value) + "\""; }

Reading read_transaction(const Asked& asked) {
  boost::system::error_code failure;
  const json::value body = json::parse(asked.request.body, failure);
  if (failure) {
    return bad_request("the body is not valid JSON; example transaction: " +
                       std::string(transaction_example));
  }
  try {
    Fields fields(body, "a transaction");
    TransactionRequest request;
    request.transaction.comparisons = read_parts(fields, "if", read_comparison);
    request.transaction.then = read_parts(fields, "then", read_operation);
    request.transaction.otherwise = read_parts(fields, "else", read_operation);
    fields.end();
    return in_session(asked, std::move(request));
  } catch (const BadPart& flaw) {
    return bad_request(std::string(flaw.what()) + "; example transaction: " +
                       std::string(transaction_example) + "; nothing was written");
  }
}

HttpResponse render_decided(const ApiTopic& topic, const Decided& decided) {
  const std::vector<OperationResult>& results = decided.decision.results;
  const auto* granted = results.empty() ? nullptr : std::get_if<LeaseGranted>(&results.front());
  if (topic.route == ApiRoute::grant_lease && granted != nullptr) {
    return render_granted(*granted);
  }
  if (topic.form.only_if) {
    if (!decided.decision.held) {
      return render_failed_condition(decided);
    }
    HttpResponse response = topic.form.before ? render_before(decided) : HttpResponse{};
    if (topic.route == ApiRoute::put_raw) {
      response.headers.emplace_back("ETag", etag_of(decided.revision));
    }
    if (granted != nullptr) {
      response.headers.emplace_back("X-Graftd-Lease", std::to_string(granted->id.value));
    }
    return with_revision(std::move(response), decided.revision);
  }
  std::string body = decided.decision.held ? "{\"succeeded\":true" : "{\"succeeded\":false";
  append_field(body, "revision", decided.revision.value);
  body += ",\"results\":[";
  append_list(body, decided.decision.results, [&](const OperationResult& result) {
    if (const auto* erased = std::get_if<KeysErased>(&result)) {
      body += "{\"deleted\":" + std::to_string(erased->keys) + "}";
    } else if (const auto* listing = std::get_if<Listing>(&result)) {
      body += '{';
      append_keys(body, *listing, false);
      body += '}';
    } else {
      body += "{}";
    }
  });
  return with_revision(json_response(200, body + "]}"), decided.revision);
}

HttpResponse render_listed(const ApiTopic& topic, Listed listed) {
  std::vector<Cell>& cells = listed.listing.cells;
  if (topic.route == ApiRoute::get_raw) {
    return cells.empty() ? json_error(404, "not_found", "key not found")
                         : render_one(topic, std::move(cells.front()));
  }
  if (topic.form.count) {
    std::string count = "{\"revision\":" + std::to_string(listed.revision.value);
    append_field(count, "count", listed.listing.count);
    return with_revision(json_response(200, count + "}"), listed.revision);
  }
  if (topic.form.lines) {
    return with_revision(render_lines(listed, topic.form.keys_only), listed.revision);
  }
  std::string body = "{\"revision\":" + std::to_string(listed.revision.value) + ",";
  append_keys(body, listed.listing, topic.form.keys_only);
  return with_revision(json_response(200, body + "}"), listed.revision);
}

}  // namespace graftd
