#include "edge-agent/upgrade/adapters/download_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>

#include "common/enrol/pki.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/text/strings.h"

namespace edgelog::upgrade {

std::int64_t length_of(const std::string& path) {
  struct stat found{};
  return ::stat(path.c_str(), &found) == 0 ? found.st_size : 0;
}

Status append_to(const std::string& path, Bytes bytes) {
  const io::OwnedDescriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  Status written = file ? io::write_all(file.get(), as_text(bytes), path) : io::system_error("open", path);
  if (!written && (errno == ENOSPC || errno == EDQUOT)) return Error{Code::full, written.error().what};
  return written;
}

Status make_durable(const std::string& path) {
  const io::OwnedDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file || ::fsync(file.get()) != 0) return io::system_error("sync", path);
  return Ok{};
}

// The file is mapped, because a router has little memory. An order limits its size to what 32 bits can map.
Result<std::string> hash_of(const std::string& path) {
  const io::OwnedDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return io::system_error("open", path);
  const auto size = static_cast<std::size_t>(length_of(path));
  void* const bytes = ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file.get(), 0);
  if (bytes == MAP_FAILED) return io::system_error("map", path);
  std::string hash = text::hex(enrol::sha256({static_cast<const char*>(bytes), size}));
  ::munmap(bytes, size);
  return hash;
}

std::int64_t free_bytes_at(const std::string& folder) {
  struct statvfs found{};
  if (::statvfs(folder.c_str(), &found) != 0) return 0;
  return static_cast<std::int64_t>(found.f_bavail) * static_cast<std::int64_t>(found.f_frsize);
}

}  // namespace edgelog::upgrade
