#pragma once
// GET /api/v1/... and /metrics; docs/console.md lists paths and parameters. Any thread.
#include <atomic>

#include "cli/adapters/device_mirror.h"
#include "cli/adapters/watcher.h"
#include "cli/console/access.h"
#include "cli/model/describe.h"

namespace edgelog::cli {

class Api {
 public:
  Api(const Watcher& watcher, Access access, std::string name)
      : watcher_(watcher), access_(std::move(access)), name_(std::move(name)), devices_(watcher.options().cluster) {}

  http::Answer answer(const http::Request& request);
  http::Answer metrics(const http::Request& request) const;

 private:
  // These write the members of the answer.
  Status write_view(Document& out, const http::Request& request, const Snapshot& snapshot) const;
  Status write_row(Document& out, std::string_view view, const std::string& name, const Snapshot& snapshot) const;
  Status write_from_log(Document& out, const http::Request& request, const std::string& topic, std::string_view part);
  Status write_alerts(Document& out, const http::Request& request, const Snapshot& snapshot);
  Status write_devices(Document& out, const http::Request& request, const Snapshot& snapshot);
  Status write_device_sheet(Document& out, const http::Request& request, const Snapshot& snapshot);

  // Connects for one request. With a topic, the cluster knows only that one.
  Status with_cluster(const std::string& topic, const std::function<Status(Cluster&)>& work);
  Status fetch_values(std::vector<DeviceRow>& rows, Duration time_max);

  const Watcher& watcher_;
  const Access access_;
  const std::string name_;
  DeviceMirror devices_;
  std::atomic<int> readers_{0};
};

// Leaves `target` as it is if the parameter is absent.
Status read_parameter(const http::Request& request, std::string_view name, std::int64_t& target, std::int64_t max);

// For CSV: times in the zone that the parameter `zone` names, else in UTC, and `separator`.
std::function<std::string(std::int64_t ms)> time_writer(const http::Request& request);
char separator_of(const http::Request& request);

// One step of a search, a download or a chart: each reads for a quarter of a second and returns a cursor for the rest.
Status write_messages(Document& out, const http::Request& request, Cluster& cluster, const std::string& topic);
Status write_sheet(Document& out, const http::Request& request, Cluster& cluster, const std::string& topic);
Status write_series(Document& out, const http::Request& request, Cluster& cluster, const std::string& topic);

}  // namespace edgelog::cli
