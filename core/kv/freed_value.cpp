#include "core/kv/freed_value.hpp"

#include "core/kv/state_machine.hpp"

#include <utility>

namespace graftd::kv {

void load_predecessor(StateMachine& store, const KeyVersion& change) {
  const VersionedValue* old = store.find(change.key);
  if (old != nullptr && old->mod_revision == change.revision()) {
    return;
  }
  const std::uint64_t version = change.deleted ? 1 : change.versioned.metadata.version - 1;
  VersionedValue placeholder{{}, change.revision().prev(), {.version = version}};
  replace_with_placeholder(placeholder);
  store.load_compacted({change.key, std::move(placeholder), version == 0});
}

}  // namespace graftd::kv
