#include "common/base/log.h"

#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <atomic>
#include <deque>
#include <exception>
#include <memory>
#include <mutex>

#include "common/base/recent_log.h"

namespace edgelog::log {
namespace {

std::atomic<Level> least_level{Level::warning};

spdlog::level::level_enum to_spdlog(Level level) {
  switch (level) {
    case Level::trace: return spdlog::level::trace;
    case Level::debug: return spdlog::level::debug;
    case Level::info: return spdlog::level::info;
    case Level::warning: return spdlog::level::warn;
    case Level::error: return spdlog::level::err;
  }
  return spdlog::level::err;
}

class RecentLines final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  RecentLines() { set_level(spdlog::level::off); }
  std::vector<std::string> lines() {
    const std::lock_guard lock(mutex_);
    return {lines_.begin(), lines_.end()};
  }

 private:
  void sink_it_(const spdlog::details::log_msg& entry) override {
    constexpr std::size_t lines_max = 500, bytes_max = 500;
    spdlog::memory_buf_t line;
    formatter_->format(entry, line);
    if (lines_.size() == lines_max) lines_.pop_front();
    lines_.emplace_back(line.data(), std::min(line.size() - 1, bytes_max));
  }
  void flush_() override {}

  std::deque<std::string> lines_;
};

const std::shared_ptr<RecentLines>& recent_sink() {
  static const auto instance = std::make_shared<RecentLines>();
  return instance;
}

spdlog::logger& logger() {
  static const auto instance = [] {
    auto made = std::make_shared<spdlog::logger>("edgelog", std::make_shared<spdlog::sinks::stderr_sink_mt>());
    made->sinks().push_back(recent_sink());
    made->set_level(spdlog::level::trace);
    made->flush_on(spdlog::level::trace);
    return made;
  }();
  return *instance;
}

// The length of a control character or line separator at the start of `text`, in UTF-8; otherwise 0.
std::size_t control_bytes(std::string_view text) {
  const auto byte = [text](std::size_t i) { return i < text.size() ? static_cast<unsigned char>(text[i]) : 0; };
  if (byte(0) < 0x20 || byte(0) == 0x7f) return 1;
  if (byte(0) == 0xc2 && byte(1) >= 0x80 && byte(1) < 0xa0) return 2;
  return text.starts_with("\u2028") || text.starts_with("\u2029") ? 3 : 0;
}

// Entries quote text from devices, clients and databases, which must not end the line or steer a terminal.
std::string one_line(std::string_view text) {
  constexpr std::size_t line_bytes_max = 16 << 10;  // the journal makes two entries of a line above 48 KiB
  std::string line;
  while (!text.empty()) {
    const bool continues_character = (static_cast<unsigned char>(text[0]) & 0xc0) == 0x80;
    if (line.size() >= line_bytes_max + (continues_character ? 3 : 0))
      return fmt::format("{}... ({} more bytes)", line, text.size());
    const std::size_t control = control_bytes(text);
    if (control == 0) line += text[0];
    for (const char c : text.substr(0, control))
      line += c == '\n' ? "\\n" : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
    text.remove_prefix(control == 0 ? 1 : control);
  }
  return line;
}

}  // namespace

void start(std::string_view process, Level least) {
  least_level.store(least, std::memory_order_relaxed);
  logger().set_pattern("%Y-%m-%dT%H:%M:%S.%eZ %L " + std::string(process) + ": %v", spdlog::pattern_time_type::utc);
}

void keep_recent_lines() { recent_sink()->set_level(spdlog::level::trace); }

std::vector<std::string> recent_lines() { return recent_sink()->lines(); }

bool parse_level(std::string_view text, Level& out) {
  constexpr std::string_view names[] = {"trace", "debug", "info", "warning", "error"};
  for (unsigned char i = 0; i < 5; ++i)
    if (text == names[i]) {
      out = static_cast<Level>(i);
      return true;
    }
  return false;
}

bool enabled(Level level) noexcept { return level >= least_level.load(std::memory_order_relaxed); }

void write(Level level, fmt::string_view format, fmt::format_args args) noexcept {
  try {
    logger().log(to_spdlog(level), "{}", one_line(fmt::vformat(format, args)));
  } catch (const std::exception&) {
    // A log that cannot be written must not stop the process that it describes.
  }
}

bool RateLimit::pass(Instant now, std::uint64_t& suppressed) {
  if (now - since_ >= period_) {
    since_ = now;
    used_ = 0;
  }
  if (used_ >= burst_) {
    ++suppressed_;
    return false;
  }
  ++used_;
  suppressed = suppressed_;
  suppressed_ = 0;
  return true;
}

}  // namespace edgelog::log
