#include "ops/model/alert_log.h"

#include <fmt/format.h>

namespace edgelog::ops {
namespace {

Notices newest_first(Notices notices) {
  std::ranges::stable_sort(notices, std::greater{}, [](const auto& notice) { return notice->since_ms; });
  return notices;
}

bool mentions(const Notice& notice, const SearchText& search) {
  return search.is_in(notice.site) || search.is_in(notice.subject) || search.is_in(notice.note) ||
         search.is_in(notice.title()) ||
         std::ranges::any_of(notice.labels, [&](const auto& label) { return search.is_in(label.second); });
}

}  // namespace

void AlertLog::add(const EventView& record) {
  mutes_.add(reader_, record);
  acknowledged_.add(reader_, record);
  const bool alarm = record.key().starts_with(alarm_prefix), past = record.key().starts_with(past_prefix);
  if (!alarm && !(with_history_ && (past || record.key().starts_with(fault_prefix)))) return;
  ByKey& notices = alarm ? alarms_ : others_;
  const std::string key(record.key());
  notices.erase(key);
  sorted_.reset();
  auto notice = decode_notice(reader_, record.value());
  // One that has ended has a second record under past_prefix.
  if (notice && (past || notice->open) && !notice->alarm.old && notices.size() < notices_max)
    notices[key] = std::make_shared<const Notice>(std::move(*notice));
}

void AlertLog::clear() {
  alarms_.clear();
  others_.clear();
  sorted_.reset();
  mutes_ = {};
  acknowledged_ = {};
}

Notices AlertLog::alarms() const {
  Notices all;
  for (const auto& [key, notice] : alarms_) all.push_back(notice);
  all = newest_first(std::move(all));
  std::ranges::stable_sort(
      all, {}, [](const auto& alarm) { return alarm->is_urgent() ? alarm_rank(alarm->subject) : INT32_MAX; });
  return all;
}

Notices AlertLog::history() {
  if (!with_history_) return {};
  if (sorted_) return *sorted_;
  Notices all = alarms();
  for (const auto& [key, notice] : others_) all.push_back(notice);
  return sorted_.emplace(newest_first(std::move(all)));
}

std::vector<Notice> copies_of(const Notices& notices, std::int64_t begin, std::int64_t count) {
  std::vector<Notice> copies;
  for (std::int64_t i = begin; i < std::min(std::ssize(notices), begin + count); ++i)
    copies.push_back(*notices[static_cast<std::size_t>(i)]);
  return copies;
}

Result<NoticeListing> list(const Notices& notices, const NoticeQuery& query) {
  constexpr std::array<std::string_view, 4> filters{"all", "open", "alarms", "faults"};
  const auto* const chosen = std::ranges::find(filters, query.show.empty() ? filters[0] : query.show);
  if (chosen == filters.end())
    return Error{Code::invalid,
                 fmt::format("show: expected one of {}, got \"{}\"", fmt::join(filters, ", "), query.show)};
  NoticeListing listing;
  for (const std::string_view filter : filters) listing.counts.emplace_back(filter, 0);
  const SearchText search(query.text);
  for (const auto& notice : notices) {
    if (!query.site.empty() && notice->site != query.site) continue;
    if (!mentions(*notice, search) && !(query.device_text && search.is_in(query.device_text(*notice)))) continue;
    const std::array<bool, filters.size()> passes{true, notice->open, notice->is_alarm(), !notice->is_alarm()};
    for (std::size_t i = 0; i < passes.size(); ++i) listing.counts[i].second += passes[i] ? 1 : 0;
    if (passes[static_cast<std::size_t>(chosen - filters.begin())]) listing.rows.push_back(notice);
  }
  std::ranges::stable_partition(listing.rows, [](const auto& row) { return row->open && row->is_urgent(); });
  return listing;
}

}  // namespace edgelog::ops
