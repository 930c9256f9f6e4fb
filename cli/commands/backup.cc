// edgelog backup: arguments, progress and the last words. cli/backup does the work.
#include <fmt/core.h>

#include "cli/backup/cut.h"
#include "cli/backup/server_files.h"
#include "cli/commands/commands.h"
#include "cli/commands/recovery.h"
#include "cli/lake/files.h"
#include "common/io/files.h"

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

Status write_backup(Call& call, const backup::Path& root, backup::ArchiveWriter& archive, backup::Cut& cut) {
  const auto heading = cut.take();
  if (!heading) return heading.error();
  TRY(archive.add(*heading));
  const auto folders = backup::add_server_files(root, archive);
  if (!folders) return folders.error();
  ByteProgress progress;
  const std::int64_t total = archive.bytes() + cut.bytes();
  TRY(cut.copy(archive, [&](const std::string& name) { progress("Copying " + name, archive.bytes(), total); }));
  if (!cut.offline().empty()) {
    call.exit_code = 1;
    // The earlier backup may be all that is left of those partitions.
    if (io::file_exists(archive.path())) archive.rename_to(archive.path() + ".incomplete");
  }
  TRY(archive.finish());
  const auto partitions = static_cast<std::int64_t>(cut.partitions());
  std::string settings =
      folders->empty() ? "This machine has no settings, CAs or register, so the file has none: back up on a server."
                       : "It has " + joined(*folders) + ", with keys and passwords: keep it secret.";
  if (const auto lakes = read_lake_settings(root / backup::settings_folder / "connect.toml"); lakes && !lakes->empty())
    settings += " It does not have the lake: back that up with `edgelog lake copy DESTINATION`.";
  return call.done(
      fmt::format("{}: {}, {} as of {}. {}{}", archive.path(), size_text(archive.bytes()),
                  plural(partitions, "partition"), local_time_text(heading->at.value()), settings, omissions_text(cut)),
      {{"bytes", archive.bytes()},
       {"partitions", partitions},
       {"time_ms", heading->at.value()},
       {"offline_partitions", std::ssize(cut.offline())}});
}

}  // namespace

Status backup_command(Call& call) {
  const auto root = folder_flag(call, "root", "/");
  if (!root) return root.error();
  if (!io::file_exists(*root)) return Error{Code::invalid, "--root: there is no folder " + root->string()};
  backup::ArchiveWriter archive(call.words[0]);
  TRY(archive.begin());
  TRY(call.connect());
  backup::Cut cut(call.cluster());
  Status written = write_backup(call, *root, archive, cut);
  cut.finish();
  return written;
}

}  // namespace edgelog::ops::cli
