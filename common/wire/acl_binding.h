#pragma once
// The seven fields with which requests name an ACL, or a filter of ACLs (KIP-140, KIP-290).
#include "common/wire/message.h"

namespace edgelog::wire {

struct AclBinding {
  std::int8_t resource_type = 0;
  std::string resource_name;
  std::int8_t pattern_type = 3;  // LITERAL, which is all that version 0 knows
  std::string principal;
  std::string host;
  std::int8_t operation = 0;
  std::int8_t permission_type = 0;
  static void describe(auto& v, auto& m) {
    v.field(m.resource_type);
    v.field(m.resource_name);
    v.field(m.pattern_type, since(1));
    v.field(m.principal);
    v.field(m.host);
    v.field(m.operation);
    v.field(m.permission_type);
    v.tags();
  }
};

// A null matches everything.
struct AclFilter {
  std::int8_t resource_type = 0;
  std::optional<std::string> resource_name;
  std::int8_t pattern_type = 3;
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

}  // namespace edgelog::wire
