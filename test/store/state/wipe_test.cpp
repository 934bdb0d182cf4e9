#include "store/state/wipe.hpp"

#include "store/log/log.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

// Tests moving the stores of a diverged member into an archive directory.

using namespace graftd::store::state;
using namespace graftd;

namespace {

void write_store_files(store::DataDirectory& directory, std::string_view content) {
  for (const char* file : {"raft.db", "state.db", "incarnations", "identity"}) {
    directory.replace(file, content);
  }
}

}  // namespace

TEST_CASE("archived stores keep their file names, and each archive gets a new directory") {
  const test::ScratchDirectory scratch;
  store::DataDirectory directory(scratch / "node");
  write_store_files(directory, "first");
  CHECK(archive_stores(directory) == "diverged-1");
  CHECK(!store::log::LogStore::exists(directory));
  write_store_files(directory, "second");
  CHECK(archive_stores(directory) == "diverged-2");
  for (const char* file : {"raft.db", "state.db", "incarnations", "identity"}) {
    CHECK(directory.read("diverged-1/" + std::string(file), 10) == "first");
    CHECK(directory.read("diverged-2/" + std::string(file), 10) == "second");
  }
}

TEST_CASE("archiving that a crash interrupted is resumed in the same directory") {
  const test::ScratchDirectory scratch;
  store::DataDirectory directory(scratch / "node");
  write_store_files(directory, "old");
  archive_stores(directory);
  for (const char* file : {"incarnations", "identity"}) {
    directory.rename("diverged-1/" + std::string(file), file);
  }
  resume_archiving(directory);
  CHECK(!store::log::LogStore::exists(directory));
  CHECK(directory.read("diverged-1/identity", 10) == "old");
  resume_archiving(directory);
  CHECK(!directory.contains("diverged-2"));
}
