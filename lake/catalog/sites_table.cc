#include "lake/catalog/sites_table.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "lake/catalog/tokens.h"
#include "lake/iceberg/small_table.h"

namespace edgelog::catalog {
namespace {

constexpr const char* agent_claims_key = "edgelog/agents.txt";

const lake::Columns site_columns{{"site", lake::Type::text},           {"complete_until", lake::Type::time},
                                 {"complete_since", lake::Type::time}, {"agents", lake::Type::integer},
                                 {"slowest_agent", lake::Type::text},  {"waits_for", lake::Type::text},
                                 {"topics", lake::Type::text}};

lake::Rows rows_of_sites(const std::vector<fleet::SiteRow>& sites, WallMillis since, std::string_view topics) {
  lake::Rows rows;
  for (const fleet::SiteRow& site : sites) {
    rows.set_text(0, site.site);
    if (site.until.value() > 0) rows.set_integer(1, site.until.value() * 1000);
    if (since.value() > 0) rows.set_integer(2, since.value() * 1000);
    rows.set_integer(3, site.agents);
    rows.set_text(4, site.slowest_agent);
    rows.set_text(5, site.waits_for);
    rows.set_text(6, topics);
    rows.end_row();
  }
  if (!sites.empty()) return rows;
  // An empty table would say that no site owes events.
  rows.set_integer(3, 0);
  rows.set_text(5, "the first heartbeat of an agent");
  rows.set_text(6, topics);
  rows.end_row();
  return rows;
}

}  // namespace

SitesTable::SitesTable(bucket::Bucket& store, std::vector<std::string> topics, bucket::Limits limits,
                       Duration advance_every)
    : store_(store), limits_(limits), advance_every_(advance_every) {
  std::ranges::sort(topics);
  topics_ = fmt::format("{}", fmt::join(topics, ","));
}

Result<fleet::Claims> SitesTable::load(std::vector<std::string> uuids) {
  std::ranges::sort(uuids);
  first_line_ = fmt::format("edgelog-agents 1 {} {}", topics_, fmt::join(uuids, ","));
  stored_.reset();
  fleet::Claims claims;
  const auto object = store_.get(agent_claims_key, {}, limits_);
  if (!object && !object.failed_with(bucket::Kind::missing)) return object.error();
  std::string_view text = object ? std::string_view(object->bytes) : "";
  const bool is_void = text::take_until(text, '\n') != first_line_;
  while (!text.empty()) {
    std::string_view line = text::take_until(text, '\n');
    const auto until = text::to_number<std::int64_t>(text::take_until(line, ' '));
    if (until) claims[std::string(line)].until = WallMillis{*until};
  }
  named_ = claims;
  return is_void ? fleet::Claims() : claims;
}

Status SitesTable::store(const fleet::Claims& claims, WallMillis since, WallMillis now) {
  std::pair wanted{fleet::site_rows(claims), since};
  const bool loses_name = std::ranges::any_of(named_, [&](const auto& earlier) {
    const auto claim = claims.find(earlier.first);
    return claim == claims.end() || (!earlier.second.site.empty() && earlier.second.site != claim->second.site);
  });
  if (stored_ == wanted && !loses_name && now >= stored_at_) return Ok{};
  const auto has_advanced = [](const fleet::SiteRow& before, const fleet::SiteRow& after) {
    return before.site == after.site && before.agents == after.agents && before.until <= after.until &&
           (before.until.value() > 0) == (after.until.value() > 0);
  };
  if (stored_ && stored_->second == since && std::ranges::equal(stored_->first, wanted.first, has_advanced) &&
      !loses_name && now >= stored_at_ && now < stored_at_ + advance_every_)
    return Ok{};
  TRY(lake::replace_rows(store_, sites_table.prefix(), site_columns, rows_of_sites(wanted.first, since, topics_),
                         loses_name ? lake::History::ended : lake::History::kept, now, limits_));
  std::string text = first_line_ + '\n';
  for (const auto& [agent, claim] : claims) text += fmt::format("{} {}\n", claim.until.value(), agent);
  if (loses_name) TRY(store_.abandon_puts(agent_claims_key, limits_));
  TRY(store_.put(agent_claims_key, text, {}, limits_));
  // A bucket that refuses this shows the warning of its old versions, and the claims must still advance.
  if (loses_name) std::ignore = store_.remove_old_versions(sites_table.space + "/", limits_);
  stored_ = std::move(wanted);
  stored_at_ = now;
  named_ = claims;
  return Ok{};
}

}  // namespace edgelog::catalog
