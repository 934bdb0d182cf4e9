#include "store/vfs_shim.hpp"

#include <sqlite3.h>

#include <cstddef>
#include <new>
#include <vector>

namespace graftd {

namespace {

// How large the real file is depends on the VFS that is the default when it is opened.
struct Layered {
  std::vector<std::max_align_t> memory;
  std::unique_ptr<FileLayer> layer;

  sqlite3_file* real() { return reinterpret_cast<sqlite3_file*>(memory.data()); }
};

// What SQLite allocates.
struct LayeredFile {
  sqlite3_file base;
  Layered* layered;
};

Layered& layered(sqlite3_file* base) { return *reinterpret_cast<LayeredFile*>(base)->layered; }

// A method that the real file does as it is.
template <auto Method>
struct Forward;

template <class... Arguments, int (*sqlite3_io_methods::*Method)(sqlite3_file*, Arguments...)>
struct Forward<Method> {
  static int call(sqlite3_file* file, Arguments... arguments) {
    sqlite3_file* real = layered(file).real();
    return (real->pMethods->*Method)(real, arguments...);
  }

  static int call_settled(sqlite3_file* file, Arguments... arguments) {
    const int code = layered(file).layer->settle();
    return code == SQLITE_OK ? call(file, arguments...) : code;
  }
};

int close_file(sqlite3_file* file) {
  const std::unique_ptr<Layered> owned(&layered(file));
  const int settled = owned->layer->settle();
  const int closed = Forward<&sqlite3_io_methods::xClose>::call(file);
  return settled == SQLITE_OK ? closed : settled;
}

int sync_file(sqlite3_file* file, int flags) {
  FileLayer& layer = *layered(file).layer;
  const int code = layer.settle();
  return code == SQLITE_OK ? layer.sync(flags) : code;
}

int write_file(sqlite3_file* file, const void* bytes, int size, sqlite3_int64 offset) {
  return layered(file).layer->write(
      {static_cast<const char*>(bytes), static_cast<std::size_t>(size)}, offset);
}

// Version 1: without shared memory and mapped files, which a connection of its own does not use.
constexpr sqlite3_io_methods make_methods() {
  using Io = sqlite3_io_methods;
  sqlite3_io_methods all = {};
  all.iVersion = 1;
  all.xClose = close_file;
  all.xRead = Forward<&Io::xRead>::call_settled;
  all.xWrite = write_file;
  all.xTruncate = Forward<&Io::xTruncate>::call_settled;
  all.xSync = sync_file;
  all.xFileSize = Forward<&Io::xFileSize>::call_settled;
  all.xLock = Forward<&Io::xLock>::call;
  all.xUnlock = Forward<&Io::xUnlock>::call;
  all.xCheckReservedLock = Forward<&Io::xCheckReservedLock>::call;
  all.xFileControl = Forward<&Io::xFileControl>::call;
  all.xSectorSize = Forward<&Io::xSectorSize>::call;
  all.xDeviceCharacteristics = Forward<&Io::xDeviceCharacteristics>::call;
  return all;
}

constexpr sqlite3_io_methods methods = make_methods();

// What SQLite knows is the first member. All that it does not do itself it has from the real one.
struct LayeredVfs {
  sqlite3_vfs base;
  sqlite3_vfs* real;
  std::string name;
  MakeFileLayer make;
};

int open_file(
    sqlite3_vfs* base, sqlite3_filename name, sqlite3_file* opened, int flags, int* out_flags) {
  constexpr std::size_t unit = sizeof(std::max_align_t);
  const LayeredVfs& vfs = *reinterpret_cast<LayeredVfs*>(base);
  auto owned = std::make_unique<Layered>();
  owned->memory.resize((static_cast<std::size_t>(vfs.real->szOsFile) + unit - 1) / unit);
  owned->layer = vfs.make(*owned->real());
  auto* file = new (opened) LayeredFile{};
  const int code = vfs.real->xOpen(vfs.real, name, owned->real(), flags, out_flags);
  if (owned->real()->pMethods != nullptr) {  // then SQLite closes it, whatever the code is
    *file = {{&methods}, owned.release()};
  }
  return code;
}

const char* install_over(sqlite3_vfs* real, const std::string& name, MakeFileLayer make) {
  auto* vfs = new LayeredVfs{*real, real, name, make};  // SQLite keeps it for good
  vfs->base.pNext = nullptr;
  vfs->base.zName = vfs->name.c_str();
  vfs->base.szOsFile = sizeof(LayeredFile);
  vfs->base.xOpen = open_file;
  sqlite3_vfs_register(&vfs->base, 0);
  return vfs->base.zName;
}

}  // namespace

int FileLayer::write(std::string_view bytes, std::int64_t offset) {
  return real_.pMethods->xWrite(&real_, bytes.data(), static_cast<int>(bytes.size()), offset);
}

int FileLayer::sync(int flags) { return real_.pMethods->xSync(&real_, flags); }

int FileLayer::settle() { return SQLITE_OK; }

const char* layered_files(const std::string& kind, MakeFileLayer make) {
  sqlite3_vfs* real = sqlite3_vfs_find(nullptr);
  const std::string name = kind + " " + real->zName;
  const sqlite3_vfs* installed = sqlite3_vfs_find(name.c_str());
  return installed != nullptr ? installed->zName : install_over(real, name, make);
}

}  // namespace graftd
