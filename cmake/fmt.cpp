// Compiles the implementation of fmt once, so that other files need only its small header
// <fmt/core.h>. Debian ships no static library of fmt.

#include <fmt/format-inl.h>

#include <locale>

// The templates that fmt's headers expect the library to instantiate.
FMT_BEGIN_NAMESPACE

namespace detail {

template dragonbox::decimal_fp<float> dragonbox::to_decimal(float) noexcept;
template dragonbox::decimal_fp<double> dragonbox::to_decimal(double) noexcept;
template locale_ref::locale_ref(const std::locale&);
template std::locale locale_ref::get<std::locale>() const;
template thousands_sep_result<char> thousands_sep_impl(locale_ref);
template char decimal_point_impl(locale_ref);
#if FMT_VERSION >= 100000
template void vformat_to(buffer<char>&, string_view, vformat_args<>::type, locale_ref);
#endif

}  // namespace detail

FMT_END_NAMESPACE
