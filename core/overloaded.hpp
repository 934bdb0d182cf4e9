#pragma once

namespace graftd {

// Combines several lambdas into one overloaded callable, so that std::visit can be given one lambda
// per alternative of a variant.
template <class... Fs>
struct overloaded : Fs... {
  using Fs::operator()...;
};

template <class... Fs>
overloaded(Fs...) -> overloaded<Fs...>;

}  // namespace graftd
