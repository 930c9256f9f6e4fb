#include "edge-agent/adapters/log/sector_vfs.h"

#include <fcntl.h>
#include <sqlite3.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <utility>

#include "common/base/bytes.h"

namespace edgelog::agent {
namespace {

constexpr std::int64_t sector_bytes = 512, block_bytes = 4096;
constexpr std::int64_t held_bytes_max = 15 << 10;   // a larger commit gains little
constexpr std::uint64_t free_bytes_min = 16 << 20;  // on a fuller disk the WAL takes no room in advance

std::atomic<std::int64_t> lone_after_ns{0};

// Direct I/O needs aligned memory.
struct alignas(block_bytes) Sectors {
  std::array<std::byte, held_bytes_max + 2 * sector_bytes> bytes{};
};

std::int64_t rounded_up(std::int64_t bytes, std::int64_t unit) { return (bytes + unit - 1) / unit * unit; }

// Holds back the adjacent writes of a lone commit until anything else is done with the file, usually its sync.
class SectorWal {
 public:
  SectorWal(sqlite3_file* plain, const char* path)
      : plain_(plain), direct_(::open(path, O_RDWR | O_DIRECT | O_CLOEXEC)) {}
  ~SectorWal() { give_up_direct(); }
  SectorWal(const SectorWal&) = delete;
  SectorWal& operator=(const SectorWal&) = delete;

  sqlite3_file* plain() const { return plain_; }

  int write(Bytes bytes, std::int64_t at) {
    if (held_.empty()) held_at_ = at;
    const bool holds =
        lone() && at == held_at_ + std::ssize(held_) && std::ssize(held_) + std::ssize(bytes) <= held_bytes_max;
    if (holds) {
      append(held_, bytes);
      return SQLITE_OK;
    }
    busy_at_ = Clock::now();
    const int result = release();
    return result != SQLITE_OK ? result : write_plainly(bytes, at);
  }

  int sync(int flags) {
    if (!held_.empty() && write_sectors()) held_.clear();
    if (const int result = release(); result != SQLITE_OK) return result;
    if (!std::exchange(prepared_, true)) prepare();
    const int result = plain_->pMethods->xSync(plain_, flags);
    busy_at_ = Clock::now();
    return result;
  }

  // Writes what is held as SQLite would have, with its errors.
  int release() {
    const int result = held_.empty() ? SQLITE_OK : write_plainly(held_, held_at_);
    held_.clear();
    return result;
  }

 private:
  using Clock = std::chrono::steady_clock;

  bool lone() const { return direct_ >= 0 && Clock::now() - busy_at_ >= lone_after_; }
  int write_plainly(Bytes bytes, std::int64_t at) {
    return plain_->pMethods->xWrite(plain_, bytes.data(), static_cast<int>(bytes.size()), at);
  }
  void give_up_direct() {
    if (direct_ >= 0) ::close(std::exchange(direct_, -1));
  }

  // False if the sectors reach beyond the file's end, or on any error; the plain write then reports that.
  bool write_sectors() {
    Sectors sectors;
    const std::int64_t from = held_at_ / sector_bytes * sector_bytes;
    const std::int64_t size = rounded_up(held_at_ + std::ssize(held_), sector_bytes) - from;
    const ssize_t read = ::pread(direct_, sectors.bytes.data(), static_cast<std::size_t>(size), from);
    if (read < 0 && errno == EINVAL) give_up_direct();  // the disk has larger sectors
    if (read != size) return false;
    std::ranges::copy(held_, sectors.bytes.begin() + (held_at_ - from));
    return ::pwrite(direct_, sectors.bytes.data(), static_cast<std::size_t>(size), from) == size;
  }

  // Zeros are no valid frame, so SQLite's recovery ends before them. A failure only leaves the file shorter.
  void prepare() {
    struct statvfs disk{};
    if (direct_ < 0 || ::fstatvfs(direct_, &disk) != 0 || disk.f_bavail * disk.f_frsize < free_bytes_min) return;
    const Sectors zeros;
    const std::int64_t end = ::lseek(direct_, 0, SEEK_END);
    for (std::int64_t at = rounded_up(end, block_bytes); end >= 0 && at < prepared_wal_bytes;
         at += std::ssize(zeros.bytes))
      if (::pwrite(direct_, zeros.bytes.data(), zeros.bytes.size(), at) != std::ssize(zeros.bytes)) return;
  }

  sqlite3_file* const plain_;
  int direct_;  // SQLite locks only the database, so a second descriptor of the WAL releases no lock
  const std::chrono::nanoseconds lone_after_{lone_after_ns.load()};
  Buffer held_;
  std::int64_t held_at_ = 0;
  Clock::time_point busy_at_ = Clock::now();
  bool prepared_ = false;
};

// SQLite allocates this, with the system's file behind it.
struct WalHandle {
  sqlite3_file base;
  SectorWal* wal;
};

SectorWal& wal_of(sqlite3_file* file) { return *reinterpret_cast<WalHandle*>(file)->wal; }

template <auto method, class... Arguments>
int pass_to_plain(sqlite3_file* file, Arguments... arguments) {
  sqlite3_file* const plain = wal_of(file).plain();
  return (plain->pMethods->*method)(plain, arguments...);
}

template <auto method, class... Arguments>
int release_and_pass(sqlite3_file* file, Arguments... arguments) {
  const int result = wal_of(file).release();
  return result != SQLITE_OK ? result : pass_to_plain<method>(file, arguments...);
}

int close_wal(sqlite3_file* file) {
  const int released = wal_of(file).release();
  const int closed = pass_to_plain<&sqlite3_io_methods::xClose>(file);
  delete &wal_of(file);
  return released != SQLITE_OK ? released : closed;
}

const sqlite3_io_methods* wal_methods() {
  using Io = sqlite3_io_methods;
  static const Io methods = [] {
    Io made{};
    made.iVersion = 1;
    made.xClose = close_wal;
    made.xRead = release_and_pass<&Io::xRead>;
    made.xWrite = [](sqlite3_file* file, const void* bytes, int count, sqlite3_int64 at) {
      return wal_of(file).write({static_cast<const std::byte*>(bytes), static_cast<std::size_t>(count)}, at);
    };
    made.xTruncate = release_and_pass<&Io::xTruncate>;
    made.xSync = [](sqlite3_file* file, int flags) { return wal_of(file).sync(flags); };
    made.xFileSize = release_and_pass<&Io::xFileSize>;
    made.xLock = pass_to_plain<&Io::xLock>;
    made.xUnlock = pass_to_plain<&Io::xUnlock>;
    made.xCheckReservedLock = pass_to_plain<&Io::xCheckReservedLock>;
    made.xFileControl = pass_to_plain<&Io::xFileControl>;
    made.xSectorSize = pass_to_plain<&Io::xSectorSize>;
    made.xDeviceCharacteristics = pass_to_plain<&Io::xDeviceCharacteristics>;
    return made;
  }();
  return &methods;
}

int open_in_sectors(sqlite3_vfs*, const char* path, sqlite3_file* file, int flags, int* flags_out) {
  sqlite3_vfs* const system = sqlite3_vfs_find("unix");
  if ((flags & SQLITE_OPEN_WAL) == 0) return system->xOpen(system, path, file, flags, flags_out);
  auto* const handle = reinterpret_cast<WalHandle*>(file);
  auto* const plain = reinterpret_cast<sqlite3_file*>(handle + 1);
  file->pMethods = nullptr;
  if (const int result = system->xOpen(system, path, plain, flags, flags_out); result != SQLITE_OK) return result;
  *handle = {{wal_methods()}, new SectorWal(plain, path)};
  return SQLITE_OK;
}

}  // namespace

const char* sector_vfs(Duration lone_after) {
  lone_after_ns = lone_after.value();
  static sqlite3_vfs vfs = *sqlite3_vfs_find("unix");
  static const char* const name = [] {
    vfs.zName = "edgelog-sectors";
    vfs.szOsFile += static_cast<int>(sizeof(WalHandle));
    vfs.xOpen = open_in_sectors;
    sqlite3_vfs_register(&vfs, 0);
    return vfs.zName;
  }();
  return name;
}

}  // namespace edgelog::agent
