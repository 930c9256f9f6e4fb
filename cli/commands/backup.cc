// edgelog backup: arguments, progress and the last words. cli/backup does the work.
#include <fmt/core.h>

#include "cli/backup/cut.h"
#include "cli/backup/restoration.h"
#include "cli/backup/series.h"
#include "cli/commands/commands.h"
#include "cli/commands/recovery.h"
#include "cli/lake/files.h"
#include "common/config/quantity.h"
#include "common/config/table.h"
#include "common/io/files.h"
#include "common/worker/pause.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops::cli {
namespace {

std::string shortened_list(std::vector<std::string> items) {
  constexpr std::size_t items_shown_max = 20;
  const std::size_t more = items.size() - std::min(items.size(), items_shown_max);
  items.resize(items.size() - more);
  return joined(items) + (more > 0 ? fmt::format(" and {} more", more) : "");
}

// The events that the file does not hold, in sentences with a space before each.
std::string omissions_text(const backup::Cut& cut) {
  std::vector<std::string> in_bucket;
  for (const auto& [topic, events] : cut.only_in_bucket())
    in_bucket.push_back(fmt::format("{} of {}", plural(events, "event"), topic));
  std::string text;
  if (!in_bucket.empty()) text += " It does not hold what is only in the bucket: " + shortened_list(in_bucket) + ".";
  if (!cut.offline().empty())
    text += " It is INCOMPLETE, and lacks these partitions, which have no leader or are damaged: " +
            shortened_list(cut.offline()) + ". `edgelog status` says why.";
  return text;
}

struct BackupOptions {
  backup::Path root, target = {};
  bool is_series = true;  // The target is a folder.
  std::int64_t keep = 7;
  std::vector<std::string> recipients = {};
};
constexpr std::int64_t backups_kept_max = 10'000;

Status read_backup_settings(BackupOptions& options) {
  const std::string path = options.root / backup::settings_folder / "backup.toml";
  const auto document = config::Document::from_file(path);
  TRY(document);
  const config::Table table = document->root();
  options.target = table.required_text("folder");
  options.keep = table.integer("keep", options.keep, {1, backups_kept_max});
  options.recipients = table.texts("encrypt_to", {});
  TRY(document->finish());  // A misspelt `encrypt_to` must not give a plain file.
  if (options.target.is_absolute()) return Ok{};
  return Error{Code::invalid, path + ": expected a full path as `folder`"};
}

Result<BackupOptions> backup_options(const Call& call, const backup::Path& root) {
  BackupOptions options{root};
  if (call.words.empty()) {
    TRY(read_backup_settings(options));
  } else {
    options.target = call.words[0];
    std::error_code ignored;
    options.is_series =
        call.has("keep") || call.words[0].ends_with('/') || std::filesystem::is_directory(options.target, ignored);
  }
  if (options.target.empty()) return Error{Code::invalid, "expected a file or a folder, got an empty word"};
  TRY(call.number("keep", options.keep, {1, backups_kept_max}));
  if (call.has("encrypt-to")) options.recipients = call.texts("encrypt-to");
  return options;
}

// Nobody watches a series grow, so it leaves the log room to double.
backup::RoomNeeded room_needed(const BackupOptions& options, std::int64_t log_bytes) {
  const backup::Path folder = options.is_series ? options.target : options.target.parent_path() / ".";
  if (!backup::are_on_one_disk(folder, backup::data_directory(options.root))) return {log_bytes, 0};
  return {log_bytes, options.is_series ? std::max<std::int64_t>(log_bytes, 1 << 30) : (128 << 20) + log_bytes / 10};
}

std::string contents_text(const BackupOptions& options, const std::vector<std::string>& folders) {
  std::string text = "This machine has no settings, CAs or register, so the file has none: back up on a server.";
  if (!folders.empty())
    text = "It has " + joined(folders) +
           (options.recipients.empty() ? ", with keys and passwords: keep it secret." : ", and is encrypted.");
  const auto lakes = read_lake_settings(options.root / backup::settings_folder / "connect.toml");
  if (lakes && !lakes->empty())
    text += " It does not have the lake: back that up with `edgelog lake copy DESTINATION`.";
  return text;
}

Status write_backup(Call& call, const BackupOptions& options, backup::ArchiveWriter& archive, backup::Cut& cut,
                    Backups& outcome) {
  const auto heading = cut.take();
  TRY(heading);
  const bool is_complete = cut.offline().empty(), joins_series = options.is_series && is_complete;
  backup::Series series(options.target, heading->cluster_id, heading->at);
  const backup::RoomNeeded room = room_needed(options, cut.bytes());
  if (joins_series) TRY(series.make_room(room));
  archive.leave_free(room.by_log);
  TRY(archive.add(*heading));
  const auto folders = backup::add_server_files(options.root, archive);
  TRY(folders);
  ByteProgress progress;
  const std::int64_t total = archive.bytes() + cut.bytes();
  TRY(cut.copy(archive, [&](const std::string& name) { progress("Copying " + name, archive.bytes(), total); }));
  if (joins_series) archive.rename_to(series.next_name(!options.recipients.empty()));
  if (!is_complete) {
    call.exit_code = 1;
    outcome.failure = "it lacks partitions that have no leader or are damaged (" + shortened_list(cut.offline()) + ")";
    // The earlier backup may be all that is left of those partitions.
    if (options.is_series)
      archive.rename_to(series.incomplete_name());
    else if (io::file_exists(archive.path()))
      archive.rename_to(archive.path() + ".incomplete");
  }
  TRY(archive.finish());
  if (is_complete) outcome.newest_ms = heading->at.value();
  outcome.bytes = archive.bytes();
  if (joins_series) TRY(series.keep(options.keep, archive.path()));
  const auto partitions = static_cast<std::int64_t>(cut.partitions());
  return call.done(fmt::format("{}: {}, {} as of {}. {}{}{}", archive.path(), size_text(archive.bytes()),
                               plural(partitions, "partition"), local_time_text(heading->at.value()),
                               contents_text(options, *folders), omissions_text(cut),
                               series.deleted().empty() ? "" : " Deleted " + shortened_list(series.deleted()) + "."),
                   {{"bytes", archive.bytes()},
                    {"partitions", partitions},
                    {"time_ms", heading->at.value()},
                    {"offline_partitions", std::ssize(cut.offline())}});
}

// A mistake on this machine is named even while the log is down.
Status attempt_backup(Call& call, const backup::Path& root, const Status& connected, Backups& outcome) {
  const auto options = backup_options(call, root);
  TRY(options);
  if (call.words.empty()) call.words.push_back(options->target);
  backup::ArchiveWriter archive(options->is_series ? options->target / "edgelog-backup" : options->target);
  TRY(archive.begin(options->recipients));
  TRY(connected);
  backup::Cut cut(call.cluster());
  Status written = write_backup(call, *options, archive, cut, outcome);
  cut.finish();
  return written;
}

Status record_backup(Call& call, const Backups& outcome) {
  TRY(ensure_table(call.cluster(), std::string(fleet::sites_topic)));
  TableWriter table(call.cluster(), std::string(fleet::sites_topic));
  const auto put = [&](std::string_view key) { table.put(std::string(key), outcome.encode(key)); };
  if (outcome.newest_ms >= 0) put(Backups::newest_key);
  if (call.has("every")) put(Backups::period_key);
  if (outcome.failure.empty())
    table.put(std::string(Backups::failure_key), std::nullopt);
  else
    put(Backups::failure_key);
  return table.flush();
}

// A rehearsal may have the real server's folder mounted, and would replace its backups one by one.
Status check_nightly(const backup::Path& settings) {
  if (!io::file_exists(settings / "backup.toml"))
    return Error{Code::invalid,
                 "backup expects a FILE or a FOLDER, since there is no " + (settings / "backup.toml").string()};
  if (!io::file_exists(settings / worker::pause_file)) return Ok{};
  return Error{Code::locked, "nightly backups are paused after a restore, until `sudo edgelog restore --take-over`"};
}

}  // namespace

Status backup_command(Call& call) {
  const auto root = folder_flag(call, "root", "/");
  TRY(root);
  if (!io::file_exists(*root)) return Error{Code::invalid, "--root: there is no folder " + root->string()};
  if (call.words.empty()) TRY(check_nightly(*root / backup::settings_folder));
  const auto period = config::parse_duration(call.text("every", "1d"));
  if (!period) return Error{Code::invalid, "--every: " + period.error().what};
  Backups outcome{.period_ms = to_millis(*period)};
  const Status connected = call.await_cluster();
  Status written = attempt_backup(call, *root, connected, outcome);
  // Apache Kafka can never be backed up this way, so nothing could end that alert.
  if (!connected || (!written && written.error().code == Code::unsupported)) return written;
  if (!written) outcome.failure = written.error().what;
  outcome.failed_ms = io::wall_now().value();
  if (const Status recorded = record_backup(call, outcome); !recorded && written)
    tell("`edgelog status` will not know of this backup: " + recorded.error().what);
  return written;
}

}  // namespace edgelog::ops::cli
