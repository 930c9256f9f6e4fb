#include "ops/model/format.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "common/text/printable.h"

namespace edgelog::ops {

std::string count_text(std::int64_t count) {
  if (count < 0) return "-";
  std::string digits = std::to_string(count);
  for (std::size_t at = digits.size(); at > 3;) digits.insert(at -= 3, ",");
  return digits;
}

std::string plural(std::int64_t count, std::string_view noun) {
  if (count != 1 && noun == "query") return count_text(count) + " queries";
  return fmt::format("{} {}{}", count_text(count), noun, count == 1 ? "" : "s");
}

std::string size_text(std::int64_t bytes) {
  if (bytes < 0) return "-";
  constexpr const char* units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  auto size = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; size >= 1024; size /= 1024) ++unit;
  return fmt::format("{:.{}f} {}", size, unit == 0 || size >= 100 ? 0 : 1, units[unit]);
}

std::string duration_text(std::int64_t ms) {
  if (ms < 0) return "-";
  const std::int64_t minutes = ms / 60'000, hours = minutes / 60;
  if (ms > 0 && ms < 1000) return "< 1 s";
  if (minutes < 2) return fmt::format("{} s", ms / 1000);
  if (hours == 0) return fmt::format("{} min", minutes);
  if (hours < 10 && minutes % 60 != 0) return fmt::format("{} h {} min", hours, minutes % 60);
  return hours < 72 ? fmt::format("{} h", hours) : plural(hours / 24, "day");
}

std::string rate_text(double per_second) {
  if (per_second < 0) return "-";
  if (per_second > 0 && per_second < 10) return fmt::format("{:.{}f}/s", per_second, per_second < 0.1 ? 2 : 1);
  return count_text(std::llround(per_second)) + "/s";
}

std::string label(std::string_view identifier) {
  std::string out(identifier);
  std::replace(out.begin(), out.end(), '_', ' ');
  if (!out.empty() && out[0] >= 'a' && out[0] <= 'z') out[0] = static_cast<char>(out[0] - 'a' + 'A');
  return out;
}

std::string joined(const std::vector<std::string>& names) {
  std::string out;
  for (const std::string& name : names) out += (out.empty() ? "" : ", ") + name;
  return out;
}

std::string nodes_text(const std::vector<NodeId>& nodes) {
  std::string out;
  for (const NodeId node : nodes) out += (out.empty() ? "" : ",") + std::to_string(node.value());
  return out;
}

std::string printable(std::string_view text) { return edgelog::text::printable(text); }

std::string printable_json(std::string_view json) { return text::printable_json(json); }

}  // namespace edgelog::ops
