// The commands that manage sites from the server; cli/fleet does the work.
#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/pipeline.h"
#include "cli/commands/recovery.h"
#include "cli/commands/site_change.h"
#include "cli/commands/site_flags.h"
#include "cli/commands/stopped_rules.h"
#include "cli/commands/upgrade.h"
#include "cli/fleet/rollout.h"
#include "common/fleet/entity_change.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::ops::cli {
namespace {

Result<fleet::Labels> chosen_labels(const Call& call) {
  fleet::Labels labels;
  for (const auto& [flag, given] : call.flags) {
    if (flag != "label") continue;
    std::string_view value = given;
    const std::string name = text::lower_case(text::trim(text::take_until(value, '=')));
    if (name.empty() || value.empty() || !labels.emplace(name, value).second)
      return Error{Code::invalid, fmt::format("--label: expected NAME=VALUE, once for each name, got \"{}\"", given)};
  }
  return labels;
}

// An agent up to 0.7 does not know this question, and adds nothing.
Status add_effects_on_alarms(Call& call, const Asker& asker, fleet::Question question, fleet::Answer& tried) {
  question.what = fleet::ask::entity_changes;
  const auto changes = TAKE(asker.ask(std::move(question)));
  if (!changes.ok) return Ok{};
  if (!changes.text.empty()) {
    const MappingEffects effects = effects_on_alarms(call, changes.text);
    tried.text += effects.lines;
    tried.verdict += '\n' + effects.summary;
  }
  if (!changes.verdict.empty()) tried.verdict += '\n' + changes.verdict;
  return Ok{};
}

Status print_site_answer(Call& call, const fleet::Answer& answer) {
  call.exit_code = answer.ok ? 0 : 1;
  if (call.has("json"))
    return print_json([&](Document& out) {
      out.put("name", call.words[0]);
      out.put("ok", answer.ok);
      out.put("message", answer.verdict);
      out.put("text", answer.text);
    });
  for (std::string_view rest = answer.text; !rest.empty();) print_line(printable(text::take_until(rest, '\n')));
  TRY(flush_output());
  for (const std::string& line : text::split(answer.verdict, '\n')) tell(printable(line));
  return Ok{};
}

Status ask_site(Call& call, fleet::Question question) {
  const auto timeout = TAKE(duration_flag(call, "wait", "30s"));
  TRY(call.connect());
  SiteLog log(call.cluster());
  const Signer signer(call.text("dir"));
  question.agent = call.words[0];
  const Asker asker{call.cluster(), log, signer, timeout};
  auto answer = TAKE(asker.ask(question));
  if (question.what == fleet::ask::try_mapping) TRY(add_effects_on_alarms(call, asker, std::move(question), answer));
  return print_site_answer(call, answer);
}

Status agent_logs(Call& call) { return ask_site(call, {.agent = {}, .what = std::string(fleet::ask::logs)}); }

Status agent_settings(Call& call) { return ask_site(call, {.agent = {}, .what = std::string(fleet::ask::settings)}); }

Status agent_try(Call& call) {
  if (!call.has("mapping")) return Error{Code::invalid, "--mapping is required: a file, or the name of one that ships"};
  fleet::Question question{.agent = {}, .what = std::string(fleet::ask::try_mapping), .input = call.text("input")};
  auto bundle = TAKE(bundle_of_mapping(call.text("mapping"), question.mapping));
  question.bundle = std::move(bundle);
  return ask_site(call, std::move(question));
}

// Labels decide who sees a building and who is told of its alarms.
Status explain_labels(Call& call, const Snapshot& before, const std::vector<PlannedSite>& rows) {
  auto change = TAKE(SiteChange::begin(call, before));
  std::set<std::string> unlisted;
  for (const auto& [agent, labels] : change.sites().labels()) unlisted.insert(agent);
  for (const PlannedSite& site : rows) {
    unlisted.erase(site.row.agent);
    if (!site.row.labels.empty() || change.sites().labels().contains(site.row.agent))
      change.sites().set_labels(site.row.agent, std::make_shared<const fleet::Labels>(site.row.labels));
  }
  change.tell_effects();
  if (!unlisted.empty())
    tell(
        printable(fmt::format("sites.csv has no row for {}. Their labels, viewers and alerts stay as they are; a row "
                              "with empty cells removes the labels.",
                              first_of({unlisted.begin(), unlisted.end()}))));
  if (!call.has("dry-run")) change.record("edgelog fleet apply");
  return Ok{};
}

Status fleet_apply(Call& call) {
  const bool dry_run = call.has("dry-run");
  const auto trial = duration_flag(call, "trial", "5m"), timeout = duration_flag(call, "wait", dry_run ? "30s" : "10m");
  const auto labels = chosen_labels(call);
  TRY(trial);
  TRY(timeout);
  TRY(labels);
  const auto sites = TAKE(read_fleet_folder(call.words[0]));
  TRY(call.connect());
  SiteLog log(call.cluster());
  const Signer signer(call.text("dir"));
  const auto explain = [&](const Snapshot& before) { return explain_labels(call, before, sites); };
  const auto code = TAKE(roll_out(sites, {*labels, dry_run, call.has("allow-idle"), call.has("json"), explain},
                                  {call.cluster(), log, signer, *trial, *timeout, call.has("allow-loss")},
                                  {call.cluster(), log, signer, *timeout}));
  call.exit_code = code;
  return Ok{};
}

}  // namespace

Status set_site_labels(Call& call, const std::vector<PlannedSite>& sites) {
  TRY(call.cluster().refresh());
  SiteLog log(call.cluster());
  TRY(log.read_on());
  TRY(log.refresh_online());
  TRY(write_labels(call.cluster(), log, sites));
  return explain_labels(call, log.snapshot(), sites);
}

// clang-format off
std::vector<Command> manage_commands() {
  constexpr Flag authority_flag{"dir", "DIR", "the folder of edgelog-enrol, whose CA signs"};
  constexpr Flag answer_flag{"wait", "DURATION", "how long to wait for the site; default: 30s"};
  return {
    {"agent replace-ca", "", "Replace the sites' CA; exit code 3 if other servers are left to follow", replace_ca_command,
     {{"leave-behind", "", "cut off the sites that cannot follow"},
      {"backup", "FILE|FOLDER", "where the backup with the new key goes; default: as every night"},
      {"without-backup", "", "with Apache Kafka: you copy /var/lib/edgelog-enrol yourself"},
      {"root", "DIR", "holds etc/edgelog and var/lib; default: /"},
      {"dry-run", "", "only list the sites that need your attention"}, {"yes", "", "do not ask"}},
     {"--dry-run", "--backup /backup/new-ca.backup"}},
    {"agent logs", "AGENT", "Print a managed site's recent log", agent_logs, {answer_flag, authority_flag}, {"ams-0042"}},
    {"agent settings", "AGENT", "Print a managed site's settings as a bundle, without secrets", agent_settings,
     {answer_flag, authority_flag}, {"ams-0042 > fleet/offices/bundle.toml"}},
    {"agent try", "AGENT", "Try a mapping on a managed site's last messages", agent_try,
     {{"mapping", "FILE", "a file, or the name of one that ships; required"},
      {"input", "NAME", "needed if the site has several"}, answer_flag, authority_flag},
     {"ams-0042 --input site --mapping new.toml"}},
    {"fleet apply", "FOLDER", "Roll bundles out in waves; exit code 3 if only offline sites are left", fleet_apply,
     {{"label", "NAME=VALUE", "only the sites with this in sites.csv; may be repeated"},
      {"dry-run", "", "only have the online sites check their bundles"},
      {"trial", "DURATION", "how long a site tries its order while connected; default: 5m"},
      {"wait", "DURATION", "how long after that a silent site has failed; default: 10m"},
      {"allow-idle", "", "go on although no site has mapped a message with a bundle"},
      {"allow-loss", "", "apply a bundle although a site then stores less, such as when going back"}, authority_flag},
     {"fleet/ --dry-run", "fleet/ --label region=north"}},
    {"fleet sign", "ARCHIVE [ARCHIVE...]", "Sign the agent's archives for `fleet upgrade`, on any machine", fleet_sign,
     {{"key", "FILE", "the secret release key, whose public half the sites trust; required"}},
     {"edgelog-agent-0.9.0-linux-*.tar.gz --key release.key"}},
    {"fleet upgrade", "[ARCHIVE...]", "Roll a signed version of the agent out in waves; exit code 3 if sites are left to finish", fleet_upgrade,
     {{"label", "NAME=VALUE", "only the sites with this label; may be repeated"},
      {"agent", "NAME", "only this agent; may be repeated"},
      {"dry-run", "", "only say which sites can take it, and what they would download"},
      {"trial", "DURATION", "how long a site tries the new version; default: 5m"},
      {"wait", "DURATION", "how much longer to wait for a site that reports no progress; default: 10m"},
      {"allow-idle", "", "go on although no site delivers events with the new version"},
      {"skip-failed", "", "leave out the sites at which this version has failed or that are down with it"},
      {"withdraw", "", "call off the sites' upgrade orders instead; takes no archive"},
      {"yes", "", "do not ask"}, authority_flag},
     {"edgelog-agent-0.9.0-linux-*.tar.gz --dry-run", "edgelog-agent-0.8.0-linux-*.tar.gz --label region=north", "--withdraw"}},
  };
}
// clang-format on

}  // namespace edgelog::ops::cli
