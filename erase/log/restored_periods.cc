#include "erase/log/restored_periods.h"

#include <algorithm>

#include "ops/kafka/follower.h"
#include "ops/kafka/undone.h"
#include "ops/kafka/undone_entries.h"

namespace edgelog::ops::erasing {

void RestoredPeriods::note(const EventView& record) {
  if (!lake::is_reply_key(record.key())) return;
  has_news_ = true;
  if (!record.key().starts_with(lake::description_prefix)) return void(replies_.emplace(record.key()));
  const auto description = lake::decode_description(record.value());
  tables_[std::string(record.key().substr(lake::description_prefix.size()))] =
      description ? description->tables : std::vector<std::string>();
}

// A lake that has yet to describe itself is unknown, so at least one must have answered.
bool RestoredPeriods::have_lakes_obeyed(const lake::Request& request) const {
  bool has_reply = false;
  for (const auto& [name, tables] : tables_) {
    if (std::ranges::count(tables, request.topic) == 0) continue;
    if (!replies_.contains(lake::reply_key(request.id, name))) return false;
    has_reply = true;
  }
  return has_reply;
}

Status RestoredPeriods::release(Cluster& cluster, const std::map<std::string, lake::Request>& requests) {
  if (!has_news_ || std::ranges::none_of(requests, [](const auto& each) { return each.second.repeated; })) return Ok{};
  std::map<std::string, UndoneEntry> periods;  // by request
  TRY(Follower(cluster, undone_topic).read_on([&periods](const EventView& record) {
    if (UndoneEntry entry = parse_undone_entry(record.key(), record.value()); !entry.request.empty())
      periods.insert_or_assign(std::string(entry.request), entry);
    return true;
  }));
  for (auto& [id, period] : periods) {
    const auto request = requests.find(id);
    const bool is_restored = request != requests.end() && request->second.repeated;
    if (period.kind != UndoneEntry::Kind::awaited_period || !is_restored || !have_lakes_obeyed(request->second))
      continue;
    period.kind = UndoneEntry::Kind::period;
    TRY(list_period(cluster, period));
  }
  has_news_ = false;
  return Ok{};
}

}  // namespace edgelog::ops::erasing
