#pragma once

#include "cmd/modelcheck/session.hpp"

#include <cstddef>

// The clients that workload.hpp describes. Each function is the body of a thread. `number` is
// unique within the run and selects the first endpoint.
namespace graftd::modelcheck {

// These return when Run::is_stopping is set.
void run_kv_client(Run& run, std::size_t client_id);
void run_lease_client(Run& run, std::size_t client_id);
void run_compaction_client(Run& run, std::size_t client_id);

// Returns when its watches have delivered Run::final_revision, or a few seconds after it was set.
void run_watch_client(Run& run, std::size_t client_id);

}  // namespace graftd::modelcheck
