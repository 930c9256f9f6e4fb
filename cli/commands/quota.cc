// edgelog quota. It uses Kafka's own APIs (KIP-546), so it works on Apache Kafka too.
#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "common/config/quantity.h"
#include "common/wire/alter_client_quotas.h"

namespace edgelog::cli {
namespace {

using QuotaEntry = wire::DescribeClientQuotasResponse::Entry;
using QuotaChange = wire::AlterClientQuotasRequest::Entry;

constexpr std::pair<const char*, std::string_view> quota_parties[] = {{"user", wire::quota_user_type},
                                                                      {"client", wire::quota_client_type}};
constexpr std::pair<const char*, std::string_view> quota_rates[] = {{"write", wire::producer_quota_key},
                                                                    {"read", wire::consumer_quota_key}};
constexpr auto unlimited_rate = static_cast<double>(INT64_MAX);
constexpr double rate_shown_max = 1e18;

// Empty if the quota has no such part.
std::string party_text(const wire::QuotaParts& parts, std::string_view type) {
  const auto part = std::ranges::find(parts, type, &QuotaEntry::Entity::entity_type);
  return part == parts.end() ? "" : part->entity_name.value_or("*");
}

std::string parties_text(const wire::QuotaParts& parts) {
  std::string text;
  for (const auto& [flag, type] : quota_parties)
    if (const std::string name = party_text(parts, type); !name.empty())
      text += (text.empty() ? "" : " with ") +
              (name == "*" ? fmt::format("each {}", flag) : fmt::format("{} {}", flag, name));
  return text;
}

std::optional<double> rate_in(const QuotaEntry& entry, std::string_view key) {
  const auto value = std::ranges::find(entry.values, key, &QuotaEntry::Value::key);
  return value == entry.values.end() ? std::nullopt : std::optional(value->value);
}

std::int64_t whole_bytes(std::optional<double> rate) {
  if (!rate || std::isnan(*rate) || *rate < 0) return unknown;
  return *rate >= rate_shown_max ? INT64_MAX : static_cast<std::int64_t>(*rate);
}

std::string byte_rate_text(std::optional<double> rate) {
  const std::int64_t bytes = whole_bytes(rate);
  return bytes == INT64_MAX ? "unlimited" : bytes == unknown ? "-" : size_text(bytes) + "/s";
}

Status check_quotas(wire::ErrorCode code, const std::optional<std::string>& message) {
  if (code == wire::ErrorCode::cluster_authorization_failed)
    return Error{Code::io, "this login may not manage quotas: log in as admin, or as a user with the role admin"};
  return check(code, "quotas", message);
}

// With `only`, the quota of exactly these parts.
Result<std::vector<QuotaEntry>> ask_quotas(Cluster& cluster, NodeId node, const wire::QuotaParts& only = {}) {
  wire::DescribeClientQuotasRequest request{{}, !only.empty()};
  for (const auto& [type, name] : only)
    request.components.push_back({type, static_cast<std::int8_t>(name ? 0 : 1), name});
  auto response = cluster.ask<wire::DescribeClientQuotasResponse>(node, request);
  if (!response) return response.error();
  TRY(check_quotas(response->error_code, response->error_message));
  return std::move(response->entries).value_or(std::vector<QuotaEntry>{});
}

Result<wire::QuotaParts> named_parties(const Call& call) {
  wire::QuotaParts parts;
  for (const auto& [flag, type] : quota_parties) {
    if (!call.has(flag)) continue;
    const std::string name = call.text(flag);
    if (name.empty() || name.starts_with("User:") || (name != "*" && name.ends_with('*')))
      return Error{Code::invalid, fmt::format("--{}: expected a whole name without \"User:\", or '*' for each that has "
                                              "no quota of its own",
                                              flag)};
    parts.push_back({std::string(type), name == "*" ? std::nullopt : std::optional(name)});
  }
  if (parts.empty()) return Error{Code::invalid, "expected --user, --client or both"};
  return parts;
}

Result<double> parse_byte_rate(const std::string& flag, std::string text) {
  if (text == "unlimited") return unlimited_rate;
  const std::string given = text;
  if (text.ends_with("/s")) text.resize(text.size() - 2);
  const auto bytes = config::parse_bytes(text);
  if (!bytes || bytes->value() < 1)
    return Error{Code::invalid, fmt::format("--{}: expected bytes a second, such as 500KiB or 10MiB, or unlimited, got "
                                            "\"{}\"",
                                            flag, given)};
  return static_cast<double>(bytes->value());
}

// Returns once every broker that answers has applied the change.
Status change_quota(Cluster& cluster, const QuotaChange& change) {
  const Status stored = cluster.retrying([&]() -> Status {
    const auto response =
        cluster.ask<wire::AlterClientQuotasResponse>(cluster.controller(), wire::AlterClientQuotasRequest{{change}});
    if (!response) return response.error();
    for (const auto& result : response->entries) TRY(check_quotas(result.error_code, result.error_message));
    return Ok{};
  });
  TRY(stored);
  return cluster.retrying([&]() -> Status {
    for (const auto& [node, address] : cluster.brokers()) {
      const auto now = ask_quotas(cluster, node, change.entity);
      const auto applied = [&](const QuotaChange::Op& op) {
        const std::optional<double> rate = now->empty() ? std::nullopt : rate_in(now->front(), op.key);
        return op.remove ? !rate : rate == op.value;
      };
      if (now && !std::ranges::all_of(change.ops, applied))
        return Error{Code::timeout,
                     fmt::format("the change is stored, but broker {} has not applied it yet", address_text(address))};
    }
    return Ok{};
  });
}

}  // namespace

Status quota_list(Call& call) {
  TRY(call.connect());
  auto entries = ask_quotas(call.cluster(), Cluster::any_node);
  if (!entries) return entries.error();
  std::ranges::sort(*entries, {}, [](const QuotaEntry& entry) { return parties_text(entry.entity); });
  std::vector<Cells> table{{"USER", "CLIENT", "WRITE", "READ"}};
  for (const QuotaEntry& entry : *entries) {
    if (parties_text(entry.entity).empty()) continue;  // Apache Kafka also has quotas for addresses
    if (call.has("json")) {
      TRY(print_json([&](Document& out) {
        for (const auto& [flag, type] : quota_parties) out.put(flag, party_text(entry.entity, type));
        for (const auto& [flag, key] : quota_rates) out.put(key.data(), whole_bytes(rate_in(entry, key)));
      }));
      continue;
    }
    Cells& cells = table.emplace_back();
    for (const auto& [flag, type] : quota_parties) {
      const std::string name = party_text(entry.entity, type);
      cells.push_back(name.empty() ? "-" : name);
    }
    for (const auto& [flag, key] : quota_rates) cells.push_back(byte_rate_text(rate_in(entry, key)));
  }
  if (!call.has("json")) print_table(std::move(table));
  return Ok{};
}

Status quota_set(Call& call) {
  const auto parts = named_parties(call);
  if (!parts) return parts.error();
  QuotaChange change{*parts, {}};
  std::vector<std::string> said;
  for (const auto& [flag, key] : quota_rates) {
    if (!call.has(flag)) continue;
    const auto rate = parse_byte_rate(flag, call.text(flag));
    if (!rate) return rate.error();
    change.ops.push_back({std::string(key), *rate, false});
    said.push_back(fmt::format("{} {}", flag, byte_rate_text(*rate)));
  }
  if (change.ops.empty()) return Error{Code::invalid, "expected --write, --read or both"};
  TRY(call.connect());
  TRY(change_quota(call.cluster(), change));
  return call.done(fmt::format("Set the quota of {} on each broker: {}", parties_text(*parts), joined(said)));
}

Status quota_remove(Call& call) {
  const auto parts = named_parties(call);
  if (!parts) return parts.error();
  TRY(call.connect());
  const auto existing = ask_quotas(call.cluster(), Cluster::any_node, *parts);
  if (!existing) return existing.error();
  QuotaChange change{*parts, {}};
  const bool both = !call.has("write-only") && !call.has("read-only");
  for (const auto& [flag, key] : quota_rates)
    if ((both || call.has(std::string(flag) + "-only")) && !existing->empty() && rate_in(existing->front(), key))
      change.ops.push_back({std::string(key), 0, true});
  if (change.ops.empty())
    return Error{Code::not_found,
                 fmt::format("{} has no such quota; `edgelog quota list` shows all", parties_text(*parts))};
  TRY(change_quota(call.cluster(), change));
  return call.done("Removed the quota of " + parties_text(*parts));
}

}  // namespace edgelog::cli
