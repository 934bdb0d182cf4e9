#pragma once

#include "viz/check/linearizability.hpp"

#include <optional>
#include <vector>

namespace graftd::viz::check {

// Appends whose texts are all different leave an order behind: what a read saw tells who came after
// whom. So each append that was seen can have done one thing only, which is to lead from one known
// value to the next. It becomes a compare_and_set of these; what nobody saw becomes a write of a
// value that nobody reads. That leaves few orders to try, where fifty clients append at a time.
//
// Nothing: the texts do not tell. `impossible` is set when no order makes what the reads saw.
std::optional<std::vector<Operation>> unfold_appends(const std::vector<Operation>& operations,
                                                     bool& impossible);

// What nobody ever reads: no text of a client, as it begins with a control character.
inline constexpr const char* unobserved_value = "\x01 unseen";

}  // namespace graftd::viz::check
