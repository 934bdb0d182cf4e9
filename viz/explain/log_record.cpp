#include "viz/explain/log_record.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace graftd::viz::foreign {

std::string text_of_keys(const std::vector<Key>& keys) {
  std::string text(keys.size() * sizeof(Key), '\0');
  if (!keys.empty()) {
    std::memcpy(text.data(), keys.data(), text.size());
  }
  return text;
}

std::vector<Key> keys_in(std::string_view text) {
  std::vector<Key> keys(text.size() / sizeof(Key));
  if (!keys.empty()) {
    std::memcpy(keys.data(), text.data(), keys.size() * sizeof(Key));
  }
  return keys;
}

bool Told::is_empty() const { return facts.empty() && own == 0 && name.empty() && peers.empty(); }

void Told::clear() {
  facts.clear();
  own = 0;
  begins = false;
  terse = false;
  peers.clear();
  name.clear();
  cluster.clear();
  program.clear();
  version.clear();
}

Fact& Told::add(What what, Key other, std::uint64_t term) {
  Fact& fact = facts.emplace_back();
  fact.what = what;
  fact.other = other;
  fact.term = term;
  return fact;
}

std::optional<story::Connection::Loss> loss_in(std::string_view error) {
  using Loss = story::Connection::Loss;
  // The first that is found counts.
  constexpr std::array<std::pair<std::string_view, Loss>, 17> words = {{
      {"connection refused", Loss::refused},
      {"unexpected EOF", Loss::broke_off},
      // What was written went to a connection that the other end had given up, as after a
      // partition.
      {"write: connection reset by peer", Loss::other},
      {"connection reset by peer", Loss::broke_off},
      {"EOF", Loss::closed},
      {"i/o timeout", Loss::silence},
      {"deadline exceeded", Loss::silence},
      {"no route to host", Loss::silence},
      {"host is down", Loss::silence},
      {"network is unreachable", Loss::silence},
      {"Client.Timeout", Loss::silence},
      {"connection timed out", Loss::silence},
      {"broken pipe", Loss::other},
      {"no such host", Loss::other},
      // As Windows has it.
      {"actively refused", Loss::refused},
      {"forcibly closed", Loss::broke_off},
      {"did not properly respond", Loss::silence},
  }};
  const auto found = std::find_if(words.begin(), words.end(), [&](const auto& it) {
    return error.find(it.first) != std::string_view::npos;
  });
  return found == words.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace graftd::viz::foreign
