#include "cmd/cli/backup_file.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "store/etcd/snapshot.hpp"

#include <cerrno>
#include <fcntl.h>
#include <fstream>
#include <sys/mman.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace graftd {

namespace {

[[noreturn]] void throw_unreadable(const std::string& path) {
  throw BadUsage("cannot read " + path + ": " + std::generic_category().message(errno));
}

// All of a file at hand, without a copy: etcd's is read here and there.
class MappedFile {
 public:
  explicit MappedFile(const std::string& path) {
    const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);

    struct stat facts {};

    if (file < 0 || ::fstat(file, &facts) != 0) {
      throw_unreadable(path);
    }
    size_ = static_cast<std::size_t>(facts.st_size);
    begin_ = ::mmap(nullptr, size_, PROT_READ, MAP_PRIVATE, file, 0);
    ::close(file);
    if (begin_ == MAP_FAILED) {
      throw_unreadable(path);
    }
  }

  ~MappedFile() { ::munmap(begin_, size_); }

  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;

  std::string_view bytes() const { return {static_cast<const char*>(begin_), size_}; }

 private:
  void* begin_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace

BackupFlaw read_backup(const std::string& path, const BackupReader::Take& take) {
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    throw_unreadable(path);
  }
  BackupReader reader;
  std::string bytes(std::size_t{1} << 20, '\0');
  BackupFlaw flaw;
  for (bool is_first = true; file && !flaw; is_first = false) {
    file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    const std::string_view part =
        std::string_view(bytes).substr(0, static_cast<std::size_t>(file.gcount()));
    if (is_first && is_etcd_snapshot(part)) {
      return read_etcd_snapshot(MappedFile(path).bytes(), take);
    }
    flaw = reader.read(part, take);
  }
  return flaw ? flaw : reader.finish();
}

}  // namespace graftd
