#include "store/vfs_shim.hpp"

#include <fmt/format.h>
#include <sqlite3.h>

#include <cstddef>
#include <new>
#include <vector>

namespace graftd::store {

namespace {

// The shim of one open file and the underlying sqlite3_file, whose size depends on the wrapped VFS.
struct ShimState {
  std::vector<std::max_align_t> real_file_storage;
  std::unique_ptr<FileShim> shim;

  sqlite3_file* real() { return reinterpret_cast<sqlite3_file*>(real_file_storage.data()); }
};

// The file object that SQLite allocates for the shim VFS.
struct ShimmedFile {
  sqlite3_file base;
  ShimState* state;
};

ShimState& shim_state(sqlite3_file* base) { return *reinterpret_cast<ShimmedFile*>(base)->state; }

// Forwards one of the sqlite3_io_methods to the underlying file.
template <auto Method>
struct Forward;

template <class... Arguments, int (*sqlite3_io_methods::*Method)(sqlite3_file*, Arguments...)>
struct Forward<Method> {
  static int call(sqlite3_file* file, Arguments... arguments) {
    sqlite3_file* real = shim_state(file).real();
    return (real->pMethods->*Method)(real, arguments...);
  }

  static int flush_and_call(sqlite3_file* file, Arguments... arguments) {
    const int code = shim_state(file).shim->flush();
    return code == SQLITE_OK ? call(file, arguments...) : code;
  }
};

int close_file(sqlite3_file* file) {
  const std::unique_ptr<ShimState> state(&shim_state(file));
  const int flush_code = state->shim->flush();
  const int close_code = Forward<&sqlite3_io_methods::xClose>::call(file);
  return flush_code == SQLITE_OK ? close_code : flush_code;
}

int sync_file(sqlite3_file* file, int flags) {
  FileShim& shim = *shim_state(file).shim;
  const int code = shim.flush();
  return code == SQLITE_OK ? shim.sync(flags) : code;
}

int write_file(sqlite3_file* file, const void* bytes, int size, sqlite3_int64 offset) {
  return shim_state(file).shim->write(
      {static_cast<const char*>(bytes), static_cast<std::size_t>(size)}, offset);
}

// Version 1 of the interface lacks shared memory and mmap, which an exclusive connection does not
// use.
constexpr sqlite3_io_methods make_methods() {
  using Io = sqlite3_io_methods;
  sqlite3_io_methods io_methods = {};
  io_methods.iVersion = 1;
  io_methods.xClose = close_file;
  io_methods.xRead = Forward<&Io::xRead>::flush_and_call;
  io_methods.xWrite = write_file;
  io_methods.xTruncate = Forward<&Io::xTruncate>::flush_and_call;
  io_methods.xSync = sync_file;
  io_methods.xFileSize = Forward<&Io::xFileSize>::flush_and_call;
  io_methods.xLock = Forward<&Io::xLock>::call;
  io_methods.xUnlock = Forward<&Io::xUnlock>::call;
  io_methods.xCheckReservedLock = Forward<&Io::xCheckReservedLock>::call;
  io_methods.xFileControl = Forward<&Io::xFileControl>::call;
  io_methods.xSectorSize = Forward<&Io::xSectorSize>::call;
  io_methods.xDeviceCharacteristics = Forward<&Io::xDeviceCharacteristics>::call;
  return io_methods;
}

constexpr sqlite3_io_methods methods = make_methods();

// `base` must be the first member, because SQLite passes a pointer to it. It is a copy of the
// wrapped VFS, so it inherits every method except xOpen.
struct ShimVfs {
  sqlite3_vfs base;
  sqlite3_vfs* real;
  std::string name;
  FileShimFactory factory;
};

int open_file(
    sqlite3_vfs* base, sqlite3_filename name, sqlite3_file* out_file, int flags, int* out_flags) {
  constexpr std::size_t unit = sizeof(std::max_align_t);
  const ShimVfs& vfs = *reinterpret_cast<ShimVfs*>(base);
  auto state = std::make_unique<ShimState>();
  state->real_file_storage.resize((static_cast<std::size_t>(vfs.real->szOsFile) + unit - 1) / unit);
  state->shim = vfs.factory(*state->real(), (flags & SQLITE_OPEN_WAL) != 0);
  auto* file = new (out_file) ShimmedFile{};
  const int code = vfs.real->xOpen(vfs.real, name, state->real(), flags, out_flags);
  // If pMethods is set, the file must be closed even if xOpen has failed.
  if (state->real()->pMethods != nullptr) {
    *file = {{&methods}, state.release()};
  }
  return code;
}

const char* register_vfs(sqlite3_vfs* real, const std::string& name, FileShimFactory factory) {
  auto* vfs = new ShimVfs{*real, real, name, factory};  // Never freed: it stays registered.
  vfs->base.pNext = nullptr;
  vfs->base.zName = vfs->name.c_str();
  vfs->base.szOsFile = sizeof(ShimmedFile);
  vfs->base.xOpen = open_file;
  sqlite3_vfs_register(&vfs->base, 0);
  return vfs->base.zName;
}

}  // namespace

int FileShim::write(std::string_view bytes, std::int64_t offset) {
  return real_.pMethods->xWrite(&real_, bytes.data(), static_cast<int>(bytes.size()), offset);
}

int FileShim::sync(int flags) { return real_.pMethods->xSync(&real_, flags); }

int FileShim::flush() { return SQLITE_OK; }

const char* register_shim_vfs(const std::string& kind, FileShimFactory factory) {
  sqlite3_vfs* real = sqlite3_vfs_find(nullptr);
  const std::string name = fmt::format("{} {}", kind, real->zName);
  const sqlite3_vfs* installed = sqlite3_vfs_find(name.c_str());
  return installed != nullptr ? installed->zName : register_vfs(real, name, factory);
}

}  // namespace graftd::store
