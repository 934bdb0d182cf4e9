#include "store/state/wipe.hpp"

#include "store/log/log.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

using namespace graftd;
using graftd::test::Scratch;

namespace {

void fill(DataDirectory& directory, std::string_view with) {
  for (const char* file : {"raft.db", "state.db", "incarnations", "identity"}) {
    directory.replace(file, with);
  }
}

}  // namespace

TEST_CASE("stores that are set aside keep their names, and make room for others") {
  const Scratch scratch;
  DataDirectory directory(scratch / "node");
  fill(directory, "first");
  CHECK(set_aside_stores(directory) == "diverged-1");
  CHECK(!LogStore::exists(directory));
  fill(directory, "second");
  CHECK(set_aside_stores(directory) == "diverged-2");
  for (const char* file : {"raft.db", "state.db", "incarnations", "identity"}) {
    CHECK(directory.read("diverged-1/" + std::string(file), 10) == "first");
    CHECK(directory.read("diverged-2/" + std::string(file), 10) == "second");
  }
}

TEST_CASE("stores that a crash left half set aside follow the others") {
  const Scratch scratch;
  DataDirectory directory(scratch / "node");
  fill(directory, "old");
  set_aside_stores(directory);
  for (const char* file : {"incarnations", "identity"}) {
    directory.rename("diverged-1/" + std::string(file), file);
  }
  finish_setting_aside(directory);
  CHECK(!LogStore::exists(directory));
  CHECK(directory.read("diverged-1/identity", 10) == "old");
  finish_setting_aside(directory);
  CHECK(!directory.holds("diverged-2"));
}
