#include "lake/scan/selection.h"

#include <algorithm>

#include "common/sites/key_tags.h"
#include "lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

using TextBounds = std::optional<std::pair<std::string, std::string>>;
using TimeBounds = std::pair<std::int64_t, std::int64_t>;  // in microseconds

enum class Match : unsigned char { whole, path, prefix };

// Of rows that all have a site.
struct KeyBounds {
  TextBounds sites, devices;
};

bool may_equal(const TextBounds& bounds, std::string_view text) {
  return !bounds || (bounds->first <= text && text <= bounds->second);
}

bool may_begin_with(const TextBounds& bounds, std::string_view text) {
  return !bounds || (std::string_view(bounds->first).substr(0, text.size()) <= text && text <= bounds->second);
}

// The columns divide a key at its first slash.
bool may_match(const KeyBounds& bounds, std::string_view text, Match match) {
  const std::size_t slash = text.find('/');
  if (slash == std::string_view::npos)
    return match == Match::prefix ? may_begin_with(bounds.sites, text) : may_equal(bounds.sites, text);
  if (!may_equal(bounds.sites, text.substr(0, slash))) return false;
  const std::string_view device = text.substr(slash + 1);
  return match == Match::whole ? may_equal(bounds.devices, device) : may_begin_with(bounds.devices, device);
}

bool may_match_any(const KeyBounds& bounds, const std::vector<std::string>& texts, Match match) {
  const auto matches = [&](const std::string& text) { return may_match(bounds, text, match); };
  return texts.empty() || std::ranges::any_of(texts, matches);
}

bool may_have_key(const Selection& selection, const KeyBounds& bounds) {
  return may_match(bounds, selection.key_prefix, Match::prefix) &&
         may_match_any(bounds, selection.keys, Match::whole) && may_match_any(bounds, selection.within, Match::path);
}

bool may_have_time(const Selection& selection, TimeBounds times) {
  return times.second / 1000 >= selection.from_ms && times.first / 1000 < selection.to_ms;
}

}  // namespace

bool Selection::has_key(std::string_view key) const {
  if (!key.starts_with(key_prefix)) return false;
  if (!keys.empty() && std::ranges::find(keys, key) == keys.end()) return false;
  const auto contains_key = [key](const std::string& path) { return sites::is_within(path, key); };
  return within.empty() || std::ranges::any_of(within, contains_key);
}

std::size_t Selection::time_column() const {
  return clock == Clock::event_time ? fixed::event_time : fixed::arrival_time;
}

// A manifest knows neither devices nor times of arrival.
bool Selection::may_be_in(const DataFile& file) const {
  if (clock == Clock::event_time && file.month && !may_have_time(*this, file.times)) return false;
  return file.rows_without_site > 0 || may_have_key(*this, {file.sites, {}});
}

bool Selection::may_be_in(const parquet::Group& group) const {
  if (!group.has_nulls(time_column()) && !may_have_time(*this, group.span_of(time_column()))) return false;
  if (group.has_nulls(fixed::site) || group.has_nulls(fixed::device)) return true;
  return may_have_key(*this, {group.chunk(fixed::site)->bounds, group.chunk(fixed::device)->bounds});
}

bool Selection::has_all_times_of(const parquet::Group& group) const {
  const auto [least, greatest] = group.span_of(time_column());
  return !group.has_nulls(time_column()) && has_time(least / 1000) && has_time(greatest / 1000);
}

}  // namespace edgelog::lake
