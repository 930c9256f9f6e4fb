#include "cli/commands/backup_record.h"

#include "cli/fleet/site_log.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops::cli {
namespace {

Result<Backups> recorded_backups(Cluster& cluster) {
  Backups recorded;
  if (!cluster.topic(fleet::sites_topic)) return recorded;
  TRY(TopicFollower(cluster, fleet::sites_topic).read_on([&](const EventView& record) {
    recorded.add(record.key(), record.value());
    return true;
  }));
  return recorded;
}

}  // namespace

Status record_backup(Cluster& cluster, BackupOutcome outcome) {
  Backups& backups = outcome.backups;
  if (outcome.schedule == BackupOutcome::Schedule::unknown && backups.newest_ms >= 0) {
    const auto earlier = recorded_backups(cluster);
    TRY(earlier);
    backups.unscheduled_since_ms = earlier->unscheduled_since_after(backups.newest_ms);
  }
  backups.beside_log = outcome.beside_log.value_or("");
  TRY(ensure_table(cluster, std::string(fleet::sites_topic)));
  TableWriter table(cluster, std::string(fleet::sites_topic));
  const auto put = [&](std::string_view key) { table.put(std::string(key), backups.encode(key)); };
  if (backups.newest_ms >= 0) put(Backups::newest_key);
  if (outcome.schedule == BackupOutcome::Schedule::stated) put(Backups::period_key);
  if (outcome.beside_log) put(Backups::beside_log_key);
  if (backups.failure.empty())
    table.put(std::string(Backups::failure_key), std::nullopt);
  else
    put(Backups::failure_key);
  return table.flush();
}

}  // namespace edgelog::ops::cli
