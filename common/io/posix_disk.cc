#include "common/io/posix_disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>

#include "common/io/disk_syncs.h"
#include "common/io/page_cache.h"
#include "common/io/trash.h"

namespace edgelog::io {

using port::FileId;
using port::OpenMode;

namespace {

constexpr auto failure = disk_failure;

}  // namespace

struct PosixDisk::State {
  State(int fd, const std::string& path, Post to_owner, unsigned threads)
      : directory(path), post(std::move(to_owner)), syncs(std::make_shared<Descriptor>(fd, path), post, threads) {}
  std::string full(std::string_view path) const {
    return path.empty() ? directory : directory + "/" + std::string(path);
  }
  const DescriptorPtr& descriptor(FileId id) {
    const auto it = files.find(id.value());
    ASSERT(it != files.end());
    return it->second;
  }
  Descriptor& file(FileId id) { return *descriptor(id); }

  // The directory's own name. One that is there may be of a start that died before it was durable.
  Status sync_name() {
    auto path = std::filesystem::absolute(directory).lexically_normal();
    if (!path.has_filename()) path = path.parent_path();  // a slash at the end
    const std::string parent = path.parent_path().string();
    if (!made && ::access(parent.c_str(), R_OK) != 0) return Ok{};  // somebody else made it, and cares for it
    return noted(syncs.sync_directory(parent));
  }
  Status noted(Status status) {
    if (status) status = syncs.failure();
    if (!status && status.error().code != Code::not_found) sync_failed = true;
    return status;
  }

  const std::string directory;
  const Post post;
  bool made = false, sync_failed = false;
  std::map<std::uint32_t, DescriptorPtr> files;
  std::map<std::uint32_t, CachedPages> pages;  // of a few of the open files
  DescriptorPtr lock;
  std::uint32_t next = 1;
  std::uint64_t syncs_at_load = 0;  // how many there had been at the latest load
  DiskSyncs syncs;
  std::optional<Trash> trash;  // once the directory is locked
  // Started on first use. A pool of two runs its background work in order.
  std::optional<SyncPool> loads, removals;
  std::shared_ptr<bool> alive = std::make_shared<bool>(true);
};

PosixDisk::PosixDisk(std::unique_ptr<State> state) : state_(std::move(state)) {}
PosixDisk::~PosixDisk() = default;

Result<std::unique_ptr<PosixDisk>> PosixDisk::open(const std::string& directory, Post post, unsigned threads) {
  const bool made = ::mkdir(directory.c_str(), 0750) == 0;
  if (!made && errno != EEXIST) return failure("mkdir", directory, errno);
  const int fd = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return failure("open", directory, errno);
  auto state = std::make_unique<State>(fd, directory, std::move(post), threads);
  state->made = made;
  return std::unique_ptr<PosixDisk>(new PosixDisk(std::move(state)));
}

Result<FileId> PosixDisk::open(std::string_view path, OpenMode mode) {
  const std::string full = state_->full(path);
  const int flags =
      O_RDWR | O_CLOEXEC | (mode == OpenMode::existing ? 0 : O_CREAT) | (mode == OpenMode::fresh ? O_TRUNC : 0);
  const int fd = ::open(full.c_str(), flags, 0640);
  if (fd < 0) return failure("open", full, errno);
  state_->files[state_->next] = std::make_shared<Descriptor>(fd, full);
  return FileId{state_->next++};
}

void PosixDisk::close(FileId file) {
  state_->pages.erase(file.value());
  state_->files.erase(file.value());
}

Result<std::size_t> PosixDisk::read(FileId id, std::uint64_t at, MutableBytes to) {
  const Descriptor& file = state_->file(id);
  std::size_t done = 0;
  while (done < to.size()) {
    const ssize_t n = ::pread(file.fd, to.data() + done, to.size() - done, static_cast<off_t>(at + done));
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return failure("read", file.path, errno);
    if (n == 0) break;
    done += static_cast<std::size_t>(n);
  }
  return done;
}

Status PosixDisk::write(FileId id, std::uint64_t at, std::span<const Bytes> pieces) {
  const Descriptor& file = state_->file(id);
  const std::uint64_t from = at;
  constexpr std::size_t batch = 64;  // below IOV_MAX
  iovec parts[batch];
  std::size_t piece = 0, inside = 0;
  while (piece < pieces.size()) {
    std::size_t n = 0;
    for (std::size_t i = piece; i < pieces.size() && n < batch; ++i) {
      const Bytes rest = i == piece ? pieces[i].subspan(inside) : pieces[i];
      parts[n++] = {const_cast<std::byte*>(rest.data()), rest.size()};
    }
    const ssize_t written = ::pwritev(file.fd, parts, static_cast<int>(n), static_cast<off_t>(at));
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return failure("write", file.path, errno);
    at += static_cast<std::uint64_t>(written);
    for (auto left = static_cast<std::size_t>(written); piece < pieces.size();) {
      const std::size_t rest = pieces[piece].size() - inside;
      if (left < rest) {
        inside += left;
        break;
      }
      left -= rest;
      inside = 0;
      ++piece;
    }
  }
  state_->syncs.written(state_->descriptor(id), at - from);
  return Ok{};
}

Status PosixDisk::truncate(FileId id, std::uint64_t size) {
  const Descriptor& file = state_->file(id);
  if (::ftruncate(file.fd, static_cast<off_t>(size)) != 0) return failure("truncate", file.path, errno);
  return Ok{};
}

Status PosixDisk::reserve(FileId id, std::uint64_t at, std::uint64_t size) {
  const Descriptor& file = state_->file(id);
  if (::fallocate(file.fd, FALLOC_FL_KEEP_SIZE, static_cast<off_t>(at), static_cast<off_t>(size)) == 0) return Ok{};
  if (errno == EOPNOTSUPP || errno == ENOSYS) return Ok{};  // free_bytes() has to do there
  return failure("fallocate", file.path, errno);
}

Result<std::uint64_t> PosixDisk::size(FileId id) {
  const Descriptor& file = state_->file(id);
  struct stat info{};
  if (::fstat(file.fd, &info) != 0) return failure("stat", file.path, errno);
  return static_cast<std::uint64_t>(info.st_size);
}

void PosixDisk::evict(FileId id, std::uint64_t bytes) { state_->syncs.evict(state_->descriptor(id), bytes); }

bool PosixDisk::cached(FileId id, std::uint64_t at, std::uint64_t size) {
  constexpr std::size_t mapped_files_max = 16;
  auto& pages = state_->pages;
  if (pages.size() == mapped_files_max && !pages.contains(id.value())) pages.clear();
  return pages.try_emplace(id.value(), state_->file(id).fd).first->second.has(at, size);
}

// By path, so that a long queue holds no descriptors. `done` is released on the owner's thread.
void PosixDisk::load(FileId id, std::uint64_t at, std::uint64_t size, const std::function<void()>& done) {
  if (!state_->loads) state_->loads.emplace(2);
  std::function<void()> loaded = [alive = std::weak_ptr(state_->alive), done] {
    if (!alive.expired()) done();
  };
  // A sync waits for every read in the disk's queue, so there is no readahead while others write.
  const std::uint64_t syncs = state_->syncs.times().count();
  const std::uint64_t ahead = std::exchange(state_->syncs_at_load, syncs) == syncs ? size : 0;
  state_->loads->run(port::Urgency::round, [&post = state_->post, path = state_->file(id).path, at, size, ahead,
                                            loaded = std::move(loaded)]() mutable {
    if (const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC); fd >= 0) {
      fill_cache(fd, at, size, ahead);
      ::close(fd);
    }
    post(std::move(loaded));
  });
}

bool PosixDisk::remove_later(std::string_view directory) {
  if (!state_->trash) return false;
  if (!state_->removals) state_->removals.emplace(2);
  state_->removals->run(port::Urgency::background,
                        [&trash = *state_->trash, path = state_->full(directory)] { trash.take_directory(path); });
  return true;
}

Status PosixDisk::rename(std::string_view from, std::string_view to) {
  if (::rename(state_->full(from).c_str(), state_->full(to).c_str()) != 0)
    return failure("rename", state_->full(from), errno);
  return Ok{};
}

Status PosixDisk::remove(std::string_view path) {
  const std::string full = state_->full(path);
  if (state_->trash && state_->trash->take(full)) return Ok{};
  if (::unlink(full.c_str()) == 0 || errno == ENOENT) return Ok{};
  if (errno != EISDIR && errno != EPERM) return failure("unlink", full, errno);
  if (::rmdir(full.c_str()) != 0 && errno != ENOENT) return failure("rmdir", full, errno);
  return Ok{};
}

Result<std::vector<std::string>> PosixDisk::list(std::string_view directory) {
  const std::string full = state_->full(directory);
  DIR* const handle = ::opendir(full.c_str());
  if (handle == nullptr) return failure("opendir", full, errno);
  std::vector<std::string> names;
  while (const dirent* entry = ::readdir(handle)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
  ::closedir(handle);
  std::sort(names.begin(), names.end());
  return names;
}

Status PosixDisk::make_directory(std::string_view path) {
  const std::string full = state_->full(path);
  if (::mkdir(full.c_str(), 0750) != 0 && errno != EEXIST) return failure("mkdir", full, errno);
  return Ok{};
}

Result<std::uint64_t> PosixDisk::free_bytes() {
  struct statvfs info{};
  if (::statvfs(state_->directory.c_str(), &info) != 0) return failure("statvfs", state_->directory, errno);
  return static_cast<std::uint64_t>(info.f_bavail) * info.f_frsize;
}

Status PosixDisk::lock(std::string_view path) {
  const std::string full = state_->full(path);
  const int fd = ::open(full.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0640);
  if (fd < 0) return failure("open", full, errno);
  auto held = std::make_shared<Descriptor>(fd, full);
  if (::flock(fd, LOCK_EX | LOCK_NB) != 0) {
    if (errno == EWOULDBLOCK) return Error{Code::locked, "lock " + full + ": another process uses this data directory"};
    return failure("flock", full, errno);
  }
  state_->lock = std::move(held);
  state_->trash.emplace(state_->full("trash"));
  return state_->sync_name();
}

void PosixDisk::sync(std::vector<FileId> files, std::vector<std::string> directories, port::Urgency urgency,
                     Done done) {
  std::vector<DescriptorPtr> open;
  for (const FileId id : files) open.push_back(state_->descriptor(id));
  for (auto& path : directories) path = state_->full(path);
  if (state_->removals && open.empty() && urgency == port::Urgency::background) {
    return state_->removals->run(urgency, [&syncs = state_->syncs, directories, done = std::move(done)]() mutable {
      syncs.sync({}, std::move(directories), port::Urgency::background, std::move(done));
    });
  }
  state_->syncs.sync(std::move(open), std::move(directories), urgency, std::move(done));
}

Status PosixDisk::sync_now(FileId file) { return state_->noted(state_->syncs.sync_file(state_->file(file))); }
Status PosixDisk::sync_directory(std::string_view path) {
  return state_->noted(state_->syncs.sync_directory(state_->full(path)));
}
Status PosixDisk::sync_now(const std::vector<std::string>& files, const std::vector<std::string>& directories) {
  if (files.size() + directories.size() >= DiskSyncs::together_min && state_->syncs.sync_all()) return Ok{};
  for (const auto& path : files) {
    auto file = open(path, OpenMode::existing);
    if (!file) return std::move(file).error();
    const Status synced = sync_now(*file);
    close(*file);
    if (!synced) return synced;
  }
  for (const auto& path : directories) TRY(sync_directory(path));
  return Ok{};
}
const Durations& PosixDisk::syncs() const { return state_->syncs.times(); }
bool PosixDisk::sync_failed() const { return state_->sync_failed; }

}  // namespace edgelog::io
