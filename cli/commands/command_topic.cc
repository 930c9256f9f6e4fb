#include "cli/commands/command_topic.h"

#include <fmt/core.h>

#include "cli/commands/consent.h"
#include "cli/commands/wildcard_rights.h"
#include "common/config/quantity.h"
#include "common/uplink/commands.h"
#include "common/uplink/names.h"
#include "ops/kafka/declarations.h"
#include "ops/kafka/sites.h"

namespace edgelog::ops::cli {
namespace {

// The log refuses a command from the future, since nobody could tell an hour later that it was one.
constexpr const char* ahead_setting = "message.timestamp.after.max.ms";
std::string ahead_limit() { return std::to_string(to_millis(uplink::command_ahead_max)); }

Result<Duration> wanted_wait(const Call& call) {
  if (!uplink::valid_event_topic(call.words[0]))
    return Error{Code::invalid, "--commands: expected a topic whose name begins neither with edgelog. nor with __"};
  const auto wait = config::parse_duration(call.text("commands"));
  if (wait && *wait >= fleet::command_wait_min && *wait <= fleet::command_wait_max) return *wait;
  return Error{Code::invalid, fmt::format("--commands: expected how long a command may wait, from 1s to 7d, got \"{}\"",
                                          call.text("commands"))};
}

// Every command has to stay in the log until a gateway has given it an outcome.
Status check_fit_for_commands(std::int64_t partitions, const SettingChanges& settings, Duration wait) {
  const auto setting = [&](const char* name) { return settings.contains(name) ? settings.at(name).value_or("") : ""; };
  const std::int64_t needed_ms = to_millis(wait) + 86'400'000;
  if (partitions > 1) return Error{Code::invalid, "a topic for commands has one partition, which keeps them in order"};
  if (setting("cleanup.policy").find("compact") != std::string::npos)
    return Error{Code::invalid, "a topic for commands cannot be compacted; set `latest` in the sites' files instead"};
  if (setting("message.timestamp.type") == "LogAppendTime")
    return Error{Code::invalid, "a topic for commands cannot have LogAppendTime: old commands would look new"};
  if (const auto kept_ms = config::parse_integer(setting("retention.ms"));
      kept_ms && *kept_ms >= 0 && *kept_ms < needed_ms)
    return Error{Code::invalid, fmt::format("a topic whose commands may wait {} needs a --retention of at least {}",
                                            duration_text(to_millis(wait)), duration_text(needed_ms))};
  return Ok{};
}

// Gateways forward nothing without the register of sites, which says who may take a site's commands.
Status declare_with_register(Call& call, const std::string& topic, Duration wait, const WildcardWriters& writers) {
  const auto all = TAKE(call.survey({.fleet = true, .losses = false}));
  if (!all.site_register) return Error{Code::io, "the record of the agents' sites cannot be read"};
  if (all.site_register->is_lost())
    return Error{Code::io, "the record of the agents' sites is lost; see `edgelog site rebuild --dry-run`"};
  TRY(store_sites(call.cluster(), *all.site_register));
  TRY(writers.carry_out(call.cluster()));
  return declare_for_commands(call.cluster(), topic, wait);
}

Status tell_declared(const Call& call, const char* verb, Duration wait) {
  return call.done(fmt::format("{} topic {} for commands, which may wait {}. Their outcomes go to {}", verb,
                               call.words[0], duration_text(to_millis(wait)), uplink::outcomes_topic),
                   {{"commands_wait_ms", to_millis(wait)}});
}

Status end_commands(Call& call, const std::string& name, bool declared) {
  if (!declared) return call.done("Topic " + name + " is not for commands");
  Consequences consequences;
  consequences.warn(fmt::format(
      "Commands that still wait in {} reach no site and get no outcome, and sites may then write events to it.", name));
  const auto writers = TAKE(WildcardWriters::letting_in(call.cluster(), name));
  for (const std::string& sentence : writers.sentences()) consequences.tell(sentence);
  const auto agreed = consequences.agreed(call, name);
  if (!agreed || !*agreed) return agreed ? Status(Ok{}) : agreed.error();
  TRY(withdraw_declaration(call.cluster(), name));
  TRY(writers.carry_out(call.cluster()));
  if (call.cluster().topic(name))
    TRY(change_settings(call.cluster(), name, {{ahead_setting, std::to_string(INT64_MAX)}}));
  return call.done("Topic " + name + " is no longer for commands");
}

Consequences consequences_of_declaring(Cluster& cluster, const std::string& name) {
  std::vector<Topic> topics{*cluster.topic(name)};
  add_offsets(cluster, topics);
  Consequences consequences;
  const std::string sentence =
      fmt::format("Sites can then write no events to {}, and whoever may write it by name can send commands.", name);
  if (const std::int64_t events = topics[0].sum(&Partition::events); events != 0)
    consequences.warn(fmt::format("{} None of its {} is carried out.", sentence, events_text(events, unknown)));
  else
    consequences.tell(sentence);
  return consequences;
}

void add_writers(Consequences& consequences, const WildcardWriters& writers) {
  for (const std::string& sentence : writers.sentences())
    writers.may_stop_a_service() ? consequences.warn(sentence) : consequences.tell(sentence);
}

// The topic's settings fit commands.
Status declare_existing(Call& call, const std::string& name, Duration wait, bool is_declared) {
  Consequences consequences = is_declared ? Consequences() : consequences_of_declaring(call.cluster(), name);
  const auto writers = TAKE(WildcardWriters::shutting_out(call.cluster(), name));
  add_writers(consequences, writers);
  const auto agreed = consequences.agreed(call, name);
  if (!agreed || !*agreed) return agreed ? Status(Ok{}) : agreed.error();
  TRY(change_settings(call.cluster(), name, {{ahead_setting, ahead_limit()}}));
  TRY(declare_with_register(call, name, wait, writers));
  if (!consequences.asks(call))
    for (const std::string& sentence : writers.sentences()) tell(printable(sentence));
  return tell_declared(call, "Declared", wait);
}

}  // namespace

Status create_command_topic(Call& call, const NewTopic& wanted) {
  const auto wait = TAKE(wanted_wait(call));
  TRY(check_fit_for_commands(wanted.partitions, wanted.settings, wait));
  TRY(call.connect());
  NewTopic topic = durable_topic(wanted.name, wanted.replicas);
  for (const auto& [name, value] : wanted.settings) topic.settings[name] = value;
  topic.settings["message.timestamp.type"] = "CreateTime";
  topic.settings[ahead_setting] = ahead_limit();
  const std::string remedy = fmt::format("`edgelog topic set {} --commands {}`", topic.name, call.text("commands"));
  const auto writers = TAKE(WildcardWriters::shutting_out(call.cluster(), topic.name));
  const Status created = create_topic(call.cluster(), topic);
  if (!created && created.error().code != Code::exists) return created;
  if (!created && !wait_of_commands(call.cluster(), topic.name))
    return Error{Code::exists,
                 fmt::format("topic {} exists, and is not for commands; {} declares it", topic.name, remedy)};
  if (!created) return call.has("if-absent") ? call.done("Topic " + topic.name + " exists") : created;
  if (const Status declared = declare_with_register(call, topic.name, wait, writers); !declared)
    return Error{Code::io, fmt::format("topic {} was created, but is not for commands yet: {}. Run {}", topic.name,
                                       declared.error().what, remedy)};
  for (const std::string& sentence : writers.sentences()) tell(printable(sentence));
  return tell_declared(call, "Created", wait);
}

Status set_commands(Call& call) {
  const std::string& name = call.words[0];
  if (call.words.size() > 1 || call.has("partitions") || call.has("retention"))
    return Error{Code::invalid, "expected --commands alone; make the other changes in a call of their own"};
  const bool ends = call.text("commands") == "off";
  const Result<Duration> wait = ends ? Result<Duration>(Duration{0}) : wanted_wait(call);
  if (!wait) return wait.error();
  TRY(call.connect());
  const auto declaration = TAKE(read_declaration(call.cluster(), name));
  if (ends && declaration.has_value()) return end_commands(call, name, true);
  const auto topic = TAKE(call.cluster().topic(name));
  if (ends) return end_commands(call, name, false);

  const auto settings = TAKE(topic_settings(call.cluster(), name));
  SettingChanges present;
  for (const TopicSetting& setting : settings) present[setting.name] = setting.value;
  TRY(check_fit_for_commands(std::ssize(topic.partitions), present, *wait));
  return declare_existing(call, name, *wait, declaration && holds(*declaration, call.cluster(), name));
}

Status forget_command_topic(Cluster& cluster, const std::string& topic) {
  TRY(withdraw_declaration(cluster, topic));
  const auto writers = TAKE(WildcardWriters::letting_in(cluster, topic));
  for (const std::string& sentence : writers.sentences()) tell(printable(sentence));
  return writers.carry_out(cluster);
}

Status check_change_spares_commands(Cluster& cluster, const std::string& topic, std::int64_t partitions,
                                    const SettingChanges& changes) {
  if (topic == fleet::handovers_topic) {
    const bool limits_bytes =
        changes.contains("retention.bytes") && changes.at("retention.bytes").value_or("-1") != "-1";
    if (!limits_bytes && check_fit_for_commands(partitions, changes, fleet::command_wait_max)) return Ok{};
    return Error{Code::invalid, fmt::format("{} must keep all records of 8 days in one partition, or commands could be "
                                            "carried out twice",
                                            topic)};
  }
  // Most changes suit every topic for commands, and need no look at the declarations.
  if (check_fit_for_commands(partitions, changes, fleet::command_wait_max)) return Ok{};
  const auto wait = wait_of_commands(cluster, topic);
  return wait ? check_fit_for_commands(partitions, changes, *wait) : Ok{};
}

std::optional<Duration> wait_of_commands(Cluster& cluster, const std::string& topic) {
  if (!cluster.refresh("") || !cluster.topic(fleet::handovers_topic)) return std::nullopt;
  const auto declaration = read_declaration(cluster, topic);
  if (!declaration || !*declaration || !holds(**declaration, cluster, topic)) return std::nullopt;
  return (*declaration)->wait;
}

}  // namespace edgelog::ops::cli
