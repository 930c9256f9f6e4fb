#include "gateway/bridge/site_archive.h"

#include <algorithm>
#include <utility>

#include "common/base/hash.h"
#include "common/json/object.h"

namespace edgelog::gateway {
namespace {

constexpr std::size_t archived_agents_max = 200'000;
constexpr Duration claim_stored_every = seconds(6 * 3600LL);
constexpr std::int64_t page_allowed_every_ms = 7 * 86'400'000LL;

bool has_hash(const std::vector<std::uint64_t>& hashes, std::string_view text) {
  return std::ranges::count(hashes, fnv1a(text)) > 0;
}

bool add_hash(std::vector<std::uint64_t>& hashes, std::string_view text) {
  if (has_hash(hashes, text)) return false;
  hashes.push_back(fnv1a(text));
  return true;
}

// Once `box` has the name, an unreported box before it is replaced too, and so is the backlog that it left.
fleet::PageRecord claim_before(const std::string& box, fleet::PageRecord claim) {
  const fleet::UnreportedBox earlier = std::exchange(claim.unreported, {});
  if (earlier.id.empty() || earlier.id == box) return claim;
  claim.backlog += earlier.backlog;
  return claim;
}

// The old box's claim decides whether there is a gap, so what an unreported box has left is only added to it.
fleet::PageRecord with_unreported(const std::string& box, const fleet::PageRecord& left, fleet::PageRecord claim) {
  if (left.backlog == 0 && claim.unreported.id != box) return claim;
  claim = claim_before(box, std::move(claim));
  if (left.backlog > 0) claim.unreported = {box, left.backlog};
  return claim;
}

}  // namespace

bool SiteArchive::Known::knows_box(const std::string& box) const {
  return has_hash(boxes, box) || box == delivered.sole_box;
}

SiteArchive::Known* SiteArchive::find_or_add(const std::string& agent) {
  return agents_.size() < archived_agents_max || agents_.contains(agent) ? &agents_[agent] : nullptr;
}

void SiteArchive::logged(std::string_view key, std::optional<std::string_view> value) {
  completeness_.take_site_record(key, value);
  if (const auto named = fleet::parse_key(key)) {
    Known* const known = named->kind == fleet::Kind::report ? find_or_add(named->agent) : nullptr;
    if (known == nullptr) return;
    const auto told = value ? fleet::decode_report_record(*value) : std::nullopt;
    const auto page = told ? fleet::decode_coverage_page(told->report.input_coverage) : std::nullopt;
    known->page = page && has_hash(known->pages, page->id()) ? page->id() : "";
    known->reported_box = page ? page->box : "";
    known->has_new_problem |= told && !told->report.problems.empty();
    if (!value) known->has_box = false;  // `edgelog agent forget` has accounted for it.
    return;
  }
  const auto named = fleet::parse_page_key(key);
  const auto record = named && value ? fleet::decode_page_record(*value) : std::nullopt;
  Known* const known = named && record ? find_or_add(named->agent) : nullptr;
  if (!named || !record || known == nullptr) return;
  known->has_box = true;
  if (!record->page) {
    known->delivered = *record;
    return;
  }
  add_hash(known->pages, named->page);
  known->first_page_at = std::min(known->first_page_at, record->until);
  known->delivered.backlog = 0;  // It runs again.
  known->delivered.unreported = {};
  if (add_hash(known->boxes, record->page->box)) known->box_since = record->page->since;
}

SiteArchive::Filing SiteArchive::file(const std::string& agent, const fleet::Report& report, WallMillis now) const {
  const auto page = fleet::decode_coverage_page(report.input_coverage);
  if (!page) return {};
  Filing filing{std::nullopt, Record{fleet::key_of({fleet::PageKey::Of::coverage, agent, page->id()}),
                                     fleet::encode(fleet::PageRecord{now, page})}};
  const auto found = agents_.find(agent);
  if (found == agents_.end() || has_hash(found->second.pages, page->id())) return filing;
  const Known& known = found->second;
  const std::int64_t weeks = (now.value() - std::min(now, known.first_page_at).value()) / page_allowed_every_ms;
  if (known.pages.size() >= pages_at_once + static_cast<std::size_t>(weeks)) return {};
  // An agent reports no page until it knows the time, and may have gone offline before that.
  const bool is_known = known.knows_box(page->box) || known.knows_box(report.run);
  const fleet::PageRecord before = claim_before(page->box, known.delivered);
  // Without a known backlog there is no loss. The time between the two boxes is on no page, and so is unknown.
  if (page->is_new_box && known.has_box && !is_known && before.backlog > 0)
    filing.gap = fleet::encode(
        fleet::ReplacedBox{agent, std::max(before.until, known.box_since), std::min(now, page->since), before.backlog});
  return filing;
}

std::optional<SiteArchive::Record> SiteArchive::claim(const std::string& agent, std::string_view fleet_record,
                                                      const Sender& sender) {
  completeness_.take(agent, fleet_record);
  const auto known = agents_.find(agent);
  const auto proved = completeness_.claims().find(agent);
  if (known == agents_.end() || proved == completeness_.claims().end()) return std::nullopt;
  const bool names_box = !sender.box.empty(), has_box = known->second.has_box;
  const bool is_unreported =
      names_box && has_box && sender.box != known->second.reported_box && !known->second.knows_box(sender.box);
  fleet::PageRecord& stored = known->second.delivered;
  fleet::PageRecord next{proved->second.until};
  reader_.clear(fleet_record.size(), 1);
  const json::Object told(reader_, fleet_record);
  const bool is_online = told.is_true("online");
  const Duration due_after = std::exchange(known->second.has_new_problem, false) ? milliseconds(1) : claim_stored_every;
  if (is_online ? is_unreported || next.until < stored.until + due_after : told.integer("seen_ms") == 0)
    return std::nullopt;
  if (!is_online) {
    for (const json::Object& stream : told.objects("streams"))
      next.backlog += std::clamp<std::int64_t>(stream.integer("backlog"), 0, INT32_MAX);
  }
  const std::string& box = names_box ? sender.box : sender.run;
  if (known->second.page.empty() && (!has_box || stored.sole_box == box)) next.sole_box = box;
  if (is_unreported) next = with_unreported(box, next, stored);
  if (next == stored && has_box) return std::nullopt;
  stored = next;
  return Record{fleet::key_of({fleet::PageKey::Of::delivered, agent, known->second.page}), fleet::encode(next)};
}

bool SiteArchive::keeps_record(const std::string& agent) const {
  const auto known = agents_.find(agent);
  return known != agents_.end() && !known->second.pages.empty();
}

}  // namespace edgelog::gateway
