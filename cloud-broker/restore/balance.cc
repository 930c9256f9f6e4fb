#include "cloud-broker/restore/balance.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>

namespace edgelog::restore {
namespace {

using TimeText = std::function<std::string(std::int64_t ms)>;

std::string grouped_digits(std::int64_t count) {
  return count < 1000 ? fmt::format("{}", count) : fmt::format("{},{:03}", grouped_digits(count / 1000), count % 1000);
}

// A sum whose unknown parts never pass for zero.
struct PartialSum {
  std::int64_t known = 0;
  bool incomplete = false;

  void add(std::int64_t part) {
    known += std::max<std::int64_t>(part, 0);
    incomplete = incomplete || part < 0;
  }
  std::string text() const {
    return !incomplete ? grouped_digits(known) : known > 0 ? grouped_digits(known) + "+?" : "?";
  }
};

// One line of the table. The earliest of several times is unknown if one of them is.
struct BalanceRow {
  std::set<std::string> topics, causes;
  PartialSum now, afterwards;
  std::int64_t lost = 0, lost_since_ms = INT64_MAX, uncounted_after_ms = INT64_MAX;
  bool at_most = false;

  void add(const Balance& partition) {
    topics.insert(partition.topic);
    now.add(partition.now);
    afterwards.add(partition.afterwards);
    lost += partition.lost;
    if (partition.lost > 0) lost_since_ms = std::min(lost_since_ms, partition.lost_since_ms);
    if (partition.uncounted) uncounted_after_ms = std::min(uncounted_after_ms, partition.uncounted_after_ms);
    if (!partition.cause.empty()) causes.insert(partition.cause);
    at_most = at_most || (partition.at_most && partition.lost > 0);
  }

  std::string loss_text(const TimeText& time_text) const {
    std::vector<std::string> parts;
    if (lost > 0)
      parts.push_back(fmt::format("{}{}{}", at_most ? "up to " : "", grouped_digits(lost),
                                  lost_since_ms < 0 ? "" : " since " + time_text(lost_since_ms)));
    if (uncounted_after_ms != INT64_MAX)
      parts.push_back(uncounted_after_ms < 0 ? "an unknown number" : "any after " + time_text(uncounted_after_ms));
    if (parts.empty()) return "none";
    return fmt::format("{}{}", fmt::join(parts, ", and "),
                       causes.empty() ? "" : fmt::format(" ({})", fmt::join(causes, "; ")));
  }
};

bool is_internal_topic(const std::string& name) { return name.starts_with("__") || name.starts_with("edgelog."); }

std::vector<std::pair<std::string, BalanceRow>> balance_rows(const std::vector<Balance>& partitions) {
  constexpr std::size_t rows_max = 20;
  std::map<std::string, BalanceRow> by_topic;
  BalanceRow internal, further;
  for (const Balance& each : partitions) (is_internal_topic(each.topic) ? internal : by_topic[each.topic]).add(each);
  std::vector<std::pair<std::string, BalanceRow>> rows(by_topic.begin(), by_topic.end());
  const auto unharmed = std::ranges::stable_partition(
      rows, [](const auto& row) { return row.second.lost > 0 || !row.second.causes.empty(); });
  const std::size_t shown = std::max(rows_max, rows.size() - unharmed.size());
  if (rows.size() > shown + 1) {
    std::set<std::string> folded;
    for (; rows.size() > shown; rows.pop_back()) folded.insert(rows.back().first);
    for (const Balance& each : partitions)
      if (folded.contains(each.topic)) further.add(each);
    rows.emplace_back(fmt::format("({} more topics)", folded.size()), further);
  }
  if (!internal.topics.empty()) rows.emplace_back("(internal topics)", internal);
  return rows;
}

}  // namespace

std::vector<std::string> balance_lines(const std::vector<Balance>& partitions, const TimeText& time_text) {
  std::vector<std::array<std::string, 4>> table{{"TOPIC", "NOW", "AFTERWARDS", "LOST"}};
  for (const auto& [name, row] : balance_rows(partitions))
    table.push_back({name, row.now.text(), row.afterwards.text(), row.loss_text(time_text)});
  std::array<std::size_t, 3> widths{};
  for (const auto& cells : table)
    for (std::size_t i = 0; i < widths.size(); ++i) widths[i] = std::max(widths[i], cells[i].size());
  std::vector<std::string> lines;
  lines.reserve(table.size());
  for (const auto& [name, now, afterwards, lost] : table)
    lines.push_back(
        fmt::format("  {:<{}}  {:>{}}  {:>{}}  {}", name, widths[0], now, widths[1], afterwards, widths[2], lost));
  return lines;
}

}  // namespace edgelog::restore
