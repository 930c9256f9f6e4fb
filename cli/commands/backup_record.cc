#include "cli/commands/backup_record.h"

#include <unistd.h>

#include <array>

#include "cli/fleet/site_log.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops::cli {
namespace {

Result<Backups> recorded_backups(Cluster& cluster) {
  Backups recorded;
  if (!cluster.topic(fleet::sites_topic)) return recorded;
  TRY(Follower(cluster, std::string(fleet::sites_topic)).read_on([&](const EventView& record) {
    recorded.add(record.key(), record.value());
    return true;
  }));
  return recorded;
}

// Each server of a cluster makes its own backups, so a failure begins with the server's name.
std::string server_prefix(const Cluster& cluster) {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  return cluster.brokers().size() > 1 ? std::string("on the server ") + host.data() + ", " : "";
}

// The success of one server must not hide the failure of another. One that no longer tries may have been removed.
Result<bool> has_other_server_failed(Cluster& cluster, std::int64_t now_ms) {
  constexpr std::int64_t next_attempt_ms = std::int64_t{36} * 3'600'000;
  if (cluster.brokers().size() <= 1) return false;
  const auto recorded = TAKE(recorded_backups(cluster));
  return recorded.failure.starts_with("on the server ") && !recorded.failure.starts_with(server_prefix(cluster)) &&
         now_ms - recorded.failed_ms < next_attempt_ms;
}

}  // namespace

Status record_backup(Cluster& cluster, BackupOutcome outcome) {
  Backups& backups = outcome.backups;
  if (outcome.schedule == BackupOutcome::Schedule::unknown && backups.newest_ms >= 0) {
    const auto earlier = TAKE(recorded_backups(cluster));
    backups.unscheduled_since_ms = earlier.unscheduled_since_after(backups.newest_ms);
  }
  backups.beside_log = outcome.beside_log.value_or("");
  if (!backups.failure.empty()) backups.failure.insert(0, server_prefix(cluster));
  const auto keeps_failure = TAKE(has_other_server_failed(cluster, backups.failed_ms));
  TRY(ensure_table(cluster, std::string(fleet::sites_topic)));
  TableWriter table(cluster, std::string(fleet::sites_topic));
  const auto put = [&](std::string_view key) { table.put(std::string(key), backups.encode(key)); };
  if (backups.newest_ms >= 0) put(Backups::newest_key);
  if (outcome.schedule == BackupOutcome::Schedule::stated) put(Backups::period_key);
  if (outcome.beside_log) put(Backups::beside_log_key);
  if (!backups.failure.empty())
    put(Backups::failure_key);
  else if (!keeps_failure)
    table.put(std::string(Backups::failure_key), std::nullopt);
  return table.flush();
}

}  // namespace edgelog::ops::cli
