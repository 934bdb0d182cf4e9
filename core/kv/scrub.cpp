// The StateMachine methods that find damage.

#include "core/base/to_size.hpp"
#include "core/kv/damaged_values.hpp"
#include "core/kv/state_machine.hpp"

namespace graftd::kv {
namespace {

// What visiting one key, change or lease costs besides its bytes.
constexpr std::uint64_t scrubbed_item_bytes = 192;

}  // namespace

void StateMachine::expect_intact(bool is_intact, const char* part) const {
  if (!is_intact && memory_damage_.empty()) {
    memory_damage_ = part;
  }
}

void StateMachine::verify(const SharedBytes& key, const VersionedValue* versioned) const {
  if (!key.is_intact() || (versioned != nullptr && !versioned->value.is_intact())) {
    memory_damage_ = "key " + name_key(key);
  }
}

void StateMachine::scrub_version(const SharedBytes& key,
                                 const VersionedValue* versioned,
                                 std::uint64_t& bytes) {
  verify(key, versioned);
  Value value = versioned != nullptr ? versioned->value : Value();
  const std::size_t value_bytes = value.load_if_resident() ? value.size() : 0;
  bytes -= std::min(bytes, scrubbed_item_bytes + key.size() + value_bytes);
  if (value.damage() == ValueCell::Damage::memory) {
    memory_damage_ = "key " + name_key(key);
  }
}

// The sum reveals damaged metadata, and the lookup a damaged index.
bool StateMachine::scrub_keys(std::uint64_t& bytes) {
  auto cursor = scrub_.last_key.empty() ? keys_.first() : keys_.upper_bound(scrub_.last_key);
  for (; cursor.item() != nullptr; cursor.advance()) {
    if (bytes == 0 && !scrub_.last_key.empty()) {
      return false;
    }
    const auto& [key, versioned] = *cursor.item();
    scrub_version(key, &versioned, bytes);
    expect_intact(keys_.find(key) == &versioned, "the index of the keys");
    scrub_.digest += digest_of_version(key.content_hash(), versioned).value;
    scrub_.last_key = key;
  }
  expect_intact(scrub_.digest == digest_, "the revision, version or lease of a key");
  scrub_ = {.last_revision = revision_};
  return true;
}

bool StateMachine::scrub_history(std::uint64_t& bytes) {
  if (scrub_.revision <= history_.compacted()) {
    scrub_ = {.last_revision = scrub_.last_revision, .revision = history_.compacted().next()};
  }
  while (scrub_.revision <= scrub_.last_revision) {
    const std::size_t end = history_.index_of(scrub_.revision.next());
    for (std::size_t i = history_.index_of(scrub_.revision) + scrub_.changes; i < end; ++i) {
      if (bytes == 0) {
        return false;
      }
      const KeyChange& change = history_.changes()[i];
      scrub_version(change.key, change.old_value ? &*change.old_value : nullptr, bytes);
      scrub_.changes_digest += History::digest_of(change);
      ++scrub_.changes;
    }
    expect_intact(scrub_.changes_digest == history_.digest_of(scrub_.revision), "the history");
    scrub_ = {.last_revision = scrub_.last_revision, .revision = scrub_.revision.next()};
  }
  return true;
}

// A pass visits the keys, the history and the leases in turn. Each can use up `bytes`.
bool StateMachine::scrub(std::uint64_t bytes) {
  const bool has_scrubbed_keys = scrub_.last_revision != Revision{};
  if (!has_scrubbed_keys && !scrub_keys(bytes)) {
    return false;
  }
  if (!scrub_history(bytes)) {
    return false;
  }
  const std::optional<bool> leases_result = leases_.scrub(to_size(bytes / scrubbed_item_bytes + 1));
  if (!leases_result.has_value()) {
    return false;
  }
  expect_intact(*leases_result, "a lease");
  expect_intact(auth_.bytes.is_intact() && auth_.digest() == auth_digest_,
                "the record of users and roles");
  scrub_ = {};
  return true;
}

}  // namespace graftd::kv
