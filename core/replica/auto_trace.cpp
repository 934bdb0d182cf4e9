#include "core/replica/auto_trace.hpp"

#include "core/kv/command.hpp"

namespace graftd::replica {

bool changes_auth_state(const Entry& entry) {
  return kv::without_prefix(entry.payload)
      .starts_with(static_cast<char>(kv::CommandKind::set_auth));
}

void erase_keys_and_values(event::Body& body) {
  if (auto* append = std::get_if<event::LogAppend>(&body)) {
    for (event::EntrySummary& entry : append->entries) {
      entry.key.clear();
      entry.value.clear();
      entry.value_bytes = 0;
    }
  } else if (auto* txn = std::get_if<event::TxnApply>(&body)) {
    txn->keys.clear();
  } else if (auto* request = std::get_if<event::ClientRequest>(&body)) {
    request->key.clear();
    request->value.clear();
    request->value_bytes = 0;
  } else if (auto* response = std::get_if<event::ClientResponse>(&body)) {
    if (!response->value.empty()) {
      response->index = {};  // An index without a value would denote a write.
    }
    response->value.clear();
    response->watch_events.clear();
  }
}

}  // namespace graftd::replica
