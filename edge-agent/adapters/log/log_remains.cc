#include "edge-agent/adapters/log/log_remains.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "common/base/log.h"

namespace edgelog::agent {
namespace {

constexpr std::uintmax_t wal_header_bytes = 32;  // https://sqlite.org/fileformat2.html, 4.1
constexpr off_t page_bytes = 4096;

// 0 where there is no such file.
std::uintmax_t size_of(const std::string& path) {
  std::error_code error;
  const auto size = std::filesystem::file_size(path, error);
  return error ? 0 : size;
}

}  // namespace

Status keep_wal_of_empty_log(const std::string& path) {
  if (size_of(path) > 0 || size_of(path + "-wal") <= wal_header_bytes) return Ok{};
  LOG(warning, "{} is empty, but its WAL is not: recovering what the WAL holds", path);
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  bool done = file >= 0 && ftruncate(file, page_bytes) == 0;
  const Error error{Code::io, fmt::format("extend {}: {}", path, std::strerror(errno))};
  if (file >= 0) done = close(file) == 0 && done;
  return done ? Status(Ok{}) : Status(error);
}

bool was_log_made(const std::string& reserve_path) {
  std::error_code error;
  return std::filesystem::exists(reserve_path, error);
}

}  // namespace edgelog::agent
