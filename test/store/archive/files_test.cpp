#include "store/archive/archiver_state.hpp"
#include "store/archive/writer.hpp"

#include <doctest/doctest.h>

namespace graftd::store::archive {
namespace {

WallInstant hour(std::int64_t number) { return WallInstant(std::chrono::hours(490'000 + number)); }

// Builds the list of an archive's files, each of 10 bytes.
struct Files {
  Files& segment(std::uint64_t from, std::uint64_t to, std::int64_t at, bool is_base = false) {
    all.push_back({generation, all.size() + 1, is_base, {from}, {to}, hour(at)});
    return *this;
  }

  Files& base(std::uint64_t revision, std::int64_t at) { return segment(1, revision, at, true); }

  Files& next() {
    generation = next_generation(generation, 0);
    return *this;
  }

  // Returns the number of expired files once a further segment has recorded the time `now`.
  std::size_t expired(std::int64_t now, std::uint64_t bytes_max = UINT64_MAX) const {
    const std::vector files =
        Files(*this).segment(all.back().to.value, all.back().to.value, now).all;
    std::vector<std::uint64_t> sizes(files.size(), 10);
    sizes.back() = 0;
    return find_cut(files, sizes, {std::chrono::hours(100), bytes_max, step_max}).expired;
  }

  Duration step_max = std::chrono::hours(10'000);
  std::string generation = next_generation("", 0);
  std::vector<ArchiveFile> all{};
};

TEST_CASE("only the exact name of a file is recognized") {
  const ArchiveFile file{"000002-0123abcd", 42, true, {3}, {7}, hour(0) + Duration(5)};
  const std::string name = file.name().substr(file.generation.size() + 1);
  CHECK(name == "0000000042-20251124T160000.000005Z-3-7.db");
  CHECK(parse_file_name(file.generation, name).value().name() == file.name());
  CHECK_FALSE(parse_file_name("lost+found", name));
  for (const std::string& other :
       {name + ".a1b2c3.tmp", name.substr(1), "-" + name, std::string("---")}) {
    CHECK_FALSE(parse_file_name(file.generation, other));
  }
}

TEST_CASE("a missing segment or a new generation ends a span") {
  Files files;
  files.segment(5, 5, 0).segment(5, 9, 1).base(7, 1).segment(12, 15, 3).base(15, 4).next();
  files.segment(15, 20, 5);
  const std::vector<Span> spans = find_spans(files.all);
  REQUIRE(spans.size() == 3);
  CHECK(spans[0].has_state({9}));
  CHECK_FALSE(spans[0].has_state({10}));
  CHECK(spans[1].has_state({15}));
  CHECK_FALSE(spans[2].has_state({20}));
}

TEST_CASE("retention keeps every moment within its age, and the segments that a base needs") {
  Files files;
  files.segment(5, 5, 0).base(5, 0).segment(5, 9, 20).segment(9, 15, 25).base(12, 24);
  files.segment(15, 20, 40).base(20, 48).segment(20, 20, 50);
  CHECK(files.expired(140) == 0);
  CHECK(files.expired(141) == 3);
  CHECK(files.expired(151) == 6);
  CHECK(files.expired(1'000'000) == 6);
  CHECK(files.expired(50, 80) == 0);
  CHECK(files.expired(50, 79) == 3);
  CHECK(files.expired(50, 1) == 6);
}

TEST_CASE("a new generation evicts nothing early, and nothing at all without a base") {
  Files files;
  files.segment(5, 5, 0).base(5, 0).segment(5, 9, 20).next().segment(1, 1, 30);
  CHECK(files.expired(1000, 1) == 0);
  files.base(1, 30);
  CHECK(files.expired(130) == 0);
  CHECK(files.expired(131) == 3);
  CHECK(files.expired(40, 45) == 0);
  CHECK(files.expired(40, 40) == 3);
}

TEST_CASE("an outage or a wrong clock lets nothing expire") {
  Files files{.step_max = std::chrono::hours(2)};
  files.segment(5, 5, 0).base(5, 0).segment(5, 9, 1).base(9, 1).segment(9, 9, 2);
  CHECK(files.expired(1'000'000) == 0);
  CHECK(files.expired(-1'000'000) == 0);
}

TEST_CASE("retention cuts only at an intact base") {
  Files files;
  files.segment(5, 5, 0).base(5, 0).segment(5, 9, 1).base(9, 1).segment(9, 12, 2).base(12, 2);
  const std::vector<std::uint64_t> sizes(6, 10);
  CHECK(find_cut(files.all, sizes, {.bytes_max = 59}).expired == 3);
  CHECK(find_cut(files.all, sizes, {.bytes_max = 59}, {4}).expired == 5);
  CHECK(find_cut(files.all, sizes, {.bytes_max = 1}, {4, 6}).expired == 0);
}

TEST_CASE("whichever has grown more of late is the one that fills the disk") {
  // Each step has the sizes of the archive and of all other files, on a disk of 1000 bytes.
  const auto blames_others = [](const std::vector<std::pair<std::uint64_t, std::uint64_t>>& steps) {
    std::optional<OthersGrowth> growth;
    for (const auto& [archive, others] : steps) {
      const DiskSpace disk{1000, archive + others, 1000 - archive - others};
      if (!growth) {
        growth = OthersGrowth::estimate(disk, archive, 100);
      }
      growth->observe(disk, archive);
    }
    return growth->is_significant();
  };
  CHECK_FALSE(blames_others({{0, 700}, {200, 700}}));
  CHECK_FALSE(blames_others({{0, 0}, {10, 300}, {600, 300}}));
  CHECK(blames_others({{0, 0}, {600, 0}, {600, 300}}));
  CHECK_FALSE(blames_others({{0, 0}, {600, 0}, {600, 300}, {600, 0}}));
  CHECK_FALSE(blames_others({{600, 300}, {500, 300}, {560, 340}}));
  CHECK(blames_others({{600, 300}, {500, 300}, {560, 340}, {460, 340}, {520, 380}}));
  CHECK_FALSE(blames_others({{990, 10}}));
  CHECK(blames_others({{700, 210}}));
}

TEST_CASE("the default reserve lets a neighboring etcd defragment its database") {
  constexpr std::uint64_t mib = 1 << 20;
  CHECK(default_reserve(2600 * mib, 0) == 512 * mib);
  CHECK(default_reserve(2600 * mib, 640 * mib) == 896 * mib);
  CHECK(default_reserve(1'000'000 * mib, 640 * mib) == 4096 * mib);
  CHECK(default_reserve(100 * mib, 640 * mib) == 50 * mib);
}

TEST_CASE("a delay doubles up to its limit, whatever the clock does") {
  using std::chrono::hours;
  const auto delay = [](std::uint64_t attempts, std::int64_t now) {
    return Backoff{attempts, hour(0)}.remaining(hour(now), hours(1), hours(10)) / hours(1);
  };
  CHECK(delay(1, 0) == 0);
  CHECK(delay(2, 0) == 1);
  CHECK(delay(5, 3) == 5);
  CHECK(delay(UINT64_MAX, 0) == 10);
  CHECK(delay(5, -1000) == 0);
}

TEST_CASE("a segment returns what was written, and any damage is noticed") {
  const ArchiveFile file{"000001-0123abcd", 3, false, {7}, {9}, hour(1)};
  const auto author = std::make_shared<const Author>(Author{"ann", "10.0.0.1"});
  const Batch batch{.changes = {{"a",
                                 {.revision = {8}, .metadata = {{2}, 4, {99}}, .value_bytes = 3},
                                 {hour(1), author}},
                                {std::string("\0\xff", 2), {.revision = {8}}, {hour(1), author}},
                                {"b",
                                 {.revision = {9}, .metadata = {{9}, 1}, .value_bytes = 2},
                                 {hour(0)},
                                 hour(-1)}},
                    .values = "onexy",
                    .lease_ttls = {{{99}, 15}}};
  const auto read = [&](std::string_view bytes, const ArchiveFile& name) {
    Segment segment(bytes, name);
    std::size_t count = 0;
    std::string values;
    segment.for_each([&](const Change& change) {
      const Change& written = batch.changes.at(count++);
      CHECK((change.key == written.key && change.stamp == written.stamp &&
             change.not_before == written.not_before &&
             change.version.revision == written.version.revision &&
             change.version.metadata == written.version.metadata));
      CHECK(change.version.lease_ttl_s == (count == 1 ? 15 : 0));
      values += segment.value(change.version);
    });
    CHECK(values == batch.values);
  };
  const std::string bytes = encode_segment({.name = file.name()}, batch);
  read(bytes, file);
  ArchiveFile renamed = file;
  ++renamed.number;
  CHECK_THROWS_AS(read(bytes, renamed), CorruptionError);
  CHECK_THROWS_AS(read(bytes + "x", file), CorruptionError);
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    std::string flipped = bytes;
    flipped[i] = static_cast<char>(flipped[i] ^ 1);
    CHECK_THROWS_AS(read(flipped, file), CorruptionError);
    CHECK_THROWS_AS(read(bytes.substr(0, i), file), CorruptionError);
  }
}

}  // namespace
}  // namespace graftd::store::archive
