#pragma once

#include <type_traits>
#include <variant>

namespace graftd {

// A std::variant, `Base`, that is copied, moved and destroyed by code in one source file. For a
// variant with many alternatives, that code takes seconds to compile in each file that uses it.
// The header that names the type declares the instantiation, and one source file defines it:
//
//   extern template struct graftd::LargeVariant<graftd::kv::Request::Variant>;
//   template struct graftd::LargeVariant<graftd::kv::Request::Variant>;
//
// Beware that an overload for `auto&` is a better match than one for `std::variant<Types...>&`.
template <class Base>
struct LargeVariant : Base {
  static_assert(std::is_nothrow_move_constructible_v<Base> &&
                std::is_nothrow_move_assignable_v<Base>);

  using Variant = Base;
  using Base::Base;

  LargeVariant() = default;
  LargeVariant(const LargeVariant& other);
  LargeVariant(LargeVariant&& other) noexcept;
  LargeVariant& operator=(const LargeVariant& other);
  LargeVariant& operator=(LargeVariant&& other) noexcept;
  ~LargeVariant();
};

// These are defined outside the class, because `extern template` does not suppress inline
// functions.
template <class Base>
LargeVariant<Base>::LargeVariant(const LargeVariant& other) = default;
template <class Base>
LargeVariant<Base>::LargeVariant(LargeVariant&& other) noexcept = default;
template <class Base>
LargeVariant<Base>& LargeVariant<Base>::operator=(const LargeVariant& other) = default;
template <class Base>
LargeVariant<Base>& LargeVariant<Base>::operator=(LargeVariant&& other) noexcept = default;
template <class Base>
LargeVariant<Base>::~LargeVariant() = default;

}  // namespace graftd
