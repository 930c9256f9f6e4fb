#include "cli/commands/recovery.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>

#include "common/io/process.h"

namespace edgelog::ops::cli {

void ByteProgress::operator()(std::string_view doing, std::int64_t bytes, std::int64_t total) {
  const std::string line = fmt::format("{}: {} of {}", doing, size_text(bytes), size_text(std::max(bytes, total)));
  if (::isatty(STDERR_FILENO) != 0) return show_progress(line);
  if (io::boottime_now() < next_line_) return;
  next_line_ = io::boottime_now() + seconds(10);
  tell(line);
}

Result<backup::Path> folder_flag(const Call& call, const std::string& flag, const std::string& fallback) {
  const std::string given = call.text(flag, fallback);
  if (given.empty() && !call.has(flag)) return backup::Path();
  std::error_code failure;
  const backup::Path path = (std::filesystem::absolute(given, failure) / "").lexically_normal().parent_path();
  if (failure || given.empty()) return Error{Code::invalid, fmt::format("--{}: expected a folder", flag)};
  return path;
}

backup::RemoteFlags remote_flags(const Call& call) {
  backup::RemoteFlags flags;
  for (std::string flag : {"url", "endpoint", "region", "credentials-file", "ca-file"}) {
    if (!call.has(flag)) continue;
    const std::string value = call.text(flag);
    std::ranges::replace(flag, '-', '_');
    flags[flag] = value;
  }
  return flags;
}

Status print_lines(const Call& call, const std::vector<std::string>& lines) {
  if (call.has("json")) {
    std::string all;
    for (const std::string& line : lines) all += line + '\n';
    return call.done(all);
  }
  for (const std::string& line : lines) print_line(printable(line));
  return Ok{};
}

}  // namespace edgelog::ops::cli
