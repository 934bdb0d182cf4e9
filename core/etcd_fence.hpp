#pragma once

#include <string_view>

// Recognizes the text file that takes the place of etcd's database (store/etcd/fence.hpp). Jobs
// copy that file as a backup, so the readers of backups must know it too.

namespace graftd {

// The first line of the file. No later format may change it.
constexpr std::string_view fence_header = "This is graftd's fence, not a database of etcd.\n";

// Says why a command cannot use the file, or a copy of it.
constexpr const char* fence_explanation =
    "it is graftd's fence, a text file that takes the place of member/snap/db to keep etcd from "
    "starting, and has no data; take backups with `etcdctl snapshot save` or `graftd export`";

}  // namespace graftd
