#include "cli/pipeline/apply.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/fleet/rollout.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/format.h"
#include "streams/query/used_fields.h"

namespace edgelog::ops::applying {
namespace {

Status make_changes(const Plan& plan, Stage stage) {
  for (const Change& change : plan.changes)
    if (change.stage == stage && change.make) TRY(change.make());
  return Ok{};
}

cli::FieldUses field_uses_of(const Folder& folder) {
  cli::FieldUses uses{{}, folder.rules};
  for (const auto& [name, query] : folder.jobs.queries)
    for (const auto& [topic, fields] : streams::used_fields(query))
      for (const std::string& field : fields) uses.of_queries.emplace(topic, field);
  return uses;
}

// An offline site gets its queued order when it returns, so that is no failure.
Result<bool> roll_bundles_out(Cluster& cluster, const std::vector<cli::PlannedSite>& sites, const ApplyOptions& options,
                              std::optional<cli::FieldUses> planned_uses) {
  const bool dry_run = planned_uses.has_value();  // It comes before the folder's rules and queries are applied.
  TRY(cluster.refresh());
  cli::SiteLog log(cluster);
  const Duration wait = dry_run ? std::min(options.wait, seconds(30)) : options.wait;
  const auto code = TAKE(cli::roll_out(
      sites,
      {.dry_run = dry_run, .allow_idle = options.allow_idle, .json = options.json, .uses = std::move(planned_uses)},
      {cluster, log, options.signer, options.trial, wait, options.allow_loss}, {cluster, log, options.signer, wait}));
  return code == 0 || code == cli::exit_sites_away;
}

}  // namespace

Status write_definition(Cluster& cluster, const cli::Signer& signer, pipeline::Definition definition) {
  definition.serial = cli::serial_after(definition.serial);
  definition.author = cli::author_name();
  const auto signed_texts = TAKE(signer.sign({pipeline::encode(definition)}));
  TRY(ensure_table(cluster, pipeline::topic));
  TableWriter writer(cluster, pipeline::topic);
  writer.put(pipeline::record_key, signed_texts.front());
  return writer.flush();
}

Status check_at_sites(const Planning& planning, const Plan& plan, const ApplyOptions& options) {
  if (plan.sites_to_check.empty()) return Ok{};
  const auto accepted = TAKE(
      roll_bundles_out(planning.installation.cluster, plan.sites_to_check, options, field_uses_of(planning.folder)));
  if (accepted) return Ok{};
  return Error{Code::io, "not every online site accepts its bundle; nothing was changed"};
}

Status check_not_overtaken(const Installation& installation, std::int64_t serial, const std::string& digest) {
  const auto applied = TAKE(read_applied(installation));
  if (!applied.newest || applied.newest->serial <= serial || applied.newest->digest() == digest) return Ok{};
  return Error{Code::locked,
               fmt::format("{} has applied version {} meanwhile; bring your folder up to date, and repeat this command",
                           applied.newest->author, applied.newest->digest())};
}

Result<Plan> plan_again(const Planning& planning, const Plan& agreed) {
  auto plan = TAKE(make_plan(planning));
  std::vector<std::string> news = plan.effects_beyond(agreed);
  news.insert(news.end(), plan.obstacles.begin(), plan.obstacles.end());
  for (const std::string& line : news) tell("! " + printable(line));
  TRY(check_not_overtaken(planning.installation, agreed.definition.serial, ""));
  if (news.empty()) return plan;
  return Error{
      Code::locked,
      "the installation has changed since the plan, which lacks the above; nothing was changed, so repeat this "
      "command"};
}

Result<std::vector<std::string>> carry_out(const Planning& planning, const Plan& plan, const ApplyOptions& options) {
  Cluster& cluster = planning.installation.cluster;
  TRY(make_changes(plan, Stage::settings));
  TRY(cluster.refresh());
  TRY(check_not_overtaken(planning.installation, plan.definition.serial, plan.definition.digest()));
  if (plan.writes_definition) TRY(write_definition(cluster, options.signer, plan.definition));
  auto sentences = await_workers(planning, plan, options.wait);
  TRY(sentences);
  TRY(make_changes(plan, Stage::results));
  if (std::ranges::count(plan.changes, Stage::bundles, &Change::stage) == 0) return sentences;
  const auto rolled_out = TAKE(roll_bundles_out(cluster, planning.folder.sites, options, std::nullopt));
  if (rolled_out) return sentences;
  return Error{Code::io,
               "the servers have the folder, but some sites lack their bundle; correct that, and repeat this command"};
}

}  // namespace edgelog::ops::applying
