#pragma once
// DescribeClientQuotas: the quotas that match a filter (KIP-546).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api describe_client_quotas_api{
    .key = 48, .name = "DescribeClientQuotas", .first = 0, .last = 1, .flexible = 1};

struct DescribeClientQuotasRequest {
  static constexpr const Api& api = describe_client_quotas_api;
  struct Component {
    std::string entity_type;
    std::int8_t match_type = 0;
    std::optional<std::string> match;
    static void describe(auto& v, auto& m) {
      v.field(m.entity_type);
      v.field(m.match_type);
      v.field(m.match, always, nullable(always));
      v.tags();
    }
  };
  std::vector<Component> components;
  bool strict = false;
  static void describe(auto& v, auto& m) {
    v.field(m.components);
    v.field(m.strict);
    v.tags();
  }
};

struct DescribeClientQuotasResponse {
  static constexpr const Api& api = describe_client_quotas_api;
  struct Entry {
    struct Entity {
      std::string entity_type;
      std::optional<std::string> entity_name;
      static void describe(auto& v, auto& m) {
        v.field(m.entity_type);
        v.field(m.entity_name, always, nullable(always));
        v.tags();
      }
    };
    struct Value {
      std::string key;
      double value = 0;
      static void describe(auto& v, auto& m) {
        v.field(m.key);
        v.field(m.value);
        v.tags();
      }
    };
    std::vector<Entity> entity;
    std::vector<Value> values;
    static void describe(auto& v, auto& m) {
      v.field(m.entity);
      v.field(m.values);
      v.tags();
    }
  };
  Millis throttle_time_ms;
  ErrorCode error_code = ErrorCode::none;
  std::optional<std::string> error_message;
  std::optional<std::vector<Entry>> entries;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.error_code);
    v.field(m.error_message, always, nullable(always));
    v.field(m.entries, always, nullable(always));
    v.tags();
  }
};

extern template bool decode(Bytes, Version, DescribeClientQuotasRequest&);
extern template void encode(const DescribeClientQuotasRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, DescribeClientQuotasResponse&);
extern template void encode(const DescribeClientQuotasResponse&, Version, Buffer&);

}  // namespace edgelog::wire
