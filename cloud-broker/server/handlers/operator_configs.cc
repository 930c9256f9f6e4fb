// The states and actions of the `edgelog` command. Actions reach the controller like all changes of configuration.
// Refuses an action: 31, 40 (unknown name, bad value), 44 (unsafe, with the reason), 56.
#include "cloud-broker/server/handlers/operator_configs.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "cloud-broker/server/audit_trail.h"
#include "cloud-broker/server/client_limits.h"
#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/shared.h"
#include "cloud-broker/server/handlers/state_digests.h"
#include "cloud-broker/server/lake_waits.h"
#include "cloud-broker/server/removals.h"
#include "cloud-broker/server/tiering/tier_service.h"
#include "common/base/log.h"
#include "common/text/percent.h"
#include "common/text/strings.h"
#include "common/wire/operator_configs.h"
#include "common/wire/sink_wait.h"
#include "common/wire/upkeep_states.h"

namespace edgelog::broker {

namespace {

using wire::ErrorCode;

void append_figure(std::string& list, std::string_view name, std::int64_t figure) {
  constexpr std::size_t text_bytes_max = 30'000;  // of a string in the protocol's older versions
  if (list.size() + name.size() < text_bytes_max) list += fmt::format("{}{}:{}", list.empty() ? "" : ",", name, figure);
}

std::string offsets_by_topic(const World& world, const std::function<std::int64_t(const Partition&)>& count) {
  std::string text;
  for (const auto& [name, topic] : world.controller.topics()) {
    std::int64_t offsets = 0;
    for (std::int32_t index = 0; index < topic.partitions; ++index)
      if (const Partition* const partition = world.find(topic, PartitionIndex{index})) offsets += count(*partition);
    if (offsets > 0) append_figure(text, name, offsets);
  }
  return text;
}

std::string overdue_text(const World& world, WallMillis wall) {
  return offsets_by_topic(world, [&](const Partition& partition) {
    return std::max(partition.overdue(wall), world.tier->overdue_events(partition.id()));
  });
}

std::int64_t unerased_offsets(const Partition& partition) {
  return partition.damage().empty() ? std::max<std::int64_t>(0, partition.log_start() - partition.kept_from()) : 0;
}

// A group whose last member left after its last commit has longer. A client may have chosen the time of a commit.
std::int64_t least_time_to_expiry_ms(std::string_view group, const group::Offsets& offsets,
                                     const group::Settings& settings, WallMillis wall) {
  std::int64_t least_ms = INT64_MAX;
  for (const auto& [place, offset] : offsets) {
    if (wire::outlasts_any_stop(group, offset.metadata)) continue;
    const WallMillis since = std::max(WallMillis{0}, std::min(offset.committed_at, wall));
    const std::int64_t now_ms = without_jumps(settings.clock_jumps, since, wall).value();
    const std::int64_t due_ms =
        offset.expires_at ? offset.expires_at->value() : since.value() + to_millis(settings.offsets_retention);
    least_ms = std::min(least_ms, std::max(due_ms, now_ms) - now_ms);
  }
  return least_ms;
}

std::string expiring_groups_text(const World& world, WallMillis wall) {
  const group::Settings& settings = world.settings.groups;
  const auto is_letter = [](char c) { return c >= 'a' && c <= 'z'; };
  std::string list;
  for (const group::Coordinator* coordinator : world.groups.coordinators())
    for (const group::Listed& one : coordinator->list()) {
      if (one.state != "Empty") continue;
      const std::int64_t left_ms =
          least_time_to_expiry_ms(one.group, *coordinator->committed(one.group), settings, wall);
      if (left_ms < to_millis(settings.offsets_retention) / 3)
        append_figure(list, text::percent_encoded(one.group, is_letter), left_ms);
    }
  return list;
}

std::string problems_text(const World& world, WallMillis wall) {
  std::string text = world.lake_waits->problem_text(wall) + world.tier->problem_text();
  if (text.ends_with('\n')) text.pop_back();
  text.resize(std::min(text.size(), wire::string_bytes_max));
  return text;
}

std::string restored_text(const World& world) {
  const auto& restore = world.store.identity().last_restore;
  return std::to_string(restore ? restore->at.value() : -1);
}

// A broker is removed when it has left the voters of the metadata, and the controller has committed that.
std::string memberships_text(const World& world) {
  std::string text;
  for (const NodeId node : world.settings.controller.nodes) {
    const Membership membership = world.controller.membership(node);
    const bool gone = membership == Membership::removed && !world.metadata.votes(node) &&
                      world.cluster.leading(world.metadata.partition().id()) != Leading::starting;
    const char* const word = membership == Membership::member ? "member" : gone ? "removed" : "leaving";
    text += fmt::format("{}{}:{}", text.empty() ? "" : ",", node.value(), word);
  }
  return text;
}

// Empty: it is no such list.
std::vector<NodeId> parse_brokers(std::string_view list) {
  constexpr std::size_t listed_max = 16;
  std::vector<NodeId> nodes;
  while (!list.empty() && nodes.size() < listed_max) {
    const std::string_view word = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), word.size() + 1));
    std::int32_t number = 0;
    const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), number);
    if (error != std::errc{} || end != word.data() + word.size()) return {};
    if (std::ranges::count(nodes, NodeId{number}) == 0) nodes.emplace_back(number);
  }
  return list.empty() ? nodes : std::vector<NodeId>{};
}

std::optional<TakeOver> parse_take_over(std::string_view value) {
  if (value == wire::take_over_claims) return TakeOver::tell_claims;
  if (value == wire::take_over_preview) return TakeOver::preview;
  if (value == wire::take_over_from_running) return TakeOver::from_running;
  return value == "bucket" ? std::optional(TakeOver::from_stopped) : std::nullopt;
}

// Rights go by a topic's name. Whoever could choose the name of an undeleted topic could gain access to its events.
void act_on_deleted(World& world, const Context& context, const wire::IncrementalAlterConfigsRequest& request,
                    MetadataLog::Done done) {
  if (!context.caller->superuser)
    return done(ErrorCode::policy_violation, "Only the user admin may undelete or purge a topic.");
  if (request.validate_only) return done(ErrorCode::none, {});
  const auto& action = request.resources.front().configs.front();
  const bool purges = action.name == wire::purge_action;
  const std::vector<std::string> words = text::split(action.value.value_or(""), purges ? ',' : ' ');
  if (purges) return world.tier->purge(words, std::move(done));
  if (words.size() != 2) return done(ErrorCode::invalid_config, "Expected an id and a topic's name.");
  if (world.tier->deleted_text(audit::topic, context.at.wall).find('\n' + words[0] + ' ') != std::string::npos &&
      !audit::is_trail(words[1]))
    return done(ErrorCode::policy_violation,
                "The audit trail needs a name such as edgelog.audit.old, which wildcard rights do not reach.");
  world.tier->undelete(words[0], words[1], done);
}

void perform_action(World& world, const Context& context, const wire::IncrementalAlterConfigsRequest& request,
                    MetadataLog::Done done) {
  const auto& action = request.resources.front().configs.front();
  const bool sets = static_cast<ConfigOp>(action.config_operation) == ConfigOp::set;
  const std::string value = sets ? action.value.value_or("") : "";
  const std::vector<NodeId> nodes = parse_brokers(value);
  if (action.name == wire::remove_action && !nodes.empty())
    return world.removals->remove(nodes, request.validate_only, context.at.wall, std::move(done));
  if (action.name == wire::readmit_action && !nodes.empty())
    return world.removals->readmit(nodes, request.validate_only, context.at.wall, std::move(done));
  if (const auto what = action.name == wire::take_over_action ? parse_take_over(value) : std::nullopt)
    return request.validate_only && *what >= TakeOver::from_stopped ? done(ErrorCode::none, {})
                                                                    : world.tier->take_over(*what, std::move(done));
  if (action.name == wire::undelete_action || action.name == wire::purge_action)
    return act_on_deleted(world, context, request, std::move(done));
  if (action.name != wire::expire_action || value != "overdue")
    return done(ErrorCode::invalid_config, "Unknown action, or a wrong value for it: " + action.name);
  if (!request.validate_only && world.settings.count_skipped_time) {
    LOG(info, "{} asks to erase what is overdue; all time counts towards retention now", context.caller->principal);
    world.settings.count_skipped_time();
  }
  done(ErrorCode::none, {});
}

}  // namespace

std::optional<std::string> operator_state(World& world, std::string_view name, WallMillis wall) {
  if (name == wire::overdue_state) return overdue_text(world, wall);
  if (name == wire::unerased_state) return offsets_by_topic(world, unerased_offsets);
  if (name == wire::expiring_groups_state) return expiring_groups_text(world, wall);
  if (name == wire::restored_state) return world.settings.listeners.empty() ? "-1" : restored_text(world);
  if (name == wire::last_restore_state) return restored_text(world);
  if (name == wire::brokers_state) return memberships_text(world);
  if (name == wire::limits_state) return fmt::format("{}", fmt::join(world.limits->notes(), "; "));
  if (name == wire::tier_state) return world.tier->state_text();
  if (name == wire::tier_problem_state) return problems_text(world, wall);
  if (name.starts_with(wire::deleted_state))
    return world.tier->deleted_text(name.substr(std::min(name.size(), wire::deleted_state.size() + 1)), wall);
  if (name == wire::audit_problem_state) return world.trail->problem();
  if (name == wire::audit_erasures_state) return world.trail->erasures();
  if (name == wire::open_port_state) return world.settings.advertised_port != 0 ? "true" : "false";
  if (name != wire::disk_seconds_state) return digest_state(world, name);
  const auto left = world.store.time_until_full(wall);
  return std::to_string(left ? to_millis(*left) / 1000 : -1);
}

bool take_operator_action(World& world, const Context& context, const wire::IncrementalAlterConfigsRequest& request) {
  constexpr std::int8_t broker_type = 4;
  if (request.resources.size() != 1) return false;
  const auto& wanted = request.resources.front();
  if (wanted.resource_type != broker_type || !wanted.resource_name.empty() || wanted.configs.size() != 1 ||
      !wanted.configs.front().name.starts_with(wire::action_prefix))
    return false;
  const auto collected = collect<wire::IncrementalAlterConfigsResponse>(world, context);
  collected->response.topics.emplace_back().resource_type = broker_type;
  const auto& action = wanted.configs.front();
  const bool only_asks =
      request.validate_only || (action.name == wire::take_over_action &&
                                (action.value == wire::take_over_claims || action.value == wire::take_over_preview));
  const std::string detail = only_asks ? "" : action.name + "=" + action.value.value_or("");
  perform_action(world, context, request, [&world, collected, detail](ErrorCode error, std::string why) {
    if (error == ErrorCode::none && !detail.empty())
      world.trail->note(collected->context(), "change-cluster", "", detail);
    collected->response.topics.front().error_code = error;
    collected->response.topics.front().error_message = text_or_null(std::move(why));
    collected->arrive();
  });
  return true;
}

}  // namespace edgelog::broker
