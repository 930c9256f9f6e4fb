#pragma once
// One request of a known visitor, as a route sees it. For a viewer, the snapshot and every reader of the log hold only
// the viewer's sites, so a route cannot show more by mistake. One thread.
#include <set>

#include "console/access.h"
#include "console/sealing.h"
#include "ops/adapters/arrivals.h"
#include "ops/adapters/cursor_keys.h"
#include "ops/adapters/device_mirror.h"
#include "ops/adapters/kept_clusters.h"
#include "ops/adapters/paused_logbooks.h"
#include "ops/adapters/turns.h"
#include "ops/adapters/watcher.h"
#include "ops/model/describe.h"
#include "ops/use/caches.h"

namespace edgelog::ops::console {

// Requests that may wait for new events. Each holds a connection and a thread of the server.
inline constexpr int followers_max = 400, login_followers_max = 128;

// What all requests share. Any thread.
struct ConsoleState {
  const Watcher& watcher;
  Access& access;
  const std::string name;
  const std::string lake_token;  // It reads the events of all sites.
  CursorKeys keys{};
  DeviceMirror devices{watcher.options().cluster};
  // Few requests read at once, so that memory is bounded. No kind of reading can keep another from its turn.
  Turns searches{{"other searches", 6, 3, 64, seconds(3)}};
  Turns alarm_reads{{"the events of other alarms", 4, 3, 64, seconds(2)}};
  Turns follower_reads{{"other followers", 4, 3, followers_max, seconds(3)}};
  Turns woken_reads{{"other followers", 4, 3, followers_max, seconds(3)}};  // They wait for none that catches up.
  KeptClusters follower_clusters{};
  Arrivals arrivals{watcher.options().cluster};
  PausedLogbooks logbooks{};
  use::Caches meters{};
};

// One record that a caretaker has asked for.
struct Act {
  std::string topic, key;
  std::optional<std::string> value;                                    // Nothing removes the key.
  std::string detail;                                                  // for the audit trail
  std::string message;                                                 // for the caretaker
  std::vector<std::pair<std::string, std::string>> then_removed = {};  // the topics and keys of what it outdates
  std::function<Status(Cluster&)> confirm = {};  // Waits for it to take effect, or else takes it back and says why.
};

// A search that has reached the end of its topic without finding anything.
struct CaughtUp {
  Awaited awaited;
  std::string cursor;
};

class Visit {
 public:
  // `view` is null unless the visitor is a viewer.
  Visit(ConsoleState& state, const http::Request& asked, const Visitor& who, const Snapshot& all, const View* view)
      : console(state),
        request(asked),
        visitor(who),
        snapshot(view ? view->snapshot : all),
        view_(view),
        knows_sites_(!view || all.site_register) {}

  ConsoleState& console;
  const http::Request& request;
  const Visitor& visitor;
  const Snapshot& snapshot;
  std::string name;  // What the * in the route's path has matched.

  // What the audit trail will say of this request. A route adds only names that exist, and no text of the client's.
  audit::Entry entry;
  // The topics whose events the answer shows. Each gets an entry, which is written before the answer is sent.
  std::set<std::string> topics_read;
  // The sites that the answer mentions without their labels. It also gets their display names.
  std::set<std::string> named_sites;
  // What a route wants written. That happens only after the audit trail has the entry.
  std::optional<Act> act;
  // What a viewer is told if reading fails, since the cause may name offsets.
  std::string failure_for_viewer = "The log cannot be read now.";
  // A request with `wait_ms` then waits, and is answered again from that cursor.
  std::optional<CaughtUp> caught_up;
  // Where this request stood, if news has just woken it.
  const TopicPlace* woken_at = nullptr;
  // Set by with_cluster() if the fetch that brought the news makes it needless to ask the brokers for them.
  std::optional<TopicBounds> known_bounds;

  bool is_viewer() const { return view_ != nullptr; }
  // False while a viewer may lack some of its sites, because their register could not be read.
  bool knows_sites() const { return knows_sites_; }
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

  // Only a viewer's has a key.
  Seal seal(const std::string& topic) const { return {is_viewer() ? console.keys.all().front() : "", topic}; }

 private:
  using Shows = decltype(ClusterOptions::shows);
  Status connect_showing(Turns& turns, Shows shows, const std::string& topic,
                         const std::function<Status(Cluster&)>& work);
  Status connect(Turns& turns, ClusterOptions options, const std::string& topic,
                 const std::function<Status(Cluster&)>& work);

  const View* const view_;
  const bool knows_sites_;
};

// Whether the request asks for messages with `wait_ms`.
bool is_follower(const http::Request& request);
// An answer may mark what the log has not delivered, but a busy console refuses the whole request.
inline bool is_busy(const Status& status) { return !status && status.error().code == Code::full; }

// Leaves `target` as it is if the parameter is absent.
Status read_parameter(const http::Request& request, std::string_view name, std::int64_t& target, std::int64_t max);

// For CSV: times in the zone that the parameter `zone` names, else in UTC, and `separator`.
std::function<std::string(std::int64_t ms)> time_writer(const http::Request& request);
char separator_of(const http::Request& request);

}  // namespace edgelog::ops::console
