// edgelog topic list --deleted, undelete and purge.
#include "cli/commands/deleted.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/commands/commands.h"
#include "cli/lake/requests.h"
#include "common/fleet/erased_topic.h"
#include "common/fleet/records.h"
#include "common/io/process.h"
#include "common/uplink/names.h"
#include "ops/kafka/deleted.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/topics.h"
#include "ops/model/deleted_topics.h"

namespace edgelog::ops::cli {
namespace {

// ListOffsets answers these in place of a time (KIP-405, KIP-1005).
constexpr std::int64_t at_local_start = -4, at_last_tiered = -5;

// The events of a topic below an offset that each partition's leader tells. Unknown if one does not.
std::int64_t events_below(Cluster& cluster, const Topic& topic, std::int64_t mark) {
  const auto offsets = offsets_at(cluster, topic.name, mark);
  if (!offsets || offsets->size() != topic.partitions.size()) return unknown;
  std::int64_t sum = 0;
  for (std::size_t index = 0; index < offsets->size(); ++index) {
    const std::int64_t end = (*offsets)[index] + (mark == at_last_tiered ? 1 : 0);
    sum += std::max<std::int64_t>(0, end - topic.partitions[index].start);
  }
  return sum;
}

Topic counted_topic(Cluster& cluster, const std::string& name) {
  std::vector<Topic> topics{*cluster.topic(name)};
  add_offsets(cluster, topics);
  add_retention(cluster, topics);
  return std::move(topics[0]);
}

// For how long the brokers would keep what leaves the topic. 0: not at all.
std::int64_t keep_ms_of(Cluster& cluster, const std::string& topic) {
  const auto histories = deleted_histories(cluster, topic);
  return histories ? histories->keep_ms : 0;
}

std::string kept_until_text(std::int64_t keep_ms) {
  return fmt::format("until {} or the end of their retention", second_text(io::wall_now().value() + keep_ms));
}

std::string history_text(const DeletedHistory& history) {
  return fmt::format("{}: {}, set aside on {} ({})", history.id, events_text(history.events, history.since_ms),
                     second_text(history.deleted_ms), history.cause);
}

void show_waiting(const std::string& doing) { show_progress(printable(doing)); }

// New events take the offsets of those that were not uploaded, so a reader that never saw the topic go would skip them.
// Within ten seconds, each query and sink has either looked at its topics again or lost its place in its group.
void let_readers_notice(Cluster& cluster, const DeletedHistory& history) {
  constexpr std::int64_t absence_ms = 12'000;
  const std::int64_t left_ms = std::min(history.deleted_ms + absence_ms - io::wall_now().value(), absence_ms);
  if (left_ms <= 0) return;
  show_waiting("Waiting until its readers have noticed the deletion");
  cluster.pause(milliseconds(left_ms));
}

Result<std::vector<DeletedHistory>> histories_named(Call& call) {
  const std::string& name = call.words[0];
  if (!uplink::valid_topic(name)) return Error{Code::invalid, fmt::format("expected a topic's name, got \"{}\"", name)};
  TRY(call.connect());
  auto histories = TAKE(deleted_histories(call.cluster(), name));
  if (call.has("id")) std::erase_if(histories.rows, [&call](const auto& row) { return row.id != call.text("id"); });
  return std::move(histories.rows);
}

Error no_deleted_history(const Call& call) {
  return {Code::not_found, fmt::format("the bucket keeps no deleted events of {}{}; see `edgelog topic list --deleted`",
                                       call.words[0], call.has("id") ? " with that --id" : "")};
}

// Without edgelog.sites there is no site to tell.
Status record_of_topic(Cluster& cluster, std::string_view prefix, const std::string& topic,
                       std::optional<std::int64_t> at_ms) {
  if (!uplink::valid_event_topic(topic)) return Ok{};
  TRY(cluster.refresh());
  if (!cluster.topic(fleet::sites_topic)) return Ok{};
  TableWriter sites(cluster, std::string(fleet::sites_topic));
  sites.put(std::string(prefix) + topic, at_ms ? std::optional(std::to_string(*at_ms)) : std::nullopt);
  return sites.flush();
}

// Without a time the topic is back, and what it lacks is lost.
void record_deletion(Cluster& cluster, const std::string& topic, std::optional<std::int64_t> deleted_ms) {
  if (const Status status = record_of_topic(cluster, DeletedTopics::key_prefix, topic, deleted_ms); !status)
    tell(fmt::format("edgelog: cannot write to {}: {}. `edgelog losses` may miscount the deleted events of {}",
                     fleet::sites_topic, status.error().what, topic));
}

void announce_erasure(Cluster& cluster, const std::string& topic, std::int64_t deleted_ms) {
  if (const Status status = record_of_topic(cluster, fleet::erased_topic_prefix, topic, deleted_ms); !status)
    tell(fmt::format("edgelog: cannot write to {}: {}. After a power cut, a site may send its last events of {} again",
                     fleet::sites_topic, status.error().what, topic));
}

}  // namespace

void add_deletion(Consequences& consequences, Cluster& cluster, const std::string& name) {
  const Topic topic = counted_topic(cluster, name);
  const std::int64_t events = topic.sum(&Partition::offline) == 0 ? topic.sum(&Partition::events) : unknown;
  consequences.warn(fmt::format("This deletes topic {} and its {}.", name,
                                events_text(events, events > 0 ? oldest_event_ms(cluster, topic) : -1)));
  const std::int64_t keep_ms = events != 0 ? keep_ms_of(cluster, name) : 0;
  if (keep_ms <= 0) return;
  const std::int64_t uploaded = events > 0 ? events_below(cluster, topic, at_last_tiered) : unknown;
  if (uploaded < 0 || topic.cleanup.find("compact") != std::string::npos)
    return consequences.tell(
        fmt::format("Only what a bucket has of them can be undeleted, {}.", kept_until_text(keep_ms)));
  if (uploaded > 0)
    consequences.tell(
        fmt::format("The {} in the bucket can be undeleted {}.", plural(uploaded, "event"), kept_until_text(keep_ms)));
  if (uploaded > 0)
    consequences.tell(fmt::format("New events wait at the sites until you undelete, create or purge {}.", name));
  if (uploaded < events)
    consequences.tell(
        fmt::format("{} only on the disks, and cannot be brought back.",
                    uploaded == 0 ? "They are" : fmt::format("The newest {} are", count_text(events - uploaded))));
}

void add_end_of_tiering(Consequences& consequences, Cluster& cluster, const std::string& name) {
  const Topic topic = counted_topic(cluster, name);
  // Any replica may have dropped what is uploaded, and the log then starts behind that on all of them.
  const std::int64_t uploaded =
      topic.sum(&Partition::offline) == 0 ? events_below(cluster, topic, at_last_tiered) : unknown;
  const std::int64_t leaving =
      topic.replicas() == 1 && uploaded > 0 ? events_below(cluster, topic, at_local_start) : uploaded;
  if (leaving == 0) return;
  consequences.warn(fmt::format("Turning tiering off removes {}{} from topic {}.",
                                topic.replicas() > 1 && leaving > 0 ? "up to " : "",
                                events_text(leaving, oldest_event_ms(cluster, topic)), name));
  const std::int64_t keep_ms = keep_ms_of(cluster, name);
  consequences.tell(keep_ms > 0 ? fmt::format("They can be undeleted as another topic {}.", kept_until_text(keep_ms))
                                : "That cannot be undone.");
}

std::string set_aside_text(Cluster& cluster, const std::string& topic, WallMillis since) {
  constexpr std::int64_t clock_slack_ms = 2'000;
  const auto histories = deleted_histories(cluster, topic);
  if (!histories || histories->rows.empty()) return {};
  const DeletedHistory& newest = histories->rows.back();
  if (!newest.is_listed() || newest.until_ms <= newest.deleted_ms || newest.deleted_ms + clock_slack_ms < since.value())
    return {};
  return fmt::format(". The bucket keeps {} until {}: see `edgelog topic undelete` and `edgelog topic purge`",
                     plural(newest.events, "event"), second_text(newest.until_ms));
}

void announce_if_erased(Cluster& cluster, const std::string& topic, WallMillis deleted) {
  const auto histories = deleted_histories(cluster, topic);
  const auto can_return = [](const DeletedHistory& row) { return row.is_listed() && row.until_ms > row.deleted_ms; };
  if (histories ? std::ranges::none_of(histories->rows, can_return) : histories.error().code == Code::unsupported)
    announce_erasure(cluster, topic, deleted.value());
  else
    record_deletion(cluster, topic, io::wall_now().value());  // The topic may have taken events since `deleted`.
}

Status topic_list_deleted(Call& call) {
  TRY(call.connect());
  const auto histories = TAKE(deleted_histories(call.cluster()));
  std::vector<Cells> table;
  if (!call.has("names")) table.push_back({"TOPIC", "ID", "CAUSE", "EVENTS", "SINCE", "SET ASIDE", "KEPT UNTIL"});
  for (const DeletedHistory& row : histories.rows) {
    if (!row.is_listed() || row.topic.find(call.text("text")) == std::string::npos) continue;
    if (call.has("json"))
      TRY(print_json([&row](Document& out) {
        out.put("name", row.topic);
        out.put("id", row.id);
        out.put("cause", row.cause);
        out.put("events", row.events);
        out.put("since_ms", row.since_ms);
        out.put("deleted_ms", row.deleted_ms);
        out.put("until_ms", row.until_ms);
      }));
    table.push_back(call.has("names")
                        ? Cells{row.topic}
                        : Cells{row.topic, row.id, row.cause, count_text(row.events),
                                row.since_ms < 0 ? "-" : second_text(row.since_ms), second_text(row.deleted_ms),
                                row.until_ms == 0 ? "being erased" : second_text(row.until_ms)});
  }
  if (!call.has("json")) print_table(std::move(table));
  if (histories.is_cut)
    tell("edgelog: the list may be incomplete; `edgelog topic undelete NAME --dry-run` finds any topic");
  return Ok{};
}

Status topic_undelete(Call& call) {
  const std::string name = call.text("as", call.words[0]);
  if (!uplink::valid_topic(name))
    return Error{Code::invalid,
                 fmt::format("--as: expected a name of 1 to 249 letters, digits and . _ -, got \"{}\"", name)};
  if (name != call.words[0] && name.starts_with("edgelog."))
    return Error{Code::invalid, "--as: names that begin with `edgelog.` are for edgelog's own topics"};
  auto histories = TAKE(histories_named(call));
  std::erase_if(histories, [](const DeletedHistory& row) { return !row.is_listed() || row.until_ms == 0; });
  if (histories.empty()) return no_deleted_history(call);
  if (histories.size() > 1) {
    std::string choices;
    for (const DeletedHistory& row : histories) choices += (choices.empty() ? "" : "; ") + history_text(row);
    return Error{Code::invalid, "choose with --id: " + choices};
  }
  const DeletedHistory& history = histories.front();
  if (find_named(call.cluster().topics(), name) != nullptr)
    return Error{Code::exists, fmt::format("topic {} exists; give the deleted one another name with --as", name)};
  const std::string advice =
      fmt::format("{}. No right comes back: whoever may read a topic named {} can read them",
                  name == history.topic && history.cause == "deleted"
                      ? "Its groups, queries and sinks continue where they were, unless the name was used meanwhile"
                      : "Groups, queries and sinks that follow that name take them for new events",
                  name);
  if (call.has("dry-run"))
    return call.done(fmt::format("This would bring back {}. {}. Nothing was changed.", history_text(history), advice));
  if (name == history.topic && history.cause == "deleted") let_readers_notice(call.cluster(), history);
  TRY(repeat_erasures_as(call.cluster(), history, name));
  if (name == history.topic) record_deletion(call.cluster(), name, std::nullopt);
  TRY(undelete_topic(call.cluster(), history.id, name, show_waiting));
  const auto has_leaders = [&]() -> Status {
    TRY(call.cluster().refresh());
    const Topic* const topic = find_named(call.cluster().topics(), name);
    if (topic != nullptr && counted_topic(call.cluster(), name).sum(&Partition::offline) == 0) return Ok{};
    return Error{Code::timeout, fmt::format("topic {} is back, but has no leader yet; see `edgelog status`", name)};
  };
  const Status is_led = call.cluster().retrying(has_leaders);
  TRY(note_copy(call.cluster(), history.topic, name));
  TRY(is_led);
  return call.done(
      fmt::format("Brought back {} as topic {}. {}.", events_text(history.events, history.since_ms), name, advice),
      {{"events", history.events}});
}

Status topic_purge(Call& call) {
  const std::string& name = call.words[0];
  const auto histories = TAKE(histories_named(call));
  if (histories.empty()) return no_deleted_history(call);
  std::vector<std::string> ids, rows;
  std::int64_t events = 0;
  for (const DeletedHistory& row : histories) {
    ids.push_back(row.id);
    events += row.events;
    rows.push_back(row.events > 0 ? history_text(row) : row.id + ": what is needed to undo a take-over");
  }
  Consequences consequences;
  consequences.warn(fmt::format("This erases {} of {} from the bucket. That cannot be undone.",
                                plural(events, "deleted event"), name));
  consequences.list(rows);
  const auto agreed = consequences.agreed(call, name);
  if (!agreed || !*agreed) return agreed ? Status(Ok{}) : agreed.error();
  // This comes first, because sites may send again as soon as the name is free.
  std::int64_t deleted_ms = -1;
  for (const DeletedHistory& row : histories)
    if (row.cause == "deleted") deleted_ms = std::max(deleted_ms, row.deleted_ms);
  if (deleted_ms >= 0) announce_erasure(call.cluster(), name, deleted_ms);
  TRY(purge_histories(call.cluster(), ids, show_waiting));
  return call.done(fmt::format("Erased {} of {} from the bucket. Backup files and lakes may still have them.",
                               plural(events, "deleted event"), name),
                   {{"events", events}});
}

}  // namespace edgelog::ops::cli
