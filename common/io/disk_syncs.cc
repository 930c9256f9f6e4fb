#include "common/io/disk_syncs.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "common/io/loop.h"

namespace edgelog::io {

namespace {
constexpr std::uint64_t begin_bytes = 256 << 10, begin_bulk_bytes = 16 << 20;
constexpr std::uint64_t evict_step = 256 << 10;
}  // namespace

Descriptor::~Descriptor() { ::close(fd); }

Error disk_failure(std::string_view operation, std::string_view path, int reason) {
  const Code code = reason == ENOENT                       ? Code::not_found
                    : reason == ENOSPC || reason == EDQUOT ? Code::full
                    : reason == EMFILE || reason == ENFILE ? Code::full  // a shortage that passes, too
                    : reason == EEXIST                     ? Code::exists
                                                           : Code::io;
  char text[128];
  return {code,
          std::string(operation).append(" ").append(path).append(": ").append(strerror_r(reason, text, sizeof text))};
}

struct DiskSyncs::Request {
  std::vector<DescriptorPtr> files;
  std::vector<std::string> directories;
  port::Disk::Done done;
  std::atomic<std::size_t> left{0};  // files
  std::mutex mutex;
  Status status = Ok{};

  // The first failure is told; a directory that is gone hides none.
  void note(Status result) {
    if (result) return;
    const std::scoped_lock hold(mutex);
    if (status || status.error().code == Code::not_found) status = std::move(result);
  }
};

DiskSyncs::DiskSyncs(DescriptorPtr root, Post post, unsigned threads)
    : root_(std::move(root)), post_(std::move(post)), pool_(threads) {}

Status DiskSyncs::failure() {
  if (!failed_) return Ok{};
  const std::scoped_lock hold(mutex_);
  return *error_;
}

Error DiskSyncs::note(Error error) {
  const std::scoped_lock hold(mutex_);
  if (!error_) error_ = error;
  failed_ = true;
  return error;
}

// A large write is usually synced at once. Starting it earlier only splits it into more requests to the disk.
void DiskSyncs::written(const DescriptorPtr& file, std::uint64_t bytes) {
  file->idle_bytes += bytes;
  file->bulk = file->bulk || bytes >= begin_bytes;
  if (file->idle_bytes < (file->bulk ? begin_bulk_bytes : begin_bytes)) return;
  file->writeback_begins();
  // What fails here is told by the next sync.
  pool_.run(port::Urgency::background, [file] { ::sync_file_range(file->fd, 0, 0, SYNC_FILE_RANGE_WRITE); });
}

// The last page stays: the next append would have to read it back from the disk.
void DiskSyncs::evict(const DescriptorPtr& file, std::uint64_t bytes) {
  bytes -= bytes % evict_step;
  if (bytes <= file->evicted_bytes) return;
  file->evicted_bytes = bytes;
  pool_.run(port::Urgency::background,
            [file, bytes] { ::posix_fadvise(file->fd, 0, static_cast<off_t>(bytes), POSIX_FADV_DONTNEED); });
}

// One after the other, and none after a failure: Linux tells of pages that it could not write once per open file, so
// that the second one who asks would hear Ok for his own among them.
Status DiskSyncs::sync_file(Descriptor& file) {
  const std::scoped_lock hold(file.syncing);
  TRY(failure());
  if (::fdatasync(file.fd) != 0) return note(disk_failure("fdatasync", file.path, errno));
  return Ok{};
}

// A process without a free descriptor cannot open the directory, and syncs the file system instead.
Status DiskSyncs::sync_directory(const std::string& path) {
  TRY(failure());
  const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0 && (errno == EMFILE || errno == ENFILE) && ::access(path.c_str(), F_OK) == 0) {
    if (Status synced = sync_root(); !synced) return note(std::move(synced).error());
    return Ok{};
  }
  if (fd < 0 && errno == ENOENT) return disk_failure("open", path, ENOENT);  // no failure of the disk
  if (fd < 0) return note(disk_failure("open", path, errno));
  const Descriptor directory(fd, path);
  if (::fsync(fd) != 0) return note(disk_failure("fsync", path, errno));
  return Ok{};
}

Status DiskSyncs::sync_root() {
  if (::syncfs(root_->fd) != 0) return disk_failure("syncfs", root_->path, errno);
  return Ok{};
}

void DiskSyncs::sync_timed(Request& request, Descriptor& file) {
  const Instant began = boottime_now();
  request.note(sync_file(file));
  times_.observe(boottime_now() - began);
}

void DiskSyncs::finish(const RequestPtr& request) {
  for (const auto& path : request->directories) request->note(sync_directory(path));
  request->note(failure());
  post_([request] { request->done(std::move(request->status)); });
}

void DiskSyncs::sync(std::vector<DescriptorPtr> files, std::vector<std::string> directories, port::Urgency urgency,
                     port::Disk::Done done) {
  const auto request = std::make_shared<Request>();
  request->files = std::move(files);
  request->directories = std::move(directories);
  request->done = std::move(done);
  request->left = request->files.size();
  for (const auto& file : request->files) file->writeback_begins();
  if (urgency == port::Urgency::background) {
    {
      const std::scoped_lock hold(mutex_);
      background_.push_back(request);
    }
    return pool_.run(urgency, [this] { serve_background(); });
  }
  if (request->files.empty()) return pool_.run(urgency, [this, request] { finish(request); });
  for (const auto& file : request->files) {
    pool_.run(urgency, [this, request, file] {
      sync_timed(*request, *file);
      if (request->left.fetch_sub(1) == 1) finish(request);
    });
  }
}

// The pool is asked once per request: whoever finds none left has been helped by another thread.
void DiskSyncs::serve_background() {
  std::vector<RequestPtr> taken;
  {
    const std::scoped_lock hold(mutex_);
    const std::size_t count =
        background_.size() >= together_min ? background_.size() : std::min<std::size_t>(background_.size(), 1);
    const auto end = background_.begin() + static_cast<std::ptrdiff_t>(count);
    taken.assign(background_.begin(), end);
    background_.erase(background_.begin(), end);
  }
  if (taken.size() > 1 && sync_together(taken)) return;
  for (const RequestPtr& request : taken) {
    for (const auto& file : request->files) sync_timed(*request, *file);
    finish(request);
  }
}

bool DiskSyncs::sync_together(const std::vector<RequestPtr>& requests) {
  if (!sync_all()) return false;
  for (const RequestPtr& request : requests) {
    for (const auto& path : request->directories)
      if (::access(path.c_str(), F_OK) != 0 && errno == ENOENT) request->note(disk_failure("open", path, errno));
    request->directories.clear();
    finish(request);
  }
  return true;
}

}  // namespace edgelog::io
