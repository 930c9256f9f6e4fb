#include "cloud-broker/log/reserve_disk.h"

#include <algorithm>

namespace edgelog::broker::disklog {

namespace {
constexpr std::string_view reserve_file = "reserve";
constexpr std::uint64_t reserve_steps =
    16;  // in which it is given up, since another program may take what is left over
}  // namespace

// The file stays empty, so backups do not grow by it. Truncating it returns all of its space.
void ReserveDisk::hold(std::uint64_t bytes) {
  const auto file = disk_.open(reserve_file, port::OpenMode::existing_or_new);
  if (!file) return void(held_ = 0);
  if (bytes < held_) {
    std::ignore = disk_.truncate(*file, 0);
    held_ = 0;
  }
  if (bytes > 0 && disk_.reserve(*file, 0, bytes)) held_ = bytes;
  disk_.close(*file);
}

// What an earlier run held is unknown, so this one returns it and takes what it can get.
Status ReserveDisk::lock(std::string_view path) {
  TRY(disk_.lock(path));
  locked_ = true;
  held_ = wanted_;
  hold(0);
  std::ignore = free_bytes();
  return Ok{};
}

Result<std::uint64_t> ReserveDisk::free_bytes() {
  const auto free = disk_.free_bytes();
  if (!free) return free;
  const std::uint64_t all = *free + held_, step = wanted_ / reserve_steps;
  if (locked_ && held_ < wanted_ && *free > 2 * step) hold(std::min(wanted_, all - step));
  return all;
}

template <class Attempt>
auto ReserveDisk::with_space(const Attempt& attempt) {
  auto result = attempt();
  while (!result && result.error().code == Code::full && held_ > 0) {
    hold(held_ - std::min(held_, wanted_ / reserve_steps + 1));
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
