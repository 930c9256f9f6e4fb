#pragma once
// DescribeAcls: the access rules that match a filter (KIP-140).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api describe_acls_api{.key = 29, .name = "DescribeAcls", .first = 0, .last = 3, .flexible = 2};

struct DescribeAclsRequest {
  static constexpr const Api& api = describe_acls_api;
  std::int8_t resource_type = 0;
  std::optional<std::string> resource_name;
  std::int8_t pattern_type = 3;  // LITERAL, which is all that version 0 knows
  std::optional<std::string> principal;
  std::optional<std::string> host;
  std::int8_t operation = 0;
  std::int8_t permission_type = 0;
  static void describe(auto& v, auto& m) {
    v.field(m.resource_type);
    v.field(m.resource_name, always, nullable(always));
    v.field(m.pattern_type, since(1));
    v.field(m.principal, always, nullable(always));
    v.field(m.host, always, nullable(always));
    v.field(m.operation);
    v.field(m.permission_type);
    v.tags();
  }
};

struct DescribeAclsResponse {
  static constexpr const Api& api = describe_acls_api;
  struct Resource {
    struct Acl {
      std::string principal;
      std::string host;
      std::int8_t operation = 0;
      std::int8_t permission_type = 0;
      static void describe(auto& v, auto& m) {
        v.field(m.principal);
        v.field(m.host);
        v.field(m.operation);
        v.field(m.permission_type);
        v.tags();
      }
    };
    std::int8_t resource_type = 0;
    std::string resource_name;
    std::int8_t pattern_type = 3;  // LITERAL, which is all that version 0 knows
    std::vector<Acl> acls;
    static void describe(auto& v, auto& m) {
      v.field(m.resource_type);
      v.field(m.resource_name);
      v.field(m.pattern_type, since(1));
      v.field(m.acls);
      v.tags();
    }
  };
  Millis throttle_time_ms;
  ErrorCode error_code = ErrorCode::none;
  std::optional<std::string> error_message;
  std::vector<Resource> resources;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.error_code);
    v.field(m.error_message, always, nullable(always));
    v.field(m.resources);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, DescribeAclsRequest&);
extern template void encode(const DescribeAclsRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, DescribeAclsResponse&);
extern template void encode(const DescribeAclsResponse&, Version, Buffer&);

}  // namespace edgelog::wire
