#include "cli/commands/pipeline.h"

#include <fmt/format.h>

#include <cstdlib>

#include "cli/commands/consent.h"
#include "cli/commands/login_change.h"
#include "cli/commands/name_sheet.h"
#include "cli/commands/site_flags.h"
#include "cli/pipeline/apply.h"
#include "cli/pipeline/connections.h"
#include "cli/pipeline/pull.h"
#include "cli/pipeline/test.h"
#include "common/enrol/workers_ca.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/worker/pause.h"

namespace edgelog::ops::cli {
namespace {

constexpr int exit_drift = 3;

Status run_nested(const Call& outer, std::vector<std::string> words, const applying::Flags& flags) {
  const Command* const command = take_command(words);
  ASSERT(command != nullptr);
  Call call;
  call.words = std::move(words);
  call.flags = flags;
  for (const char* shared : {"brokers", "kafka-config", "timeout", "json"})
    if (outer.has(shared)) call.flags.emplace(shared, outer.text(shared));
  return command->run(call);
}

Result<applying::Names> read_device_names(const std::string& path) {
  const auto rows = TAKE(read_name_sheet(path, ""));
  applying::Names names;
  for (const auto& [key, row] : rows) names[key] = {row.site, row.given};
  return names;
}

Status say(const Call& call, const std::string& kind, const std::string& sentence) {
  if (call.has("json"))
    return print_json([&](Document& out) {
      out.put("kind", kind);
      out.put("message", sentence);
    });
  print_line(printable(sentence));
  return Ok{};
}

Status put_login(Call& call, const applying::LoginRequest& request) {
  TRY(call.cluster().refresh());
  auto effects = TAKE(plan_login(call.cluster(), request));
  TRY(carry_out_login(call.cluster(), effects, ""));
  TRY(say(call, "applied", outcome_text(effects)));
  return await_login(call.cluster(), effects);
}

Status drop_login(Call& call, const std::string& name) {
  const auto user = TAKE(read_user(call.cluster(), name));
  TRY(remove_login(call.cluster(), name, user));
  return say(call, "applied", "Removed user " + name);
}

applying::Hooks hooks_of(Call& call) {
  return {
      read_device_names,
      [&call](const applying::LoginRequest& request) { return plan_login(call.cluster(), request); },
      [&call](const applying::LoginRequest& request) { return put_login(call, request); },
      [&call](const std::string& name) { return drop_login(call, name); },
      [&call](std::vector<std::string> words, const applying::Flags& flags) {
        return run_nested(call, std::move(words), flags);
      },
      [&call](const std::string& topic, std::int64_t ms) { return expiring_events_text(call.cluster(), topic, ms); },
      [&call](const std::vector<PlannedSite>& sites) { return set_site_labels(call, sites); },
      [&call](const std::vector<Mute>& mutes) { return end_mutes(call, mutes); }};
}

std::string connections_of(const Call& call) { return call.text("root") + pipeline::connections_folder; }

std::string enrol_folder_of(const Call& call) {
  const char* const variable = call.has("root") ? nullptr : std::getenv("EDGELOG_ENROL_DIR");
  return call.text("dir", variable != nullptr ? variable : call.text("root") + "/var/lib/edgelog-enrol");
}

// The certificate beside the signing key comes first, since that one follows a replaced CA at once.
Result<enrol::Key> authority_of(const Call& call) {
  auto key = pipeline::read_authority(enrol_folder_of(call) + "/ca.pem");
  if (!key) key = pipeline::read_authority(call.text("root") + enrol::workers_ca_file);
  if (key) return key;
  return Error{Code::io, "run this with sudo, on a server that `edgelog setup` has prepared: " + key.error().what};
}

std::string_view kind_of_change(char mark) {
  switch (mark) {
    case '+': return "add";
    case '-': return "remove";
    case '=': return "stay";
    default: return "change";
  }
}

Status print_change(const Call& call, const applying::Change& change) {
  if (call.has("json"))
    return print_json([&](Document& out) {
      out.put("kind", kind_of_change(change.mark));
      out.put("message", change.text);
      out.put("loss", change.loss);
      out.put_texts("details", change.details);
    });
  print_line(
      printable(fmt::format("{} {}{}{}", change.mark, change.text, change.loss.empty() ? "" : ". This ", change.loss)));
  for (const std::string& line : change.details) print_line("    " + printable(line));
  return Ok{};
}

Status print_plan(const Call& call, const applying::Plan& plan) {
  for (const applying::Change& change : plan.changes)
    if (!change.text.empty()) TRY(print_change(call, change));
  for (const std::string& note : plan.notes) TRY(say(call, "note", note));
  if (plan.obstacles.empty() && !plan.has_drift()) TRY(say(call, "note", "The installation equals the folder."));
  TRY(flush_output());
  if (plan.obstacles.empty()) return Ok{};
  for (const std::string& obstacle : plan.obstacles) tell("! " + printable(obstacle));
  return Error{Code::invalid, "the folder cannot be applied here, for the reasons above; nothing was changed"};
}

// A worker needs a few seconds to announce itself, or a connection that was just written.
Result<applying::Plan> settled_plan(const applying::Planning& planning) {
  const Instant give_up = io::boottime_now() + planning.installation.cluster.options().timeout;
  for (;; planning.installation.cluster.pause(seconds(1))) {
    auto plan = applying::make_plan(planning);
    if (!plan) return Error{Code::io, plan.error().what};
    if (!plan->may_pass || io::boottime_now() >= give_up) return plan;
  }
}

Status test_command(Call& call) {
  const auto folder = TAKE(applying::read_folder({call.words[0], call.text("sites")}, hooks_of(call)));
  const auto outcomes = TAKE(applying::run_tests(folder, call.has("update")));
  for (const applying::TestOutcome& outcome : outcomes) {
    if (outcome.failures.empty()) TRY(say(call, "passed", "ok      " + outcome.name));
    for (const std::string& failure : outcome.failures)
      TRY(say(call, "failed", fmt::format("FAILED  {}: {}", outcome.name, failure)));
    if (!outcome.failures.empty()) call.exit_code = 1;
  }
  return Ok{};
}

Status plan_command(Call& call) {
  const applying::Hooks hooks = hooks_of(call);
  const auto folder = TAKE(applying::read_folder({call.words[0], call.text("sites"), connections_of(call)}, hooks));
  if (const Status connected = call.connect(); !connected) return Error{Code::io, connected.error().what};
  const auto authority = authority_of(call);
  const applying::Installation installation{call.cluster(), call.text("root"),
                                            authority ? std::optional(*authority) : std::nullopt};
  const auto plan = TAKE(settled_plan({folder, installation, hooks, call.has("allow-replace")}));
  TRY(print_plan(call, plan));
  if (plan.has_drift()) call.exit_code = exit_drift;
  return Ok{};
}

Status agree_to_plan(const Call& call, const applying::Plan& plan) {
  const auto losses =
      std::ranges::count_if(plan.changes, [](const applying::Change& change) { return !change.loss.empty(); });
  Consequences consequences;
  if (losses > 0)
    consequences.warn(fmt::format("{} above would remove or delete something.", plural(losses, "change")));
  TRY(consequences.agreed(call, "apply"));
  return Ok{};
}

Status apply_folder(Call& call, const applying::Planning& planning, const applying::ApplyOptions& options) {
  const auto shown = TAKE(settled_plan(planning));
  TRY(print_plan(call, shown));
  TRY(applying::check_at_sites(planning, shown, options));
  TRY(agree_to_plan(call, shown));
  const auto plan = TAKE(applying::plan_again(planning, shown));
  call.concerned = "version " + plan.definition.digest();
  const auto sentences = applying::carry_out(planning, plan, options);
  if (!sentences) return Error{Code::io, sentences.error().what};
  for (const std::string& sentence : *sentences) TRY(say(call, "applied", sentence));
  return Ok{};
}

Result<applying::Folder> folder_with_connections(const Call& call, const applying::Hooks& hooks) {
  const applying::FolderOptions options{call.words[0], call.text("sites"), connections_of(call)};
  const auto paths = TAKE(applying::define_connections(call.texts("connection"), options, hooks));
  for (const std::string& path : paths) TRY(say(call, "note", fmt::format("Wrote {}.", path)));
  return applying::read_folder(options, hooks);
}

Status apply_command(Call& call) {
  const auto trial = TAKE(duration_flag(call, "trial", "5m"));
  const auto wait = TAKE(duration_flag(call, "wait", "10m"));
  const applying::Hooks hooks = hooks_of(call);
  if (io::file_exists(fmt::format("{}/etc/edgelog/{}", call.text("root"), worker::pause_file)))
    return Error{Code::locked, fmt::format("this server is {}", worker::pause_reason)};
  const Signer signer(enrol_folder_of(call));
  TRY(signer.sign({}));  // A missing sudo shows before anything is written.
  const auto authority = TAKE(authority_of(call));
  const auto folder = TAKE(folder_with_connections(call, hooks));
  TRY(call.connect());
  const applying::Installation installation{call.cluster(), call.text("root"), authority};
  return apply_folder(call, {folder, installation, hooks, call.has("allow-replace")},
                      {signer, trial, wait, call.has("allow-idle"), call.has("allow-loss"), call.has("json")});
}

Status pull_command(Call& call) {
  const auto authority = TAKE(authority_of(call));
  TRY(call.connect());
  const auto pulled =
      TAKE(applying::read_for_pull({call.cluster(), call.text("root"), authority}, call.has("with-names")));
  TRY(applying::write_pulled(pulled, call.words[0], connections_of(call)));
  for (const auto& [name, content] : pulled.connections)
    TRY(say(
        call, "note",
        fmt::format("Wrote {}; copy it to the other servers.", pipeline::connection_path(connections_of(call), name))));
  for (const std::string& note : pulled.notes) TRY(say(call, "note", note));
  for (const std::string& part : pulled.left_out) call.tell_incomplete(printable("it lacks " + part));
  return call.done(fmt::format("Wrote {} to {}.", plural(std::ssize(pulled.files), "file"), call.words[0]));
}

}  // namespace

Result<std::vector<std::string>> applied_lake_topics(Call& call) {
  const auto authority = authority_of(call);
  std::vector<std::string> topics;
  if (!authority) return topics;  // The workers of such a machine follow no pipeline.
  const auto applied = TAKE(applying::read_applied({call.cluster(), "", *authority}));
  if (!applied.newest) return topics;
  for (const auto& [topic, ms] : applied.newest->lake) topics.push_back(topic);
  return topics;
}

// clang-format off
std::vector<Command> pipeline_commands() {
  constexpr Flag sites_flag{"sites", "FILE", "instead of fleet/sites.csv, as for staging"};
  constexpr Flag root_flag{"root", "DIR", "holds etc/edgelog and var/lib; default: /"};
  constexpr Flag authority_flag{"dir", "DIR", "the folder of edgelog-enrol, whose CA signs"};
  constexpr Flag replace_flag{"allow-replace", "", "replace an unrelated folder, or let a job write where another one wrote"};
  return {
    {"test", "FOLDER", "Send a pipeline's sample messages through its mappings and queries; needs no server", test_command,
     {{"update", "", "write the expected rows instead of comparing them"}, sites_flag}, {"my-pipeline", "my-pipeline --update"}},
    {"plan", "FOLDER", "Show what `apply` would change; exit code 3 if the installation differs", plan_command,
     {sites_flag, replace_flag, root_flag, authority_flag}, {"my-pipeline", "my-pipeline --kafka-config planner.toml"}},
    {"apply", "FOLDER", "Make all servers and sites run a pipeline's folder", apply_command,
     {{"yes", "", "do not ask before a removal, a deletion or a shorter retention"}, replace_flag, sites_flag,
      {"connection", "NAME=URL", "store this database on this server, and ask for its password; may be repeated"},
      {"trial", "DURATION", "how long a site tries a new bundle; default: 5m"},
      {"wait", "DURATION", "how long to wait for workers, and for a silent site; default: 10m"},
      {"allow-idle", "", "go on although no site has mapped a message with a bundle"},
      {"allow-loss", "", "apply a bundle although a site then stores less, such as when going back"}, root_flag, authority_flag},
     {"my-pipeline", "my-pipeline --connection building=postgresql://edgelog@db/building", "my-pipeline --sites staging.csv --yes"}},
    {"pull", "FOLDER", "Write this installation as a pipeline's folder", pull_command,
     {{"with-names", "", "also the names of devices, which may be personal"}, root_flag, authority_flag}, {"my-pipeline"}},
  };
}
// clang-format on

}  // namespace edgelog::ops::cli
