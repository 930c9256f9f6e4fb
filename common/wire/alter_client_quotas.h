#pragma once
// AlterClientQuotas: sets and removes quotas of users and client ids (KIP-546).
#include "common/wire/describe_client_quotas.h"

namespace edgelog::wire {

inline constexpr Api alter_client_quotas_api{
    .key = 49, .name = "AlterClientQuotas", .first = 0, .last = 1, .flexible = 1};

inline constexpr std::string_view quota_user_type = "user", quota_client_type = "client-id";
inline constexpr std::string_view producer_quota_key = "producer_byte_rate", consumer_quota_key = "consumer_byte_rate";

// Whom a quota is for. A part without a name is the default of its type.
using QuotaParts = std::vector<DescribeClientQuotasResponse::Entry::Entity>;

struct AlterClientQuotasRequest {
  static constexpr const Api& api = alter_client_quotas_api;
  struct Entry {
    struct Op {
      std::string key;
      double value = 0;
      bool remove = false;
      static void describe(auto& v, auto& m) {
        v.field(m.key);
        v.field(m.value);
        v.field(m.remove);
        v.tags();
      }
    };
    QuotaParts entity;
    std::vector<Op> ops;
    static void describe(auto& v, auto& m) {
      v.field(m.entity);
      v.field(m.ops);
      v.tags();
    }
  };
  std::vector<Entry> entries;
  bool validate_only = false;
  static void describe(auto& v, auto& m) {
    v.field(m.entries);
    v.field(m.validate_only);
    v.tags();
  }
};

struct AlterClientQuotasResponse {
  static constexpr const Api& api = alter_client_quotas_api;
  struct Entry {
    ErrorCode error_code = ErrorCode::none;
    std::optional<std::string> error_message;
    QuotaParts entity;
    static void describe(auto& v, auto& m) {
      v.field(m.error_code);
      v.field(m.error_message, always, nullable(always));
      v.field(m.entity);
      v.tags();
    }
  };
  Millis throttle_time_ms;
  std::vector<Entry> entries;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.entries);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, AlterClientQuotasRequest&);
extern template void encode(const AlterClientQuotasRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, AlterClientQuotasResponse&);
extern template void encode(const AlterClientQuotasResponse&, Version, Buffer&);

}  // namespace edgelog::wire
