#pragma once
// The users, ACLs and quotas of a cluster, and the decisions that change them. A decision gives records and an answer
// and changes nothing; apply() does, once a record is committed. Shard thread only.
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "cloud-broker/access/acls.h"
#include "cloud-broker/access/records.h"
#include "common/wire/alter_user_scram_credentials.h"
#include "common/wire/create_acls.h"
#include "common/wire/delete_acls.h"

namespace edgelog::broker::access {

inline constexpr std::string_view superuser_name = "admin", anonymous_name = "ANONYMOUS";

struct Limits {
  std::size_t users_max = 10'000, acls_max = 100'000;
  std::size_t changes_max = 10'000;  // of one request, as in Kafka
  std::size_t filters_max = 1'000;   // of one request: each may look at every ACL
};

// `response` holds once `records` are committed.
template <class Response>
struct Decision {
  Response response;
  std::vector<Record> records;
};

class Rights {
 public:
  using Credentials = std::map<sasl::Scram, sasl::Verifier>;
  explicit Rights(Limits limits = {}) : limits_(limits) {}

  // `uncommitted`: records that are on their way, and count against the limits.
  Decision<wire::CreateAclsResponse> decide(const wire::CreateAclsRequest& request, std::size_t uncommitted) const;
  Decision<wire::DeleteAclsResponse> decide(const wire::DeleteAclsRequest& request) const;
  // All changes of one user are made, or none.
  Decision<wire::AlterUserScramCredentialsResponse> decide(const wire::AlterUserScramCredentialsRequest& request,
                                                           std::size_t uncommitted) const;
  void apply(const Record& record);

  const Acls& acls() const { return acls_; }
  const Quotas& quotas() const { return quotas_; }
  const std::map<std::string, Credentials>& users() const { return users_; }
  // Returns the entries of the latest ErasureRecords, oldest first.
  const std::deque<std::string>& erasures() const { return erasures_; }
  const sasl::Verifier* find(const std::string& user, sasl::Scram scram) const;

 private:
  Limits limits_;
  Acls acls_;
  Quotas quotas_;
  std::deque<std::string> erasures_;
  std::map<std::string, Credentials> users_;
};

}  // namespace edgelog::broker::access
