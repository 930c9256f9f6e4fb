// edgelog lake copy and edgelog lake repair. Both work on the lake's files, and need neither broker nor worker.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/lake_choice.h"
#include "cli/lake/files.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/io/process.h"
#include "common/worker/pause.h"
#include "lake/rescue/copy.h"
#include "lake/rescue/repair.h"
#include "lake/tables/records.h"

namespace edgelog::ops::cli {
namespace {

Duration table_retention(const lake::Settings& settings, const std::string& table, const lake::Progress& progress) {
  return settings.own_retention(table, progress.own_retention_ms).value_or(settings.retention);
}

// A bucket is reached as the lake's own is, unless the flags name other keys.
bucket::Settings destination_settings(const Call& call, const bucket::Settings& source) {
  bucket::Settings settings{call.words.at(0)};
  if (!bucket::is_s3(settings)) return settings;
  if (!call.has("credentials-file") && !call.has("credentials-command") && !call.has("endpoint")) settings = source;
  return {call.words.at(0),
          call.text("endpoint", settings.endpoint),
          call.text("region", settings.region),
          call.text("credentials-file", settings.credentials_file),
          call.text("ca-file", settings.ca_file),
          call.text("credentials-command", settings.credentials_command)};
}

// A rehearsal has the keys of the original's buckets.
Status check_may_write(const Call& call, const bucket::Settings& store) {
  const std::filesystem::path settings = call.text("worker-config", default_connect_settings);
  if (!bucket::is_s3(store) || !io::file_exists(settings.parent_path() / worker::pause_file)) return Ok{};
  return Error{Code::locked, fmt::format("{} may belong to the original server, and this one is {}", store.url,
                                         worker::pause_reason)};
}

// Links and mounts can give a folder a second name.
bool lies_within(const std::string& inner, const std::string& outer) {
  if (!inner.starts_with('/') || !outer.starts_with('/')) return (inner + "/").starts_with(outer + "/");
  std::error_code ignored;
  for (auto path = std::filesystem::weakly_canonical(inner, ignored); path.has_relative_path();
       path = path.parent_path())
    if (std::filesystem::equivalent(path, outer, ignored)) return true;
  return false;
}

// The lake's own folder is closed to other users, so a new folder for its copy is too.
Status prepare_destination(const bucket::Settings& settings, const std::string& url) {
  const bool is_new_folder = !bucket::is_s3(settings) && ::access(url.c_str(), F_OK) != 0;
  TRY(bucket::prepare(settings));
  if (is_new_folder) ::chmod(url.c_str(), 0700);  // A share without modes refuses, and has its own rules.
  return Ok{};
}

// A folder is created only for a first copy, so that a lost mount does not fill the disk below it.
Result<std::shared_ptr<bucket::Bucket>> open_destination(const Call& call, const lake::Settings& settings,
                                                         bucket::Bucket& source) {
  const bucket::Settings wanted = destination_settings(call, settings.store);
  auto destination = open_store(wanted);
  if (!destination) return destination;
  const std::string url = (*destination)->url();
  if (wanted.endpoint == settings.store.endpoint && (lies_within(url, source.url()) || lies_within(source.url(), url)))
    return Error{Code::invalid, fmt::format("expected a destination outside the lake, which is in {}", source.url())};
  const auto earlier = TAKE(lake::load_copies(source));
  if (std::ranges::find(earlier, url) == earlier.end()) TRY(prepare_destination(wanted, url));
  if (const auto listed = (*destination)->list("erasures/"); !listed)
    return Error{Code::io, listed.error().text() +
                               (bucket::is_s3(wanted) ? "" : ". To begin a new copy there, create that file")};
  TRY(lake::note_copy(source, url));
  return destination;
}

std::string copied_sentence(const lake::CopiedTable& table) {
  if (!table.refusal.empty()) return fmt::format("{} was not copied: {}.", table.name, table.refusal);
  std::string sentence = fmt::format("{}: {}; sent {}, {}.", table.name, plural(table.rows, "row"),
                                     plural(table.files, "file"), size_text(table.bytes));
  if (table.removed.erased > 0)
    sentence += fmt::format(" Deleted {} by requests to erase.", plural(table.removed.erased, "row"));
  if (table.removed.replaced > 0)
    sentence += fmt::format(" Deleted {} that queries have replaced.", plural(table.removed.replaced, "row"));
  if (table.removed.expired > 0)
    sentence += fmt::format(" Deleted {} past the retention.", plural(table.removed.expired, "row"));
  return sentence;
}

std::string repair_findings(const std::string& table, const lake::RepairPlan& plan) {
  std::string found = !plan.has_version ? fmt::format("{} has lost its metadata.", table)
                      : plan.lost_files.empty()
                          ? fmt::format("{} has lost a part of its metadata.", table)
                          : fmt::format("{} lacks {}, such as {}.", table,
                                        plural(std::ssize(plan.lost_files), "data file"), plan.lost_files[0]);
  found += fmt::format(" It keeps {} and regains {} from other files.", plural(plan.kept_rows, "row"),
                       plural(plan.salvaged_rows, "row"));
  if (!plan.gap) return found + " No row is lost.";
  found += plan.gap->events ? fmt::format(" It loses {}", plural(*plan.gap->events, "row"))
                            : " It cannot know which rows it has lost";
  if (plan.gap->from && plan.gap->until)
    found += fmt::format(" from {} to {}", local_time_text(plan.gap->from->value()).substr(0, 19),
                         local_time_text(plan.gap->until->value()).substr(0, 19));
  return found + ", which becomes a row of edgelog.gaps.";
}

}  // namespace

Status lake_copy(Call& call) {
  const auto settings = TAKE(chosen_lake(call));
  TRY(check_may_write(call, settings.store));  // It notes the copy there.
  TRY(check_may_write(call, {call.words.at(0)}));
  // Two copies to one place would delete each other's new files.
  const io::OwnedDescriptor lock(
      ::open(call.text("worker-config", default_connect_settings).c_str(), O_RDONLY | O_CLOEXEC));
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return Error{Code::exists,
                 "another `edgelog lake copy` is running with these settings; run this one when it has ended"};
  const auto source = TAKE(open_store(settings.store));
  const auto destination = TAKE(open_destination(call, settings, *source));
  const auto tables =
      lake::copy_lake(*source, *destination,
                      {[&](const std::string& table, const lake::Progress& progress) {
                         return table_retention(settings, table, progress);
                       },
                       [](const lake::CopiedTable& table) {
                         show_progress(printable(fmt::format("Copying {}: {}", table.name, size_text(table.bytes))));
                       },
                       io::wall_now()});
  if (!tables) return tables.error();
  std::int64_t refused = 0;
  for (const lake::CopiedTable& table : *tables) {
    refused += table.refusal.empty() ? 0 : 1;
    TRY(call.done(copied_sentence(table), {{"rows", table.rows},
                                           {"files", table.files},
                                           {"bytes", table.bytes},
                                           {"erased", table.removed.erased},
                                           {"expired", table.removed.expired}}));
  }
  if (tables->empty()) return Error{Code::not_found, source->url() + " has no table, so nothing was copied"};
  if (refused == 0) return Ok{};
  return Error{Code::io, fmt::format("the copy of {} is as it was, also with any rows that were erased since",
                                     plural(refused, "table"))};
}

Status lake_repair(Call& call) {
  constexpr int attempts_max = 10;
  const auto settings = TAKE(chosen_lake(call));
  if (!call.has("dry-run")) TRY(check_may_write(call, settings.store));
  const auto store = TAKE(open_store(settings.store));
  const std::string& table = call.words.at(0);
  std::int64_t files = 0;
  lake::Repair repair(
      *store, table, [&](const lake::Progress& progress) { return table_retention(settings, table, progress); },
      [&] {
        show_progress("Checked " + plural(files++, "file"));
        return true;
      });
  auto plan = repair.plan(io::wall_now());
  if (plan && !plan->is_whole && !call.has("dry-run")) {
    TRY(call.confirmed(repair_findings(table, *plan) +
                       (plan->gap ? " If you have a copy, put its files back first." : "")));
    const lake::RepairPlan agreed = *plan;
    for (int attempt = 0; attempt < attempts_max && (attempt == 0 || (!plan && plan.error().code == Code::exists));
         ++attempt)
      plan = repair.perform(agreed, io::wall_now(), io::random_seed());
  }
  if (!plan && plan.error().code == Code::exists)
    return Error{Code::io, plan.error().what + "; stop edgelog-connect, and run this command again"};
  if (!plan) return plan.error();
  const std::string outcome =
      plan->is_whole
          ? fmt::format("{} is whole, with {}.", table, plural(plan->kept_rows, "row"))
          : repair_findings(table, *plan) + (call.has("dry-run") ? " Nothing was changed." : " The table is repaired.");
  return call.done(outcome, {{"kept", plan->kept_rows},
                             {"salvaged", plan->salvaged_rows},
                             {"lost", plan->gap ? plan->gap->events.value_or(unknown) : 0}});
}

}  // namespace edgelog::ops::cli
