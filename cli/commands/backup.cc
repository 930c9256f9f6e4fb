// edgelog backup: arguments, progress and the last words. cli/backup does the work.
#include <fcntl.h>
#include <fmt/core.h>
#include <sys/file.h>

#include "cli/backup/cut.h"
#include "cli/backup/destination.h"
#include "cli/backup/disks.h"
#include "cli/backup/erasure_records.h"
#include "cli/backup/lake_backup.h"
#include "cli/backup/restoration.h"
#include "cli/backup/revocations.h"
#include "cli/commands/backup_record.h"
#include "cli/commands/commands.h"
#include "cli/commands/recovery.h"
#include "cli/commands/revoked.h"
#include "common/config/quantity.h"
#include "common/io/files.h"
#include "ops/kafka/brokers.h"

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

Result<backup::Destination> backup_destination(const Call& call, const backup::Path& root) {
  backup::Request request{.recipients = call.texts("encrypt-to")};
  if (!call.words.empty()) request.target = call.words[0];
  if (call.has("keep")) TRY(call.number("keep", request.keep.emplace(), {1, backup::backups_kept_max}));
  auto destination = backup::find_destination(root, request);
  if (destination && request.keep && *request.keep < destination->kept.days)
    tell(fmt::format("This folder keeps {}, as backup.toml says.", plural(destination->kept.days, "day")));
  return destination;
}

std::string contents_text(const backup::Destination& destination, const std::vector<std::string>& folders) {
  if (folders.empty())
    return "This machine has no settings, CAs or register, so the file has none: back up on a server.";
  return "It has " + joined(folders) +
         (destination.recipients.empty() ? ", with keys and passwords: keep it secret." : ", and is encrypted.");
}

// One backup, from the moment at which the brokers have fixed its cut.
class BackupRun {
 public:
  BackupRun(const backup::Path& root, const backup::Destination& to, backup::Cut& cut, const backup::Heading& heading)
      : root_(root),
        to_(to),
        cut_(cut),
        heading_(heading),
        series_(to.folder(), heading.cluster_id, heading.at),
        log_(backup::data_directory(root)),
        is_beside_log_(backup::are_on_one_disk(to.folder(), log_)) {}

  Status run(Call& call, backup::ArchiveWriter& archive, BackupOutcome& outcome) {
    const bool has_older_files = joins_series() && !series_.last_good().empty();
    const Status written = write_file(archive);
    cut_.finish();
    note_file_beside_log(outcome);
    if (!written) return Error{written.error().code, written.error().what + deletions_text(". Deleted ")};
    if (is_complete()) outcome.backups.newest_ms = heading_.at.value();
    const std::int64_t bytes = outcome.backups.bytes = backup::size_of(archive.path());
    save_erasures(call.cluster());
    if (has_older_files) save_revocations(call.cluster());
    copy_lakes(bytes);
    if (!series_.deleted().empty()) text_ += deletions_text(" Deleted ") + ".";
    if (!failures_.empty()) call.exit_code = 1;
    failures_.insert(failures_.end(), shortages_.begin(), shortages_.end());
    outcome.backups.failure = shortened_list(failures_);
    const auto partitions = static_cast<std::int64_t>(cut_.partitions());
    return call.done(fmt::format("{}: {}, {} as of {}. {}", archive.path(), size_text(bytes),
                                 plural(partitions, "partition"), local_time_text(heading_.at.value()), text_),
                     {{"bytes", bytes},
                      {"partitions", partitions},
                      {"time_ms", heading_.at.value()},
                      {"offline_partitions", std::ssize(cut_.offline())}});
  }

 private:
  bool is_complete() const { return cut_.offline().empty(); }
  bool joins_series() const { return to_.is_series() && is_complete(); }
  std::int64_t free_bytes_min() const { return is_beside_log_ ? (128 << 20) + cut_.bytes() / 10 : 0; }
  std::string deletions_text(const std::string& lead) const {
    return series_.deleted().empty() ? "" : lead + shortened_list(series_.deleted());
  }

  // Older files stay only while the log has room to double, which is also room for the next backup.
  Status give_way() {
    if (!is_beside_log_ || !to_.is_series()) return Ok{};
    return series_.give_way(log_, cut_.bytes() + std::max(free_bytes_min(), backup::margin_of_disk(log_)));
  }

  Status make_room(std::int64_t bytes) {
    const bool shares_files = backup::are_on_one_file_system(to_.folder(), log_);
    if (is_beside_log_) TRY(backup::check_room_for(shares_files ? to_.folder() : log_, {bytes, free_bytes_min()}));
    // Beside the log, only a quota of the folder can be in the way now.
    return joins_series() ? series_.make_room({bytes, 0}) : backup::check_room_for(to_.folder(), {bytes, 0});
  }

  Status write_file(backup::ArchiveWriter& archive) {
    TRY(give_way());
    // The last file is the best guess of the compressed size.
    if (joins_series() && !is_beside_log_) TRY(make_room(std::min(cut_.bytes(), backup::size_of(series_.last_good()))));
    archive.before_writing(std::bind_front(&BackupRun::make_room, this));
    TRY(archive.add(heading_));
    const auto folders =
        TAKE(backup::visit_server_files(root_, [&](const backup::ServerFile& file) { return archive.add(file); }));
    TRY(cut_.copy(archive,
                  [&](const std::string& name) { progress_("Copying " + name, archive.log_bytes(), cut_.bytes()); }));
    choose_name(archive);
    TRY(archive.finish());
    if (joins_series()) TRY(series_.keep(to_.kept, archive.path()));
    TRY(give_way());
    text_ = contents_text(to_, folders) + omissions_text(cut_);
    return Ok{};
  }

  void choose_name(backup::ArchiveWriter& archive) {
    if (joins_series()) archive.rename_to(series_.next_name(!to_.recipients.empty()));
    if (is_complete()) return;
    failures_.push_back("it lacks partitions that have no leader or are damaged (" + shortened_list(cut_.offline()) +
                        ")");
    // The earlier backup may be all that is left of those partitions.
    if (to_.is_series())
      archive.rename_to(series_.incomplete_name());
    else if (io::file_exists(archive.path()))
      archive.rename_to(archive.path() + ".incomplete");
  }

  void note_file_beside_log(BackupOutcome& outcome) const {
    if (to_.kind == backup::Destination::Kind::nightly_series) outcome.beside_log = "";
    const backup::Path file = is_beside_log_ && to_.is_series() ? series_.last_good() : "";
    if (!file.empty()) outcome.beside_log = fmt::format("{} ({})", file.string(), size_text(backup::size_of(file)));
  }

  // The older files of the series need them.
  void save_erasures(Cluster& cluster) {
    if (!joins_series() || backup::is_paused(root_)) return;
    const Status saved = backup::save_erasure_records(cluster, to_);
    if (saved) return;
    failures_.push_back("the log is saved, but not the erasures for older backups: " + saved.error().what);
    text_ += " A restore of an older backup may undo erasures: " + saved.error().what + ".";
  }

  void save_revocations(Cluster& cluster) {
    if (backup::is_paused(root_)) return;
    const Status saved = backup::save_revocations(cluster, root_, to_);
    if (saved) return;
    failures_.push_back("the log is saved, but not the revocations for older backups: " + saved.error().what);
    text_ += " A recovery from an older backup may let removed users and sites in: " + saved.error().what + ".";
  }

  void copy_lakes(std::int64_t file_bytes) {
    const auto lakes = backup::present_lakes(root_);
    if (!lakes) return fail_lake(lakes.error().what);
    for (const backup::LocalLake& local : *lakes) {
      if (!to_.is_series())
        text_ += fmt::format(
            " It does not have the lake {}, which needs a backup into a folder, or `edgelog lake copy`.", local.name);
      else if (backup::is_paused(root_))
        text_ += fmt::format(" It does not have the lake {}, which waits for the take-over.", local.name);
      else if (to_.lake_recipients.empty() && !to_.recipients.empty())
        text_ += fmt::format(
            " It does not have the lake {}, whose copy in this folder is encrypted only by encrypt_to in backup.toml.",
            local.name);
      else
        copy_lake(local, file_bytes);
    }
  }

  // On a disk that the copy shares, the log can still double, and the lake does not pause. A paused lake goes on only
  // with a tenth more than its `keep_free`.
  std::int64_t room_kept_beside(const backup::LocalLake& local) const {
    const bool has_limit = local.keep_free > 0 && backup::are_on_one_disk(to_.folder(), local.folder);
    const std::int64_t margin =
        has_limit ? local.keep_free + local.keep_free / 10 : backup::margin_of_disk(to_.folder());
    return cut_.bytes() + std::max(free_bytes_min(), margin);
  }

  void copy_lake(const backup::LocalLake& local, std::int64_t file_bytes) {
    const backup::Path copy = local.copy_in(to_.folder(), heading_.cluster_id);
    if (!io::file_exists(local.folder) && !io::file_exists(copy)) return;  // Its worker has never run.
    // Two runs would delete each other's new files.
    const io::OwnedDescriptor lock(::open((root_ / backup::settings_folder).c_str(), O_RDONLY | O_CLOEXEC));
    if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
      return fail_lake("another backup is copying it");
    const bool shares_disk = is_beside_log_ || backup::are_on_one_disk(to_.folder(), local.folder);
    const std::int64_t kept = shares_disk ? room_kept_beside(local) : 2 * file_bytes;  // for the log's next backup
    const auto make_room = [&](std::int64_t bytes) {
      return shares_disk && joins_series() ? series_.make_room({bytes, kept})
                                           : backup::check_room_for(to_.folder(), {bytes, kept});
    };
    const auto saved = backup::back_up_lake(local, {copy, to_.lake_recipients, make_room, progress_});
    if (!saved) return fail_lake(saved.error().what, shares_disk && saved.error().code == Code::full);
    text_ += fmt::format(" {} has {} of the lake; {} added {}.", copy.filename().string(),
                         plural(saved->tables, "table"), plural(saved->files, "new file"), size_text(saved->bytes));
    if (!saved->refusals.empty()) fail_lake(shortened_list(saved->refusals));
    if (!saved->too_large.empty()) fail_lake(shortened_list(saved->too_large), shares_disk);
  }

  void fail_lake(const std::string& why, bool has_given_way = false) {
    (has_given_way ? shortages_ : failures_).push_back("the log is saved, but not the whole lake: " + why);
    text_ += " The lake's copy is NOT up to date: " + why + ".";
  }

  const backup::Path& root_;
  const backup::Destination& to_;
  backup::Cut& cut_;
  const backup::Heading& heading_;
  backup::Series series_;
  const backup::Path log_;
  const bool is_beside_log_;
  ByteProgress progress_;
  std::string text_;                   // the last words
  std::vector<std::string> failures_;  // of a run that has written its file
  // The lake's copy has left its room to the log and the lake. That raises the alert, but the exit code stays 0.
  std::vector<std::string> shortages_;
};

// It writes nothing, so it works on a disk without a free byte. Until a restore has been taken over, the operator may
// still want an older file.
Result<std::vector<std::string>> make_room_for_log(const backup::Path& root, const backup::Destination& to,
                                                   const Cluster& cluster) {
  const backup::Path data = backup::data_directory(root);
  backup::Series series(to.folder(), cluster.id(), io::wall_now());
  if (to.is_series() && backup::are_on_one_disk(to.folder(), data) && !backup::is_paused(root) &&
      !backup::has_staging(data))
    TRY(series.give_way(data, backup::margin_of_disk(data)));
  return series.deleted();
}

std::string room_text(const std::vector<std::string>& deleted) {
  return deleted.empty() ? "No backup had to go."
                         : "Deleted " + shortened_list(deleted) + ", to make room for the log.";
}

Status only_make_room(Call& call, const backup::Path& root, const Result<backup::Destination>& to) {
  TRY(to);
  TRY(call.await_cluster());
  const auto deleted = TAKE(make_room_for_log(root, *to, call.cluster()));
  if (to->kind == backup::Destination::Kind::nightly_series) record_revocations(call.cluster(), root);
  if (call.words.empty()) call.words.push_back(to->target);
  return call.done(room_text(deleted), {{"deleted", std::ssize(deleted)}});
}

// A mistake on this machine is named even while the log is down.
Status attempt_backup(Call& call, const backup::Path& root, const backup::Destination& to, const Status& connected,
                      BackupOutcome& outcome) {
  if (call.words.empty()) call.words.push_back(to.target);
  TRY(backup::check_mounted(root, to.folder()));
  if (connected) {
    const auto deleted = TAKE(make_room_for_log(root, to, call.cluster()));
    if (!deleted.empty()) tell(room_text(deleted));
  }
  backup::ArchiveWriter archive(to.is_series() ? to.target / "edgelog-backup" : to.target);
  TRY(archive.begin(to.recipients));
  TRY(connected);
  backup::Cut cut(call.cluster());
  const auto heading = TAKE(cut.take());
  return BackupRun(root, to, cut, heading).run(call, archive, outcome);
}

// A rehearsal may have the real server's folder mounted, and would replace its backups one by one.
Status check_nightly(const backup::Path& root) {
  if (!backup::has_nightly_backups(root))
    return Error{Code::invalid, "backup expects a FILE or a FOLDER, since there is no " +
                                    (root / backup::settings_folder / "backup.toml").string()};
  if (!backup::is_paused(root)) return Ok{};
  return Error{Code::locked, "nightly backups are paused after a restore, until `sudo edgelog restore --take-over`"};
}

// Apache Kafka hangs up on a backup's request, which looks like an outage. No later backup could end that alert.
Status check_own_brokers(Cluster& cluster) {
  const auto members = memberships(cluster);
  if (members || members.error().code != Code::unsupported) return Ok{};
  return Error{Code::unsupported,
               "a backup needs edgelog's own brokers. Back up Apache Kafka with its own "
               "tools, and the lake with `edgelog lake copy`"};
}

}  // namespace

Status backup_command(Call& call) {
  const auto root = TAKE(folder_flag(call, "root", "/"));
  if (!io::file_exists(root)) return Error{Code::invalid, "--root: there is no folder " + root.string()};
  const auto to = backup_destination(call, root);
  if (call.words.empty() || (to && to->kind == backup::Destination::Kind::nightly_series)) TRY(check_nightly(root));
  if (call.has("make-room")) return only_make_room(call, root, to);
  const auto period = config::parse_duration(call.text("every", "1d"));
  if (!period) return Error{Code::invalid, "--every: " + period.error().what};
  BackupOutcome outcome{{.period_ms = to_millis(*period)}};
  if (backup::has_nightly_backups(root)) outcome.schedule = BackupOutcome::Schedule::nightly;
  if (call.has("every")) outcome.schedule = BackupOutcome::Schedule::stated;
  const Status connected = call.await_cluster();
  if (connected) TRY(check_own_brokers(call.cluster()));
  Status written = to ? attempt_backup(call, root, *to, connected, outcome) : to.error();
  if (!connected || (!written && written.error().code == Code::unsupported)) return written;
  if (!written) outcome.backups.failure = written.error().what;
  outcome.backups.failed_ms = io::wall_now().value();
  if (const Status recorded = record_backup(call.cluster(), outcome); !recorded && written)
    tell("`edgelog status` will not know of this backup: " + recorded.error().what);
  return written;
}

}  // namespace edgelog::ops::cli
