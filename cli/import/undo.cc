#include "cli/import/undo.h"

#include <fmt/format.h>

#include "cli/import/preview.h"
#include "cli/import/undo_rights.h"
#include "common/sasl/scram.h"
#include "common/text/base64.h"
#include "common/text/history.h"
#include "common/text/replayed.h"
#include "common/text/strings.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/undone.h"
#include "ops/model/format.h"

namespace edgelog::ops::importing {
namespace {

// Empty for a group that has no copy.
std::string copy_sentence(const Group& group, const std::string& topic) {
  std::string_view name = group.name;
  const bool has_read =
      std::ranges::count(group.positions, topic, &Position::topic) > 0 || std::ranges::count(group.topics, topic) > 0;
  if (!has_read || name.starts_with(cli::query_group_prefix) || group.internal()) return "";
  if (!name.starts_with(lake::group_prefix)) return fmt::format("  The consumer group {} may keep a copy.", name);
  name.remove_prefix(lake::group_prefix.size());
  if (name.ends_with(lake::group_suffix))
    return fmt::format("  The lake {} loses their rows.", name.substr(0, name.size() - lake::group_suffix.size()));
  return fmt::format("  The sink {} keeps their rows only in a table that it has not created.", name);
}

// Its id follows from the import's, so that a repeated command finds it again. It must be hexadecimal.
lake::Request request_for(const ImportRecord& record, const std::string& topic, const cli::ErasureTopic& earlier) {
  const bool has_own_id = topic == record.topic && !text::is_replay_import(record.id);
  const std::string id = has_own_id ? record.id : fmt::format("{:016x}", fnv1a(topic, fnv1a(record.id)));
  lake::Request request{id, topic, text::hex(sasl::random_bytes(16)), {}};
  for (const auto& [other_id, other] : earlier.requests())
    if (other.topic == topic) request.salt = other.salt;
  request.version = lake::undo_version;
  request.made = io::wall_now();
  request.conditions.push_back(
      {fmt::format("kafka_headers.{}", text::import_header), lake::digests_of(request.salt, record.id)});
  return request;
}

}  // namespace

Result<std::vector<std::string>> describe_undo(Cluster& cluster, const ImportRecord& record, const Imports& all) {
  if (record.undone)
    return std::vector{
        fmt::format("The import {} is already undone. This only checks where copies remain.", record.id)};
  std::vector<Group> groups;
  TRY(read_all_groups(cluster, groups));
  std::vector<std::string> lines{
      fmt::format("The import {} has {} of {} in {}, from {}.", record.id,
                  record.events < 0 ? "some events" : plural(record.events, "event"), record.site, record.topic,
                  period_text(record.period(), record.zone)),
      "  The console, `edgelog query` and `edgelog consume` will skip them, and queries will take them out.",
      fmt::format("  Backups keep them. Until retention deletes them, Kafka clients still receive "
                  "them, with the header {}={}.",
                  text::import_header, record.id)};
  for (const Group& group : groups)
    if (std::string line = copy_sentence(group, record.topic); !line.empty()) lines.push_back(std::move(line));
  for (const auto& [id, other] : all.records)
    if (!other.undone && share_a_period(record, other))
      lines.push_back(
          fmt::format("  The import {} overlaps it. If that one skipped rows, undo and repeat it to get them.", id));
  const auto logins = TAKE(plan_undone_rights(cluster));
  if (!logins.empty())
    lines.push_back(
        fmt::format("  Logins that read events get the right to read {}, where they learn of it: {}, such as {}.",
                    undone_topic, plural(std::ssize(logins), "login"), logins.begin()->first));
  return lines;
}

Status hide_import(Cluster& cluster, ImportRecord record) {
  TRY(grant_undone_rights(cluster));
  const Period period = record.period();
  TRY(mark_undone(cluster, record.producer(), {record.topic, period.first_ms, period.last_ms + 1}));
  record.undone = true;
  return write_record(cluster, record);
}

Result<lake::Request> store_undo_request(Cluster& cluster, cli::ErasureTopic& stored, const ImportRecord& record,
                                         const std::string& topic) {
  lake::Request request = request_for(record, topic, stored);
  if (const auto earlier = stored.requests().find(request.id); earlier != stored.requests().end())
    return earlier->second;
  TRY(cli::mark_events(cluster, request));
  TRY(stored.send({request}));
  TRY(stored.catch_up());
  return request;
}

std::map<std::string, std::map<PartitionIndex, std::int64_t>> starts_of(Cluster& cluster,
                                                                        const std::vector<ImportRecord>& records) {
  std::map<std::string, std::map<PartitionIndex, std::int64_t>> starts;
  for (const ImportRecord& record : records) {
    std::int64_t& start = starts[record.topic].try_emplace(record.partition, record.offset).first->second;
    start = std::min(start, record.offset);
  }
  for (const ImportRecord& record : records)
    if (const auto topic = cluster.topic(record.topic); !topic || text::base64url(topic->id) != record.topic_id)
      starts.erase(record.topic);
  return starts;
}

}  // namespace edgelog::ops::importing
