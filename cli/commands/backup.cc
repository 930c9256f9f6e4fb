// edgelog backup and edgelog restore: arguments, questions, progress and the last words. cli/backup does the work.
#include <fmt/core.h>
#include <unistd.h>

#include "cli/backup/cut.h"
#include "cli/backup/restoration.h"
#include "cli/backup/services.h"
#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/kafka/brokers.h"
#include "common/base/log.h"
#include "common/io/files.h"
#include "common/worker/pause.h"

namespace edgelog::cli {
namespace {

// A terminal shows one line that changes. Elsewhere, such as in a journal, there is a line every ten seconds.
class ByteProgress {
 public:
  void operator()(std::string_view doing, std::int64_t bytes, std::int64_t total) {
    const std::string line = fmt::format("{}: {} of {}", doing, size_text(bytes), size_text(std::max(bytes, total)));
    if (::isatty(STDERR_FILENO) != 0) return show_progress(line);
    if (io::boottime_now() < next_line_) return;
    next_line_ = io::boottime_now() + seconds(10);
    tell(line);
  }

 private:
  Instant next_line_{};
};

Result<backup::Path> folder_flag(const Call& call, const std::string& flag, const std::string& fallback) {
  const std::string given = call.text(flag, fallback);
  if (given.empty() && !call.has(flag)) return backup::Path();
  std::error_code failure;
  const backup::Path path = (std::filesystem::absolute(given, failure) / "").lexically_normal().parent_path();
  if (failure || given.empty()) return Error{Code::invalid, fmt::format("--{}: expected a folder", flag)};
  return path;
}

std::string moment_text(WallMillis at) {
  const std::int64_t age = std::max<std::int64_t>(0, io::wall_now().value() - at.value());
  return fmt::format("{}, {} ago", local_time_text(at.value()).substr(0, 19), duration_text(age));
}

Status print_lines(const Call& call, const std::vector<std::string>& lines) {
  if (call.has("json")) {
    std::string all;
    for (const std::string& line : lines) all += line + '\n';
    return call.done(all);
  }
  for (const std::string& line : lines) print_line(printable(line));
  return Ok{};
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
  TRY(archive.finish());
  const auto partitions = static_cast<std::int64_t>(cut.partitions());
  const std::string settings =
      folders->empty() ? "This machine has no settings, CAs or register, so the file has none: back up on a server."
                       : "It has " + joined(*folders) + ", with keys and passwords: keep it secret.";
  return call.done(fmt::format("{}: {}, {} as of {}. {}", call.words[0], size_text(archive.bytes()),
                               plural(partitions, "partition"), local_time_text(heading->at.value()), settings),
                   {{"bytes", archive.bytes()}, {"partitions", partitions}, {"time_ms", heading->at.value()}});
}

// Only brokers with a bucket have anything to take over, and others need not run.
bool may_have_bucket(const Call& call, const backup::Path& root) {
  if (call.has("brokers") || call.has("kafka-config")) return true;
  if (!io::file_exists(root / backup::broker_settings))
    return std::getenv("EDGELOG_BROKERS") != nullptr || std::getenv("EDGELOG_KAFKA_CONFIG") != nullptr;
  const auto remote = backup::remote_settings({}, root, {});
  return remote && !remote->settings.url.empty();
}

Status take_over(Call& call, const backup::Path& root) {
  std::string of_bucket;
  if (may_have_bucket(call, root)) {
    TRY(call.connect());
    TRY(take_over_bucket(call.cluster()));
    of_bucket = " Any history in a bucket now belongs to this cluster.";
  }
  const backup::Path pause = root / backup::settings_folder / worker::pause_file;
  if (::unlink(pause.c_str()) != 0)
    return errno == ENOENT ? call.done("Nothing is paused on this server." + of_bucket)
                           : io::system_error("remove", pause);
  TRY(backup::sync_folder(pause.parent_path()));
  return call.done("This server has taken over: its connectors and queries start within a few seconds." + of_bucket);
}

// A source that is a folder or a URL is a bucket.
Status read_source(const Call& call, backup::RestoreOptions& options) {
  for (std::string flag : {"url", "endpoint", "region", "credentials-file", "ca-file"}) {
    if (!call.has(flag)) continue;
    const std::string value = call.text(flag);
    std::ranges::replace(flag, '-', '_');
    options.remote[flag] = value;
  }
  std::error_code ignored;
  if (options.file.find("://") != std::string::npos || std::filesystem::is_directory(options.file, ignored))
    options.remote["url"] = std::exchange(options.file, {});
  options.generation = call.text("generation");
  options.without_history = call.has("without-history");
  if (call.words.empty() && !options.remote.empty())
    return Error{Code::invalid, "restore expects a file or a bucket before that bucket's flags"};
  if (call.has("generation") && !options.from_bucket())
    return Error{Code::invalid, "--generation is for a restore from a bucket"};
  if (options.without_history && options.file.empty())
    return Error{Code::invalid, "--without-history is for a restore from a file"};
  return Ok{};
}

Result<backup::RestoreOptions> restore_options(const Call& call) {
  if (call.words.empty() ? call.has("join") == call.has("take-over") : call.has("join"))
    return Error{Code::invalid,
                 "restore expects a file or a bucket, or --take-over, or --join; see edgelog restore --help"};
  const auto root = folder_flag(call, "root", "/"), data = folder_flag(call, "data", "");
  if (!root) return root.error();
  if (!data) return data.error();
  std::int64_t node = -1;
  TRY(call.number("node", node, {0, 1'000'000}));
  backup::RestoreOptions options{call.words.empty() ? "" : call.words[0], *root, *data,
                                 node < 0 ? std::nullopt : std::optional(NodeId{static_cast<std::int32_t>(node)}),
                                 call.has("take-over")};
  TRY(read_source(call, options));
  return options;
}

std::vector<std::string> next_steps(const backup::RestoreOptions& options, const backup::Restoration& restoration,
                                    bool started) {
  std::vector<std::string> lines;
  if (!started)
    lines.emplace_back(restoration.restores_settings() && options.root == "/"
                           ? "Next: sudo edgelog setup HOST, with the name of the old server."
                           : "Next: start the broker.");
  if (options.joins()) return lines;
  if (options.from_bucket())
    lines.emplace_back("The broker needs this bucket under [remote]. Settings, CAs and sites' keys are not in it.");
  // After a rehearsal, that command would empty the brokers of the running cluster.
  if (restoration.heading().nodes.size() > 1)
    lines.emplace_back(options.take_over
                           ? "This broker now holds everything. On each other server: sudo edgelog restore --join"
                           : "This broker now holds everything. If this is a rehearsal, leave the other servers alone. "
                             "Otherwise, on each other server: sudo edgelog restore --join");
  lines.emplace_back("Sites report the events that were lost: edgelog losses. Restart your own Kafka clients.");
  if (restoration.restores_settings() && !options.take_over)
    lines.emplace_back(
        "Connectors and queries are PAUSED. Unless this is a rehearsal: sudo edgelog restore --take-over");
  else if (restoration.uses_bucket() && !options.take_over)
    lines.emplace_back("Earlier objects are only read. Unless this is a rehearsal: sudo edgelog restore --take-over");
  return lines;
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

Status restore_command(Call& call) {
  const auto options = restore_options(call);
  if (!options) return options.error();
  if (call.words.empty() && options->take_over) return take_over(call, options->root);
  log::start("edgelog", log::Level::error);  // the store tells of each step
  backup::Restoration restoration(*options, ByteProgress());
  TRY(restoration.check());
  const std::string purpose =
      options->joins() ? "a copy from the restored server" : "the backup of " + moment_text(restoration.heading().at);
  if (!restoration.occupied().empty() && !call.has("yes"))
    TRY(confirm(fmt::format("This replaces {} by {}.", joined(restoration.occupied()), purpose), "restore"));

  const bool whole_server = options->root == "/" && options->data.empty();
  const auto services = whole_server ? backup::stop_services() : std::vector<std::string>();
  if (!services) return services.error();
  auto lines = restoration.carry_out();
  if (!lines && !services->empty()) tell("These services stay stopped: " + joined(*services));
  if (!lines) return lines.error();
  lines->insert(lines->begin(), options->joins()
                                    ? "This broker is empty, and copies the restored one."
                                    : "The log went back to " + moment_text(restoration.heading().at) + ".");
  const Status started = backup::start_services(*services);
  if (started && !services->empty()) lines->push_back("Started: " + joined(*services) + ". Check: edgelog status");
  for (std::string& line : next_steps(*options, restoration, !services->empty())) lines->push_back(std::move(line));
  TRY(print_lines(call, *lines));
  return started;
}

}  // namespace edgelog::cli
