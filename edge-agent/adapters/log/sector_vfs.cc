#include "edge-agent/adapters/log/sector_vfs.h"

#include <fcntl.h>
#include <sqlite3.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <utility>

namespace edgelog::agent {

struct SectorVfs::Layer : sqlite3_vfs {
  std::string name;
  sqlite3_vfs* below;
  OpenDirect open_direct;
  Duration lone_after;
};

namespace {

constexpr std::int64_t sector_bytes = 512, block_bytes = 4096;
constexpr std::int64_t held_bytes_max = 15 << 10;   // a larger commit gains little
constexpr std::uint64_t free_bytes_min = 16 << 20;  // on a fuller disk the WAL takes no room in advance

// Direct I/O needs aligned memory.
struct alignas(block_bytes) Sectors {
  std::array<std::byte, held_bytes_max + 2 * sector_bytes> bytes{};
};

std::int64_t rounded_up(std::int64_t bytes, std::int64_t unit) { return (bytes + unit - 1) / unit * unit; }

class SystemDirectFile final : public DirectFile {
 public:
  explicit SystemDirectFile(const char* path) : descriptor_(::open(path, O_RDWR | O_DIRECT | O_CLOEXEC)) {}
  ~SystemDirectFile() override { give_up(); }
  SystemDirectFile(const SystemDirectFile&) = delete;
  SystemDirectFile& operator=(const SystemDirectFile&) = delete;

  bool usable() const override { return descriptor_ >= 0; }
  bool has_room_to_spare() const override {
    struct statvfs disk{};
    return ::fstatvfs(descriptor_, &disk) == 0 && std::uint64_t{disk.f_bavail} * disk.f_frsize >= free_bytes_min;
  }
  bool read(MutableBytes into, std::int64_t at) override {
    const ssize_t count = ::pread(descriptor_, into.data(), into.size(), at);
    if (count < 0 && errno == EINVAL) give_up();  // the disk has larger sectors
    return count == std::ssize(into);
  }
  bool write(Bytes bytes, std::int64_t at) override {
    return ::pwrite(descriptor_, bytes.data(), bytes.size(), at) == std::ssize(bytes);
  }

 private:
  void give_up() {
    if (usable()) ::close(std::exchange(descriptor_, -1));
  }

  int descriptor_;  // SQLite locks only the database, so a second descriptor of the WAL releases no lock
};

// Holds back adjacent writes until anything else is done with the file, usually its sync. SQLite makes two for each
// page.
class SectorWal {
 public:
  SectorWal(sqlite3_file* plain, std::unique_ptr<DirectFile> direct, Duration lone_after)
      : plain_(plain), direct_(std::move(direct)), lone_after_(lone_after.value()) {}

  sqlite3_file* plain() const { return plain_; }

  int write(Bytes bytes, std::int64_t at) {
    const bool joins = at == held_at_ + std::ssize(held_) && std::ssize(held_) + std::ssize(bytes) <= held_bytes_max;
    if (!held_.empty() && !joins) {
      busy_at_ = Clock::now();
      if (const int result = release(); result != SQLITE_OK) return result;
    }
    if (held_.empty()) held_at_ = at;
    append(held_, bytes);
    return SQLITE_OK;
  }

  int sync(int flags) {
    if (!held_.empty() && std::ssize(held_) <= held_bytes_max && lone() && write_sectors()) held_.clear();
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

  bool lone() const { return direct_->usable() && Clock::now() - busy_at_ >= lone_after_; }
  int write_plainly(Bytes bytes, std::int64_t at) {
    return plain_->pMethods->xWrite(plain_, bytes.data(), static_cast<int>(bytes.size()), at);
  }

  // False if the sectors reach beyond the file's end, or on any error; the plain write then reports that.
  bool write_sectors() {
    Sectors sectors;
    const std::int64_t from = held_at_ / sector_bytes * sector_bytes;
    const std::int64_t size = rounded_up(held_at_ + std::ssize(held_), sector_bytes) - from;
    const MutableBytes bytes = MutableBytes(sectors.bytes).first(static_cast<std::size_t>(size));
    if (!direct_->read(bytes, from)) return false;
    std::ranges::copy(held_, bytes.subspan(static_cast<std::size_t>(held_at_ - from)).begin());
    return direct_->write(bytes, from);
  }

  // Zeros are no valid frame, so SQLite's recovery ends before them. A failure only leaves the file shorter.
  void prepare() {
    sqlite3_int64 end = 0;
    if (!direct_->usable() || !direct_->has_room_to_spare() || plain_->pMethods->xFileSize(plain_, &end) != SQLITE_OK)
      return;
    const Sectors zeros;
    for (std::int64_t at = rounded_up(end, block_bytes); at < prepared_wal_bytes; at += std::ssize(zeros.bytes))
      if (!direct_->write(zeros.bytes, at)) return;
  }

  sqlite3_file* const plain_;
  const std::unique_ptr<DirectFile> direct_;
  const std::chrono::nanoseconds lone_after_;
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

int open_in_sectors(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags, int* flags_out) {
  const auto& layer = *static_cast<const SectorVfs::Layer*>(vfs);
  sqlite3_vfs* const system = layer.below;
  if ((flags & SQLITE_OPEN_WAL) == 0) return system->xOpen(system, path, file, flags, flags_out);
  auto* const handle = reinterpret_cast<WalHandle*>(file);
  auto* const plain = reinterpret_cast<sqlite3_file*>(handle + 1);
  file->pMethods = nullptr;
  if (const int result = system->xOpen(system, path, plain, flags, flags_out); result != SQLITE_OK) return result;
  *handle = {{wal_methods()}, new SectorWal(plain, layer.open_direct(path), layer.lone_after)};
  return SQLITE_OK;
}

}  // namespace

SectorVfs::SectorVfs(std::string name, const char* below, OpenDirect open_direct, Duration lone_after) {
  sqlite3_vfs* const system = sqlite3_vfs_find(below);
  layer_ = std::make_unique<Layer>(Layer{*system, std::move(name), system, std::move(open_direct), lone_after});
  layer_->zName = layer_->name.c_str();
  layer_->szOsFile += static_cast<int>(sizeof(WalHandle));
  layer_->xOpen = open_in_sectors;
  sqlite3_vfs_register(layer_.get(), 0);
}

SectorVfs::~SectorVfs() { sqlite3_vfs_unregister(layer_.get()); }

std::unique_ptr<DirectFile> open_direct_file(const char* path) { return std::make_unique<SystemDirectFile>(path); }

const char* sector_vfs() {
  constexpr const char* name = "edgelog-sectors";
  // That includes the five commits a second of a busy site on flash.
  constexpr Duration lone_after = milliseconds(100);
  static const SectorVfs vfs(name, "unix", open_direct_file, lone_after);
  return name;
}

}  // namespace edgelog::agent
