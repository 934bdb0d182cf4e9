#pragma once

#include "store/data_directory.hpp"
#include "test/sim/store/memory_disk.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace graftd::sim {

// From here on SQLite in this process knows no other files than those of MountedDisks. Nothing that
// SQLite draws by chance comes from outside of the run that `seed` decides.
void install_memory_vfs(std::uint64_t seed);

// Makes a disk known to SQLite under a path of its own, as long as this object lives.
class MountedDisk {
 public:
  explicit MountedDisk(MemoryDisk& disk);
  ~MountedDisk();
  MountedDisk(const MountedDisk&) = delete;
  MountedDisk& operator=(const MountedDisk&) = delete;

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// The directory of a simulated server.
class MemoryDirectory final : public store::DataDirectory {
 public:
  // Both must outlive it.
  MemoryDirectory(MemoryDisk& disk, const MountedDisk& mounted)
      : store::DataDirectory(InMemoryTag{}, mounted.path()), disk_(disk) {}

  bool contains(const std::string& name) const override;
  std::size_t file_size(const std::string& name) const override;
  std::optional<std::string> read(const std::string& name, std::size_t bytes_max) const override;

  void create_empty(const std::string& name) override;
  void replace(const std::string& name, std::string_view bytes) override;
  void rename(const std::string& from, const std::string& to) override;
  void remove(const std::string& name) override;

 private:
  void throw_on_error(const std::string& name, MemoryDisk::IoResult result) const;

  MemoryDisk& disk_;
};

}  // namespace graftd::sim
