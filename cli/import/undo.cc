#include "cli/import/undo.h"

#include <fmt/format.h>

#include "cli/import/preview.h"
#include "cli/import/undo_rights.h"
#include "common/sasl/scram.h"
#include "common/text/history.h"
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
  return fmt::format("  The sink {} keeps the rows that it has copied; delete them in its table.", name);
}

// It has the import's id, so that a repeated command finds it again.
lake::Request request_for(const ImportRecord& record, const cli::ErasureTopic& earlier) {
  lake::Request request{record.id, record.topic, text::hex(sasl::random_bytes(16)), {}};
  for (const auto& [id, other] : earlier.requests())
    if (other.topic == record.topic) request.salt = other.salt;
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
        fmt::format("The import {} is already undone. This only checks that no lake still has its rows.", record.id)};
  std::vector<Group> groups;
  TRY(read_all_groups(cluster, groups));
  std::vector<std::string> lines{
      fmt::format("The import {} has {} of {} in {}, from {}.", record.id,
                  record.events < 0 ? "some events" : plural(record.events, "event"), record.site, record.topic,
                  period_text(record.period(), record.zone)),
      "  The console, `edgelog query` and `edgelog consume` will skip them, from version 0.8 on.",
      fmt::format("  Backups keep them. Until retention deletes them, sinks and other Kafka clients still receive "
                  "them, with the header {}={}.",
                  text::import_header, record.id)};
  for (const Group& group : groups)
    if (std::string line = copy_sentence(group, record.topic); !line.empty()) lines.push_back(std::move(line));
  for (const auto& [id, other] : all.records)
    if (!other.undone && share_a_period(record, other))
      lines.push_back(
          fmt::format("  The import {} overlaps it. If that one skipped rows, undo and repeat it to get them.", id));
  const auto logins = plan_undone_rights(cluster);
  TRY(logins);
  if (!logins->empty())
    lines.push_back(
        fmt::format("  Logins that read events get the right to read {}, where they learn of it: {}, such as {}.",
                    undone_topic, plural(std::ssize(*logins), "login"), logins->begin()->first));
  return lines;
}

Status hide_import(Cluster& cluster, ImportRecord record) {
  TRY(grant_undone_rights(cluster));
  const Period period = record.period();
  TRY(mark_undone(cluster, record.producer(), {record.topic, period.first_ms, period.last_ms + 1}));
  record.undone = true;
  return write_record(cluster, record);
}

Status erase_from_lakes(Cluster& cluster, const std::vector<ImportRecord>& records, Duration timeout) {
  cli::Lakes lakes(cluster);
  TRY(lakes.find(std::min<Duration>(timeout, seconds(10))));
  std::vector<cli::Lakes::Awaited> awaited;
  for (const ImportRecord& record : records) {
    lake::Request request = request_for(record, lakes.topic());
    TRY(cli::mark_events(cluster, request));
    if (!lakes.topic().requests().contains(request.id)) TRY(lakes.topic().send({request}));
    for (const std::string& name : lakes.with_table(record.topic)) awaited.push_back({request.id, record.topic, name});
  }
  if (const Status erased = lakes.await(awaited, timeout); !erased)
    return Error{erased.error().code, erased.error().what + ". A lake before version 0.8 obeys once it is upgraded"};
  return lakes.check_complete();
}

}  // namespace edgelog::ops::importing
