#pragma once

namespace graftd::store {

// The name of a VFS of SQLite: the files of the default one, but writes that follow each other in a
// file reach it as one, at the latest when it is synced or read.
//
// SQLite writes each page of a WAL, and its header, by a call of its own. Nothing is promised of
// them before the sync, which fails with the code of the write if that does.
const char* coalescing_vfs();

}  // namespace graftd::store
