// edgelog restore: arguments, questions, progress and the last words. cli/backup does the work.
#include <fmt/core.h>

#include "cli/backup/report.h"
#include "cli/backup/restoration.h"
#include "cli/backup/series.h"
#include "cli/backup/services.h"
#include "cli/commands/commands.h"
#include "cli/commands/consent.h"
#include "cli/commands/recovery.h"
#include "common/base/log.h"
#include "common/io/process.h"

namespace edgelog::ops::cli {
namespace {

std::string moment_text(WallMillis at) {
  const std::int64_t age = std::max<std::int64_t>(0, io::wall_now().value() - at.value());
  return fmt::format("{}, {} ago", second_text(at.value()), duration_text(age));
}

// A source that is a folder or a URL is a bucket.
Status read_source(const Call& call, backup::RestoreOptions& options) {
  options.remote = remote_flags(call);
  std::error_code ignored;
  if (options.file.find("://") != std::string::npos || std::filesystem::is_directory(options.file, ignored))
    options.remote["url"] = std::exchange(options.file, {});
  options.generation = call.text("generation");
  options.identity = call.text("identity");
  options.without_history = call.has("without-history");
  if (call.words.empty() && !options.remote.empty())
    return Error{Code::invalid, "restore expects a file or a bucket before that bucket's flags"};
  if (call.has("generation") && (options.joins() || options.without_history))
    return Error{Code::invalid, "--generation is for a restore that reads a bucket"};
  for (const char* const flag : {"without-history", "as-of-file", "keep", "identity"})
    if (call.has(flag) && options.file.empty())
      return Error{Code::invalid, fmt::format("--{} is for a restore from a file", flag)};
  if (call.has("from-running") && !call.has("take-over"))
    return Error{Code::invalid, "--from-running needs --take-over"};
  const std::string keep = call.text("keep", "file");
  if (keep != "file" && keep != "bucket") return Error{Code::invalid, "--keep: expected file or bucket, got " + keep};
  if (keep == "bucket" && call.has("as-of-file"))
    return Error{Code::invalid, "--as-of-file and --keep bucket exclude each other"};
  options.choices.as_of_file = call.has("as-of-file");
  if (call.has("keep")) options.choices.keep = keep == "file" ? restore::Keep::file : restore::Keep::bucket;
  return Ok{};
}

Result<backup::RestoreOptions> restore_options(const Call& call) {
  if (call.words.empty() ? call.has("join") == call.has("take-over") : call.has("join"))
    return Error{Code::invalid,
                 "restore expects a file or a bucket, or --take-over, or --join; see edgelog restore --help"};
  const auto root = TAKE(folder_flag(call, "root", "/"));
  const auto data = TAKE(folder_flag(call, "data", ""));
  std::int64_t node = -1;
  TRY(call.number("node", node, {0, 1'000'000}));
  backup::RestoreOptions options{call.words.empty() ? "" : call.words[0],
                                 root,
                                 data,
                                 node < 0 ? std::nullopt : std::optional(NodeId{static_cast<std::int32_t>(node)}),
                                 {.take_over = call.has("take-over")}};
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
  if (restoration.plan().heading.nodes.size() > 1)
    lines.emplace_back(options.choices.take_over
                           ? "This broker now holds everything. On each other server: sudo edgelog restore --join"
                           : "This broker now holds everything. If this is a rehearsal, leave the other servers alone. "
                             "Otherwise, on each other server: sudo edgelog restore --join");
  lines.push_back(fmt::format("Deleted topics may be BACK. Repeat each purge or deletion of a topic since {}.",
                              second_text(restoration.plan().heading.at.value())));
  lines.emplace_back(
      "Sites with agent 0.8 or later send their last three days again; `edgelog status` shows their progress.");
  lines.emplace_back("Sites report the events that stay lost: edgelog losses. Restart your own Kafka clients.");
  if (restoration.restores_settings() && !options.choices.take_over)
    lines.emplace_back(
        "Alarms, alerts, connectors and queries are PAUSED. Unless this is a rehearsal: sudo edgelog restore "
        "--take-over");
  else if (restoration.uses_bucket() && !options.choices.take_over)
    lines.emplace_back("Earlier objects are only read. Unless this is a rehearsal: sudo edgelog restore --take-over");
  return lines;
}

void add_events(Consequences& consequences, const std::vector<restore::Events>& all, std::string heading, bool loses) {
  if (all.empty()) return;
  loses ? consequences.warn(std::move(heading)) : consequences.tell(std::move(heading));
  std::vector<std::string> rows;
  for (const restore::Events& each : restore::by_topic(all))
    rows.push_back(each.name + ": " + events_text(each.count, each.since_ms));
  consequences.list(rows);
}

Error choice_needed(const restore::Plan& plan) {
  Consequences choice;
  std::vector<std::string> rows;
  for (const restore::Conflict& each : plan.conflicts)
    rows.push_back(fmt::format("{}: {}. The file has {}, and the bucket {}.", each.in_file.name, each.why,
                               events_text(each.in_file.count, each.in_file.since_ms),
                               events_text(each.in_bucket.count, each.in_bucket.since_ms)));
  choice.list(rows);
  tell("The file and the bucket cannot be joined in:");
  for (const std::string& line : choice.lines()) tell(printable(line));
  return {
      Code::invalid,
      "nothing was changed. Choose --keep file, and the bucket's events can be undeleted as another topic after the "
      "take-over; or --keep bucket, and the file's events stay in the file"};
}

// What the restore does to each topic, and what only the bucket's losses explain.
std::vector<std::string> table_lines(const backup::Restoration& restoration) {
  if (restoration.balance().empty()) return {};
  std::vector<std::string> lines = restore::balance_lines(restoration.balance(), second_text);
  for (std::string& line : backup::loss_lines(restoration.plan())) lines.push_back(std::move(line));
  return lines;
}

void add_newer_backup(Consequences& all, const backup::Path& file, const backup::Heading& heading) {
  const backup::Path folder = backup::real_path(file).parent_path();
  const backup::Path newest = backup::Series(folder, heading.cluster_id, io::wall_now()).last_good();
  if (newest > backup::Series(folder, heading.cluster_id, heading.at).next_name(true))
    all.tell(
        fmt::format("A NEWER backup lies beside this one: {}. If the sites' CA was replaced in between, restore that "
                    "one first, or the old key returns and sites are cut off.",
                    newest.filename().string()));
}

// Returns whether there are any.
bool add_lake_failures(Consequences& all, const backup::Restoration& restoration) {
  std::vector<std::string> failures;
  for (const backup::LakeRestore& each : restoration.lakes())
    failures.insert(failures.end(), each.failures().begin(), each.failures().end());
  if (failures.empty()) return false;
  all.warn("The lake is NOT restored in full:");
  all.list(failures);
  return true;
}

void add_unread_erasures(Consequences& all, const std::string& problem) {
  if (!problem.empty()) all.warn("Erased events come BACK, since the later erasures cannot be read: " + problem);
}

Consequences consequences_of(const backup::RestoreOptions& options, const backup::Restoration& restoration) {
  const restore::Plan& plan = restoration.plan();
  Consequences all;
  const std::string source =
      options.joins() ? "a copy from the restored server" : "the backup of " + moment_text(plan.reaches);
  if (restoration.occupied().empty())
    all.tell(fmt::format("This server gets {}.", source));
  else
    all.warn(fmt::format("This replaces {} by {}.", joined(restoration.occupied()), source));
  for (std::string& line : table_lines(restoration)) all.tell(std::move(line));
  if (!restoration.uncounted().empty())
    all.tell("The present log cannot be read, so its events are not counted: " + restoration.uncounted());
  if (options.joins() && !restoration.balance().empty())
    all.tell("Only the events that the restored server lacks are lost. This broker will refuse its present cluster.");
  else if (restoration.leaves_cluster())
    all.warn(
        "This server LEAVES its cluster. The other brokers keep the old log until you run `edgelog restore --join` "
        "on each. To repair only this broker, restore nothing, and start it with an empty data directory.");
  if (!plan.continued.empty())
    all.tell("Untiered topics come back as they were in the file, on " + second_text(plan.heading.at.value()) + ".");
  add_events(all, plan.continued, "The bucket adds these to the file:", false);
  add_events(all, plan.returning,
             "These were deleted or have expired since the file was written, and come BACK:", false);
  const bool takes_over = options.choices.take_over;
  add_events(
      all, plan.left_in_bucket,
      fmt::format("These are not restored. {} sets them aside for `edgelog topic undelete`, and deletes them after "
                  "`remote.keep_deleted`:",
                  takes_over ? "This" : "A take-over"),
      takes_over);
  add_events(all, plan.left_in_file, "These are not restored, and stay in the file:", false);
  for (const std::string& note : plan.notes) all.tell(note);
  for (const backup::LakeRestore& each : restoration.lakes())
    each.replaces() ? all.warn(each.plan()) : all.tell(each.plan());
  add_lake_failures(all, restoration);
  for (const std::string& line : restoration.access_lines()) all.tell(line);
  if (const std::string problem = restoration.unread_revocations(); !problem.empty())
    all.warn("Removed users and revoked sites come BACK, since their record cannot be read: " + problem);
  add_unread_erasures(all, restoration.unread_erasures());
  if (!options.file.empty()) add_newer_backup(all, options.file, restoration.file_heading());
  return all;
}

// The broker that the restore replaces may be the one that claims the bucket, so its services have stopped by now.
Result<std::vector<std::string>> carry_out_restore(const Call& call, backup::Restoration& restoration) {
  if (call.has("take-over") && !call.has("from-running"))
    TRY(await_lapse_of_claims([&restoration] { return restoration.in_use_until(); }));
  return restoration.carry_out();
}

// Reads the result, and sets the exit code if it is not what the plan promised.
void add_summary(Call& call, const backup::Restoration& restoration, const restore::Plan& promised,
                 std::vector<std::string>& lines) {
  const std::vector<std::string> broken = restoration.verify(promised);
  if (broken.empty()) return lines.push_back("Checked: the restored log has every event that the plan promised.");
  Consequences list;
  list.tell("Checked: the restored log is NOT what the plan promised.");
  list.list(broken);
  lines.insert(lines.end(), list.lines().begin(), list.lines().end());
  call.exit_code = 1;
}

Status carry_out_and_report(Call& call, const backup::RestoreOptions& options, backup::Restoration& restoration,
                            std::vector<std::string> lines) {
  const restore::Plan promised = restoration.plan();
  const std::vector<std::string> promised_table = table_lines(restoration);
  const bool whole_server = options.root == "/" && options.data.empty();
  const auto services = TAKE(whole_server ? backup::stop_services() : std::vector<std::string>());
  const auto report = carry_out_restore(call, restoration);
  if (!report && !services.empty()) tell("These services stay stopped: " + joined(services));
  if (!report) return report.error();

  lines.push_back(options.joins() ? "This broker is empty, and copies the restored one."
                                  : "The log went back to " + moment_text(restoration.plan().reaches) + ".");
  if (const auto table = table_lines(restoration); table != promised_table) {
    lines.emplace_back("These figures have changed since the plan:");
    lines.insert(lines.end(), table.begin(), table.end());
  }
  if (!options.joins()) add_summary(call, restoration, promised, lines);
  lines.insert(lines.end(), report->begin(), report->end());
  if (Consequences lakes; add_lake_failures(lakes, restoration)) {
    lines.insert(lines.end(), lakes.lines().begin(), lakes.lines().end());
    call.exit_code = 1;
  }
  Status started = backup::start_services(services);
  if (started && !services.empty()) lines.push_back("Started: " + joined(services) + ". Check: edgelog status");
  for (std::string& line : next_steps(options, restoration, !services.empty())) lines.push_back(std::move(line));
  TRY(print_lines(call, lines));
  return started;
}

}  // namespace

Status restore_command(Call& call) {
  if (call.has("topic") || call.has("as")) return restore_topic_command(call);
  const auto options = TAKE(restore_options(call));
  if (call.words.empty() && options.choices.take_over) return take_over_command(call, options.root);
  log::start("edgelog", log::Level::error);  // the store tells of each step
  backup::Restoration restoration(options, ByteProgress());
  TRY(restoration.check());
  if (!restoration.plan().conflicts.empty()) return choice_needed(restoration.plan());
  const Consequences consequences = consequences_of(options, restoration);
  const auto agreed = consequences.agreed(call, "restore");
  if (!agreed || !*agreed) return agreed ? Status(Ok{}) : agreed.error();
  if (!consequences.asks(call) && !call.has("json")) TRY(print_lines(call, consequences.lines()));
  return carry_out_and_report(call, options, restoration,
                              call.has("json") ? consequences.lines() : std::vector<std::string>());
}

}  // namespace edgelog::ops::cli
