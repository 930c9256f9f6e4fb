#include "cloud-broker/log/reserve_disk.h"

#include <algorithm>

namespace edgelog::broker::disklog {

namespace {
constexpr std::string_view reserve_file = "reserve";
constexpr std::uint64_t reserve_steps = 16;   // One stays free for what needs space without a write, such as a sync.
constexpr std::uint64_t reserve_parts = 256;  // A write first gets one, since another program may take what is left.
}  // namespace

// Holds `bytes` in all. It succeeds on a full disk if the file has that space already.
bool ReserveDisk::take(std::uint64_t bytes) {
  const auto file = disk_.open(reserve_file, port::OpenMode::existing_or_new);
  if (!file) return false;
  const bool taken = static_cast<bool>(disk_.reserve(*file, 0, bytes));
  disk_.close(*file);
  if (taken) held_ = bytes;
  return taken;
}

// Truncating an empty file would return all of its space or none, so the file first grows to the size that it holds.
void ReserveDisk::keep_only(std::uint64_t bytes) {
  is_empty_ = bytes == 0;
  const auto file = disk_.open(reserve_file, port::OpenMode::existing);
  if (!file) return void(held_ = 0);
  if (bytes > 0) std::ignore = disk_.truncate(*file, held_);
  std::ignore = disk_.truncate(*file, bytes);
  disk_.close(*file);
  held_ = bytes;
}

// An earlier run's space is not returned, or a program that is filling the disk would take it.
Status ReserveDisk::lock(std::string_view path) {
  TRY(disk_.lock(path));
  locked_ = true;
  const auto before = disk_.free_bytes();
  std::uint64_t parts = wanted_ > 0 ? reserve_parts : 0;
  while (parts > 0 && !take(wanted_ * parts / reserve_parts)) --parts;
  if (parts == 0) keep_only(0);  // On a full disk, a file system may refuse even what the file has.
  const auto after = disk_.free_bytes();
  const std::uint64_t to_stay = before ? std::min(*before, wanted_ / reserve_steps) : 0;
  if (after && *after < to_stay) keep_only(held_ - std::min(held_, to_stay - *after));
  std::ignore = free_bytes();
  return Ok{};
}

Result<std::uint64_t> ReserveDisk::free_bytes() {
  const auto free = disk_.free_bytes();
  if (!free) return free;
  const std::uint64_t all = *free + held_, step = wanted_ / reserve_steps;
  if (locked_ && !is_empty_ && *free > 2 * wanted_) keep_only(0);  // so that copies of the directory do not grow by it
  if (locked_ && held_ < wanted_ && *free > 2 * step) take(std::min(wanted_, all - step));
  return all;
}

template <class Attempt>
auto ReserveDisk::with_space(const Attempt& attempt) {
  auto result = attempt();
  std::uint64_t part = wanted_ / reserve_parts + 1;
  while (!result && result.error().code == Code::full && held_ > 0) {
    keep_only(held_ - std::min(held_, part));
    part = std::min(2 * part, wanted_ / reserve_steps + 1);
    result = attempt();
  }
  return result;
}

Result<port::FileId> ReserveDisk::open(std::string_view path, port::OpenMode mode) {
  return with_space([&] { return disk_.open(path, mode); });
}

Status ReserveDisk::write(port::FileId file, std::uint64_t at, std::span<const Bytes> pieces) {
  return with_space([&] { return disk_.write(file, at, pieces); });
}

Status ReserveDisk::reserve(port::FileId file, std::uint64_t at, std::uint64_t size) {
  return with_space([&] { return disk_.reserve(file, at, size); });
}

Status ReserveDisk::rename(std::string_view from, std::string_view to) {
  return with_space([&] { return disk_.rename(from, to); });
}

Status ReserveDisk::make_directory(std::string_view path) {
  return with_space([&] { return disk_.make_directory(path); });
}

}  // namespace edgelog::broker::disklog
