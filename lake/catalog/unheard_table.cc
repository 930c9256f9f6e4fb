#include "lake/catalog/unheard_table.h"

#include <algorithm>

#include "lake/catalog/tokens.h"
#include "lake/iceberg/small_table.h"

namespace edgelog::catalog {
namespace {

using RecordedPeriod = fleet::CoverageRecord::Period;

constexpr std::size_t unheard_rows_max = 200'000, unheard_agents_max = 200'000;
constexpr const char* without_record = "no_record";

const lake::Columns unheard_columns{{"site", lake::Type::text},         {"agent", lake::Type::text},
                                    {"input", lake::Type::text},        {"state", lake::Type::text},
                                    {"reason", lake::Type::text},       {"unheard_from", lake::Type::time},
                                    {"unheard_until", lake::Type::time}};

// The result may name too much time, but never too little.
void join_oldest(std::vector<RecordedPeriod>& periods, std::size_t count_max) {
  std::ranges::stable_sort(periods, {}, &RecordedPeriod::span);
  if (periods.size() <= count_max) return;
  const auto kept = periods.end() - static_cast<std::ptrdiff_t>(count_max - 1);
  fleet::TimeSpan span = periods.front().span;
  for (auto one = periods.begin(); one != kept; ++one) span.to_ms = std::max(span.to_ms, one->span.to_ms);
  periods.front() = {span, fleet::unheard_reason::several, ""};
  periods.erase(periods.begin() + 1, kept);
}

lake::Rows rows_of_periods(const UnheardTable::ByAgent& agents) {
  lake::Rows rows;
  for (const auto& [agent, periods] : agents) {
    for (const auto& [span, reason, input] : periods.all) {
      if (!periods.site.empty()) rows.set_text(0, periods.site);
      rows.set_text(1, agent);
      if (!input.empty()) rows.set_text(2, input);
      rows.set_text(3,
                    reason == without_record || reason == fleet::unheard_reason::not_recorded ? "unknown" : "unheard");
      rows.set_text(4, reason);
      if (span.from_ms > 0) rows.set_integer(5, span.from_ms * 1000);
      if (span.to_ms < INT64_MAX / 1000) rows.set_integer(6, span.to_ms * 1000);
      rows.end_row();
    }
  }
  return rows;
}

}  // namespace

void UnheardTable::take_site_record(std::string_view key, std::string_view value) {
  const std::string agent = fleet::CoverageRecord::agent_of(key);
  if (!agent.empty() && (records_.size() < unheard_agents_max || records_.contains(agent)))
    records_[agent].take(key, value);
}

// The lake may not read the register of sites. So any agent may have had a predecessor, and its past is unknown.
UnheardTable::ByAgent UnheardTable::periods_of(const fleet::Claims& agents) {
  ByAgent found;
  for (const auto& [agent, claim] : agents) {
    const fleet::CoverageRecord& record = records_[agent];
    std::vector<RecordedPeriod> periods = record.periods(true);
    std::erase_if(periods, [](const RecordedPeriod& one) { return one.reason == fleet::unheard_reason::session_kept; });
    for (const fleet::TimeSpan span : fleet::uncovered({0, INT64_MAX}, record.recorded(true)))
      periods.push_back({span, without_record, ""});
    join_oldest(periods, std::max<std::size_t>(2, unheard_rows_max / agents.size()));
    found[agent] = {claim.site, std::move(periods)};
  }
  return found;
}

// As in edgelog.sites, no file keeps the name of a forgotten agent or site. One may have gone before this worker began.
Status UnheardTable::store(bucket::Bucket& files, const fleet::Claims& agents, WallMillis now,
                           const bucket::Limits& limits) {
  ByAgent wanted = periods_of(agents);
  if (stored_ == wanted && now >= stored_at_) return Ok{};
  const bool loses_name = !stored_ || std::ranges::any_of(*stored_, [&](const auto& earlier) {
    return !wanted.contains(earlier.first) || wanted.at(earlier.first).site != earlier.second.site;
  });
  TRY(lake::replace_rows(files, unheard_table.prefix(), unheard_columns, rows_of_periods(wanted),
                         loses_name ? lake::History::ended : lake::History::kept, now, limits));
  stored_ = std::move(wanted);
  stored_at_ = now;
  return Ok{};
}

}  // namespace edgelog::catalog
