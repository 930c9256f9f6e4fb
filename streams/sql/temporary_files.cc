#include "streams/sql/temporary_files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "streams/sql/api.h"

namespace edgelog::streams {

struct TemporaryFiles::Space : sqlite3_vfs {
  std::string name, directory;
  std::int64_t bytes_left;
};

namespace {

struct TemporaryFile : sqlite3_file {
  TemporaryFiles::Space* space;
  int descriptor;
  std::int64_t size;

  void resize(std::int64_t bytes) { space->bytes_left -= bytes - std::exchange(size, bytes); }
};

TemporaryFile& temporary(sqlite3_file* file) { return *static_cast<TemporaryFile*>(file); }

int read_temporary(sqlite3_file* file, void* to, int count, sqlite3_int64 at) {
  const ssize_t got = ::pread(temporary(file).descriptor, to, static_cast<std::size_t>(count), at);
  if (got < 0) return SQLITE_IOERR_READ;
  std::memset(static_cast<char*>(to) + got, 0, static_cast<std::size_t>(count - got));
  return got == count ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
}

int write_temporary(sqlite3_file* base, const void* from, int count, sqlite3_int64 at) {
  TemporaryFile& file = temporary(base);
  const std::int64_t size = std::max<std::int64_t>(file.size, at + count);
  if (size - file.size > file.space->bytes_left) return SQLITE_FULL;
  file.resize(size);
  const ssize_t written = ::pwrite(file.descriptor, from, static_cast<std::size_t>(count), at);
  if (written == count) return SQLITE_OK;
  return written >= 0 || errno == ENOSPC || errno == EDQUOT ? SQLITE_FULL : SQLITE_IOERR_WRITE;
}

sqlite3_io_methods temporary_methods() {
  sqlite3_io_methods calls{};
  calls.iVersion = 1;
  calls.xClose = [](sqlite3_file* file) {
    temporary(file).resize(0);
    ::close(temporary(file).descriptor);
    return SQLITE_OK;
  };
  calls.xRead = read_temporary;
  calls.xWrite = write_temporary;
  calls.xTruncate = [](sqlite3_file* file, sqlite3_int64 size) {
    temporary(file).resize(size);
    return ::ftruncate(temporary(file).descriptor, size) == 0 ? SQLITE_OK : SQLITE_IOERR_TRUNCATE;
  };
  calls.xFileSize = [](sqlite3_file* file, sqlite3_int64* size) {
    *size = temporary(file).size;
    return SQLITE_OK;
  };
  // Nobody else sees these files, and they need not survive a crash.
  calls.xSync = calls.xLock = calls.xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; };
  calls.xCheckReservedLock = [](sqlite3_file*, int* locked) { return *locked = 0; };
  calls.xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; };
  calls.xSectorSize = [](sqlite3_file*) { return 4'096; };
  calls.xDeviceCharacteristics = [](sqlite3_file*) { return 0; };
  return calls;
}

int open_temporary(sqlite3_vfs* vfs, const char* name, sqlite3_file* out, int flags, int* flags_used) {
  static const sqlite3_io_methods calls = temporary_methods();
  auto* const space = static_cast<TemporaryFiles::Space*>(vfs);
  out->pMethods = nullptr;
  std::string path = space->directory + "/.scratch-XXXXXX";
  const int descriptor = name == nullptr ? ::mkostemp(path.data(), O_CLOEXEC) : -1;
  if (descriptor < 0) return SQLITE_CANTOPEN;
  ::unlink(path.c_str());
  temporary(out) = {{&calls}, space, descriptor, 0};
  if (flags_used != nullptr) *flags_used = flags;
  return SQLITE_OK;
}

// Copied once, because registering another VFS writes to the original.
const sqlite3_vfs& system_vfs() {
  static const sqlite3_vfs copy = *sqlite3_vfs_find(nullptr);
  return copy;
}

}  // namespace

// The clock and random numbers stay those of the system's VFS.
TemporaryFiles::TemporaryFiles(const std::string& directory, std::size_t bytes_max)
    : space_(new Space{system_vfs(), fmt::format("scratch {}", fmt::ptr(this)), directory,
                       static_cast<std::int64_t>(bytes_max)}) {
  space_->zName = space_->name.c_str();
  space_->szOsFile = sizeof(TemporaryFile);
  space_->xOpen = open_temporary;
  sqlite3_vfs_register(space_.get(), 0);
}

TemporaryFiles::~TemporaryFiles() { sqlite3_vfs_unregister(space_.get()); }

std::string TemporaryFiles::vfs() const { return space_->name; }

}  // namespace edgelog::streams
