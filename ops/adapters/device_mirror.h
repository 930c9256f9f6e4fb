#pragma once
// The console's copy of edgelog.devices, which a thread of its own keeps current. Any thread.
#include <atomic>
#include <mutex>
#include <thread>

#include "ops/devices/device_list.h"
#include "ops/kafka/cluster.h"
#include "ops/model/meter_marks.h"

namespace edgelog::ops {

struct DevicePage {
  std::vector<DeviceRow> rows;
  std::int64_t matching = 0;
  std::vector<std::pair<std::string_view, std::int64_t>> counts;
  std::string problem;                      // why the list is incomplete or old
  std::vector<DeviceRule> idle_rules = {};  // with the detectors of all sites
};

class DeviceMirror {
 public:
  explicit DeviceMirror(ClusterOptions options);
  ~DeviceMirror();

  // The rows from `begin` up to the query's rows_max, without readings.
  Result<DevicePage> page(const std::vector<SiteDevices>& sites, const DeviceQuery& query, std::size_t begin) const;
  // The registry is valid only during the call.
  void read(const std::function<void(const Registry&)>& visit) const {
    const std::lock_guard lock(mutex_);
    visit(registry_);
  }
  MeterMarks::OfSite meter_marks(const std::string& site) const {
    const std::lock_guard lock(mutex_);
    return marks_.of_site(site);
  }

 private:
  void run(const ClusterOptions& options);

  mutable std::mutex mutex_;
  Registry registry_;
  MeterMarks marks_;
  std::string problem_ = "The console is still reading the list of devices.";
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace edgelog::ops
