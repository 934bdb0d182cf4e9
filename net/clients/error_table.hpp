#pragma once

#include "net/clients/client_error.hpp"
#include "net/clients/client_name.hpp"

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::net {

// The errors of the latest periods of an Activity, by client and code. It knows nothing about
// particular errors. When it is full, the address with the most entries loses one, so a client
// cannot hide the errors of other addresses by changing its name. Not thread-safe.
class ErrorTable {
 public:
  static constexpr std::size_t entries_max = 256;
  static constexpr std::size_t periods = 16;  // Those with counts, including the current one.
  static constexpr std::size_t history_periods = 192;

  struct Entry {
    SharedClientName client{};
    ClientError error{};    // The latest one.
    std::string request{};  // What failed with that error.
    // Both are indexed by the age of the period. A disturbed period is not a failing one.
    std::array<std::uint64_t, periods> counts{};
    std::bitset<history_periods> failing_periods{};

    std::uint64_t count() const;

    // Returns true if the error has recurred at a steady or slowing pace, and the next one is not
    // overdue. One burst of errors, however large, is not persistent.
    bool is_persistent() const;
  };

  // Counts one error. Long texts are cut.
  void add(const SharedClientName& client, std::string_view request, const ClientError& error);

  // Ends the current period. `is_disturbed` means that an election or a start explains its errors.
  // A client that `was_active` in it without an error does not always fail, so its errors before
  // the last `periods` are forgotten.
  void end_period(bool is_disturbed, const std::function<bool(const ClientName&)>& was_active);

  // Returns the entries that have a count or are persistent, those with the most failing periods
  // first.
  std::vector<Entry> entries() const;

  // Returns the number of errors with each code since the table was created.
  const std::map<std::string, std::uint64_t>& totals() const { return totals_; }

 private:
  void evict_if_overfull();

  std::map<std::string, std::vector<Entry>> by_address_;  // No vector is empty.
  std::map<std::string, std::uint64_t> totals_;
};

}  // namespace graftd::net
