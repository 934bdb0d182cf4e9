#pragma once

#include "store/data_directory.hpp"

#include <string>

namespace graftd::store::state {

// A node leaves its directory, which can be another one's then.

void remove_stores(DataDirectory& directory);

// Into a folder of the directory, with which a node can be started; returns its name. People may
// miss what is there. A crash on the way leaves the rest where it was: finish_setting_aside().
std::string archive_stores(DataDirectory& directory);
void resume_archiving(DataDirectory& directory);

}  // namespace graftd::store::state
