// AlterClientQuotas (49), versions 0-1. The controller serves it, and answers once the quotas are committed. All
// changes of one entry are made, or none. The first quota enables the feature `quotas`.
// Refuses per entry: 31, 42 (an entity, key or value that is invalid or not supported), 44 (too many, or a broker is
// too old), 41.
#include "common/wire/alter_client_quotas.h"

#include <algorithm>
#include <cmath>

#include "cloud-broker/server/handlers/access_shared.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/quota_shared.h"
#include "common/wire/features.h"

namespace edgelog::broker {

namespace {

using QuotaAlteration = wire::AlterClientQuotasRequest::Entry;

constexpr std::size_t quota_entities_max = 10'000, quota_changes_max = 5'000;

Result<access::QuotaEntity> read_quota_entity(const wire::QuotaParts& parts) {
  using enum access::QuotaName::Kind;
  if (parts.empty()) return Error{Code::invalid, "Invalid empty client quota entity"};
  access::QuotaEntity entity;
  for (const auto& [type, name] : parts) {
    access::QuotaName* const part = part_of_type(entity, type);
    if (part == nullptr)
      return Error{Code::invalid, fmt::format("Quotas are for `user` and `client-id`; `{}` is not supported.", type)};
    if (part->kind != absent) return Error{Code::invalid, fmt::format("The entity has `{}` twice.", type)};
    if (name && (name->empty() || name->size() > access::name_bytes_max))
      return Error{Code::invalid, fmt::format("The name of a {} has 1 to {} bytes.", type, access::name_bytes_max)};
    *part = {name ? named : fallback, name.value_or("")};
  }
  return entity;
}

// Kafka takes every whole number up to the largest of 64 bits, which people use to say "unlimited".
std::optional<std::int64_t> whole_rate(double value) {
  constexpr auto largest = static_cast<double>(INT64_MAX);
  if (std::isnan(value) || value < 1 || value > largest || std::floor(value) != value) return std::nullopt;
  return value == largest ? INT64_MAX : static_cast<std::int64_t>(value);
}

Result<std::vector<access::QuotaRecord>> read_quota_records(const QuotaAlteration& entry) {
  const auto entity = TAKE(read_quota_entity(entry.entity));
  std::vector<access::QuotaRecord> records;
  for (const auto& [key, value, remove] : entry.ops) {
    if (key != wire::producer_quota_key && key != wire::consumer_quota_key)
      return Error{Code::invalid, fmt::format("The quotas are {} and {}; `{}` is not supported.",
                                              wire::producer_quota_key, wire::consumer_quota_key, key)};
    const auto traffic = key == wire::producer_quota_key ? access::Traffic::produce : access::Traffic::fetch;
    if (std::ranges::count(records, traffic, &access::QuotaRecord::traffic) > 0)
      return Error{Code::invalid, "Duplicate quota key " + key};
    if (!remove && !whole_rate(value))
      return Error{Code::invalid, fmt::format("Quota {} must be a whole number greater than 0.", key)};
    records.push_back({entity, traffic, remove ? std::nullopt : whole_rate(value)});
  }
  return records;
}

access::Decision<wire::AlterClientQuotasResponse> decide_quotas(const World& world,
                                                                const wire::AlterClientQuotasRequest& request) {
  access::Decision<wire::AlterClientQuotasResponse> decision;
  const auto& existing = world.access->rights().quotas().all();
  const bool enabled = world.controller.features().contains(wire::quotas_feature);
  std::size_t count = existing.size() + world.access->uncommitted();
  for (const QuotaAlteration& entry : request.entries) {
    auto& result = decision.response.entries.emplace_back();
    result.entity = entry.entity;
    const auto records = read_quota_records(entry);
    if (!records) {
      result.error_code = wire::ErrorCode::invalid_request;
      result.error_message = text_or_null(records.error().what);
      continue;
    }
    const bool sets = std::ranges::any_of(*records, [](const auto& each) { return each.bytes_per_second.has_value(); });
    const bool adds = sets && !existing.contains(records->front().entity);
    if ((adds && ++count > quota_entities_max) || decision.records.size() >= quota_changes_max) {
      result.error_code = wire::ErrorCode::policy_violation;
      result.error_message = fmt::format("There may be at most {} entities with quotas, and {} changes in one request.",
                                         quota_entities_max, quota_changes_max);
    } else if (!request.validate_only && (sets || enabled)) {
      decision.records.insert(decision.records.end(), records->begin(), records->end());
    }
  }
  return decision;
}

}  // namespace

void handle_alter_client_quotas(World& world, const Context& context, const wire::AlterClientQuotasRequest& request) {
  if (!controls(world)) return world.forwarding.pass_on(context);
  auto decision = decide_quotas(world, request);
  const Status enabled = decision.records.empty() ? Ok{} : world.access->enable_quotas(context.at.wall);
  if (!enabled) {
    decision.records.clear();
    for (auto& result : decision.response.entries)
      if (result.error_code == wire::ErrorCode::none)
        result = {wire::ErrorCode::policy_violation, "Quotas cannot be set yet: " + enabled.error().what,
                  result.entity};
  }
  commit_and_answer(world, context, std::move(decision), &wire::AlterClientQuotasResponse::entries);
}

}  // namespace edgelog::broker
