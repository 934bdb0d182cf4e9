#include "store/log/files.hpp"

#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

// Tests the encoding of the identity file.

using namespace graftd::store::log;

namespace graftd::test {

namespace {

IdentityFile sample_identity_file(bool clean_shutdown) {
  return {.identity = {.cluster = {""},
                       .node = {"node 0"},
                       .storage_id = {0xffffffffffffffffU},
                       .incarnation = {12}},
          .clean_shutdown = clean_shutdown};
}

}  // namespace

TEST_CASE("an identity file survives encoding and decoding") {
  for (bool clean_shutdown : {false, true}) {
    const auto decoded =
        decode_identity_file(encode_identity_file(sample_identity_file(clean_shutdown)));
    REQUIRE(decoded.has_value());
    CHECK(decoded->identity.cluster == ClusterId{});
    CHECK(decoded->identity.node == NodeId{"node 0"});
    CHECK(decoded->identity.storage_id == StorageId{0xffffffffffffffffU});
    CHECK(decoded->identity.incarnation == Incarnation{12});
    CHECK(decoded->clean_shutdown == clean_shutdown);
  }
}

TEST_CASE("an identity file with a changed, missing or extra byte is rejected") {
  const std::string intact = encode_identity_file(sample_identity_file(true));
  for (std::size_t offset = 0; offset < intact.size(); ++offset) {
    std::string corrupted = intact;
    corrupted[offset] = static_cast<char>(corrupted[offset] ^ 1);
    CHECK_FALSE(decode_identity_file(corrupted).has_value());
    CHECK_FALSE(decode_identity_file(intact.substr(0, offset)).has_value());
  }
  CHECK_FALSE(decode_identity_file(intact + "\n").has_value());
  CHECK_FALSE(decode_identity_file(std::string(intact.size(), '\0')).has_value());
}

}  // namespace graftd::test
