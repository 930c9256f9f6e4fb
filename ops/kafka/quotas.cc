#include "ops/kafka/quotas.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/wire/alter_client_quotas.h"

namespace edgelog::ops {
namespace {

constexpr std::array quota_types{std::pair{wire::quota_user_type, &QuotaParty::user},
                                 std::pair{wire::quota_client_type, &QuotaParty::client}};
constexpr std::array quota_keys{std::pair{wire::producer_quota_key, &QuotaRates::write},
                                std::pair{wire::consumer_quota_key, &QuotaRates::read}};

std::int64_t whole_bytes(double rate) {
  if (rate >= static_cast<double>(QuotaRates::unlimited)) return QuotaRates::unlimited;
  return rate >= 0 ? static_cast<std::int64_t>(rate) : unknown;
}

Status check_quotas(wire::ErrorCode code, const std::optional<std::string>& message) {
  if (code == wire::ErrorCode::cluster_authorization_failed)
    return Error{Code::io, "this login may not manage quotas: log in as admin, or as a user with the role admin"};
  return check(code, "quotas", message);
}

Result<std::map<QuotaParty, QuotaRates>> ask_quotas(Cluster& cluster, NodeId node) {
  const auto response =
      TAKE(cluster.ask<wire::DescribeClientQuotasResponse>(node, wire::DescribeClientQuotasRequest{}));
  TRY(check_quotas(response.error_code, response.error_message));
  std::map<QuotaParty, QuotaRates> all;
  if (!response.entries) return all;
  for (const auto& entry : *response.entries) {
    QuotaParty party;
    for (const auto& part : entry.entity)
      for (const auto& [type, name] : quota_types)
        if (part.entity_type == type) party.*name = part.entity_name.value_or("*");
    for (const auto& value : entry.values)  // Apache Kafka has further keys, which are left out
      for (const auto& [key, rate] : quota_keys)
        if (value.key == key) all[party].*rate = whole_bytes(value.value);
  }
  return all;
}

bool has_change(const QuotaRates& now, const QuotaRates& change) {
  return std::ranges::all_of(quota_keys, [&](const auto& each) {
    const std::int64_t wanted = change.*each.second;
    return wanted == unknown || now.*each.second == (wanted == 0 ? unknown : whole_bytes(static_cast<double>(wanted)));
  });
}

}  // namespace

Result<std::map<QuotaParty, QuotaRates>> read_quotas(Cluster& cluster) {
  return ask_quotas(cluster, Cluster::any_node);
}

Status change_quota(Cluster& cluster, const QuotaParty& party, const QuotaRates& change) {
  wire::AlterClientQuotasRequest request;
  auto& entry = request.entries.emplace_back();
  for (const auto& [type, name] : quota_types)
    if (!(party.*name).empty())
      entry.entity.push_back({std::string(type), party.*name == "*" ? std::nullopt : std::optional(party.*name)});
  for (const auto& [key, rate] : quota_keys)
    if (change.*rate != unknown)
      entry.ops.push_back({std::string(key), static_cast<double>(change.*rate), change.*rate == 0});
  const Status stored = cluster.retrying([&]() -> Status {
    const auto response = cluster.ask<wire::AlterClientQuotasResponse>(cluster.controller(), request);
    if (!response && response.error().code == Code::unsupported)
      return Error{Code::unsupported, response.error().what + ": quotas need version 0.4 on all brokers; upgrade them"};
    if (!response) return response.error();
    for (const auto& result : response->entries) TRY(check_quotas(result.error_code, result.error_message));
    return Ok{};
  });
  TRY(stored);
  return cluster.retrying([&]() -> Status {
    for (const auto& [node, address] : cluster.brokers())
      if (auto all = ask_quotas(cluster, node); all && !has_change((*all)[party], change))
        return Error{Code::timeout,
                     fmt::format("the change is stored, but broker {} has not applied it yet", address_text(address))};
    return Ok{};
  });
}

}  // namespace edgelog::ops
