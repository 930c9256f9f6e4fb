#pragma once
// Users, ACLs and quotas as records of `__cluster_metadata`: docs/internals/formats.md, "Cluster metadata", kinds 4, 5,
// 9 and 20.
#include <optional>
#include <string>
#include <variant>

#include "cloud-broker/access/acl.h"
#include "cloud-broker/access/quotas.h"
#include "common/sasl/scram.h"

namespace edgelog::broker::access {

struct CredentialRecord {
  std::string user;
  sasl::Scram scram{};
  std::optional<sasl::Verifier> verifier;  // none: deleted
  bool operator==(const CredentialRecord&) const = default;
};

struct AclRecord {
  Acl acl;
  bool exists = true;
  bool operator==(const AclRecord&) const = default;
};

// An entry of the audit trail about a deletion or a change of the trail itself, which could not keep it.
struct ErasureRecord {
  std::string entry;  // as audit::encode() writes it
  bool operator==(const ErasureRecord&) const = default;
};

using Record = std::variant<CredentialRecord, AclRecord, QuotaRecord, ErasureRecord>;

struct EncodedRecord {
  Buffer key;
  std::optional<Buffer> value;
};

EncodedRecord encode(const Record& record);
bool is_record(Bytes key);  // of one of these kinds
// Nothing if it is malformed or of a later version: a broker must not skip a rule that it does not understand.
std::optional<Record> decode(Bytes key, std::optional<Bytes> value);
// For the log: "adds ACL: ...". Without secrets.
std::string to_text(const Record& record);

}  // namespace edgelog::broker::access
