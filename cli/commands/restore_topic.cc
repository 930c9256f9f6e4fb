// edgelog restore FILE --topic TOPIC --as NAME: copies one topic of a backup into the running cluster.
#include <fmt/core.h>

#include "cli/backup/saved_topic.h"
#include "cli/commands/consent.h"
#include "cli/commands/recovery.h"
#include "cli/lake/kept_topics.h"
#include "cli/lake/requests.h"
#include "common/uplink/names.h"
#include "erase/run/logs.h"
#include "ops/kafka/deleted.h"
#include "ops/model/losses.h"

namespace edgelog::ops::cli {
namespace {

Result<backup::RestoreOptions> topic_restore_options(const Call& call) {
  if (call.words.empty() || call.text("topic").empty() || !call.has("as"))
    return Error{Code::invalid,
                 "expected a backup file, --topic and --as: edgelog restore FILE --topic doors --as doors-old"};
  for (const char* const flag : {"take-over", "from-running", "as-of-file", "keep", "join", "data", "node"})
    if (call.has(flag)) return Error{Code::invalid, fmt::format("--{} is for a whole server, not for --topic", flag)};
  if (!uplink::valid_topic(call.text("as")))
    return Error{Code::invalid, fmt::format("--as: expected a name of 1 to 249 letters, digits and . _ -, got \"{}\"",
                                            call.text("as"))};
  for (const char* const flag : {"topic", "as"})
    if (Topic{call.text(flag)}.internal())
      return Error{Code::invalid,
                   fmt::format("--{}: names that begin with `edgelog.` or `__` are for edgelog's own topics", flag)};
  if (is_dead_letter_topic(call.text("as")))
    return Error{Code::invalid,
                 "--as: the events of a topic with that name would count as dead letters; choose another"};
  const auto root = TAKE(folder_flag(call, "root", "/"));
  return backup::RestoreOptions{.file = call.words[0],
                                .root = root,
                                .data = {},
                                .node = {},
                                .remote = remote_flags(call),
                                .generation = call.text("generation"),
                                .without_history = call.has("without-history"),
                                .identity = call.text("identity")};
}

// A new topic of a deleted one's name would stand in the way of `topic undelete`, and sites would send to it.
Status check_name_is_free(Cluster& cluster, const std::string& name) {
  if (find_named(cluster.topics(), name) != nullptr)
    return Error{Code::exists,
                 fmt::format("topic {0} exists; give the copy another name with --as. If {0} is left from "
                             "a copy that was interrupted, delete it first",
                             name)};
  const auto deleted = deleted_histories(cluster, name);
  if (!deleted) return deleted.error().code == Code::timeout ? Status(deleted.error()) : Ok{};
  if (std::ranges::none_of(deleted->rows, &DeletedHistory::is_listed)) return Ok{};
  return Error{Code::exists,
               fmt::format("the bucket keeps deleted events of {0}; give the copy another name with --as, "
                           "or see `edgelog topic undelete {0}` and `edgelog topic purge {0}`",
                           name)};
}

Consequences consequences_of_copy(const std::string& topic, const std::string& name,
                                  const backup::SavedTopic::Summary& saved) {
  Consequences all;
  all.tell(fmt::format("This copies {} from the backup of {} into the new topic {}, and changes nothing else.", topic,
                       second_text(saved.at.value()), name));
  const restore::Balance balance{.topic = name, .afterwards = saved.events, .lost = saved.missing};
  for (std::string& line : restore::balance_lines({balance}, second_text)) all.tell(std::move(line));
  if (saved.missing > 0)
    all.warn(fmt::format("The copy will be INCOMPLETE: {} of {} were only in the bucket, and cannot be read from it.",
                         plural(saved.missing, "older event"), topic));
  if (saved.aborted > 0)
    all.tell(fmt::format("It leaves out {} of aborted or open transactions.", plural(saved.aborted, "record")));
  all.tell(fmt::format("It takes {} on the disks, has a retention of {}, and raises no alarm.", size_text(saved.bytes),
                       saved.retention_ms < 0 ? "unlimited" : duration_text(saved.retention_ms)));
  all.tell(
      fmt::format("Logins, sinks and lakes whose patterns match {0} will read it. Lakes erase from it what was "
                  "or will be erased from {1}.",
                  name, topic));
  return all;
}

// The copy has other offsets than the original, so a lake cannot tell which of its events it has stored.
std::string hidden_history_text(const std::string& name) {
  return fmt::format(
      "A lake keeps {0}, and will take the copy for a new topic: charts and queries will NOT show the earlier "
      "history, and the lake's table will hold the copied events twice. To get {0} back with its history, restore the "
      "whole "
      "server. To only read the events, give --as another name.",
      name);
}

// Nothing else writes to the new topic, so its ends count its events.
Status verify_copy(Cluster& cluster, const std::string& name, std::int64_t promised) {
  const auto ends = TAKE(offsets_at(cluster, name, at_end));
  std::int64_t events = 0;
  for (const std::int64_t end : ends) events += end;
  if (events == promised) return Ok{};
  return Error{Code::io,
               fmt::format("it has {}, and the plan promised {}", plural(events, "event"), count_text(promised))};
}

Status hide_erased_in_copy(Cluster& cluster, const std::string& name) {
  TRY(erasing::hide_by_stored_requests(cluster, name));
  return Ok{};
}

}  // namespace

Status restore_topic_command(Call& call) {
  const auto options = TAKE(topic_restore_options(call));
  const std::string topic = call.text("topic"), name = call.text("as");
  call.bulk = true;
  TRY(call.connect());
  Cluster& cluster = call.cluster();
  TRY(check_name_is_free(cluster, name));
  backup::SavedTopic saved(options, ByteProgress());
  TRY(saved.open(topic));
  Consequences consequences = consequences_of_copy(topic, name, saved.summary());
  if (name == topic && KeptTopics(cluster).find(name)) consequences.warn(hidden_history_text(name));
  const auto agreed = consequences.agreed(call, name);
  if (!agreed || !*agreed) return agreed ? Status(Ok{}) : agreed.error();
  if (!consequences.asks(call) && !call.has("json")) TRY(print_lines(call, consequences.lines()));

  TRY(cluster.retrying([&] { return cluster.refresh(); }));  // Reading the file may have taken hours.
  TRY(repeat_erasures_as(cluster, {.id = "backup", .topic = topic, .cause = "backup"}, name));
  TRY(create_topic(cluster, saved.new_topic(name)));
  Writer writer(cluster, name);
  writer.use_epoch(copy_epoch);
  Status copied = note_copy(cluster, topic, name);
  if (copied) copied = saved.copy_to(writer);
  if (copied) copied = verify_copy(cluster, name, saved.summary().events);
  if (copied) copied = hide_erased_in_copy(cluster, name);
  if (!copied)
    return Error{Code::io, fmt::format("topic {0} is INCOMPLETE: {1}. Run `edgelog topic delete {0}`, and then this "
                                       "command again",
                                       name, copied.error().what)};
  return call.done(fmt::format("Checked: topic {} has the {} that the plan promised.", name,
                               plural(saved.summary().events, "event")),
                   {{"events", saved.summary().events}, {"missing", saved.summary().missing}});
}

}  // namespace edgelog::ops::cli
