#pragma once

#include "store/data_directory.hpp"

namespace graftd::store::state {

// Throws EarlierFormatError for a directory of the builds that wrote the current format number with
// other contents: cluster version 1, whose entries had other effects, or large values inside
// state.db. Call it after DataDirectory::check_format(). Changes no file, and ignores damage, which
// opening the store reports. A state.db with an interrupted transaction cannot be read without
// changing it, so its large values are refused only when it is loaded.
void reject_earlier_layout(DataDirectory& directory);

}  // namespace graftd::store::state
