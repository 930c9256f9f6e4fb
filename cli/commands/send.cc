#include "cli/commands/send.h"

#include <fmt/core.h>

#include "cli/commands/call.h"
#include "common/config/quantity.h"
#include "common/fleet/records.h"
#include "common/io/process.h"
#include "common/json/object.h"
#include "common/uplink/commands.h"
#include "ops/kafka/declarations.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/writer.h"

namespace edgelog::ops::cli {
namespace {

constexpr const char* send_correlation_header = "correlation-id";

struct SentCommand {
  std::string topic, key;
  Offset offset;
  WallMillis time;
  std::string correlation;  // It is random, so only who has seen the command can answer for it.
};

// Returns how long the topic's commands may wait, or nothing if this login may not read the declarations.
Result<std::optional<Duration>> check_declared(Cluster& cluster, const std::string& name) {
  const auto topic = TAKE(cluster.topic(name));
  const Error undeclared{Code::io, fmt::format("topic {0} is not for commands; `edgelog topic set {0} --commands 1m` "
                                               "declares it",
                                               name)};
  std::optional<Duration> wait;
  if (cluster.topic(fleet::sites_topic) && cluster.topic(fleet::handovers_topic)) {
    if (const auto declaration = read_declaration(cluster, name)) {
      if (!*declaration || !holds(**declaration, cluster, name)) return undeclared;
      wait = (*declaration)->wait;
    }
  }
  if (topic.partitions.size() != 1) return undeclared;
  if (cluster.topic(uplink::outcomes_topic)) return wait;
  return Error{Code::io, fmt::format("{0}. If it is for commands, this login needs to read their outcomes: `edgelog "
                                     "user add USER --role reader --topics {1}`",
                                     undeclared.what, uplink::outcomes_topic)};
}

Result<SentCommand> store_command(Cluster& cluster, const std::vector<std::string>& words) {
  SentCommand sent{words[0], words[1], Offset{unknown}, {}, fmt::format("{:016x}", io::random_seed())};
  const record::HeaderView header{send_correlation_header, as_bytes(sent.correlation)};
  Writer writer(cluster, sent.topic);
  sent.time = io::wall_now();
  TRY(writer.add_at(sent.time.value(), PartitionIndex{0}, as_bytes(sent.key), as_bytes(words[2]), {&header, 1}));
  if (const Status stored = writer.flush(); !stored)
    return Error{Code::io, stored.error().what + (stored.error().code == Code::timeout
                                                      ? "; the command may have been stored, and be carried out"
                                                      : "; the command was not sent")};
  sent.offset = writer.stored().offset;
  return sent;
}

// Reads the ranges to the present end of the outcomes.
Status read_outcomes(Cluster& cluster, std::vector<Range>& ranges, const SentCommand& sent,
                     std::optional<fleet::CommandOutcome>& found) {
  const std::string topic(uplink::outcomes_topic);
  const auto ends = TAKE(offsets_at(cluster, topic, at_end));
  const Reader::Visit take = [&](const EventView& record) {
    if (record.key() != sent.key || record.header(send_correlation_header) != sent.correlation) return true;
    const auto outcome = fleet::read_outcome(record.value());
    if (outcome && outcome->id.topic == sent.topic && outcome->id.offset == sent.offset &&
        fleet::is_said_by(*outcome, record.producer) && (!found || fleet::supersedes(*outcome, *found)))
      found = outcome;
    return true;
  };
  Reader reader(cluster);
  for (std::size_t i = 0; i < std::min(ranges.size(), ends.size()); ++i)
    for (ranges[i].to = ends[i]; ranges[i].size() > 0;) TRY(reader.read_retrying(topic, ranges[i], take));
  return Ok{};
}

Result<fleet::CommandOutcome> await_outcome(Cluster& cluster, std::vector<Range> ranges, const SentCommand& sent,
                                            Duration wait) {
  constexpr Duration quiet_time = seconds(5);
  const Instant began = io::boottime_now();
  std::optional<fleet::CommandOutcome> found;
  for (bool has_warned = false;;) {
    const Status read = read_outcomes(cluster, ranges, sent, found);
    const Duration waited = io::boottime_now() - began;
    if (found) return *found;
    if (waited >= wait || (!read && read.error().code != Code::timeout))
      return Error{
          Code::timeout,
          fmt::format("the command has no outcome yet{}, and may still be carried out. To see it later: "
                      "edgelog consume {} --headers --from {} --follow, with the {} {}",
                      read ? "" : " (" + read.error().what + ")", uplink::outcomes_topic,
                      local_time_text(sent.time.value()).substr(0, 10), send_correlation_header, sent.correlation)};
    if (waited >= quiet_time && !std::exchange(has_warned, true))
      tell(
          fmt::format("edgelog: the site has not answered yet; waiting up to {}. Ctrl-C does not take the command back",
                      duration_text(to_millis(wait))));
    cluster.pause(milliseconds(waited < quiet_time ? 20 : 500));
  }
}

Status print_outcome(Call& call, const SentCommand& sent, const fleet::CommandOutcome& outcome) {
  if (outcome.fate != fleet::Fate::published) call.exit_code = 1;
  if (call.has("json"))
    print_line(printable_json(fleet::outcome_json(outcome)));
  else
    print_line(printable(fmt::format("{}: {}{}{}", sent.key, fleet::name_of(outcome.fate),
                                     outcome.reason.empty() ? "" : ": ", outcome.reason)));
  return Ok{};
}

Status run_send(Call& call) {
  constexpr Duration undeclared_wait = seconds(60), server_needs = seconds(15);
  if (const std::string fault = fleet::command_fault(call.words[1], call.words[2]); !fault.empty())
    return Error{Code::invalid, fault};
  if (!json::Object::parse(call.words[2]))
    return Error{Code::invalid,
                 printable(fmt::format(R"(expected a JSON object such as '{{"state":"ON"}}', got {})", call.words[2]))};
  const auto given_wait = config::parse_duration(call.text("wait", "1m"));
  if (!given_wait)
    return Error{Code::invalid, fmt::format("--wait: expected a duration such as 30s, got \"{}\"", call.text("wait"))};
  TRY(call.connect());
  const auto topic_wait = TAKE(check_declared(call.cluster(), call.words[0]));
  auto ranges = TAKE(ranges_since(call.cluster(), std::string(uplink::outcomes_topic), at_end));
  const auto sent = TAKE(store_command(call.cluster(), call.words));
  const Duration wait = call.has("wait") ? *given_wait
                        : topic_wait     ? Duration{topic_wait->value() + server_needs.value()}
                                         : undeclared_wait;
  const auto outcome = await_outcome(call.cluster(), std::move(ranges), sent, wait);
  return outcome ? print_outcome(call, sent, *outcome) : outcome.error();
}

}  // namespace

// clang-format off
std::vector<Command> send_commands() {
  return {
    {"send", "TOPIC SITE/DEVICE JSON", "Send a command to a device; exit code 0 only if its site has published it", run_send,
     {{"wait", "DURATION", "how long to wait for the outcome; default: until the topic's deadline"}},
     {R"(setpoints ams/office-3 '{"celsius":18}')", R"(lights ams/hall '{"state":"OFF"}' --wait 10s --json)"}},
  };
}
// clang-format on

}  // namespace edgelog::ops::cli
