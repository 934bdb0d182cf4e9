#include "viz/explain/log_record.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace graftd::viz::explain {

std::string encode_keys(const std::vector<MemberKey>& keys) {
  std::string text(keys.size() * sizeof(MemberKey), '\0');
  if (!keys.empty()) {
    std::memcpy(text.data(), keys.data(), text.size());
  }
  return text;
}

std::vector<MemberKey> decode_keys(std::string_view text) {
  std::vector<MemberKey> keys(text.size() / sizeof(MemberKey));
  if (!keys.empty()) {
    std::memcpy(keys.data(), text.data(), keys.size() * sizeof(MemberKey));
  }
  return keys;
}

bool ParsedLine::is_empty() const {
  return records.empty() && self == 0 && self_name.empty() && peers.empty();
}

void ParsedLine::clear() {
  records.clear();
  self = 0;
  is_process_start = false;
  needs_inference = false;
  peers.clear();
  self_name.clear();
  cluster_id.clear();
  program.clear();
  version.clear();
}

LogRecord& ParsedLine::add(RecordKind kind, MemberKey peer, std::uint64_t term) {
  LogRecord& record = records.emplace_back();
  record.kind = kind;
  record.peer = peer;
  record.term = term;
  return record;
}

std::optional<timeline::Connection::Loss> classify_connection_error(std::string_view error) {
  using Loss = timeline::Connection::Loss;
  // The first matching pattern wins.
  constexpr std::array<std::pair<std::string_view, Loss>, 17> patterns = {{
      {"connection refused", Loss::refused},
      {"unexpected EOF", Loss::reset},
      // A reset on write means that the peer had already dropped the connection, for example after
      // a partition, not that the peer has just exited.
      {"write: connection reset by peer", Loss::other},
      {"connection reset by peer", Loss::reset},
      {"EOF", Loss::closed},
      {"i/o timeout", Loss::timeout},
      {"deadline exceeded", Loss::timeout},
      {"no route to host", Loss::timeout},
      {"host is down", Loss::timeout},
      {"network is unreachable", Loss::timeout},
      {"Client.Timeout", Loss::timeout},
      {"connection timed out", Loss::timeout},
      {"broken pipe", Loss::other},
      {"no such host", Loss::other},
      // The Windows wording of these errors.
      {"actively refused", Loss::refused},
      {"forcibly closed", Loss::reset},
      {"did not properly respond", Loss::timeout},
  }};
  const auto found = std::find_if(patterns.begin(), patterns.end(), [&](const auto& pattern) {
    return error.find(pattern.first) != std::string_view::npos;
  });
  return found == patterns.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace graftd::viz::explain
