#pragma once
// How a PosixDisk makes files durable: one by one on a few threads of its own, or the whole file system at once where
// many wait in the background, which costs a thousandth per file. One failure is final for all that follow.
#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/base/durations.h"
#include "common/io/sync_pool.h"
#include "common/port/disk.h"

namespace edgelog::io {

// An open file; it stays open while a sync of it is under way.
struct Descriptor {
  explicit Descriptor(int number, std::string name) : fd(number), path(std::move(name)) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor();
  const int fd;
  const std::string path;
  std::mutex syncing;
  // Of the owner's thread.
  std::uint64_t idle_bytes = 0;  // written since the disk was last told to begin
  bool bulk = false;             // one of those writes was large
  std::uint64_t evicted_bytes = 0;
  void writeback_begins() {
    idle_bytes = 0;
    bulk = false;
  }
};
using DescriptorPtr = std::shared_ptr<Descriptor>;

// The error of a system call; `reason`: errno.
Error disk_failure(std::string_view operation, std::string_view path, int reason);

// Paths are whole ones. Any thread may call what waits.
class DiskSyncs {
 public:
  using Post = std::function<void(std::function<void()>)>;
  static constexpr std::size_t together_min = 16;  // from so many on, one sync of the file system is cheaper

  // `root`: the open directory on whose file system all files are.
  DiskSyncs(DescriptorPtr root, Post post, unsigned threads);

  // As port::Disk::sync().
  void sync(std::vector<DescriptorPtr> files, std::vector<std::string> directories, port::Urgency urgency,
            port::Disk::Done done);
  // Has the disk begin with what was written, once it is much. Otherwise all of it waits for the next sync, and so do
  // the syncs of others meanwhile.
  void written(const DescriptorPtr& file, std::uint64_t bytes);
  // As port::Disk::evict().
  void evict(const DescriptorPtr& file, std::uint64_t bytes);
  Status sync_file(Descriptor& file);
  Status sync_directory(const std::string& path);
  // The whole file system. False: something could not be written, which may be somebody else's. Each file's own sync
  // tells.
  bool sync_all() { return failure() && sync_root(); }
  // The first failure of any sync, for ever.
  Status failure();
  const Durations& times() const { return times_; }

 private:
  struct Request;
  using RequestPtr = std::shared_ptr<Request>;

  Error note(Error error);
  Status sync_root();
  void sync_timed(Request& request, Descriptor& file);
  void finish(const RequestPtr& request);
  void serve_background();
  bool sync_together(const std::vector<RequestPtr>& requests);

  const DescriptorPtr root_;
  const Post post_;
  Durations times_;
  std::atomic<bool> failed_{false};
  std::mutex mutex_;  // of what follows
  std::optional<Error> error_;
  std::deque<RequestPtr> background_;
  SyncPool pool_;  // last: its threads end before what they use
};

}  // namespace edgelog::io
