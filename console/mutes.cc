#include "console/mutes.h"

namespace edgelog::ops::console {

std::vector<Mute> mutes_of(const Snapshot& snapshot, const DeviceRow& device) {
  std::vector<Mute> own;
  for (const Mute& mute : std::ranges::equal_range(snapshot.mutes, device.site, {}, &Mute::site)) {
    const auto is_muted = [&](const std::string& key) {
      return std::ranges::count(mute.keys, alarm_key_hash(key)) +
                 std::ranges::count(mute.keys, alarm_key_hash(detector_key(key))) >
             0;
    };
    if (mute.of_site() ? mute.alarms : is_muted(device.key()) || std::ranges::any_of(device.keys, is_muted))
      own.push_back(mute);
  }
  return own;
}

std::vector<Mute> mutes_of(const Snapshot& snapshot, const Notice& alarm) {
  std::vector<Mute> own;
  if (!alarm.open || !alarm.is_alarm()) return own;
  for (const Mute& mute : std::ranges::equal_range(snapshot.mutes, alarm.site, {}, &Mute::site))
    if (mute.covers(alarm)) own.push_back(mute);
  return own;
}

void put_mutes(Document& out, std::span<const Mute> mutes) {
  out.put_rows("mutes", mutes, [&](const Mute& mute) {
    out.put("id", mute_key(mute));
    describe(out, mute);
  });
}

}  // namespace edgelog::ops::console
