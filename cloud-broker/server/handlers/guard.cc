#include "cloud-broker/server/handlers/guard.h"

#include "cloud-broker/server/audit_trail.h"

namespace edgelog::broker::rules {

// A stranger has no principal, and is not one of `User:*`.
bool Permit::allows(Operation operation, Resource resource, std::string_view name) const {
  return !caller_->principal.empty() &&
         acls_->allows({caller_->principal, caller_->address()}, operation, resource, name);
}

bool Permit::allows_some(Operation operation, Resource resource) const {
  return !caller_->principal.empty() &&
         acls_->allows_some({caller_->principal, caller_->address()}, operation, resource);
}

std::int32_t Permit::narrow(std::int32_t operations, Resource resource, std::string_view name) const {
  for (int bit = static_cast<int>(Operation::read); bit <= static_cast<int>(Operation::two_phase_commit); ++bit)
    if ((operations & 1 << bit) != 0 && !allows(static_cast<Operation>(bit), resource, name)) operations &= ~(1 << bit);
  return operations;
}

std::int32_t Permit::narrow_cluster(std::int32_t operations) const {
  if (operations != wire::not_asked && !allows(Operation::describe, Resource::cluster)) return 0;
  return narrow(operations, Resource::cluster, access::cluster_name);
}

bool Guard::demands(Operation operation, Resource resource, std::string_view name) {
  if (permit_.allows(operation, resource, name)) return true;
  deny(operation, resource, name);
  return false;
}

void Guard::deny(Operation operation, Resource resource, std::string_view name) {
  if (std::exchange(reported_, true)) return;
  if (operation == Operation::write && name == audit::topic) world_.trail->note_refused_writer(context_);
  world_.audit.denied(context_.at.now, *context_.caller, {context_.api->name, operation, resource, name});
}

ErrorCode denial_of(Resource resource) {
  switch (resource) {
    case Resource::topic: return ErrorCode::topic_authorization_failed;
    case Resource::group: return ErrorCode::group_authorization_failed;
    case Resource::transactional_id: return ErrorCode::transactional_id_authorization_failed;
    default: return ErrorCode::cluster_authorization_failed;
  }
}

const char* denial_text(Resource resource) {
  switch (resource) {
    case Resource::topic: return "Topic authorization failed.";
    case Resource::group: return "Group authorization failed.";
    case Resource::transactional_id: return "Transactional Id authorization failed.";
    default: return "Cluster authorization failed.";
  }
}

}  // namespace edgelog::broker::rules
