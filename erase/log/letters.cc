#include "erase/log/letters.h"

#include <fmt/core.h>

#include <charconv>

#include "common/uplink/names.h"
#include "erase/log/finder.h"
#include "lake/rows/fixed_columns.h"
#include "ops/kafka/scan.h"
#include "ops/model/building.h"

namespace edgelog::ops::erasing {

std::uint64_t letter_id(std::string_view content, std::int64_t repeats) {
  return uplink::sha256_prefix(fmt::format("{} {}", repeats, content));
}

std::string letter_content(std::int64_t time_ms, std::string_view key, std::string_view value) {
  return fmt::format("{} {} {}", time_ms, key, value);
}

void add_letter_of(const lake::Columns& columns, const lake::Rows& rows, std::size_t row, LetterIds& ids) {
  static const std::string member = fmt::format(R"("{}":")", letter_header);
  for (std::size_t column = lake::fixed::count; column < columns.size(); ++column) {
    if (!columns[column].field.empty() || columns[column].type != lake::Type::json) continue;
    const auto cell = rows.cell(column, row);
    const std::string_view headers = cell ? rows.columns[column].text(*cell) : "";
    const std::size_t at = headers.find(member);
    if (at == std::string_view::npos) continue;
    std::uint64_t id = 0;
    std::from_chars(headers.data() + at + member.size(), headers.data() + headers.size(), id, 16);
    ids.insert(id);
  }
}

// Equal letters make equal events, so an erasure that takes any of them also takes that of the first.
Result<std::int64_t> hide_letters(Cluster& cluster, const LetterIds& ids) {
  const std::string topic(uplink::dead_letter_topic);
  if (ids.empty() || !cluster.topic(topic)) return std::int64_t{0};
  ErasedPlaces places;
  const Reader::Visit visit = [&](const EventView& letter) {
    if (ids.contains(letter_id(letter_content(letter.time_ms, letter.key(), letter.value()), 0)))
      places.insert({letter.partition.value(), letter.offset, letter.time_ms});
    return true;
  };
  auto ranges = TAKE(whole_log(cluster, topic));
  Reader reader(cluster, Reader::Isolation::uncommitted);
  for (Range& range : ranges)
    while (range.size() > 0) TRY(reader.read_retrying(topic, range, visit));
  TRY(list_erased_places(cluster, topic, places));
  return std::int64_t{std::ssize(places)};
}

Result<std::set<std::string>> TopicDevices::read_keys(const std::string& site, const std::string& topic) {
  std::set<std::string> keys;
  if (!cluster_.topic(topic)) return keys;
  const Reader::Visit visit = [&](const EventView& event) {
    if (is_key_of(site, event.key())) keys.emplace(event.key());
    return true;
  };
  auto ranges = TAKE(whole_log(cluster_, topic));
  Reader reader(cluster_, Reader::Isolation::uncommitted);
  reader.share(TakenBack());
  reader.select_sites(Search{topic, {site + '/'}}.site_tags());
  for (Range& range : ranges)
    while (range.size() > 0) TRY(reader.read_retrying(topic, range, visit));
  return keys;
}

// A mapping may give each channel of a device a key below the device's.
Result<bool> TopicDevices::writes(const std::string& key, const std::string& topic) {
  const std::size_t slash = key.find('/');
  if (slash == std::string::npos) return false;
  const std::pair name(key.substr(0, slash), topic);
  if (!keys_.contains(name)) {
    auto read = TAKE(read_keys(name.first, topic));
    keys_.emplace(name, std::move(read));
  }
  const std::set<std::string>& keys = keys_.at(name);
  const auto below = keys.lower_bound(key + '/');
  return keys.contains(key) || (below != keys.end() && is_key_of(key, *below));
}

}  // namespace edgelog::ops::erasing
