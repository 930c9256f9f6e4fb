// DescribeClientQuotas (48), versions 0-1. Lists the committed quotas that match every component of the filter; with
// `strict`, only those that have no other part. A filter for `ip` matches none.
// Refuses: 31, 42 (a malformed filter), 35 (an unknown entity type, as Kafka does).
#include "common/wire/describe_client_quotas.h"

#include <algorithm>
#include <set>

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/quota_shared.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

namespace {

using QuotaFilter = wire::DescribeClientQuotasRequest;
using NameKind = access::QuotaName::Kind;

constexpr std::int8_t match_exact = 0, match_default = 1, match_any = 2;

std::pair<wire::ErrorCode, std::string> refuse_quota_filter(const QuotaFilter& filter) {
  using enum wire::ErrorCode;
  std::set<std::string_view> types;
  for (const auto& [type, how, name] : filter.components) {
    if (type.empty()) return {invalid_request, "Invalid empty entity type."};
    if (!types.insert(type).second) return {invalid_request, "Entity type " + type + " is in the filter twice."};
    if (type != "ip" && type != wire::quota_user_type && type != wire::quota_client_type)
      return {unsupported_version, "Unsupported entity type " + type};
    if (how < match_exact || how > match_any) return {invalid_request, "Unknown match type."};
    if (name.has_value() != (how == match_exact)) return {invalid_request, "An exact match, and no other, has a name."};
  }
  if (types.contains("ip") && types.size() > 1)
    return {invalid_request, "An IP filter cannot be combined with a user or a client id."};
  return {none, {}};
}

bool matches_quota_filter(const access::QuotaEntity& entity, const QuotaFilter& filter) {
  const auto parts =
      (entity.user.kind != NameKind::absent ? 1U : 0U) + (entity.client.kind != NameKind::absent ? 1U : 0U);
  if (filter.strict && parts != filter.components.size()) return false;
  return std::ranges::all_of(filter.components, [&](const QuotaFilter::Component& component) {
    const access::QuotaName* const part = part_of_type(entity, component.entity_type);
    if (part == nullptr || part->kind == NameKind::absent) return false;
    if (component.match_type == match_default) return part->kind == NameKind::fallback;
    return component.match_type == match_any || (part->kind == NameKind::named && part->name == component.match);
  });
}

wire::QuotaParts quota_parts(const access::QuotaEntity& entity) {
  wire::QuotaParts parts;
  for (const std::string_view type : {wire::quota_user_type, wire::quota_client_type}) {
    const auto& [kind, name] = *part_of_type(entity, type);
    if (kind != NameKind::absent)
      parts.push_back({std::string(type), kind == NameKind::named ? std::optional(name) : std::nullopt});
  }
  return parts;
}

}  // namespace

void handle_describe_client_quotas(World& world, const Context& context, const QuotaFilter& request) {
  wire::DescribeClientQuotasResponse response;
  if (auto [error, why] = refuse_quota_filter(request); error != wire::ErrorCode::none) {
    response.error_code = error;
    response.error_message = text_or_null(std::move(why));
    return world.replies.send(context, response);
  }
  auto& entries = response.entries.emplace();
  for (const auto& [entity, rates] : world.access->rights().quotas().all()) {
    if (!matches_quota_filter(entity, request)) continue;
    entries.push_back({quota_parts(entity), {}});
    for (const auto& [traffic, rate] : rates)
      entries.back().values.push_back({std::string(access::key_of(traffic)), static_cast<double>(rate)});
  }
  world.replies.send(context, response);
}

}  // namespace edgelog::broker
