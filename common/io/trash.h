#pragma once
// Deletes large files without holding anybody up. Unlinking a gigabyte takes up to a second, during which a disk that
// discards serves no sync either. So the file is renamed into a directory, where a thread shortens it slice by slice.
// What a process leaves there, the next one deletes. Directories go the same way, file by file. Any thread.
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <mutex>
#include <thread>

namespace edgelog::io {

class Trash {
 public:
  static constexpr std::uint64_t slice_bytes = 4 << 20;

  // `directory` is on the file system of the files, belongs to this process alone, and is created on first use.
  explicit Trash(std::filesystem::path directory);

  // False: the file is still there, since it is small or could not be moved. The caller unlinks it.
  bool take(const std::filesystem::path& file);
  // May sleep. Deletes it at once if it cannot be moved, as on a full disk.
  void take_directory(const std::filesystem::path& directory);
  // Returns when all that was taken is gone.
  void wait_until_empty();

 private:
  void pace(std::chrono::steady_clock::duration worked);
  bool move_in(const std::filesystem::path& path, std::uint64_t inode);
  void rest(std::chrono::steady_clock::duration time, const std::stop_token& stop);
  void wake();
  void serve(const std::stop_token& stop);
  void erase(const std::filesystem::path& file, const std::stop_token& stop);

  const std::filesystem::path directory_;
  std::atomic<bool> filling_ = false;  // a directory came in since the last file was deleted
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::uint64_t wanted_ = 0, done_ = 0;  // passes over the directory
  std::jthread thread_;                  // last: it ends before what it uses
};

}  // namespace edgelog::io
