#include "ops/adapters/terminal.h"

#include <fmt/core.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <ctime>

#include "common/io/loop.h"
#include "common/text/utf8.h"
#include "ops/model/format.h"

namespace edgelog::ops {
namespace {

std::atomic<bool> progress_shown = false;  // Another thread may warn meanwhile.

void write_to(std::FILE* file, std::string_view text) {
  if (progress_shown.exchange(false)) std::fputs("\r\x1b[K", stderr);
  if (!text.empty()) std::fwrite(text.data(), 1, text.size(), file);
}

}  // namespace

void print_line(std::string_view line) {
  write_to(stdout, line);
  write_to(stdout, "\n");
}

Status flush_output() {
  if (std::fflush(stdout) == 0 && !std::ferror(stdout)) return Ok{};
  return Error{Code::io, fmt::format("write to standard output: {}", std::strerror(errno))};
}

void tell(std::string_view line) {
  std::fflush(stdout);
  write_to(stderr, printable(line) + "\n");
}

void show_progress(std::string_view line) {
  constexpr Duration interval = milliseconds(200);
  static Instant next = io::boottime_now() + interval;
  if (io::boottime_now() < next || !::isatty(STDERR_FILENO)) return;
  next = io::boottime_now() + interval;
  write_to(stderr, printable(line));
  progress_shown = true;
}

void print_table(std::vector<Cells> rows) {
  std::vector<std::size_t> widths;
  for (Cells& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) {
      row[i] = row[i].empty() ? "-" : printable(row[i]);
      widths[i] = std::max(widths[i], text::count_characters(row[i]));
    }
  }
  const bool aligned = ::isatty(STDOUT_FILENO) != 0;
  for (const Cells& row : rows) {
    std::string line;
    for (std::size_t i = 0; i + 1 < row.size(); ++i)
      line += row[i] + (aligned ? std::string(widths[i] + 2 - text::count_characters(row[i]), ' ') : "\t");
    print_line(line + row.back());
  }
}

Status confirm(const std::string& consequence, const std::string& name) {
  if (!::isatty(STDIN_FILENO))
    return Error{Code::invalid, consequence + " There is no terminal to ask on: add --yes to go ahead."};
  tell(consequence);
  write_to(stderr, fmt::format("Type \"{}\" to go ahead: ", printable(name)));
  if (const auto typed = read_input(); typed && *typed == name + "\n") return Ok{};
  return Error{Code::closed, "nothing was changed"};
}

Result<std::string> read_input() {
  std::string bytes(256 << 10, '\0');
  const ssize_t size = ::read(STDIN_FILENO, bytes.data(), bytes.size());
  if (size < 0) return Error{Code::io, fmt::format("read standard input: {}", std::strerror(errno))};
  bytes.resize(static_cast<std::size_t>(size));
  return bytes;
}

std::string local_time_text(std::int64_t ms) {
  const std::int64_t fraction = (ms % 1000 + 1000) % 1000;
  const std::time_t second = ms / 1000 - (ms % 1000 < 0 ? 1 : 0);
  std::tm t{};
  if (ms == -1 || !::localtime_r(&second, &t)) return "-";
  return fmt::format("{}-{:02}-{:02} {:02}:{:02}:{:02}.{:03}", t.tm_year + 1900, t.tm_mon + 1, t.tm_mday, t.tm_hour,
                     t.tm_min, t.tm_sec, fraction);
}

std::int64_t from_local_time(std::int64_t ms) {
  const std::time_t second = ms / 1000;
  std::tm parts{};
  ::gmtime_r(&second, &parts);
  parts.tm_isdst = -1;
  return std::int64_t{std::mktime(&parts)} * 1000 + ms % 1000;
}

}  // namespace edgelog::ops
