#include "store/state/earlier_layout.hpp"

#include "core/kv/command.hpp"
#include "store/log/log.hpp"
#include "store/state/recovery.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

namespace graftd::test {

TEST_CASE("cluster version 1 is refused, but a directory that only lacks `members` is not") {
  bool is_in_log = false;
  SUBCASE("in the log") { is_in_log = true; }
  SUBCASE("in the snapshot") {}
  for (const std::uint8_t version : {std::uint8_t{1}, cluster_version_max}) {
    const ScratchDirectory scratch;
    store::DataDirectory directory(scratch / "data");
    const Configuration configuration{.members = {{node0, {}}}, .version = version};
    if (is_in_log) {
      Entry entry{.index = {1},
                  .term = {1},
                  .payload = kv::encode_command(kv::ChangeConfiguration{configuration})};
      entry.log_hash = next_log_hash({}, entry.term, entry.payload);
      raft::RecoveredLog first;
      first.hard_state.term = entry.term;
      first.entries = {entry};
      store::log::LogStore::create(directory, new_identity("node0"), first);
    } else {
      store::state::create_state_database(directory, new_identity("node0"));
      store::state::Tables tables({directory.real_path_of("state.db"), store::Journal::rollback});
      store::state::write_snapshot_row(
          tables.statements, {.node = node0, .metadata = {.configuration = configuration}});
    }
    const auto before = read_files(directory.path());
    const std::string error =
        store_error_of([&] { store::state::reject_earlier_layout(directory); });
    CHECK(error.empty() == (version == cluster_version_max));
    CHECK(read_files(directory.path()) == before);
  }
}

}  // namespace graftd::test
