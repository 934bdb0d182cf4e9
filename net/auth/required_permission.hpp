#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace graftd::auth {

// The permission that a client needs to call an HTTP route or etcd method. The strictest value is
// first, so a table entry that omits the permission requires admin.
enum class RequiredPermission : std::uint8_t {
  admin,          // The admin permission.
  chaos,          // The chaos (fault injection) permission, or admin.
  observe,        // The observe permission, admin, or a member certificate.
  keys,           // Any key grant, or admin. Each request's keys are checked separately.
  authenticated,  // Any existing user.
  probe,          // Any existing user, or see AccessRules::any_certificate_may_probe.
  none,           // No credentials are needed.
};

// Returns the name of `required` as it appears in error messages and the OpenAPI document.
constexpr std::string_view name_of(RequiredPermission required) {
  constexpr std::array<std::string_view, 7> names = {
      "admin", "chaos", "observe", "keys", "user", "probe", "nothing"};
  return names.at(static_cast<std::size_t>(required));
}

// Returns true if `required` is `admin` or `chaos` (fault
// injection). Requests that need one of these are written to the audit log even when allowed.
constexpr bool is_administrative(RequiredPermission required) {
  return required <= RequiredPermission::chaos;
}

}  // namespace graftd::auth
