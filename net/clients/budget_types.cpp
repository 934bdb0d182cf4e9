#include "net/clients/budget_types.hpp"

#include <array>
#include <utility>

namespace graftd::net {

namespace {

constexpr std::array<std::size_t ResourceAmounts::*, resource_count> resource_fields = {
    &ResourceAmounts::memory,
    &ResourceAmounts::connections,
    &ResourceAmounts::streams,
    &ResourceAmounts::watches,
    &ResourceAmounts::requests,
    &ResourceAmounts::request_bytes};

}  // namespace

std::string_view name_of(Resource resource) {
  constexpr std::array<std::string_view, resource_count> names = {
      "memory", "connections", "streams", "watches", "requests", "request_bytes"};
  return names.at(std::to_underlying(resource));
}

std::size_t& ResourceAmounts::operator[](Resource resource) {
  return this->*resource_fields[std::to_underlying(resource)];
}

std::size_t ResourceAmounts::operator[](Resource resource) const {
  return this->*resource_fields[std::to_underlying(resource)];
}

}  // namespace graftd::net
