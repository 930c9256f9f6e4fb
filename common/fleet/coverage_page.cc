#include "common/fleet/coverage_page.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/fleet/json_fields.h"
#include "common/json/builder.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"

namespace edgelog::fleet {
namespace {

constexpr std::size_t period_text_max = 32;

// A Duration holds the difference of any two such times.
bool is_plausible_time(WallMillis time) { return time.value() > 0 && time.value() < 9'000'000'000'000; }

std::string period_json(const UnheardPeriod& period) {
  json::Builder out;
  out.integer("from", period.from.value());
  if (period.until != still_open) out.integer("until", period.until.value());
  out.text("why", period.reason);
  if (!period.input.empty()) out.text("input", cut_to(period.input, period_text_max));
  return out.json();
}

}  // namespace

std::string CoveragePage::id() const { return fmt::format("{}-{}", box, since.value()); }

std::string encode(const CoveragePage& page) {
  json::Builder out;
  out.text("box", page.box).integer("since", page.since.value());
  if (page.is_new_box) out.boolean("new", true);
  if (page.gaps_before > 0) out.integer("gaps", page.gaps_before);
  std::vector<std::string> periods(page.periods.size());
  std::ranges::transform(page.periods, periods.begin(), period_json);
  if (!periods.empty()) out.array("periods", periods);
  return out.json();
}

// A page with a period that cannot be read would call that time complete, so none of it counts.
std::optional<CoveragePage> decode_coverage_page(std::string_view json) {
  const auto fields = json.empty() ? std::nullopt : json::Object::parse(json);
  if (!fields) return std::nullopt;
  CoveragePage page{fields->text("box"), WallMillis{fields->integer("since")}, fields->is_true("new"),
                    std::max<std::int64_t>(0, fields->integer("gaps"))};
  if (!uplink::valid_agent_id(page.box) || !is_plausible_time(page.since)) return std::nullopt;
  for (const json::Object& one : fields->objects("periods")) {
    const WallMillis from{one.integer("from")}, until{one.integer("until")};
    const bool has_ended = one.has("until");
    if (!is_plausible_time(from) || (has_ended && (!is_plausible_time(until) || until < from))) return std::nullopt;
    page.periods.push_back(
        {from, has_ended ? until : still_open, one.text("why", period_text_max), one.text("input", period_text_max)});
  }
  return page;
}

std::string key_of(const PageKey& key) {
  return fmt::format("{}/{}/{}", key.of == PageKey::Of::coverage ? "hearing" : "delivered", key.agent, key.page);
}

std::optional<PageKey> parse_page_key(std::string_view key) {
  const std::string_view kind = text::take_until(key, '/');
  const std::string_view agent = text::take_until(key, '/');
  if ((kind != "hearing" && kind != "delivered") || !uplink::valid_agent_id(agent)) return std::nullopt;
  return PageKey{kind == "hearing" ? PageKey::Of::coverage : PageKey::Of::delivered, std::string(agent),
                 std::string(key)};
}

std::string encode(const PageRecord& record) {
  json::Builder out;
  out.integer("v", 1).integer("until_ms", record.until.value());
  if (record.backlog > 0) out.integer("backlog", record.backlog);
  if (!record.sole_box.empty()) out.text("sole_box", record.sole_box);
  if (!record.unreported.id.empty())
    out.text("unreported_box", record.unreported.id).integer("unreported_backlog", record.unreported.backlog);
  if (record.page) out.raw("page", encode(*record.page));
  return out.json();
}

std::optional<PageRecord> decode_page_record(std::string_view value) {
  const auto fields = json::Object::parse(value);
  if (!fields || fields->integer("v") != 1) return std::nullopt;
  const WallMillis until{fields->integer("until_ms")};
  if (until.value() != 0 && !is_plausible_time(until)) return std::nullopt;
  return PageRecord{.until = until,
                    .page = decode_coverage_page(fields->nested("page")),
                    .backlog = fields->integer("backlog"),
                    .sole_box = fields->text("sole_box"),
                    .unreported = {fields->text("unreported_box"), fields->integer("unreported_backlog")}};
}

std::string encode(const ReplacedBox& gap) {
  json::Builder out;
  out.text("agent", gap.agent).text("reason", missed_reason::replaced).text("stream", "*");
  if (gap.backlog > 0) out.integer("backlog", gap.backlog);
  if (gap.complete_until.value() > 0) out.integer("first_ts", std::min(gap.complete_until, gap.replaced_at).value());
  return out.integer("last_ts", gap.replaced_at.value()).json();
}

}  // namespace edgelog::fleet
