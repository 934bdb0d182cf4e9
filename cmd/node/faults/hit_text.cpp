#include "cmd/node/faults/hit_text.hpp"

#include "core/text/json_writer.hpp"
#include "core/text/list_text.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace graftd::node {
namespace {

std::string quote_key(std::string_view key) {
  constexpr std::size_t key_bytes_max = 100;
  const std::string_view shown = truncate_utf8(key, key_bytes_max);
  return fmt::format("\"{}{}\"", escape_controls(shown), shown.size() < key.size() ? "..." : "");
}

}  // namespace

std::string quote_range(const kv::KeyRange& range) {
  if (kv::is_one_key(range)) {
    return quote_key(range.from);
  }
  if (range == kv::prefix_range(range.from)) {
    return "the prefix " + quote_key(range.from);
  }
  return fmt::format(
      "{} to {}", quote_key(range.from), range.to ? quote_key(*range.to) : "the end");
}

std::string describe_write(const std::vector<kv::KeyRange>& ranges) {
  constexpr std::size_t named_max = 3;
  std::vector<std::string> names;
  for (const kv::KeyRange& range : ranges) {
    std::string name = quote_range(range);
    if (std::ranges::contains(names, name)) {
      continue;
    }
    if (names.size() == named_max) {
      names.emplace_back("other keys");
      break;
    }
    names.push_back(std::move(name));
  }
  return "write to " + list_text(names);
}

std::string describe_outcome(const kv::Response& response) {
  if (const auto* applied = std::get_if<kv::AppliedResponse>(&response)) {
    return fmt::format("was applied at revision {}", applied->revision.value);
  }
  if (const auto* txn = std::get_if<kv::TxnResponse>(&response)) {
    return txn->result.succeeded
               ? fmt::format("was applied at revision {}", txn->revision.value)
               : fmt::format("failed its comparison at revision {}", txn->revision.value);
  }
  if (const auto* error = std::get_if<kv::Error>(&response)) {
    return "was rejected: " + error->reason();
  }
  return "may or may not have been applied, because the cluster did not answer";
}

}  // namespace graftd::node
