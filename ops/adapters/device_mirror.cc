#include "ops/adapters/device_mirror.h"

#include "ops/devices/rows.h"
#include "ops/kafka/follower.h"

namespace edgelog::ops {

DeviceMirror::DeviceMirror(ClusterOptions options) : thread_([this, options = std::move(options)] { run(options); }) {}

DeviceMirror::~DeviceMirror() {
  stopping_ = true;
  thread_.join();
}

void DeviceMirror::run(const ClusterOptions& options) {
  Cluster cluster(options);
  Follower follower(cluster, devices_topic);
  json::Reader reader;
  const Reader::Visit take = [&](const EventView& record) {
    const std::lock_guard lock(mutex_);
    if (Device* device = read_device_row(registry_, reader, record)) device->written_ms = record.time_ms;
    registry_.detectors().read(reader, record);
    marks_.read(reader, record);
    return !stopping_;
  };
  while (!stopping_) {
    Status read = cluster.refresh(devices_topic);
    if (read) read = follower.read_on(take);
    {
      const std::lock_guard lock(mutex_);
      if (!read && read.error().code == Code::corrupt) {
        registry_ = {};
        marks_ = {};
      }
      problem_ = read ? "" : "The list of devices cannot be read: " + read.error().what;
    }
    for (int i = 0; i < 5 && !stopping_; ++i) cluster.pause(milliseconds(200));
  }
}

Result<DevicePage> DeviceMirror::page(const std::vector<SiteDevices>& sites, const DeviceQuery& query,
                                      std::size_t begin) const {
  const std::lock_guard lock(mutex_);
  auto listing = TAKE(list(registry_, sites, query));
  DevicePage page{{}, listing.matching, std::move(listing.counts), problem_};
  for (std::size_t i = begin; i < listing.entries.size(); ++i)
    page.rows.push_back(row_of(registry_, sites, listing.entries[i]));
  if (query.list.show == detectors_filter && query.site.empty()) page.idle_rules = idle_rules(registry_.detectors());
  return page;
}

}  // namespace edgelog::ops
