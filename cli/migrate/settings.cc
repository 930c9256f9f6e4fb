#include "cli/migrate/settings.h"

#include <algorithm>
#include <array>

#include "cli/import/undo_rights.h"
#include "erase/request/request.h"
#include "erase/run/rights.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/compaction.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/moves.h"
#include "ops/kafka/places.h"
#include "ops/kafka/recomputations.h"
#include "ops/kafka/replays.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/workers.h"
#include "ops/model/watched.h"

namespace edgelog::ops::migrating {
namespace {

struct SettingKind {
  std::string_view topic, key_prefix;
  std::string_view name;  // Without one, it is not counted.
};

// In the order of writing. The mark `serves` says that the register is whole, and its copy that there has been one.
// docs/internals/formats.md has the records.
constexpr std::array setting_kinds{
    SettingKind{tables_topic_prefix, "", "lookup table record"},  // A pipeline's queries start once it is copied.
    SettingKind{devices_topic, "/rule/", "alarm rule"},
    SettingKind{devices_topic, "/set/", "device interval"},
    SettingKind{devices_topic, "/name/", "device name"},
    SettingKind{devices_topic, "/meter/", "meter mark"},
    SettingKind{undone_topic, "/meter/", ""},
    SettingKind{undone_topic, expiry_mark_prefix, "retention mark"},
    SettingKind{undone_topic, erased_places_prefix, ""},
    SettingKind{undone_topic, replay_prefix, ""},
    SettingKind{undone_topic, recompute_prefix, ""},
    SettingKind{undone_topic, "", "undone import"},
    SettingKind{lake::erasures_topic, "", "erasure request"},
    SettingKind{watch_topic, "import/", "import"},
    SettingKind{watch_topic, "serves/", "site assignment"},
    SettingKind{watch_topic, "listed/", "listed site"},
    SettingKind{watch_topic, "serves", ""},
    SettingKind{alerts_topic, "serves", ""},
    SettingKind{alerts_topic, "mute/", "mute"},
    SettingKind{alerts_topic, "muted/", "mute"},
    SettingKind{"edgelog.sites", "labels/", "label set"},
    SettingKind{"edgelog.sites", "order/", "bundle order"},
    SettingKind{"edgelog.sites", "forgotten/", "forgotten agent"},
    SettingKind{workers_topic, "group/", "group declaration"},
    SettingKind{workers_topic, replay_prefix, ""},
    SettingKind{"edgelog.pipeline", "definition", "pipeline"},
};

using Settings = SettingsCopy::Settings;

bool is_of_kind(std::string_view topic, const SettingKind& kind) {
  return kind.topic == tables_topic_prefix ? topic.starts_with(kind.topic) : topic == kind.topic;
}

std::vector<std::string> topics_of_kind(const Cluster& cluster, const SettingKind& kind) {
  if (kind.topic != tables_topic_prefix) return {std::string(kind.topic)};
  std::vector<std::string> names;
  for (const Topic& topic : cluster.topics())
    if (is_of_kind(topic.name, kind)) names.push_back(topic.name);
  return names;
}

// A lake answers again in the other cluster. A place would hide whichever event of its time has its offset there.
bool is_bound_to_log(std::string_view topic, std::string_view key) {
  if (topic == lake::erasures_topic) return lake::is_reply_key(key);
  if (topic.starts_with(tables_topic_prefix)) return !key.contains(':');  // an answer to `edgelog recompute`
  return topic == undone_topic && (key.starts_with(erased_places_prefix) || key.starts_with(moved_prefix));
}

// `edgelog watch` then looks for an undone import by its header too, since a mirrored event has another producer.
std::string value_to_copy(std::string_view topic, const EventView& record) {
  auto request = topic == lake::erasures_topic ? lake::decode_request(record.key(), record.value()) : std::nullopt;
  if (!request || request->version != lake::undo_version) return std::string(record.value());
  request->repeated = true;
  return lake::encode(*request);
}

Result<Settings> read_settings(Cluster& cluster, std::string_view topic) {
  Settings settings;
  const Reader::Visit take = [&](const EventView& record) {
    const auto* const kind = std::ranges::find_if(setting_kinds, [&](const SettingKind& one) {
      return is_of_kind(topic, one) && record.key().starts_with(one.key_prefix);
    });
    if (kind != setting_kinds.end() && !is_bound_to_log(topic, record.key()))
      settings[{kind - setting_kinds.begin(), std::string(record.key())}] = {
          record.time_ms, record.record.value ? std::optional(value_to_copy(topic, record)) : std::nullopt,
          !record.header(migrated_header).empty()};
    return true;
  };
  show_progress("Reading " + std::string(topic));
  Follower follower(cluster, std::string(topic));
  TRY(cluster.retrying([&] { return follower.read_on(take); }));
  return settings;
}

Settings changes_for(Settings old, const Settings& present, SettingsCopy::Summary& summary) {
  std::erase_if(old, [&](const auto& entry) {
    const auto& [key, setting] = entry;
    const auto found = present.find(key);
    if (found == present.end()) return !setting.value;
    if (found->second.value == setting.value) return true;
    if (found->second.time_ms <= setting.time_ms) return false;
    ++summary.newer[setting_kinds.at(key.first).name];
    return true;
  });
  for (const auto& [key, setting] : old) {
    const std::string_view kind = setting_kinds.at(key.first).name;
    ++(setting.value ? summary.copied[kind] : summary.removed);
    const auto found = present.find(key);
    if (found != present.end() && found->second.value && !found->second.is_copy) ++summary.replaced[kind];
  }
  return old;
}

Status ensure_settings_topic(Cluster& cluster, const std::string& topic) {
  if (topic == workers_topic) return ensure_workers_topic(cluster);
  if (!topic.starts_with(tables_topic_prefix)) return ensure_table(cluster, topic);
  return ensure_table(cluster, topic, {{"max.compaction.lag.ms", "259200000"}});  // as a query makes it
}

Status write_settings(Cluster& cluster, const std::string& topic, const Settings& settings) {
  if (settings.empty()) return Ok{};
  if (topic == undone_topic) TRY(importing::grant_undone_rights(cluster));
  if (topic == lake::erasures_topic) TRY(erasing::prepare_logins(cluster));
  TRY(ensure_settings_topic(cluster, topic));
  Writer writer(cluster, topic);
  const std::array headers{record::HeaderView{migrated_header, as_bytes(std::string_view("1"))}};
  for (const auto& [key, setting] : settings) {
    const auto value = setting.value ? std::optional(as_bytes(*setting.value)) : std::nullopt;
    TRY(writer.add_at(setting.time_ms, PartitionIndex{0}, as_bytes(key.second), value, headers));
  }
  return writer.flush();
}

}  // namespace

// The versions of two runs of a query would overlap, and a window would join both.
Status SettingsCopy::plan_topic(Cluster& from, Cluster& to, const std::string& topic) {
  auto old = TAKE(read_settings(from, topic));
  const auto present = TAKE(read_settings(to, topic));
  if (TAKE(deletes_settings(to, topic))) summary_.uncompacted.push_back(topic);
  const auto is_own = [](const auto& entry) { return !entry.second.is_copy; };
  if (topic.starts_with(tables_topic_prefix) && std::ranges::any_of(present, is_own))
    summary_.started_queries.push_back(topic.substr(tables_topic_prefix.size()));
  else
    changes_.emplace_back(topic, changes_for(std::move(old), present, summary_));
  return Ok{};
}

Result<SettingsCopy> SettingsCopy::plan(Cluster& from, Cluster& to) {
  SettingsCopy copy;
  for (std::string_view last; const SettingKind& kind : setting_kinds) {
    if (std::exchange(last, kind.topic) == kind.topic) continue;
    for (const std::string& topic : topics_of_kind(from, kind)) TRY(copy.plan_topic(from, to, topic));
  }
  for (Counts* counts : {&copy.summary_.copied, &copy.summary_.newer, &copy.summary_.replaced}) counts->erase("");
  return copy;
}

Status SettingsCopy::write(Cluster& to) const {
  for (const std::string& topic : summary_.uncompacted) TRY(keep_settings(to, topic));
  for (const auto& [topic, settings] : changes_) TRY(write_settings(to, topic, settings));
  return Ok{};
}

}  // namespace edgelog::ops::migrating
