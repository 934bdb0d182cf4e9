#pragma once

namespace graftd::store {

// Returns the name of a SQLite VFS that wraps the default one and combines contiguous writes to a
// WAL into one system call of up to 64 KiB. Pass the name to the Database constructor. The first
// call registers the VFS.
//
// SQLite writes each WAL page and each frame header with a separate call. Buffering them is safe,
// because they need not be durable before the fsync. The buffer is written before the file is read
// or synced; if that write fails, the read or sync fails with its error code.
const char* coalescing_vfs();

}  // namespace graftd::store
