#pragma once
// DeleteAcls: removes the access rules that match filters (KIP-140).
#include "common/wire/acl_binding.h"

namespace edgelog::wire {

inline constexpr Api delete_acls_api{.key = 31, .name = "DeleteAcls", .first = 0, .last = 3, .flexible = 2};

struct DeleteAclsRequest {
  static constexpr const Api& api = delete_acls_api;
  std::vector<AclFilter> filters;
  static void describe(auto& v, auto& m) {
    v.field(m.filters);
    v.tags();
  }
};

struct DeleteAclsResponse {
  static constexpr const Api& api = delete_acls_api;
  struct Result {
    struct Match {
      ErrorCode error_code = ErrorCode::none;
      std::optional<std::string> error_message;
      AclBinding acl;
      static void describe(auto& v, auto& m) {
        v.field(m.error_code);
        v.field(m.error_message, always, nullable(always));
        AclBinding::describe(v, m.acl);  // ends with this struct's tags
      }
    };
    ErrorCode error_code = ErrorCode::none;
    std::optional<std::string> error_message;
    std::vector<Match> matching_acls;
    static void describe(auto& v, auto& m) {
      v.field(m.error_code);
      v.field(m.error_message, always, nullable(always));
      v.field(m.matching_acls);
      v.tags();
    }
  };
  Millis throttle_time_ms;
  std::vector<Result> filter_results;  // in the order of the request
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.filter_results);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, DeleteAclsRequest&);
extern template void encode(const DeleteAclsRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, DeleteAclsResponse&);
extern template void encode(const DeleteAclsResponse&, Version, Buffer&);

}  // namespace edgelog::wire
