#pragma once
// CreateAcls: adds access rules (KIP-140).
#include "common/wire/acl_binding.h"

namespace edgelog::wire {

inline constexpr Api create_acls_api{.key = 30, .name = "CreateAcls", .first = 0, .last = 3, .flexible = 2};

struct CreateAclsRequest {
  static constexpr const Api& api = create_acls_api;
  std::vector<AclBinding> creations;
  static void describe(auto& v, auto& m) {
    v.field(m.creations);
    v.tags();
  }
};

struct CreateAclsResponse {
  static constexpr const Api& api = create_acls_api;
  struct Result {
    ErrorCode error_code = ErrorCode::none;
    std::optional<std::string> error_message;
    static void describe(auto& v, auto& m) {
      v.field(m.error_code);
      v.field(m.error_message, always, nullable(always));
      v.tags();
    }
  };
  Millis throttle_time_ms;
  std::vector<Result> results;  // in the order of the request
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.results);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, CreateAclsRequest&);
extern template void encode(const CreateAclsRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, CreateAclsResponse&);
extern template void encode(const CreateAclsResponse&, Version, Buffer&);

}  // namespace edgelog::wire
