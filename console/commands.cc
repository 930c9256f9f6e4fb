// The part of the API that lists a device's commands with their outcomes. The console sends none.
#include "common/uplink/commands.h"
#include "common/fleet/declaration.h"
#include "console/routes.h"
#include "ops/kafka/scan.h"

namespace edgelog::ops::console {
namespace {

constexpr std::size_t listed_commands_max = 50;
constexpr std::int64_t listed_commands_ms = 8 * 86'400'000LL;  // longer than any command may wait

struct Latest {
  std::vector<Event> records;  // the newest first
  bool timed_out = false;
};

struct ListedCommand {
  std::string value;
  std::optional<fleet::CommandOutcome> outcome = {};
  std::int64_t outcome_ms = unknown;
};
// By timestamp, topic and offset, the newest first.
using ListedCommands = std::map<std::tuple<std::int64_t, std::string, std::int64_t>, ListedCommand, std::greater<>>;

Result<Latest> latest_of(Cluster& cluster, const std::string& topic, const std::string& key, Instant deadline) {
  const auto ranges = TAKE(ranges_since(cluster, topic, io::wall_now().value() - listed_commands_ms));
  Scan scan(cluster, {topic, {key, true}, true, 16 << 10}, ranges);
  Latest latest;
  while (!scan.finished() && latest.records.size() < listed_commands_max && !latest.timed_out) {
    if (auto record = scan.take())
      latest.records.push_back(std::move(*record));
    else if (io::boottime_now() > deadline)
      latest.timed_out = true;
    else
      TRY(scan.read());
  }
  return latest;
}

void add_outcome(ListedCommands& listed, const Event& record) {
  const auto outcome = fleet::read_outcome(record.value.value_or(""));
  if (!outcome) return;
  ListedCommand& row = listed[{outcome->id.sent.value(), outcome->id.topic, outcome->id.offset.value()}];
  if (!row.outcome || fleet::supersedes(*outcome, *row.outcome)) row = {outcome->command, outcome, record.time_ms};
}

void add_unanswered(ListedCommands& listed, const std::string& topic, const Event& record) {
  const auto value = fleet::command_in(record.value.value_or(""), [&](std::string_view name) {
    return std::ranges::any_of(record.headers, [&](const auto& header) { return header.first == name; });
  });
  if (value) listed.try_emplace({record.time_ms, topic, record.offset}, ListedCommand{*value});
}

// Returns whether the time was too short. A command counts as unanswered only if its outcome would have been read.
Result<bool> list_commands(Cluster& cluster, const Snapshot& snapshot, const std::string& key, ListedCommands& listed) {
  const Instant deadline = io::boottime_now() + seconds(2);
  if (!cluster.topic(uplink::outcomes_topic)) return false;
  const auto outcomes = TAKE(latest_of(cluster, std::string(uplink::outcomes_topic), key, deadline));
  for (const Event& record : outcomes.records) add_outcome(listed, record);
  if (outcomes.timed_out) return true;
  const std::int64_t known_from_ms =
      outcomes.records.size() < listed_commands_max ? INT64_MIN : outcomes.records.back().time_ms;
  bool incomplete = false;
  for (const std::string& topic : snapshot.command_topics) {
    const auto commands = latest_of(cluster, topic, key, deadline);
    incomplete = incomplete || !commands || commands->timed_out;  // The console may lack the right to this topic.
    if (!commands) continue;
    for (const Event& record : commands->records)
      if (record.time_ms > known_from_ms) add_unanswered(listed, topic, record);
  }
  return incomplete;
}

}  // namespace

Status write_commands(Document& out, Visit& visit) {
  const std::string key(visit.request.parameter("key"));
  ListedCommands listed;
  bool incomplete = false;
  visit.note_site(key);
  TRY(visit.with_commands_of(key, [&](Cluster& cluster) -> Status {
    const auto timed_out = TAKE(list_commands(cluster, visit.snapshot, key, listed));
    incomplete = timed_out;
    return Ok{};
  }));
  // The outcomes of all topics are in one, and a viewer sees only those of the topics in its scope.
  const auto is_declared = [&](const std::string& topic) { return visit.snapshot.command_topics.contains(topic); };
  std::erase_if(listed, [&](const auto& row) { return visit.is_viewer() && !is_declared(std::get<1>(row.first)); });
  while (listed.size() > listed_commands_max) listed.erase(std::prev(listed.end()));

  visit.entry.fields = "all";
  out.put("incomplete", incomplete);
  out.put_texts("topics", {visit.snapshot.command_topics.begin(), visit.snapshot.command_topics.end()});
  out.put_rows("commands", listed, [&](const auto& row) {
    const std::string& topic = std::get<1>(row.first);
    const ListedCommand& command = row.second;
    visit.topics_read.insert(is_declared(topic) ? topic : std::string(uplink::outcomes_topic));
    out.put("sent_ms", std::get<0>(row.first));
    out.put("topic", topic);
    out.put("value", command.value);
    out.put("outcome", command.outcome ? fleet::name_of(command.outcome->fate) : "");
    out.put("reason", command.outcome ? command.outcome->reason : "");
    out.put("outcome_ms", command.outcome_ms);
  });
  return Ok{};
}

}  // namespace edgelog::ops::console
