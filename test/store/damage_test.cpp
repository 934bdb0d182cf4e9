#include "store/data_directory.hpp"
#include "test/store/script.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <map>
#include <set>
#include <unistd.h>

// Corrupts the files of a data directory at random, and checks that recovery either rejects the
// directory or returns data that was really written.

using namespace graftd::store;

namespace graftd::test {

namespace {

using Files = std::map<std::string, std::string>;

constexpr int case_count = 4000;
// The timeout for all cases together. It ends the test if one case hangs.
constexpr unsigned timeout_seconds = 300;
constexpr std::size_t page_size = 4096;

// Comparable summaries of the log and the snapshot that recovery found.
struct StoreContents {
  std::string log;
  std::string state;
};

StoreContents summarize(const replica::RecoveredState& recovered) {
  std::string log = std::to_string(recovered.hard_state.term.value) + " " +
                    recovered.hard_state.vote.value_or(NodeId{}).text + " " +
                    std::to_string(recovered.base.index.value);
  for (const Entry& entry : recovered.entries) {
    log += " " + std::to_string(entry.index.value) + "@" + std::to_string(entry.term.value) + ":" +
           std::to_string(digest_of(entry.payload).value);
  }
  const kv::SnapshotMetadata& metadata = recovered.snapshot.metadata;
  std::string state = std::to_string(metadata.position.index.value) + "@" +
                      std::to_string(metadata.position.term.value) + " " +
                      std::to_string(metadata.state_hash.value) + " " +
                      std::to_string(recovered.snapshot.state_machine.digest().value) + " " +
                      std::to_string(recovered.snapshot.state_machine.size());
  return {std::move(log), std::move(state)};
}

StoreContents read_contents(const std::string& path) {
  DataDirectory directory(path);
  log::LogStore log = log::LogStore::open(directory, node0);
  state::StateStore state = state::StateStore::open(directory, log.identity(), log.base());
  kv::Snapshot snapshot = state.release_recovered();
  return summarize({log.release_recovered(), std::move(snapshot)});
}

// The files of a data directory as a crash would leave them, and their expected contents. Element i
// describes the directory after i steps of the standard script.
struct DiskImages {
  std::vector<Files> files;
  std::vector<StoreContents> contents;
};

DiskImages record_disk_images() {
  const ScratchDirectory scratch;
  const std::vector<Step> script = standard_script();
  DataDirectory directory(scratch / "data");
  std::optional<state::Stores> stores(open_or_create_stores(directory));
  DiskImages images;
  const auto capture_image = [&] {
    images.files.push_back(read_files(scratch / "data"));
    sim::Disk disk = disk_after(script, images.contents.size());
    replica::RecoveredState recovered{
        raft::RecoveredLog{.hard_state = disk.hard_state(),
                           .base = disk.base(),
                           .entries = {disk.entries().begin(), disk.entries().end()}},
        disk.recover().snapshot};
    images.contents.push_back(summarize(recovered));
  };
  capture_image();
  for (const Step& step : script) {
    if (const auto* write = std::get_if<raft::LogWrite>(&step)) {
      stores->log.write(*write);
    } else if (const auto* state = std::get_if<kv::SnapshotWrite>(&step)) {
      stores->state.write(*state);
    } else {
      stores.reset();
      stores.emplace(open_or_create_stores(directory));
    }
    capture_image();
  }
  return images;
}

// Corrupts files as faulty hardware or another program might.
class FileCorrupter {
 public:
  explicit FileCorrupter(std::uint64_t seed) : random_(seed) {}

  // Corrupts or deletes one random file in `files` and returns its name. Some kinds of corruption
  // restore a page or the whole file from an image at or before `step_index`.
  std::string corrupt(Files& files, const DiskImages& images, std::size_t step_index) {
    auto victim = files.begin();
    std::advance(victim, random_.below(files.size()));
    const std::string name = victim->first;
    std::string& bytes = victim->second;
    const Files& earlier_files = images.files[random_.below(step_index + 1)];
    const auto old = earlier_files.find(name);
    kind = random_.below(10);
    switch (kind) {
      case 0:
      case 1:
        flip_bits(bytes, 1);
        break;
      case 2:
        flip_bits(bytes, 2 + random_.below(30));
        break;
      case 3:
        overwrite(bytes, 1 + random_.below(64));
        break;
      case 4:
        overwrite(bytes, random_.below(2) == 0 ? 512 : page_size);
        break;
      case 5:
        bytes.resize(random_.below(bytes.size() + 1));
        break;
      case 6:
        bytes.append(1 + random_.below(2 * page_size), static_cast<char>(random_.next()));
        break;
      case 7:
        copy_page(bytes, std::string(bytes));
        break;
      case 8:
        if (old != earlier_files.end()) {
          copy_page(bytes, old->second);
        }
        break;
      default:
        if (old != earlier_files.end() && random_.below(4) > 0) {
          bytes = old->second;
        } else {
          files.erase(victim);
        }
    }
    return name;
  }

  Random& random() { return random_; }

  std::uint64_t kind = 0;  // The kind of the latest corruption, for failure messages.

 private:
  void flip_bits(std::string& bytes, std::uint64_t bits) {
    for (; bits > 0 && !bytes.empty(); --bits) {
      bytes[random_.below(bytes.size())] ^= static_cast<char>(1U << random_.below(8));
    }
  }

  void overwrite(std::string& bytes, std::size_t count) {
    if (bytes.size() >= count) {
      const std::size_t offset = random_.below(bytes.size() - count + 1);
      const bool with_zeros = random_.below(2) == 0;
      for (std::size_t i = offset; i < offset + count; ++i) {
        bytes[i] = with_zeros ? '\0' : static_cast<char>(random_.next());
      }
    }
  }

  void copy_page(std::string& bytes, const std::string& from) {
    if (from.size() >= page_size && bytes.size() >= page_size) {
      const std::size_t source = random_.below(from.size() / page_size) * page_size;
      bytes.replace(
          random_.below(bytes.size() / page_size) * page_size, page_size, from, source, page_size);
    }
  }

  Random random_;
};

struct OutcomeCounts {
  int data_corrupted = 0;  // Excludes `synced` and `members`, which recovery can do without.
  int rejected = 0;
  int intact = 0;
  int truncated = 0;  // An earlier log or snapshot was recovered, as after a crash.
};

// Checks the contents of a corrupted directory that recovery accepted. The log may be an earlier
// version only if its WAL was corrupted, because a WAL that lost its tail looks like one that a
// crash cut short. The snapshot may be any earlier version, because the log continues from it; the
// store rejects a snapshot that is older than the start of the log.
void check_recovered(const StoreContents& found,
                     const DiskImages& images,
                     std::size_t step_index,
                     const std::set<std::string>& corrupted,
                     OutcomeCounts& outcomes) {
  const auto is_earlier = [&](std::string StoreContents::* field) {
    for (std::size_t earlier = 0; earlier <= step_index; ++earlier) {
      if (found.*field == images.contents[earlier].*field) {
        return true;
      }
    }
    return false;
  };
  const StoreContents& expected = images.contents[step_index];
  CAPTURE(found.log);
  CAPTURE(expected.log);
  CAPTURE(found.state);
  CAPTURE(expected.state);
  if (found.log == expected.log && found.state == expected.state) {
    ++outcomes.intact;
    return;
  }
  ++outcomes.truncated;
  if (found.log != expected.log) {
    REQUIRE(corrupted.contains("raft.db-wal"));
    REQUIRE(is_earlier(&StoreContents::log));
  }
  REQUIRE(is_earlier(&StoreContents::state));
}

}  // namespace

TEST_CASE("D3, D14: randomly corrupted files are rejected or yield only data that was written" *
          doctest::test_suite("slow")) {
  alarm(timeout_seconds);
  const DiskImages images = record_disk_images();
  const ScratchDirectory scratch;
  OutcomeCounts outcomes;
  for (int seed = 0; seed < case_count; ++seed) {
    CAPTURE(seed);
    FileCorrupter corrupter(static_cast<std::uint64_t>(seed));
    const std::size_t step_index = corrupter.random().below(images.files.size());
    Files files = images.files[step_index];
    std::set<std::string> corrupted;
    for (std::uint64_t i = corrupter.random().below(4) == 0 ? 2 : 1; i > 0; --i) {
      corrupted.insert(corrupter.corrupt(files, images, step_index));
    }
    outcomes.data_corrupted +=
        corrupted.size() > corrupted.count("synced") + corrupted.count("members") ? 1 : 0;
    replace_files(scratch / "data", files);
    StoreContents found;
    const std::string message = store_error_of([&] { found = read_contents(scratch / "data"); });
    if (!message.empty()) {
      REQUIRE(message.find(scratch / "data") != std::string::npos);
      ++outcomes.rejected;
    } else {
      CAPTURE(step_index);
      CAPTURE(corrupter.kind);
      CAPTURE(*corrupted.begin());
      CAPTURE(*corrupted.rbegin());
      check_recovered(found, images, step_index, corrupted, outcomes);
    }
  }
  alarm(0);
  MESSAGE(case_count << " corrupted directories: " << outcomes.rejected << " rejected, "
                     << outcomes.intact << " with nothing lost, " << outcomes.truncated
                     << " as after a crash");
  CHECK(outcomes.data_corrupted > case_count / 2);
  CHECK(outcomes.rejected > outcomes.data_corrupted / 3);
}

}  // namespace graftd::test
