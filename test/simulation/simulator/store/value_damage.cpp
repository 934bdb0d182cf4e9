#include "test/simulation/simulator/store/value_damage.hpp"

#include "store/state/state.hpp"
#include "store/values/file_cell.hpp"
#include "test/simulation/simulator/store/memory_vfs.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

namespace graftd::sim {
namespace {

constexpr const char* last_copy_rule = "no step destroys an intact copy of a needed value";

kv::Snapshot recover_copy(const MemoryDisk& disk, const raft::Identity& owner) {
  if (disk.find("state.db") == nullptr) {
    return {};  // The node has never started.
  }
  MemoryDisk copy(0);
  for (const auto& [name, file] : disk.files()) {
    if (!name.starts_with("raft")) {
      copy.create(name)->bytes = file->bytes;
    }
  }
  const MountedDisk mounted(copy);
  MemoryDirectory directory(copy, mounted);
  try {
    return store::state::StateStore::open(directory, owner, {}).release_recovered();
  } catch (const store::StoreError& error) {
    throw InvariantViolation(last_copy_rule, error.what());
  }
}

}  // namespace

std::vector<kv::KeyVersion> ValueDamage::audit() {
  const auto lost_before = std::exchange(lost_, {});
  std::vector<kv::KeyVersion> intact;
  for (const kv::KeyVersion& version : large_versions(recover_copy(disk_, owner_).state_machine)) {
    const kv::Value& value = version.versioned.value;
    if (value.damage() == kv::ValueCell::Damage::none) {
      intact.push_back(version);
      continue;
    }
    require(lost_before.contains(value.content_hash().value), last_copy_rule, [&] {
      return fmt::format(
          "{}: {} at revision {}", owner_.node.text, version.key.view(), version.revision().value);
    });
    lost_[value.content_hash().value].insert(version.revision());
  }
  return intact;
}

// The current versions come first, and are preferred because clients and entries read them.
std::uint64_t ValueDamage::inject(Rng& rng) {
  const std::vector<kv::KeyVersion> intact = audit();
  if (intact.empty()) {
    return 0;
  }
  const bool is_total = rng.chance(100'000);
  const std::uint64_t count = is_total ? intact.size() : rng.skewed(1, intact.size());
  for (std::uint64_t i = 0; i < count; ++i) {
    const kv::KeyVersion& version = intact[is_total ? i : rng.skewed(1, intact.size()) - 1];
    kv::Value value = version.versioned.value;
    value.load();
    originals_[value.content_hash().value] = value.view();
    lost_[value.content_hash().value].insert(version.revision());
    const store::values::Place place = store::values::place_of(value);
    const std::size_t byte = rng.below(value.size());
    disk_.find(place.file->path())->bytes.at(place.offset + byte) =
        static_cast<char>(value.view()[byte] ^ 1);
  }
  return count;
}

bool ValueDamage::is_lost(const kv::KeyVersion& version) const {
  const auto found = lost_.find(version.versioned.value.content_hash().value);
  return found != lost_.end() && found->second.contains(version.revision());
}

void ValueDamage::revive(const kv::Value& value) {
  const store::values::Place place = store::values::place_of(value);
  const auto original = originals_.find(value.content_hash().value);
  require(place.file != nullptr && original != originals_.end(), last_copy_rule, [&] {
    return owner_.node.text + " has given up the place of an unreadable value";
  });
  const auto file = std::const_pointer_cast<store::File>(place.file);
  file->write(place.offset, original->second);
  file->sync();
}

}  // namespace graftd::sim
