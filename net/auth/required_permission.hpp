#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace graftd::auth {

// What a route or a method wants of who calls it. The strictest is first: it is what a row has that
// says nothing.
enum class RequiredPermission : std::uint8_t {
  admin,
  join,  // the certificate of the node that wants to, or admin
  chaos,
  observe,
  keys,           // some; which ones is judged for each request (net/auth/key_access.hpp)
  authenticated,  // whoever is known
  none,
};

constexpr std::string_view name_of(RequiredPermission required) {
  constexpr std::array<std::string_view, 7> names = {
      "admin", "join", "chaos", "observe", "keys", "user", "nothing"};
  return names.at(static_cast<std::size_t>(required));
}

// Such calls are told to the audit also when they are allowed.
constexpr bool is_administrative(RequiredPermission required) {
  return required <= RequiredPermission::chaos;
}

}  // namespace graftd::auth
