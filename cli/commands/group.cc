// edgelog group.
#include <fmt/core.h>

#include <algorithm>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/group_owner.h"
#include "ops/kafka/topics.h"
#include "ops/model/group_lag.h"

namespace edgelog::ops::cli {
namespace {

std::string group_state_text(const Group& group) {
  return group.state == "empty" ? "No consumers" : label(group.state);
}

std::string protocol_text(const Group& group) {
  const auto classic = std::ranges::count(group.members, true, &Member::classic);
  if (classic == 0)
    return fmt::format("Its members use group.protocol=consumer, with the assignor {}.", group.assignor);
  return fmt::format("Members by group.protocol: {} consumer, {} classic. The assignor {} serves all of them.",
                     std::ssize(group.members) - classic, classic, group.assignor);
}

Status require_stopped(const Group& group) {
  if (group.members.empty()) return Ok{};
  return Error{Code::locked, fmt::format("group {} has {}, such as {} on {}; stop its consumers first", group.name,
                                         plural(std::ssize(group.members), "member"), group.members[0].client,
                                         group.members[0].host)};
}

// The lag of an offline partition is missing from its groups' totals.
void report_offline(Call& call, const std::vector<Topic>& topics) {
  for (const Topic& topic : topics) {
    if (topic.groups.empty() || topic.sum(&Partition::offline) == 0) continue;
    tell(fmt::format("edgelog: the lag is incomplete: topic {} has partitions offline", topic.name));
    call.exit_code = 1;
  }
}

// A group keeps its offsets in a topic that can still be undeleted.
std::vector<std::string> existing_topics(const Cluster& cluster, const Group& group) {
  std::vector<std::string> existing;
  for (const std::string& name : group.topics) {
    const auto topic = cluster.topic(name);
    if (topic || topic.error().code != Code::not_found)
      existing.push_back(name);
    else
      tell(printable(fmt::format("edgelog: topic {} is deleted, so the group's offsets in it stay as they are", name)));
  }
  return existing;
}

struct Seek {
  std::vector<Position> positions;
  std::int64_t skipped = 0, repeated = 0;
};

// A partition without a committed offset counts as unread.
Status plan_seek(Cluster& cluster, const Group& group, const std::string& topic, std::int64_t to_ms, Seek& seek) {
  const auto targets = TAKE(offsets_at(cluster, topic, to_ms));
  auto present = TAKE(offsets_at(cluster, topic, at_start));
  present.resize(targets.size());
  for (const Position& position : group.positions)
    if (const auto at = static_cast<std::size_t>(position.partition.value());
        position.topic == topic && at < present.size())
      present[at] = std::max(present[at], position.committed);
  for (std::size_t i = 0; i < targets.size(); ++i) {
    const std::int64_t ahead = targets[i] - present[i];
    (ahead > 0 ? seek.skipped : seek.repeated) += std::abs(ahead);
    seek.positions.push_back({topic, PartitionIndex{static_cast<std::int32_t>(i)}, targets[i]});
  }
  return Ok{};
}

}  // namespace

Status group_list(Call& call) {
  const auto snapshot = TAKE(call.survey({.groups = true}));
  report_offline(call, snapshot.topics);
  const auto cells = [](const Group& g) -> Cells {
    return {g.name,
            group_state_text(g),
            count_text(std::ssize(g.members)),
            (g.lag < 0 ? "" : lag_qualifier(g)) + count_text(g.lag),
            duration_text(g.lag_ms),
            joined(g.topics)};
  };
  return call.print_list(snapshot.groups, "-time_lag", {"GROUP", "STATE", "MEMBERS", "LAG", "TIME LAG", "TOPICS"},
                         cells);
}

Status group_describe(Call& call) {
  TRY(call.connect());
  const auto found = TAKE(read_group(call.cluster(), call.words[0]));
  std::vector<Group> groups{found};
  std::vector<Topic> topics = call.cluster().topics();
  add_offsets(call.cluster(), topics);
  const Instant deadline = io::boottime_now() + call.cluster().options().timeout;
  if (const Status timed = LagMeter(call.cluster()).measure(groups, topics, io::wall_now().value(), deadline); !timed)
    call.tell_incomplete("lag in time: " + timed.error().what);
  report_offline(call, topics);
  const Group& group = groups[0];
  if (call.has("json")) return print_json([&](Document& out) { describe_fully(out, group); });

  print_line(printable(fmt::format("{}: {}; lag {}{}, {}", group.name, group_state_text(group),
                                   group.lag < 0 ? "" : lag_qualifier(group), plural(group.lag, "event"),
                                   duration_text(group.lag_ms))));
  if (group.expired > 0) print_line(fmt::format("Retention deleted {}.", plural(group.expired, "unread event")));
  if (group.type == "consumer") print_line(printable(protocol_text(group)));
  std::map<std::string, std::string> members;
  for (const Member& member : group.members)
    members[member.id] =
        member.client + " on " + member.host + (group.type == "consumer" && member.classic ? " (classic)" : "");
  const auto reader_of = [&](const Position& position) {
    if (position.next_member.empty()) return members[position.member];
    return fmt::format("{}, moving to {}", position.member.empty() ? "none" : members[position.member],
                       members[position.next_member]);
  };
  std::vector<Cells> table{{"TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "TIME LAG", "MEMBER"}};
  for (const Position& p : group.positions)
    table.push_back({p.topic, count_text(p.partition.value()), count_text(p.committed), count_text(p.end),
                     count_text(p.lag), duration_text(p.lag_ms), reader_of(p)});
  print_table(std::move(table));
  return Ok{};
}

Status group_seek(Call& call) {
  const std::string& name = call.words[0];
  if (!call.has("to")) return Error{Code::invalid, "expected --to: an age such as 2h, a time, start or end"};
  std::int64_t to_ms = 0;
  TRY(call.time("to", to_ms));
  TRY(call.connect());
  auto group = read_group(call.cluster(), name);
  const bool is_new = !group && group.error().code == Code::not_found && call.has("topic");
  if (is_new) group = Group{name};
  if (!group) return group.error();
  group->topics = call.has("topic") ? std::vector{call.text("topic")} : existing_topics(call.cluster(), *group);
  if (group->topics.empty())
    return Error{Code::invalid, fmt::format("group {} has no offsets: expected --topic", name)};

  Seek seek;
  for (const std::string& topic : group->topics) TRY(plan_seek(call.cluster(), *group, topic, to_ms, seek));
  TRY(check_seek_is_obeyed(call.cluster(), name, seek.positions));
  const auto effect = [&](std::string_view verb) {
    return fmt::format("{} {} {} skip {} and repeat {} in {} of {}.", is_new ? "New group" : "Group", name, verb,
                       plural(seek.skipped, "event"), count_text(seek.repeated),
                       plural(std::ssize(seek.positions), "partition"), joined(group->topics));
  };
  if (!call.has("dry-run")) {
    TRY(require_stopped(*group));
    TRY(call.confirmed(effect("would")));
    TRY(commit_positions(call.cluster(), name, seek.positions));
  }
  return call.done(effect(call.has("dry-run") ? "would" : "will"),
                   {{"skipped", seek.skipped}, {"repeated", seek.repeated}});
}

Status group_delete(Call& call) {
  TRY(call.connect());
  const auto group = TAKE(read_group(call.cluster(), call.words[0]));
  TRY(require_stopped(group));
  const auto kept = TAKE(position_outlives_group(call.cluster(), group.name));
  TRY(call.confirmed(fmt::format("This deletes group {} and its offsets in {}.{}", group.name,
                                 plural(std::ssize(group.positions), "partition"), kept)));
  TRY(delete_group(call.cluster(), group.name));
  return call.done("Deleted group " + group.name + (kept.empty() ? "" : "." + kept));
}

}  // namespace edgelog::ops::cli
