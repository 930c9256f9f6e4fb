#pragma once
// Features whose data an older broker would misread. Brokers name them to each other, in the cluster's metadata and
// in their data directories. A cluster enables one only when all of its brokers support it.
#include <algorithm>
#include <array>
#include <string_view>

namespace edgelog::wire {

inline constexpr std::string_view transactions_feature = "transactions";
inline constexpr std::string_view security_feature = "security";
inline constexpr std::string_view removal_feature = "removal";  // of brokers from a cluster
inline constexpr std::string_view quotas_feature = "quotas";
inline constexpr std::string_view tiered_feature = "tiered";
inline constexpr std::string_view many_aborts_feature = "many_aborts";
inline constexpr std::string_view consumer_groups_feature = "consumer-groups";  // KIP-848
inline constexpr std::string_view audit_feature = "audit";
inline constexpr std::string_view mixed_groups_feature = "mixed-groups";  // both protocols in one group
inline constexpr std::string_view undelete_feature = "undelete";
inline constexpr std::array supported_features{
    transactions_feature, security_feature,        removal_feature,  quotas_feature,       tiered_feature,
    many_aborts_feature,  consumer_groups_feature, undelete_feature, mixed_groups_feature, audit_feature};
// A new cluster enables these at once. The others wait for their first use, so that 0.3 can open its data until then.
inline constexpr std::array initial_features{transactions_feature, security_feature};

constexpr bool supports_feature(std::string_view name) {
  return std::find(supported_features.begin(), supported_features.end(), name) != supported_features.end();
}

}  // namespace edgelog::wire
