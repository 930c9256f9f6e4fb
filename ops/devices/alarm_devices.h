#pragma once
// Finds the devices of alarms and mutes in the list of devices. Their records hold only a hash of the key, so a name
// outlives its event, and is known only to those who may see that device in the list.
#include "ops/devices/registry.h"
#include "ops/model/scope.h"

namespace edgelog::ops {

// It keeps a copy of what it has found, and is meant for one request.
class AlarmDevices {
 public:
  struct Found {
    std::string key, given;  // Both are empty for a device that is not in the list.

    // What a search looks through.
    std::string text() const { return key + '\n' + given; }
  };
  // Without a view, all devices may be seen.
  explicit AlarmDevices(const View* view = nullptr) : view_(view) {}

  // Says what will be asked for. Each site is then searched once, and only those devices are kept.
  void expect(const std::string& site, std::int64_t key_hash) { sites_[site].devices[key_hash]; }
  void expect(const Notices& notices);

  Found find(const Registry& registry, const std::string& site, std::int64_t key_hash);
  Found find(const Registry& registry, const Notice& alarm);
  void name(const Registry& registry, Notice& alarm);

 private:
  struct OfSite {
    std::map<std::int64_t, Found> devices;  // by alarm_key_hash()
    std::size_t searched = 0;               // how many of them there were at the last search
  };
  void search(const Registry& registry, const std::string& site, OfSite& wanted) const;

  const View* view_;
  std::map<std::string, OfSite> sites_;
};

}  // namespace edgelog::ops
