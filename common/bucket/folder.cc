// A bucket in a folder, which several processes and machines may share. An object is a file. It is written and synced
// in .drafts and then linked or renamed into place. Whoever replaces or removes a file holds a lock on it.
#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>

#include "common/bucket/adapters.h"
#include "common/bucket/signature.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/io/process.h"

namespace edgelog::bucket {
namespace {

using io::OwnedDescriptor;

constexpr std::string_view marker_name = "/.edgelog-bucket", drafts_name = "/.drafts";
constexpr std::size_t page_objects_max = 1000, read_bytes_max = std::size_t{1} << 30;
constexpr std::time_t draft_seconds_max = 86'400;

Failure file_failure(std::string_view what, const std::string& path) {
  const int reason = errno;
  std::string cause = fmt::format("{} {}: {}", what, path, std::strerror(reason));
  if (reason == ENOENT) return {Kind::missing, std::move(cause)};
  if (reason == ENOSPC || reason == EDQUOT)
    return {Kind::full, std::move(cause), "free space in that folder's file system"};
  if (reason == EACCES || reason == EPERM || reason == EROFS)
    return {Kind::wrong_keys, std::move(cause), "let this program's user read and write the folder"};
  if (reason == ENOTDIR || reason == EISDIR || reason == ENAMETOOLONG) return {Kind::refused, std::move(cause)};
  return {Kind::transient, std::move(cause), "check the folder's disk or mount"};
}

std::string parent_of(const std::string& path) { return path.substr(0, std::max<std::size_t>(1, path.rfind('/'))); }

Answer<Ok> sync_folder(const std::string& path) {
  const OwnedDescriptor folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder || ::fsync(folder.get()) != 0) return file_failure("sync", path);
  return Ok{};
}

// Creates the folders of `path` whose names end after its first `known` bytes.
Answer<Ok> make_parents(const std::string& path, std::size_t known) {
  for (std::size_t end = path.find('/', known + 1); end != std::string::npos; end = path.find('/', end + 1)) {
    const std::string folder = path.substr(0, end);
    if (::mkdir(folder.c_str(), 0777) != 0 && errno != EEXIST) return file_failure("create", folder);
  }
  return Ok{};
}

// Another writer may have created one of these folders and not synced it yet, so all are synced.
Answer<Ok> sync_parents(const std::string& path, std::size_t known) {
  for (std::size_t end = path.find('/', known); end != std::string::npos; end = path.find('/', end + 1))
    TRY(sync_folder(path.substr(0, end)));
  return Ok{};
}

Info info_of(std::string_view key, const struct stat& file) {
  return {std::string(key), static_cast<std::uint64_t>(file.st_size),
          fmt::format("{:x}-{:x}-{:x}-{:x}", file.st_ino, file.st_mtim.tv_sec, file.st_mtim.tv_nsec, file.st_size),
          WallMillis{file.st_mtim.tv_sec * 1000}};
}

// A folder's name ends in a slash, so that the names sort as the keys below them do.
Answer<std::vector<std::string>> sorted_names(const std::string& path) {
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(::opendir(path.c_str()), ::closedir);
  std::vector<std::string> names;
  if (!folder && (errno == ENOENT || errno == ENOTDIR)) return names;
  if (!folder) return file_failure("list", path);
  for (errno = 0; const dirent* entry = ::readdir(folder.get()); errno = 0) {
    if (entry->d_name[0] == '.' || std::string_view(entry->d_name) == "lost+found") continue;
    struct stat file{};
    const bool is_folder =
        entry->d_type == DT_DIR ||
        (entry->d_type == DT_UNKNOWN &&
         ::fstatat(::dirfd(folder.get()), entry->d_name, &file, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(file.st_mode));
    names.push_back(std::string(entry->d_name) + (is_folder ? "/" : ""));
  }
  if (errno != 0 && errno != ENOENT) return file_failure("list", path);
  std::sort(names.begin(), names.end());
  return names;
}

// Locks the file that has this name now. The descriptor is empty if there is none.
Answer<OwnedDescriptor> lock_file(const std::string& path, const Limits& limits, struct stat& locked) {
  const Instant deadline = io::boottime_now() + std::min(limits.timeout, seconds(30));
  while (!(limits.stop && *limits.stop)) {
    OwnedDescriptor file(::open(path.c_str(), O_RDWR | O_CLOEXEC));  // NFS locks only files that are open for writing.
    if (!file && (errno == ENOENT || errno == ENOTDIR)) return file;
    if (!file) return file_failure("open", path);
    struct stat named{};
    if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
      if (errno != EWOULDBLOCK) return file_failure("lock", path);
      ::usleep(2000);  // allow: sleep, because flock has no timeout
    } else if (::fstat(file.get(), &locked) == 0 && ::stat(path.c_str(), &named) == 0 &&
               named.st_ino == locked.st_ino) {
      return file;
    }
    if (io::boottime_now() > deadline) return Failure{Kind::transient, path + " stays locked by another process"};
  }
  return Failure{Kind::cancelled, fmt::format("lock {}: cancelled", path)};
}

// A draft's name begins with as much of its key as fits.
std::string draft_stem(std::string_view key) { return percent_encode(key, false).substr(0, 200); }

// It is another kind of lock than that of lock_file(), which the object that the draft becomes must not hold.
bool lock_draft(const OwnedDescriptor& draft) {
  struct flock whole{};
  whole.l_type = F_WRLCK;
  return ::fcntl(draft.get(), F_OFD_SETLK, &whole) == 0;
}

// While it lives, a thread of root acts as the folder's owner. What `sudo edgelog restore` creates there must be the
// broker's, and links that the owner planted must not be followed as root.
class AsOwner {
 public:
  explicit AsOwner(const std::string& folder) {
    struct stat owned{};
    switched_ = ::geteuid() == 0 && ::stat(folder.c_str(), &owned) == 0 && owned.st_uid != 0;
    if (!switched_) return;
    ::setfsgid(owned.st_gid);
    ::setfsuid(owned.st_uid);
  }
  ~AsOwner() {
    if (!switched_) return;
    ::setfsuid(0);
    ::setfsgid(::getegid());
  }
  AsOwner(const AsOwner&) = delete;
  AsOwner& operator=(const AsOwner&) = delete;

 private:
  bool switched_ = false;
};

class Folder final : public Bucket {
 public:
  explicit Folder(std::string root) : root_(std::move(root)) {}

  Answer<std::string> put(std::string_view key, std::string_view bytes, const Condition& condition,
                          const Limits& limits) override {
    TRY(check_key(key));
    TRY(admit(limits));
    const AsOwner owner(root_);
    remove_old_drafts();
    const std::string draft = fmt::format("{}{}/{}.{:016x}", root_, drafts_name, draft_stem(key), io::random_seed());
    OwnedDescriptor held;
    Answer<std::string> etag = write_draft(draft, bytes, held);
    if (etag)
      if (auto placed = place(draft, path_of(key), condition, limits); !placed) etag = placed.error();
    ::unlink(draft.c_str());
    held = OwnedDescriptor();
    if (etag.failed_with(Kind::missing)) return Failure{Kind::transient, etag.error().cause};
    if (!etag) return etag;
    if (auto synced = sync_parents(path_of(key), root_.size()); !synced)
      return Failure{Kind::unknown_outcome, synced.error().cause, synced.error().remedy};
    return etag;
  }

  Answer<Object> get(std::string_view key, std::optional<Range> range, const Limits& limits) override {
    Object object;
    const auto file = TAKE(open_object(key, limits, object.info));
    const std::uint64_t offset = range ? std::min(range->offset, object.info.size) : 0;
    const std::uint64_t length = std::min(object.info.size - offset, range ? range->length : object.info.size);
    if (length > read_bytes_max) return Failure{Kind::refused, fmt::format("read {}: more than 1 GiB", path_of(key))};
    object.bytes.resize(length);
    for (std::uint64_t done = 0; done < length;) {
      const ssize_t size =
          ::pread(file.get(), object.bytes.data() + done, length - done, static_cast<off_t>(offset + done));
      if (size == 0) errno = EIO;
      if (size <= 0) return file_failure("read", path_of(key));
      done += static_cast<std::uint64_t>(size);
    }
    return object;
  }

  Answer<Info> head(std::string_view key, const Limits& limits) override {
    Info info;
    TRY(open_object(key, limits, info));
    return info;
  }

  Answer<Page> list(std::string_view prefix, std::string_view after, const Limits& limits) override {
    TRY(admit(limits));
    Page found;
    const std::string folder(prefix.substr(0, prefix.rfind('/') + 1));
    if (folder.empty() || is_valid_key(folder + "x")) TRY(walk(folder, prefix, after, found));
    TRY(admit(limits));
    return found;
  }

  Answer<Ok> remove(std::string_view key, const Limits& limits) override {
    TRY(check_key(key));
    TRY(admit(limits));
    const AsOwner owner(root_);
    std::string path = path_of(key);
    struct stat file{};
    const auto lock = TAKE(lock_file(path, limits, file));
    if (!lock) return admit(limits);
    if (::unlink(path.c_str()) != 0) return file_failure("remove", path);
    do path = parent_of(path);
    while (path.size() > root_.size() && ::rmdir(path.c_str()) == 0);
    if (auto synced = sync_folder(path); !synced && !synced.failed_with(Kind::missing))
      return Failure{Kind::unknown_outcome, synced.error().cause, synced.error().remedy};
    return Ok{};
  }

  Answer<Ok> abandon_puts(std::string_view prefix, const Limits& limits) override {
    TRY(admit(limits));
    const AsOwner owner(root_);
    const std::string drafts = fmt::format("{}{}/", root_, drafts_name), stem = draft_stem(prefix);
    const auto names = TAKE(sorted_names(drafts));
    for (const std::string& name : names) {
      if (!name.starts_with(stem)) continue;
      if (::unlink((drafts + name).c_str()) != 0 && errno != ENOENT) return file_failure("remove", drafts + name);
      TRY(sync_folder(drafts));
    }
    return Ok{};
  }

  const std::string& url() const override { return root_; }

 private:
  std::string path_of(std::string_view key) const { return fmt::format("{}/{}", root_, key); }

  Answer<Ok> admit(const Limits& limits) const {
    if (limits.stop && *limits.stop) return Failure{Kind::cancelled, root_ + ": cancelled"};
    const std::string marker = root_ + std::string(marker_name);
    if (::access(marker.c_str(), F_OK) == 0) return Ok{};
    if (errno != ENOENT && errno != ENOTDIR) return file_failure("find", marker);
    return Failure{Kind::missing_bucket, fmt::format("{} is missing", marker),
                   "mount the folder that holds the objects, or correct url"};
  }

  Answer<OwnedDescriptor> open_object(std::string_view key, const Limits& limits, Info& info) const {
    TRY(check_key(key));
    TRY(admit(limits));
    const std::string path = path_of(key);
    OwnedDescriptor descriptor(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    struct stat file{};
    if (descriptor ? ::fstat(descriptor.get(), &file) != 0 : errno != ENOENT && errno != ENOTDIR)
      return file_failure("open", path);
    info = info_of(key, file);
    if (S_ISREG(file.st_mode)) return descriptor;
    TRY(admit(limits));  // The mount may have gone since the first look.
    return Failure{Kind::missing, path + " does not exist"};
  }

  Answer<std::string> write_draft(const std::string& draft, std::string_view bytes, OwnedDescriptor& descriptor) const {
    TRY(make_parents(draft, root_.size()));
    descriptor = OwnedDescriptor(::open(draft.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
    if (!descriptor || !lock_draft(descriptor)) return file_failure("create", draft);
    while (!bytes.empty()) {
      const ssize_t size = ::write(descriptor.get(), bytes.data(), bytes.size());
      if (size < 0) return file_failure("write", draft);
      bytes.remove_prefix(static_cast<std::size_t>(size));
    }
    // The kernel's own stamp ticks in milliseconds and inodes are reused, so two versions could get one tag.
    std::array<timespec, 2> times{};
    ::clock_gettime(CLOCK_REALTIME, times.data());
    times[1] = times[0];
    ::futimens(descriptor.get(), times.data());
    struct stat file{};
    if (::fsync(descriptor.get()) != 0 || ::fstat(descriptor.get(), &file) != 0) return file_failure("sync", draft);
    return info_of("", file).etag;
  }

  // It tries again if another writer created the file, or removed an empty folder, in the meantime.
  Answer<Ok> place(const std::string& draft, const std::string& path, const Condition& condition,
                   const Limits& limits) const {
    for (int attempt = 0; attempt < 100; ++attempt) {
      if (condition.etag.empty()) {
        const auto made = make_parents(path, root_.size());
        if (made.failed_with(Kind::missing)) continue;
        TRY(made);
        if (::link(draft.c_str(), path.c_str()) == 0) return Ok{};
        if (errno == ENOENT) continue;
        if (errno != EEXIST) return file_failure("link", path);
        // NFS reports EEXIST for its own repeated request.
        if (struct stat own{}; ::stat(draft.c_str(), &own) == 0 && own.st_nlink == 2) return Ok{};
        if (condition.absent) return Failure{Kind::condition_failed, path + " exists already"};
      }
      struct stat old{};
      const auto lock = TAKE(lock_file(path, limits, old));
      if (!condition.etag.empty() && (!lock || info_of("", old).etag != condition.etag))
        return Failure{Kind::condition_failed, path + " has changed"};
      if (!lock) continue;
      if (::rename(draft.c_str(), path.c_str()) == 0) return Ok{};
      return Failure{Kind::unknown_outcome, file_failure("replace", path).cause};
    }
    return Failure{Kind::transient, fmt::format("link {}: its folder keeps changing", path)};
  }

  // NOLINTNEXTLINE(misc-no-recursion): a key has at most 450 parts.
  Answer<Ok> walk(const std::string& folder, std::string_view prefix, std::string_view after, Page& page) const {
    const auto names = TAKE(sorted_names(path_of(folder)));
    for (const std::string& name : names) {
      const std::string key = folder + name;
      if (!page.next.empty()) break;
      if (!key.starts_with(prefix) || (key <= after && !(key.ends_with('/') && after.starts_with(key)))) continue;
      if (key.ends_with('/')) {
        if (is_valid_key(key + "x")) TRY(walk(key, prefix, after, page));
        continue;
      }
      struct stat file{};
      if (::stat(path_of(key).c_str(), &file) != 0 && errno != ENOENT) return file_failure("look at", path_of(key));
      if (S_ISREG(file.st_mode) && is_valid_key(key)) page.objects.push_back(info_of(key, file));
      if (page.objects.size() == page_objects_max) page.next = key;
    }
    return Ok{};
  }

  // A killed writer leaves its draft. A living one has locked it before it writes the first byte.
  void remove_old_drafts() {
    const std::time_t now = std::time(nullptr);
    if (now / 3600 == swept_hour_.exchange(now / 3600)) return;
    const std::string drafts = fmt::format("{}{}/", root_, drafts_name);
    const auto names = sorted_names(drafts);
    if (!names) return;
    for (const std::string& name : *names) {
      const OwnedDescriptor draft(::open((drafts + name).c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
      struct stat file{};
      if (!draft || ::fstat(draft.get(), &file) != 0) continue;
      if ((file.st_size > 0 || file.st_mtime < now - draft_seconds_max) && lock_draft(draft))
        ::unlink((drafts + name).c_str());
    }
  }

  const std::string root_;
  std::atomic<std::time_t> swept_hour_{0};
};

}  // namespace

std::shared_ptr<Bucket> make_folder(std::string path) { return std::make_shared<Folder>(std::move(path)); }

Answer<Ok> prepare_folder(const std::string& path) {
  const std::string marker = path + std::string(marker_name);
  if (io::file_exists(marker)) return Ok{};
  TRY(make_parents(marker, 0));
  const OwnedDescriptor file(::open(marker.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0666));
  if (!file || ::fsync(file.get()) != 0) return file_failure("create", marker);
  TRY(sync_folder(path));
  // A folder above ours may be closed to us; then we did not create it either.
  for (std::string above = path; above != "/";)
    if (above = parent_of(above); !sync_folder(above)) break;
  return Ok{};
}

}  // namespace edgelog::bucket
