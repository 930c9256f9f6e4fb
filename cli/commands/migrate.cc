// edgelog migrate.
#include <fmt/format.h>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/consent.h"
#include "cli/import/admin_login.h"
#include "cli/import/undo_rights.h"
#include "cli/migrate/history.h"
#include "cli/migrate/logins.h"
#include "cli/migrate/moved_topics.h"
#include "cli/migrate/settings.h"
#include "common/config/kafka.h"
#include "erase/run/logs.h"
#include "ops/kafka/declarations.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/options.h"
#include "ops/model/watched.h"

namespace edgelog::ops::cli {
namespace {

using Lines = std::vector<std::string>;

// The environment's login is that of the old cluster, and must not be sent to the new one.
Result<ClusterOptions> new_cluster_options(const Call& call, Duration timeout) {
  const auto addresses = TAKE(parse_addresses("BROKERS", call.words.at(0)));
  config::KafkaProperties properties;
  if (call.has("new-kafka-config"))
    if (const Status read = config::read_kafka_file(call.text("new-kafka-config"), properties); !read)
      return Error{Code::invalid, read.error().what};
  const auto security = TAKE(io::read_kafka_security(properties));
  return ClusterOptions{addresses, timeout, security};
}

// A login is not shown the topics that it may not read, so they would pass for empty.
Status check_sees_everything(Cluster& cluster, std::string_view which) {
  const auto is_admin = TAKE(importing::sees_all_topics(cluster));
  if (is_admin) return Ok{};
  return Error{Code::denied,
               fmt::format("{} is no administrator of the {} cluster, and might miss settings; use a login "
                           "with the role admin",
                           cluster.options().security.login->user, which)};
}

std::string counts_text(const migrating::SettingsCopy::Counts& counts) {
  Lines parts;
  for (const auto& [kind, count] : counts) parts.push_back(plural(count, kind));
  return joined(parts);
}

void report_compaction(const std::vector<std::string>& topics, bool is_dry_run, Lines& lines) {
  if (topics.empty()) return;
  lines.push_back(
      fmt::format("{} these topics of the new cluster compacted, or retention would delete their settings: {}.",
                  is_dry_run ? "Would make" : "Made", joined(topics)));
}

Status report_settings(Call& call, Cluster& to, Lines& lines) {
  const bool is_dry_run = call.has("dry-run");
  const auto copy = TAKE(migrating::SettingsCopy::plan(call.cluster(), to));
  const migrating::SettingsCopy::Summary& summary = copy.summary();
  if (!summary.replaced.empty()) {
    const std::string loss =
        fmt::format("Later changes in the old cluster replace or remove what was set in the new one: {}.",
                    counts_text(summary.replaced));
    if (!is_dry_run && !call.has("yes")) TRY(confirm(loss, "replace"));
    lines.push_back(loss);
  }
  if (!is_dry_run) TRY(copy.write(to));
  if (!summary.copied.empty())
    lines.push_back(fmt::format("{} {}.", is_dry_run ? "Would copy" : "Copied", counts_text(summary.copied)));
  if (summary.removed > 0)
    lines.push_back(fmt::format("{} {} that the old cluster has removed.", is_dry_run ? "Would remove" : "Removed",
                                plural(summary.removed, "setting")));
  if (lines.empty()) lines.emplace_back("There is no setting left to copy.");
  report_compaction(summary.uncompacted, is_dry_run, lines);
  if (!summary.started_queries.empty())
    lines.push_back(
        fmt::format("These queries have run in the new cluster, and keep the past that their lookup "
                    "tables have there: {}.",
                    joined(summary.started_queries)));
  if (!summary.newer.empty())
    lines.push_back(fmt::format("These were set later in the new cluster, and stay as they are there: {}.",
                                counts_text(summary.newer)));
  return Ok{};
}

// MirrorMaker gives events other offsets and producers, so they have to be found again.
Status report_erasures(Cluster& to, Lines& lines) {
  const auto hidden = TAKE(erasing::hide_by_stored_requests(to));
  if (hidden > 0) lines.push_back(fmt::format("Hid {} in the new cluster.", plural(hidden, "erased or undone event")));
  return Ok{};
}

Status report_history(Call& call, Cluster& to, Lines& lines) {
  auto topics = TAKE(migrating::hand_over_history(call.cluster(), to, call.has("dry-run")));
  const auto queries = TAKE(migrating::mark_moved_topics(call.cluster(), to, topics, call.has("dry-run")));
  if (!queries.empty())
    lines.push_back(
        fmt::format("These queries give no result for windows that began before the move, since no lake "
                    "carries their input over: {}.",
                    joined(queries)));
  if (topics.empty()) return Ok{};
  lines.push_back(fmt::format(
      "The history of {} goes on once a lake has read the old cluster to its end, and has moved.", joined(topics)));
  std::erase_if(topics, [&](const std::string& topic) { return static_cast<bool>(to.topic(topic)); });
  if (!topics.empty()) lines.push_back(fmt::format("The new cluster has yet to get these topics: {}.", joined(topics)));
  return Ok{};
}

Status report_alarms(Cluster& from, Lines& lines) {
  AlertLog alerts(false);
  Follower follower(from, alerts_topic);
  const Reader::Visit take = [&](const EventView& record) {
    alerts.add(record);
    return true;
  };
  TRY(from.retrying([&] { return follower.read_on(take); }));
  const Notices alarms = alerts.alarms();
  if (!alarms.empty()) lines.emplace_back("These open alarms do NOT move, so see to them now:");
  for (const auto& alarm : alarms)
    lines.push_back(fmt::format("  {} at {}, since {} (alarm {})", alarm->title(),
                                alarm->site.empty() ? "no known site" : alarm->site, second_text(alarm->since_ms),
                                alarm->cause));
  return Ok{};
}

Status report_users(Call& call, Cluster& to, Lines& lines) {
  const auto old = read_users(call.cluster());
  if (!old) return call.cluster().options().security.login ? Status(old.error()) : Ok{};
  const auto present = read_users(to);
  const auto for_commands = TAKE(command_topics(call.cluster()));
  std::string where = " --brokers " + migrating::shell_word(call.words.at(0));
  if (call.has("new-kafka-config")) where += " --kafka-config " + migrating::shell_word(call.text("new-kafka-config"));
  Lines commands;
  for (const auto& [name, user] : *old) {
    if (present && present->contains(name)) continue;
    const migrating::RecreatedUser recreated = migrating::recreate_user(name, user, for_commands);
    for (const std::string& command : recreated.commands) commands.push_back(fmt::format("  {}{}", command, where));
    if (recreated.other_rights > 0)
      commands.push_back(fmt::format("  # No role explains {}: edgelog user describe {}",
                                     plural(recreated.other_rights, "ACL"), migrating::shell_word(name)));
  }
  if (!commands.empty()) lines.emplace_back("Passwords cannot be copied. These commands add the users, with new ones:");
  lines.insert(lines.end(), commands.begin(), commands.end());
  return Ok{};
}

}  // namespace

Status migrate(Call& call) {
  TRY(call.connect());
  const auto options = TAKE(new_cluster_options(call, call.cluster().options().timeout));
  Cluster to(options);
  if (const Status reached = to.refresh(); !reached)
    return Error{Code::io, reached.error().what + " (the new cluster; for TLS and a login, give --new-kafka-config)"};
  if (to.id() == call.cluster().id())
    return Error{Code::invalid,
                 "expected the brokers of the new cluster, but these belong to the one that this command "
                 "reads; name the old cluster with --brokers and --kafka-config"};
  TRY(check_sees_everything(call.cluster(), "old"));
  TRY(check_sees_everything(to, "new"));
  Lines lines;
  Status status = report_settings(call, to, lines);
  if (status && !call.has("dry-run")) status = report_erasures(to, lines);
  if (status) status = report_history(call, to, lines);
  if (status) status = report_alarms(call.cluster(), lines);
  if (status) status = report_users(call, to, lines);
  for (const std::string& line : lines) TRY(call.done(line));
  return status;
}

}  // namespace edgelog::ops::cli
