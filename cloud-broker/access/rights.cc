#include "cloud-broker/access/rights.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace edgelog::broker::access {

using wire::ErrorCode;

namespace {

using Upsertion = wire::AlterUserScramCredentialsRequest::Upsertion;

struct Objection {
  ErrorCode error;
  std::string why;
};

// What a request wants for one user.
struct UserChange {
  std::vector<CredentialRecord> records;
  std::optional<Objection> objection;

  void add(CredentialRecord record, std::optional<Objection> fault) {
    const auto same = [&](const CredentialRecord& other) { return other.scram == record.scram; };
    if (std::ranges::any_of(records, same))
      fault = {ErrorCode::duplicate_resource, "A user credential cannot be altered twice in the same request"};
    if (!fault) records.push_back(std::move(record));
    if (!objection) objection = std::move(fault);
  }
};

std::optional<Objection> check_user(const std::string& name, std::int8_t mechanism) {
  const auto unacceptable = [](std::string why) {
    return Objection{ErrorCode::unacceptable_credential, std::move(why)};
  };
  if (name.empty()) return unacceptable("Username must not be empty");
  if (name.size() > name_bytes_max) return unacceptable("Username is too long");
  if (name == superuser_name) return unacceptable("The password of admin is in the brokers' superuser_password_file");
  if (name == anonymous_name || name == wildcard) return unacceptable("This username is reserved");
  if (!sasl::scram_numbered(mechanism)) return {{ErrorCode::unsupported_sasl_mechanism, "Unknown SCRAM mechanism"}};
  return std::nullopt;
}

std::optional<Objection> check_password(const Upsertion& wanted) {
  if (auto fault = check_user(wanted.name, wanted.mechanism)) return fault;
  if (wanted.iterations < sasl::iterations_min) return {{ErrorCode::unacceptable_credential, "Too few iterations"}};
  if (wanted.iterations > sasl::iterations_max) return {{ErrorCode::unacceptable_credential, "Too many iterations"}};
  if (wanted.salt.empty() || wanted.salt.size() > name_bytes_max ||
      wanted.salted_password.size() != sasl::key_bytes(sasl::Scram{wanted.mechanism}))
    return {{ErrorCode::unacceptable_credential, "Salt or salted password has the wrong size"}};
  return std::nullopt;
}

std::map<std::string, UserChange> changes_by_user(const Rights& rights,
                                                  const wire::AlterUserScramCredentialsRequest& request) {
  std::map<std::string, UserChange> changes;
  for (const auto& wanted : request.deletions) {
    const sasl::Scram scram{wanted.mechanism};
    auto fault = check_user(wanted.name, wanted.mechanism);
    if (!fault && rights.find(wanted.name, scram) == nullptr)
      fault = {ErrorCode::resource_not_found, "Attempt to delete a user credential that does not exist"};
    changes[wanted.name].add({wanted.name, scram, std::nullopt}, std::move(fault));
  }
  for (const Upsertion& wanted : request.upsertions) {
    CredentialRecord record{wanted.name, sasl::Scram{wanted.mechanism}, std::nullopt};
    auto fault = check_password(wanted);
    if (!fault)
      record.verifier =
          sasl::make_verifier(record.scram, as_text(wanted.salted_password), as_text(wanted.salt), wanted.iterations);
    changes[wanted.name].add(std::move(record), std::move(fault));
  }
  return changes;
}

std::string too_many(std::string_view what, std::size_t limit) {
  return fmt::format("There may be at most {} {}.", limit, what);
}

}  // namespace

Decision<wire::CreateAclsResponse> Rights::decide(const wire::CreateAclsRequest& request,
                                                  std::size_t uncommitted) const {
  Decision<wire::CreateAclsResponse> decision;
  std::size_t count = acls_.size() + uncommitted;
  for (const wire::AclBinding& binding : request.creations) {
    Acl acl = from_wire(binding);
    auto& result = decision.response.results.emplace_back();
    const bool is_new = !acls_.contains(acl);
    if (auto why = refuse_acl(acl)) {
      result = {ErrorCode::invalid_request, std::move(why)};
    } else if (decision.records.size() >= limits_.changes_max) {
      result = {ErrorCode::policy_violation, too_many("changes in one request", limits_.changes_max)};
    } else if (is_new && count >= limits_.acls_max) {
      result = {ErrorCode::policy_violation, too_many("ACLs", limits_.acls_max)};
    } else {
      count += is_new ? 1 : 0;
      decision.records.emplace_back(AclRecord{std::move(acl), true});  // A4: also if it exists
    }
  }
  return decision;
}

Decision<wire::DeleteAclsResponse> Rights::decide(const wire::DeleteAclsRequest& request) const {
  Decision<wire::DeleteAclsResponse> decision;
  std::set<const Acl*> removed;
  std::size_t listed = 0;
  for (const wire::AclFilter& filter : request.filters) {
    auto& result = decision.response.filter_results.emplace_back();
    if (auto why = refuse_filter(filter)) {
      result = {ErrorCode::invalid_request, std::move(why), {}};
      continue;
    }
    if (decision.response.filter_results.size() > limits_.filters_max) {
      result = {ErrorCode::policy_violation, too_many("filters in one request", limits_.filters_max), {}};
      continue;
    }
    const std::vector<const Acl*> found = acls_.matching(filter);
    if (listed + found.size() > limits_.changes_max) {
      result = {ErrorCode::policy_violation, too_many("changes in one request", limits_.changes_max), {}};
      continue;
    }
    listed += found.size();
    for (const Acl* const acl : found) {
      result.matching_acls.push_back({ErrorCode::none, std::nullopt, to_wire(*acl)});
      if (removed.insert(acl).second) decision.records.emplace_back(AclRecord{*acl, false});
    }
  }
  return decision;
}

Decision<wire::AlterUserScramCredentialsResponse> Rights::decide(const wire::AlterUserScramCredentialsRequest& request,
                                                                 std::size_t uncommitted) const {
  Decision<wire::AlterUserScramCredentialsResponse> decision;
  std::size_t count = users_.size() + uncommitted;
  for (auto& [user, change] : changes_by_user(*this, request)) {
    if (!change.objection && decision.records.size() >= limits_.changes_max)
      change.objection = {ErrorCode::policy_violation, too_many("changes in one request", limits_.changes_max)};
    if (!change.objection && !users_.contains(user) && ++count > limits_.users_max)
      change.objection = {ErrorCode::policy_violation, too_many("users", limits_.users_max)};
    if (change.objection) {
      decision.response.results.push_back({user, change.objection->error, change.objection->why});
      continue;
    }
    decision.response.results.push_back({user, ErrorCode::none, std::nullopt});
    decision.records.insert(decision.records.end(), change.records.begin(), change.records.end());
  }
  return decision;
}

void Rights::apply(const Record& record) {
  if (const auto* const erasure = std::get_if<ErasureRecord>(&record)) {
    constexpr std::size_t erasures_max = 100;
    if (erasures_.size() == erasures_max) erasures_.pop_front();
    return erasures_.push_back(erasure->entry);
  }
  if (const auto* const quota = std::get_if<QuotaRecord>(&record)) return quotas_.apply(*quota);
  if (const auto* const rule = std::get_if<AclRecord>(&record))
    return rule->exists ? acls_.add(rule->acl) : acls_.remove(rule->acl);
  const auto& [user, scram, verifier] = std::get<CredentialRecord>(record);
  Credentials& credentials = users_[user];
  if (verifier)
    credentials[scram] = *verifier;
  else
    credentials.erase(scram);
  if (credentials.empty()) users_.erase(user);
}

const sasl::Verifier* Rights::find(const std::string& user, sasl::Scram scram) const {
  const auto known = users_.find(user);
  if (known == users_.end()) return nullptr;
  const auto credential = known->second.find(scram);
  return credential != known->second.end() ? &credential->second : nullptr;
}

}  // namespace edgelog::broker::access
