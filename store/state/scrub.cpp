#include "store/state/scrub.hpp"

#include "store/database_file.hpp"
#include "store/state/recovery.hpp"

namespace graftd::store::state {
namespace {

// What decoding one version or record costs besides its bytes.
constexpr std::int64_t scrubbed_row_bytes = 128;

}  // namespace

DatabaseScrub::DatabaseScrub(const DataDirectory& directory, Tables& tables)
    : tables_(tables), file_(directory.open_for_reading("state.db")) {}

// This runs last, because it cannot be split, and the pass has just cached the pages.
void DatabaseScrub::verify_structure() {
  verify_header(tables_.database, Journal::rollback);
  check_format(tables_.database);
  read_snapshot_row(tables_.statements.read_snapshot);
  if (const std::string result = tables_.database.query_text("PRAGMA integrity_check(1)");
      result != "ok") {
    throw CorruptionError(result.substr(result.rfind('\n') + 1));
  }
}

bool DatabaseScrub::step(std::uint64_t generation, std::uint64_t next_block, std::int64_t bytes) {
  if (!pass_) {
    pass_ = Pass{next_block};
    tables_.database.release_cache();
    file_->release_cache();
  }
  Statement& blocks = tables_.statements.read_blocks.bind(generation, pass_->next_block);
  while (bytes > 0 && pass_->next_block < pass_->end_block && blocks.step()) {
    const Block block = read_block(blocks, generation);
    bytes -= std::ssize(block.keys) + std::ssize(block.values) +
             scrubbed_row_bytes * std::ssize(decode_versions(block));
    pass_->next_block = block.number + 1;
  }
  blocks.reset();
  const std::string after = pass_->last_record;
  Statement records(tables_.database,
                    "SELECT generation, name, bytes, checksum FROM metadata WHERE (generation, "
                    "name) > (?, ?) ORDER BY generation, name");
  for (records.bind(pass_->last_generation, Blob{after}); bytes > 0 && records.step();) {
    pass_->last_generation = records.integer(0);
    pass_->last_record = records.blob(1);
    if (record_checksum(records.integer(0), records.blob(1), records.blob(2)).value !=
        records.integer(3)) {
      throw CorruptionError("a metadata row does not match its checksum");
    }
    bytes -= scrubbed_row_bytes + std::ssize(records.blob(2));
  }
  if (bytes > 0) {
    verify_structure();
    pass_.reset();
  }
  return !pass_;
}

}  // namespace graftd::store::state
