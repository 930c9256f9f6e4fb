#include "common/io/trash.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "common/base/log.h"

namespace edgelog::io {

namespace fs = std::filesystem;

namespace {
// A file with a second name is somebody's backup: it must keep its content, and unlinking it frees nothing.
bool worth_slicing(const fs::path& file, struct stat& info) {
  return ::lstat(file.c_str(), &info) == 0 && S_ISREG(info.st_mode) && info.st_nlink == 1 &&
         std::cmp_greater(info.st_size, Trash::slice_bytes);
}
}  // namespace

Trash::Trash(fs::path directory) : directory_(std::move(directory)) {
  if (std::error_code ignored; fs::exists(directory_, ignored)) wake();
}

bool Trash::take(const fs::path& file) {
  struct stat info{};
  return worth_slicing(file, info) && move_in(file, info.st_ino);
}

void Trash::take_directory(const fs::path& directory) {
  struct stat info{};
  const auto began = std::chrono::steady_clock::now();
  if (::lstat(directory.c_str(), &info) != 0) return;
  if (move_in(directory, info.st_ino)) return pace(std::chrono::steady_clock::now() - began);
  std::error_code error;
  fs::remove_all(directory, error);
  if (error) LOG(warning, "{}: cannot delete it: {}", directory.string(), error.message());
}

// Thousands of renames in a row would take a core from the loop. The limit keeps a slow disk from delaying a
// checkpoint.
void Trash::pace(std::chrono::steady_clock::duration worked) {
  filling_ = true;
  using namespace std::chrono_literals;
  const auto pause = std::min<std::chrono::steady_clock::duration>(4 * worked, 500us);
  std::this_thread::sleep_for(pause);  // allow: sleep, because this thread only moves directories
}

bool Trash::move_in(const fs::path& path, std::uint64_t inode) {
  std::error_code error;
  fs::create_directory(directory_, error);
  if (!error) fs::rename(path, directory_ / std::to_string(inode), error);
  if (error) return false;
  wake();
  return true;
}

void Trash::wake() {
  const std::scoped_lock hold(mutex_);
  ++wanted_;
  if (!thread_.joinable()) thread_ = std::jthread([this](const std::stop_token& stop) { serve(stop); });
  changed_.notify_all();
}

void Trash::wait_until_empty() {
  std::unique_lock hold(mutex_);
  changed_.wait(hold, [this] { return done_ == wanted_; });
}

void Trash::serve(const std::stop_token& stop) {
  std::unique_lock hold(mutex_);
  while (changed_.wait(hold, stop, [this] { return done_ < wanted_; })) {
    const std::uint64_t pass = wanted_;
    hold.unlock();
    std::error_code error;
    for (fs::directory_iterator at(directory_, error), end; !error && at != end; at.increment(error)) erase(*at, stop);
    if (error) LOG(warning, "{}: {}; trying again with the next deletion", directory_.string(), error.message());
    hold.lock();
    done_ = pass;
    changed_.notify_all();
  }
}

void Trash::rest(std::chrono::steady_clock::duration time, const std::stop_token& stop) {
  std::unique_lock hold(mutex_);
  changed_.wait_for(hold, stop, time, [] { return false; });
}

// Leaves the disk to others for half of the time, and for longer between files, which free little space.
void Trash::erase(const fs::path& file, const std::stop_token& stop) {
  using Clock = std::chrono::steady_clock;
  std::error_code error;
  if (fs::is_directory(fs::symlink_status(file, error)) && !stop.stop_requested())
    for (fs::directory_iterator at(file, error), end; !error && at != end; at.increment(error)) erase(*at, stop);
  for (struct stat info{}; !stop.stop_requested() && worth_slicing(file, info);) {
    const auto began = Clock::now();
    if (::truncate(file.c_str(), info.st_size - static_cast<off_t>(slice_bytes)) != 0) break;
    rest(Clock::now() - began, stop);
  }
  if (filling_.exchange(false)) rest(std::chrono::milliseconds(50), stop);  // a checkpoint may wait for the renames
  if (stop.stop_requested()) return;
  const auto began = Clock::now();
  fs::remove(file, error);
  rest(5 * (Clock::now() - began), stop);
  if (error) LOG(warning, "{}: {}; trying again with the next deletion", file.string(), error.message());
}

}  // namespace edgelog::io
