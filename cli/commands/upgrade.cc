#include "cli/commands/upgrade.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/commands/site_flags.h"
#include "cli/fleet/site_table.h"
#include "cli/fleet/upgrade_rollout.h"
#include "cli/fleet/upgrade_rules.h"
#include "common/io/files.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

Result<enrol::Key> read_release_key(const Call& call) {
  constexpr std::string_view how =
      "`openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out release.key` makes one";
  if (!call.has("key")) return Error{Code::invalid, fmt::format("--key is required: the secret release key; {}", how)};
  const auto pem = TAKE(read_given_file(call.text("key")));
  if (auto key = enrol::Key::from_private_pem(pem); key && key->is_p256()) return std::move(*key);
  if (pem.find("ENCRYPTED") != std::string::npos)
    return Error{Code::invalid, "--key: the key has a passphrase; pass it as --key <(openssl pkey -in FILE)"};
  return Error{Code::invalid, fmt::format("--key: expected a secret key on the curve P-256, in PEM format; {}", how)};
}

Result<std::vector<std::string>> chosen_agents(const Call& call, const Snapshot& snapshot) {
  const std::vector<std::string> names = call.texts("agent"), labels = call.texts("label");
  TRY(check_labels(labels, snapshot.agents));
  for (const std::string& name : names)
    if (!find_named(snapshot.agents, name))
      return Error{Code::invalid,
                   fmt::format("--agent: there is no agent \"{}\"; `edgelog agent list` shows all", name)};
  std::vector<std::string> chosen;
  for (const Agent& agent : snapshot.agents)
    if ((names.empty() || std::ranges::count(names, agent.name) > 0) &&
        std::ranges::all_of(labels, [&](const std::string& one) { return agent.has_label(one); }))
      chosen.push_back(agent.name);
  if (chosen.empty())
    return Error{Code::invalid, "no site is chosen, so nothing was sent; `edgelog agent list` shows all"};
  return chosen;
}

Outcomes planned_outcomes(const UpgradePlan& plan) {
  Outcomes outcomes;
  for (const UpgradeSite& site : plan.sites) outcomes[site.agent] = {"planned"};
  return outcomes;
}

// It needs neither archives nor the CA, so that whoever is on call can stop a rollout from any machine.
Status withdraw_upgrades(Call& call) {
  if (!call.words.empty())
    return Error{Code::invalid, "--withdraw takes no archive; it withdraws the chosen sites' orders for any version"};
  call.concerned = "withdrawal";
  TRY(call.connect());
  SiteLog log(call.cluster());
  TRY(log.read_on());
  TRY(log.refresh_online());
  const auto agents = TAKE(chosen_agents(call, log.snapshot()));
  Outcomes outcomes;
  std::vector<std::string> ordered;
  for (const std::string& agent : agents) {
    auto outcome = withdrawal_outcome(log.site(agent));
    if (!outcome) continue;
    outcomes[agent] = call.has("dry-run") ? SiteOutcome{"planned", outcome->reason} : std::move(*outcome);
    if (log.site(agent).upgrade) ordered.push_back(agent);
  }
  RolloutTally tally(call.has("json"));
  if (outcomes.empty()) {
    tally.say("No chosen site has an upgrade order.");
    return Ok{};
  }
  if (!call.has("dry-run") && !ordered.empty()) {
    if (!call.has("yes"))
      TRY(confirm(fmt::format("This withdraws {}. Downloads and trials stop, and the alerts of failed upgrades end.",
                              plural(std::ssize(ordered), "upgrade order")),
                  "withdraw"));
    TRY(withdraw_orders(call.cluster(), fleet::Kind::upgrade, ordered));
  }
  tally.add(call.has("dry-run") ? "dry run" : "orders", outcomes);
  call.exit_code = tally.finish();
  return Ok{};
}

}  // namespace

Status fleet_sign(Call& call) {
  const auto key = TAKE(read_release_key(call));
  auto archives = TAKE(read_archives(call.words));
  for (Archive& archive : archives) {
    sign_archive(archive, key);
    const std::string path = archive.path + std::string(signature_suffix);
    TRY(io::replace_file(path, archive.signed_release + '\n', 0644));
    const fleet::Release& signed_one = archive.release;
    if (call.has("json"))
      TRY(print_json([&](Document& out) {
        out.put("name", path);
        out.put("version", signed_one.version.number);
        out.put("processor", signed_one.processor);
        out.put("key", signed_one.key);
      }));
    else
      print_line(printable(fmt::format("Wrote {}: {} for {}, signed with the key {}", path, signed_one.version.number,
                                       signed_one.processor, signed_one.key)));
  }
  return Ok{};
}

Status fleet_upgrade(Call& call) {
  if (call.has("withdraw")) return withdraw_upgrades(call);
  if (call.words.empty()) return Error{Code::invalid, "expected the archives of the new version, or --withdraw"};
  const auto trial = TAKE(duration_flag(call, "trial", "5m"));
  const auto timeout = TAKE(duration_flag(call, "wait", "10m"));
  const auto archives = TAKE(read_upgrade_archives(call.words));
  const std::string& version = archives.newest.front().release.version.number;
  call.concerned = "version " + version;
  TRY(call.connect());
  SiteLog log(call.cluster());
  const Signer signer(call.text("dir"));
  if (!call.has("dry-run")) TRY(signer.sign({}));  // a missing sudo shows before the question
  TRY(log.read_on());
  TRY(log.refresh_online());
  const auto agents = TAKE(chosen_agents(call, log.snapshot()));
  const auto plan = TAKE(plan_upgrade(agents, archives, {call.cluster(), log}, call.has("skip-failed")));

  RolloutTally tally(call.has("json"));
  tally.add("before", plan.turns.settled);
  if (!plan.turns.stop.empty()) tally.say(plan.turns.stop);
  if (!plan.sites.empty())
    for (const std::string& line : upgrade_costs(plan, log)) tally.say(line);
  if (!plan.turns.called_off.empty())
    tally.say(plural(std::ssize(plan.turns.called_off), "open order") + " of earlier commands will be withdrawn.");
  TRY(flush_output());
  if (call.has("dry-run")) {
    tally.add("dry run", planned_outcomes(plan));
  } else {
    if (!plan.sites.empty() && !call.has("yes"))
      TRY(confirm("A site that has passed its trial cannot be sent back to an older version.", version));
    TRY(roll_out_upgrade(plan, {call.cluster(), log, signer, trial, timeout}, call.has("allow-idle"), tally));
  }
  call.exit_code = tally.finish();
  return Ok{};
}

}  // namespace edgelog::ops::cli
