#pragma once
// Reads and changes quotas through Kafka's own APIs (KIP-546), so it works on Apache Kafka too.
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

// Whom a quota is for. An empty name does not count, and "*" is the default.
struct QuotaParty {
  std::string user, client;
  auto operator<=>(const QuotaParty&) const = default;
};

// Bytes a second; `unknown` where there is no quota.
struct QuotaRates {
  static constexpr std::int64_t unlimited = INT64_MAX;
  std::int64_t write = unknown, read = unknown;
  bool operator==(const QuotaRates&) const = default;
};

Result<std::map<QuotaParty, QuotaRates>> read_quotas(Cluster& cluster);
// Sets the rates that are known, and removes those that are 0. Returns once every broker that answers has applied that.
Status change_quota(Cluster& cluster, const QuotaParty& party, const QuotaRates& change);

}  // namespace edgelog::ops
