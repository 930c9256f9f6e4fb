// edgelog topic expire.
#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/consent.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::cli {
namespace {

constexpr Duration expiry_timeout = seconds(120);  // several rounds of a broker's maintenance

// All topics, with their offsets and what is overdue. Fails unless every partition's leader has told that.
Result<std::vector<Topic>> survey_overdue(Cluster& cluster) {
  std::vector<Topic> topics;
  const auto attempt = [&]() -> Status {
    TRY(cluster.refresh());
    topics = cluster.topics();
    std::vector<Node> nodes;
    for (const auto& [id, address] : cluster.brokers()) nodes.push_back({id, address_text(address), true});
    TRY(add_broker_states(cluster, nodes, topics));
    add_offsets(cluster, topics);
    for (const Topic& topic : topics)
      if (topic.sum(&Partition::offline) > 0)
        return Error{Code::timeout,
                     fmt::format("topic {} has a partition without a leader; see `edgelog status`", topic.name)};
    return Ok{};
  };
  TRY(cluster.retrying(attempt));
  return topics;
}

// Whether the events that were overdue in `before` are gone.
bool overdue_erased(const std::vector<Topic>& before, const std::vector<Topic>& now) {
  return std::ranges::all_of(now, [&](const Topic& topic) {
    const Topic* const old = find_named(before, topic.name);
    if (old == nullptr || old->id != topic.id) return topic.overdue == 0;
    return topic.overdue == 0 && topic.sum(&Partition::start) >= old->sum(&Partition::start) + old->overdue;
  });
}

Status await_erasure(Cluster& cluster, const std::vector<Topic>& before) {
  for (const Instant until = io::boottime_now() + expiry_timeout; io::boottime_now() < until;) {
    const auto now = TAKE(survey_overdue(cluster));
    if (overdue_erased(before, now)) return Ok{};
    show_progress("Waiting for the brokers to erase");
    cluster.pause(milliseconds(500));
  }
  return Error{Code::timeout, "the brokers count the time now, but have not erased everything yet; see their logs"};
}

}  // namespace

Status topic_expire(Call& call) {
  TRY(call.connect());
  const auto topics = TAKE(survey_overdue(call.cluster()));
  std::int64_t events = 0;
  std::vector<std::string> parts;
  for (const Topic& topic : topics) {
    events += topic.overdue;
    if (topic.overdue > 0)
      parts.push_back(fmt::format("{} of {} in {}", count_text(topic.overdue),
                                  plural(topic.sum(&Partition::events), "event"), topic.name));
  }
  if (call.has("dry-run"))
    return call.done(events > 0 ? "Overdue: " + joined(parts) : "Nothing is overdue", {{"events", events}});
  // With nothing overdue yet, counting the time still lets later events go when they are due.
  Consequences consequences;
  if (events > 0)
    consequences.warn(
        fmt::format("This erases {}, and lets the offsets of idle groups expire. That cannot be undone, so "
                    "check the brokers' clocks first.",
                    joined(parts)));
  for (const Topic& topic : topics)
    if (const std::int64_t oldest =
            topic.overdue > 0 && consequences.asks(call) ? oldest_event_ms(call.cluster(), topic) : -1;
        oldest >= 0)
      consequences.tell(fmt::format("The oldest event of {} is of {}.", topic.name, second_text(oldest)));
  TRY(consequences.agreed(call, "erase"));
  TRY(count_skipped_time(call.cluster()));
  TRY(await_erasure(call.cluster(), topics));
  return call.done(events > 0 ? "Erased " + joined(parts) : "Nothing is overdue, and all time counts towards retention",
                   {{"events", events}});
}

}  // namespace edgelog::ops::cli
