#include "console/alerts.h"

#include "console/mutes.h"
#include "ops/devices/alarm_devices.h"
#include "ops/model/alert_log.h"

namespace edgelog::ops::console {

namespace {

// The page of a site says which devices are muted. Their names need the same right as those of its alarms.
void put_muted_devices(Document& out, const Visit& visit, const std::string& site, AlarmDevices& devices) {
  const auto mutes = std::ranges::equal_range(visit.snapshot.mutes, site, {}, &Mute::site);
  out.put_object("muted_devices", [&] {
    for (const Mute& mute : mutes) {
      if (mute.keys.empty()) continue;
      AlarmDevices::Found found;
      visit.console.devices.read([&](const Registry& all) { found = devices.find(all, site, mute.keys[0]); });
      out.put(mute_key(mute), found.given.empty() ? found.key : found.given);
    }
  });
}

Notices untaken_dangers(const Snapshot& snapshot, const Notices& notices) {
  Notices dangers;
  for (const auto& notice : notices) {
    if (!notice->open || !notice->is_urgent() || !notice->alarm.taken_by.empty()) continue;
    const auto mutes = std::ranges::equal_range(snapshot.mutes, notice->site, {}, &Mute::site);
    if (std::ranges::none_of(mutes, [&](const Mute& mute) { return mute.hides(*notice, snapshot.at_ms); }))
      dangers.push_back(notice);
  }
  return dangers;
}

}  // namespace

Status write_notices(Document& out, Visit& visit, const Notices& notices) {
  const http::Request& request = visit.request;
  const auto given = [&](std::string_view parameter) { return std::string(request.parameter(parameter)); };
  NoticeQuery query{given("show"), given("site"), given("text")};
  AlarmDevices devices(visit.view());
  if (asks_for_events(request) && !query.text.empty()) {
    devices.expect(notices);
    query.device_text = [&](const Notice& notice) {
      std::string found;
      visit.console.devices.read([&](const Registry& all) { found = devices.find(all, notice).text(); });
      return found;
    };
  }
  const auto listing = TAKE(given("untaken_dangers").empty() ? list(notices, query)
                                                             : list(untaken_dangers(visit.snapshot, notices), query));
  std::int64_t begin = 0, limit = 100;
  TRY(read_parameter(request, "cursor", begin, INT32_MAX));
  TRY(read_parameter(request, "limit", limit, 500));
  std::vector<Notice> page = copies_of(listing.rows, begin, limit);
  const bool needs_events = asks_for_events(request) && std::ranges::any_of(page, &Notice::is_alarm);
  const Status fetched = needs_events ? visit.fetch_events(page) : Ok{};
  if (is_busy(fetched)) return fetched.error();
  if (needs_events) {
    for (const Notice& notice : page) devices.expect(notice.site, notice.alarm.key_hash);
    for (Notice& notice : page) visit.console.devices.read([&](const Registry& all) { devices.name(all, notice); });
  }
  if (asks_for_events(request)) put_muted_devices(out, visit, query.site, devices);
  out.put("values_error", fetched ? "" : fetched.error().what);
  out.put_object("counts", [&] {
    for (const auto& [filter, count] : listing.counts) out.put(filter, count);
  });
  out.put("matching", std::ssize(listing.rows));
  out.put("next", begin + limit < std::ssize(listing.rows) ? begin + limit : unknown);
  out.put_rows(request.rest, page, [&](const Notice& notice) {
    describe(out, notice);
    put_mutes(out, mutes_of(visit.snapshot, notice));
  });
  for (const Notice& notice : page) visit.named_sites.insert(notice.site);
  return Ok{};
}

}  // namespace edgelog::ops::console
