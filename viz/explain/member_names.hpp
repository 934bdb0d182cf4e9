#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace graftd::viz::explain {

// A word by which logs mean a member. 0: nobody.
using MemberKey = std::uint32_t;

// Who is who: lines name members by id, by address and by name, and files by what they are called.
// While the logs are read, it learns which of these are one member; settle() gives each its name.
class MemberNames {
 public:
  // The next ones mean nobody, and a name that is longer neither.
  static constexpr std::size_t keys_max = 8192;
  static constexpr std::size_t name_bytes_max = 128;

  enum class Kind : std::uint8_t {
    id,           // of a server: two of them are never one member
    address,      // host:port, with or without a scheme
    log_segment,  // a part of a file
  };

  // What a member may be called, the better ones last.
  enum class NameRank : std::uint8_t { id, address, file_name, log_source, member_name };

  MemberKey intern(Kind kind, std::string_view text);
  void merge(MemberKey first, MemberKey second);
  void add_name(MemberKey member, NameRank rank, std::string_view name);

  // Nothing more is learned after this. Members that would be called alike are told apart.
  void finalize();

  bool has_id(MemberKey key) const { return members_[resolve(key)].has_id; }

  // It is known by an id or an address, not only by how people call it.
  bool is_server(MemberKey key) const;
  // `word` stands in its id or its address: "a" in "srv-a", "vault-0" in "vault-0.internal:8201".
  bool name_contains_word(MemberKey key, std::string_view word) const;

  // All keys of a member have one.
  MemberKey resolve(MemberKey key) const;
  const std::string& name_of(MemberKey key) const;

 private:
  static constexpr std::size_t rank_count = 5;

  struct Member {
    MemberKey parent = 0;
    bool has_id = false;
    std::array<std::string, rank_count> names;
    std::size_t rank = 0;  // of the name that it got
  };

  struct Hash {
    using is_transparent = void;

    std::size_t operator()(std::string_view text) const {
      return std::hash<std::string_view>()(text);
    }
  };

  void merge_segments_by_name();
  bool use_next_name(MemberKey member);

  std::unordered_map<std::string, MemberKey, Hash, std::equal_to<>> keys_;
  std::vector<Member> members_ = std::vector<Member>(1);
};

inline MemberKey intern_id(MemberNames& names, std::string_view id) {
  return names.intern(MemberNames::Kind::id, id);
}

// "http://10.0.0.1:2380/" without what is not the address.
std::string_view extract_address(std::string_view url);

}  // namespace graftd::viz::explain
