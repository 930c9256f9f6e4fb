#pragma once
// One request of a known visitor, as a route sees it. For a viewer, the snapshot and every reader of the log hold only
// the viewer's sites, so a route cannot show more by mistake. One thread.
#include <atomic>
#include <set>

#include "console/access.h"
#include "ops/adapters/device_mirror.h"
#include "ops/adapters/paused_logbooks.h"
#include "ops/adapters/watcher.h"
#include "ops/model/describe.h"

namespace edgelog::ops::console {

// What all requests share. Any thread.
struct ConsoleState {
  const Watcher& watcher;
  Access& access;
  const std::string name;
  const std::string lake_token;  // It reads the events of all sites.
  const std::string cursor_key;
  DeviceMirror devices{watcher.options().cluster};
  std::atomic<int> readers{0};
  PausedLogbooks logbooks{};
};

// One record that a caretaker has asked for.
struct Act {
  std::string topic, key;
  std::optional<std::string> value;  // Nothing removes the key.
  std::string detail;                // for the audit trail
  std::string message;               // for the caretaker
};

class Visit {
 public:
  // `view` is null unless the visitor is a viewer.
  Visit(ConsoleState& state, const http::Request& asked, const Visitor& who, const Snapshot& all, const View* view)
      : console(state), request(asked), visitor(who), snapshot(view ? view->snapshot : all), view_(view) {}

  ConsoleState& console;
  const http::Request& request;
  const Visitor& visitor;
  const Snapshot& snapshot;
  std::string name;  // What the * in the route's path has matched.

  // What the audit trail will say of this request. A route adds only names that exist, and no text of the client's.
  audit::Entry entry;
  // The topics whose events the answer shows. Each gets an entry, which is written before the answer is sent.
  std::set<std::string> topics_read;
  // What a route wants written. That happens only after the audit trail has the entry.
  std::optional<Act> act;

  bool is_viewer() const { return view_ != nullptr; }
  // Null unless the visitor is a viewer.
  const View* view() const { return view_; }
  // Connects for this request. With a topic, the cluster knows only that one. A viewer's cluster shows only its events.
  Status with_cluster(const std::string& topic, const std::function<Status(Cluster&)>& work);
  // Gives alarms of the snapshot the events that raised them, as far as the visitor may read their topics.
  Status fetch_events(std::span<Notice> alarms);
  // Connects to read the commands for this key and their outcomes. It does nothing if the visitor may see none.
  Status with_commands_of(const std::string& key, const std::function<Status(Cluster&)>& work);
  // Connects to read the reports, heartbeats and gaps of all sites. `work` must tell only of the snapshot's agents.
  Status with_fleet_topics(const std::function<Status(Cluster&)>& work);
  // The limits that caretakers have set for this device.
  std::vector<DeviceRule> limits_of(const DeviceRow& device) const;
  // Connects with the visitor's own login.
  Status with_own_login(const std::function<Status(Cluster&)>& work);
  // Names in `entry` the site that this name or key begins with, if there is one.
  void note_site(std::string_view key);
  // The sites whose events a viewer may see. Empty for anybody else.
  std::vector<std::string> shown_sites() const;

  // Offsets count the events of all sites, so a viewer's cursors are encrypted. Others' stay as they are.
  std::string seal_cursor(std::string cursor) const;
  Result<std::string> open_cursor(std::string_view parameter) const;
  // Gives a viewer's event a number that identifies it and counts nothing.
  void hide_place(Event& event) const;

 private:
  using Shows = decltype(ClusterOptions::shows);
  Status connect_showing(Shows shows, const std::string& topic, const std::function<Status(Cluster&)>& work);
  Status connect(ClusterOptions options, const std::string& topic, const std::function<Status(Cluster&)>& work);

  const View* const view_;
};

// Leaves `target` as it is if the parameter is absent.
Status read_parameter(const http::Request& request, std::string_view name, std::int64_t& target, std::int64_t max);

// For CSV: times in the zone that the parameter `zone` names, else in UTC, and `separator`.
std::function<std::string(std::int64_t ms)> time_writer(const http::Request& request);
char separator_of(const http::Request& request);

}  // namespace edgelog::ops::console
